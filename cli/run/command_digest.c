/* See command_digest.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/command_digest.h"

#include "cli/args/arguments.h"
#include "cli/args/options.h"
#include "runtime/base/crc32c.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool is_host_option(const char *word)
{
    const trm_option *option = trm_syntax_find(trm_options_syntax(), word);
    return option && option->kind == TRM_DECIDES_HOST;
}

uint32_t trm_command_digest(trm_digest_scope scope)
{
    FILE *file = fopen("/proc/self/cmdline", "re");
    if (!file)
        return 0;
    char *word = NULL;
    size_t room = 0;
    uint32_t digest = 0;
    bool may_differ = true; /* the program's path */
    for (ssize_t len; (len = getdelim(&word, &room, 0, file)) > 0;) {
        bool is_skipped = scope == TRM_DIGEST_JOB && is_host_option(word);
        if (!may_differ && !is_skipped)
            digest = trm_crc32c(digest, word, (size_t)len);
        may_differ = is_skipped && !strchr(word, '=');
    }
    free(word);
    fclose(file);
    return digest;
}
