/* A command line of `trireme run` that another command composes, for one of its launches. */
#ifndef TRM_CLI_RUN_RUN_LINE_H
#define TRM_CLI_RUN_RUN_LINE_H

#include "runtime/base/array.h"

/* The arguments of `trireme run`. Zero it to begin. */
typedef struct trm_run_line {
    trm_text_vec words; /* from malloc */
} trm_run_line;

void trm_run_line_put(trm_run_line *self, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Returns the arguments with a NULL at their end, or NULL if memory has run out. */
char **trm_run_line_argv(trm_run_line *self, int *argc);
/* Keeps only the first `argc`; with 0 it frees all. */
void trm_run_line_cut(trm_run_line *self, int argc);

typedef int trm_job_runner(int argc, char **argv, const char *command, bool own_program);

/* Returns the exit status of `run`. Each call has the environment that the first one found. */
int trm_run_line_run(trm_run_line *self, trm_job_runner *run, const char *command, bool own_program);

#endif
