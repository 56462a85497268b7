/* See command_digest.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/command_digest.h"

#include "runtime/base/crc32c.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SCRATCH "--scratch"

uint32_t trm_command_digest(void)
{
    FILE *file = fopen("/proc/self/cmdline", "re");
    if (!file)
        return 0;
    char *word = NULL;
    size_t room = 0;
    uint32_t digest = 0;
    bool may_differ = true; /* the program's path */
    for (ssize_t len; (len = getdelim(&word, &room, 0, file)) > 0;) {
        if (!may_differ && strncmp(word, SCRATCH, strlen(SCRATCH)) != 0)
            digest = trm_crc32c(digest, word, (size_t)len);
        may_differ = strcmp(word, SCRATCH) == 0;
    }
    free(word);
    fclose(file);
    return digest;
}
