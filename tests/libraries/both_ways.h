/* Makes one source both a kernel and, with -DPLAIN, the plain program that it must equal. Include it first,
 * and define `compute`. The plain program takes one case as its argument, and leaves its files where it runs.
 */
#ifndef TRM_TESTS_LIBRARIES_BOTH_WAYS_H
#define TRM_TESTS_LIBRARIES_BOTH_WAYS_H

#include <stdio.h>
#include <stdlib.h>

/* Returns the result of a case. It calls end_block after each of its blocks, from `first` on. */
static double compute(double value, int first);

#ifdef PLAIN

static void end_block(int block)
{
    (void)block;
}

int main(int argc, char **argv)
{
    return argc != 2 || printf("%s\t%.17g\n", argv[1], compute(strtod(argv[1], NULL), 1)) < 0;
}

#else

#include <trireme.h>

TRM_PARAM(const char *, gate, ":", "a command that each case from 3 on runs, one block after a save");
TRM_PARAM(bool, forks, false, "sets .new_process");

static trm_task *running;
static const char *home;
static bool is_gated;

static void end_block(int block)
{
    char command[8192];
    if (block % 2 == 0)
        trm_save(running, &block, sizeof block);
    snprintf(command, sizeof command, "cd '%s'; echo %d >>blocks.%d; if [ %d = 5 ]; then %s; fi", home, block,
             (int)running->index, is_gated ? block : 0, gate);
    if (system(command) != 0) /* NOLINT(cert-env33-c) */
        abort();
}

static int map(trm_task *task, const trm_record *line)
{
    static const char *const files[] = {"trajectory", "restart"};
    const int *saved = trm_saved(task, NULL);
    double value = strtod(line->data, NULL);
    char name[256];
    running = task;
    is_gated = value >= 3;
    home = trm_enter_dir(task);
    for (unsigned i = 0; i < 2; i++) {
        snprintf(name, sizeof name, "%s/%s", line->data, files[i]);
        trm_keep_file(task, files[i], name);
    }
    trm_emitf(task, line->data, line->len, "%.17g", compute(value, saved ? *saved + 1 : 1));
    return 0;
}

static const char *configure(trm_job *job)
{
    job->new_process = forks;
    return NULL;
}

TRM_JOB(cases, .in = {{.map = map, .task_records = 1}}, .configure = configure);

#endif
#endif
