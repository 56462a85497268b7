/* See run_line.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/run_line.h"

#include "jobs/model/exit_code.h"
#include "runtime/base/diag.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

void trm_run_line_put(trm_run_line *self, const char *format, ...)
{
    char *word = NULL;
    va_list values;
    va_start(values, format);
    if (vasprintf(&word, format, values) < 0)
        word = NULL;
    va_end(values);
    self->words.failed |= !word;
    if (!TRM_PUSH(&self->words, word))
        free(word);
}

char **trm_run_line_argv(trm_run_line *self, int *argc)
{
    *argc = (int)self->words.count;
    TRM_PUSH(&self->words, NULL);
    self->words.count = (size_t)*argc;
    return self->words.failed ? NULL : self->words.at;
}

void trm_run_line_cut(trm_run_line *self, int argc)
{
    while (self->words.count > (size_t)argc)
        free(self->words.at[--self->words.count]);
    if (!argc)
        TRM_VEC_CLOSE(&self->words);
}

/* The launcher changes its variables for the ranks. With those, a second launch would take itself for one. */
static bool restore_variables(void)
{
    static trm_run_line kept;
    int count;
    bool is_first = !kept.words.count;
    for (char **at = environ; is_first && at && *at; at++)
        trm_run_line_put(&kept, "%s", *at);
    char **variables = trm_run_line_argv(&kept, &count);
    if (is_first || !variables)
        return variables;
    clearenv();
    for (int i = 0; i < count; i++)
        if (putenv(variables[i]) != 0)
            return false;
    return true;
}

int trm_run_line_run(trm_run_line *self, trm_job_runner *run, const char *command, bool own_program)
{
    int argc;
    char **argv = trm_run_line_argv(self, &argc);
    if (argv && restore_variables())
        return run(argc, argv, command, own_program);
    trm_error("no memory for the arguments");
    return TRM_EXIT_LAUNCH;
}
