/* Any command: the search for the files that it names stays within its bounds. */
#include "jobs/commands/command_files.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void take_file(void *context, const trm_command_name *name, const char *real, const struct stat *about)
{
    assert(name->path[0] && real[0] && S_ISREG(about->st_mode));
}

static void take_variable(void *context, const char *name, const char *value)
{
    assert(value == getenv(name));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    char *command = calloc(len + 1, 1);
    if (!command)
        return 0;
    for (size_t i = 0; i < len; i++) {
        command[i] = (char)bytes[i];
        if (bytes[i] < 8) /* the suite draws mostly these */
            command[i] = "${}\"a=>("[bytes[i]];
        if (bytes[i] == '*') /* a pattern could walk the whole file system */
            command[i] = '/';
    }
    setenv("PATH", ".", 1);
    trm_command_files_visit(command, &(trm_name_visitor){.file = take_file, .variable = take_variable});
    free(command);
    return 0;
}
