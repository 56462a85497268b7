/* See date_choice.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/tables/date_choice.h"

#include "runtime/host/environment.h"
#include "runtime/os/shared_files.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ZONE_MAGIC "TZif"

static bool take_shift(trm_date_choice *self, const char *word)
{
    char *unit;
    long months = strtol(word, &unit, 10);
    if (self->shift_months || !months || months < -TRM_SHIFT_MONTHS_MAX || months > TRM_SHIFT_MONTHS_MAX)
        return false;
    self->shift_months = (int)months;
    return strcmp(unit, "month") == 0 || strcmp(unit, "months") == 0;
}

static bool take_word(trm_date_choice *self, const char word[TRM_ZONE_NAME_BYTES])
{
    if (strcmp(word, "middle") == 0) {
        self->by_middle = true;
        return true;
    }
    if (!isupper((unsigned char)*word))
        return take_shift(self, word);
    bool is_first = !*self->zone;
    memcpy(self->zone, word, sizeof self->zone);
    return is_first;
}

trm_status trm_date_choice_parse(trm_date_choice *self, const char *list, trm_err *err)
{
    for (const char *at = list;; at++) {
        char word[TRM_ZONE_NAME_BYTES] = "";
        size_t len = strcspn(at, ",");
        snprintf(word, sizeof word, "%.*s", (int)len, at);
        if (!take_word(self, word))
            return trm_err_set(err, TRM_EUSAGE,
                               "--dates takes one zone such as Europe/Berlin, middle, and one shift from "
                               "-11months to +11months, not '%.100s'",
                               list);
        at += len;
        if (!*at)
            return TRM_OK;
    }
}

trm_status trm_date_choice_check(const trm_date_choice *self, trm_err *err)
{
    char path[PATH_MAX], magic[sizeof ZONE_MAGIC] = "";
    if (!*self->zone || strcmp(self->zone, "UTC") == 0)
        return TRM_OK;
    const char *dir = trm_environment_value("TZDIR");
    trm_fs_path(path, "%s/%s", dir && *dir ? dir : "/usr/share/zoneinfo", self->zone);
    int fd = trm_shared_open(path, 0);
    if (fd >= 0) {
        trm_shared_read(fd, magic, strlen(ZONE_MAGIC), 0);
        close(fd);
    }
    if (strcmp(magic, ZONE_MAGIC) == 0)
        return TRM_OK;
    return trm_err_set(err, TRM_EUSAGE,
                       "--dates: there is no time zone '%.300s': give a name such as Europe/Berlin, and "
                       "install tzdata on every host or set TZDIR",
                       path);
}
