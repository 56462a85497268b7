/* Runs one command of a farm, and saves what it prints. */
#ifndef TRM_KERNELS_EACH_CHILD_H
#define TRM_KERNELS_EACH_CHILD_H

#include "jobs/farm/farm_files.h"

/* The files of one attempt. A stream's file is created when a command first prints to it. */
typedef struct each_saved {
    const char *dir;
    trm_farm_attempt by;
    int fd[2];       /* -1: not created yet */
    uint64_t len[2]; /* bytes written */
} each_saved;

typedef enum each_ending {
    EACH_ENDED,   /* command->result is set, apart from its number and key */
    EACH_STOPPED, /* stopped because `must_stop` said so; it has no result */
    EACH_UNSAVED  /* its output could not be saved: see errno */
} each_ending;

typedef struct each_runner {
    double limit_s;          /* 0: none */
    bool (*must_stop)(void); /* asked several times per second; may be NULL */
    bool bash;               /* runs in place of TRM_FARM_SHELL */
    bool xpg_echo;           /* with this option */
    bool killed_helpers;     /* set when a command succeeds although processes that it left were killed */
} each_runner;

/* Kills any process that the command leaves behind in this process's group. The command then counts as failed
 * if that was its work (program.h). */
each_ending each_child_run(trm_farm_command *command, each_saved *saved, each_runner *runner);

#endif
