#include "config.h" /* system extensions, before any header of the system */

#include "cli/query/log.h"

#include "jobs/model/exit_code.h"
#include "jobs/model/names.h"
#include "runtime/base/diag.h"
#include "runtime/wal/wal.h"
#include "cli/args/arguments.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STORES_MAX 4096u
#define STORE_NAME_BYTES 32u

typedef struct stores {
    char (*names)[STORE_NAME_BYTES];
    size_t count;
} stores;

static trm_status note(const char *name, void *context)
{
    stores *self = context;
    unsigned epoch, rank;
    char rest;
    if (sscanf(name, "e%u.r%u%c", &epoch, &rank, &rest) != 2 || self->count == STORES_MAX)
        return TRM_OK;
    snprintf(self->names[self->count++], STORE_NAME_BYTES, "%s", name);
    return TRM_OK;
}

static int compare(const void *a, const void *b)
{
    return strverscmp(a, b);
}

/* Dumps every log, continuing after errors. Returns the first error. */
static trm_status dump_each(trm_fs *fs, const char *dir, const stores *found, bool entries, bool *any,
                            trm_err *err)
{
    char path[PATH_MAX];
    trm_status first = TRM_OK;
    for (size_t i = 0; i < found->count; i++) {
        trm_err why = {0};
        bool is_log = false;
        trm_fs_path(path, "%s/%s", dir, found->names[i]);
        trm_status status = trm_wal_exists(fs, path, &is_log, &why);
        if (status == TRM_OK && !is_log)
            continue; /* the launch died before it created a log */
        char shown[PATH_MAX];
        memcpy(shown, path, strlen(path) + 1);
        trm_diag_mask_controls(shown, strlen(shown));
        printf("%s\n", shown);
        *any = true;
        if (status == TRM_OK)
            status = trm_wal_dump(fs, path, entries, stdout, &why);
        if (status == TRM_OK || first != TRM_OK)
            continue;
        first = status;
        *err = why;
    }
    return first;
}

/* Dumps the logs of all launches and ranks in `dir`, oldest first. */
static trm_status dump_stores(trm_fs *fs, const char *dir, bool entries, bool *any, trm_err *err)
{
    stores found = {.names = calloc(STORES_MAX, STORE_NAME_BYTES)};
    if (!found.names)
        return trm_err_set(err, TRM_ENOMEM, "no memory to list the logs");
    trm_status status = fs->ops->list(fs, dir, note, &found, err);
    if (status == TRM_OK) {
        qsort(found.names, found.count, STORE_NAME_BYTES, compare);
        status = dump_each(fs, dir, &found, entries, any, err);
    }
    free(found.names);
    return status == TRM_ELOST && !*any ? TRM_OK : status; /* the caller tries the next directory */
}

/* DIR itself, or the logs below DIR, DIR/log, DIR/.trireme/log. */
static trm_status dump(trm_fs *fs, const char *dir, bool entries, trm_err *err)
{
    static const char *const below[] = {"", "/" TRM_LOG_NAME, "/" TRM_STATE_DIR_NAME "/" TRM_LOG_NAME};
    trm_err ignored;
    bool any = false;
    if (trm_wal_exists(fs, dir, &any, &ignored) == TRM_OK && any)
        return trm_wal_dump(fs, dir, entries, stdout, err);
    for (size_t i = 0; i < sizeof below / sizeof below[0]; i++) {
        char path[PATH_MAX];
        trm_status status = dump_stores(fs, trm_fs_path(path, "%s%s", dir, below[i]), entries, &any, err);
        if (status != TRM_OK || any)
            return status;
    }
    return trm_err_set(err, TRM_EINPUT, "there is no log in '%s'", dir);
}

int trm_log_command(int argc, char **argv)
{
    const char *dir = NULL;
    bool entries = false;
    static const trm_option option = {.name = "entries", .read = trm_option_flag};
    if (!trm_syntax_parse_one(&(trm_syntax){.options = &option, .count = 1}, &entries, &dir,
                              TRM_JOB_DIRECTORY, argc, argv))
        return TRM_EXIT_USAGE;
    trm_err err = {0};
    trm_status status = dump(trm_fs_posix(), dir, entries, &err);
    if (status == TRM_OK)
        return TRM_EXIT_DONE;
    fflush(stdout);
    trm_error("%s", err.text);
    return TRM_EXIT_REFUSED;
}
