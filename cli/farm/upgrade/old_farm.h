/* Reads the farm of an earlier release (old_formats.h), and changes nothing. The two runs of 0.1 appear as
 * passes. Errors are those of the file system, unless stated. */
#ifndef TRM_CLI_FARM_OLD_FARM_H
#define TRM_CLI_FARM_OLD_FARM_H

#include "cli/farm/upgrade/old_formats.h"
#include "jobs/queue/queue_output.h"
#include "runtime/base/array.h"

#define TRM_OLD_PATH_BYTES (TRM_FS_PATH_BYTES_MAX + 320u)
/* These follow the output's path. */
#define TRM_OLD_PASSES "/.each/passes"
#define TRM_OLD_0_2_LOCK "/.each/lock"
#define TRM_OLD_0_1_DIR ".each"
#define TRM_OLD_0_1_LOCK ".each/.trireme-each"

typedef struct trm_old_command {
    size_t result, text; /* an index in `results`; an offset in `texts` */
} trm_old_command;

/* Set the first three fields, and zero the rest. */
typedef TRM_VEC(trm_old_command) trm_old_commands;

typedef struct trm_old_farm {
    trm_fs *fs;
    const char *output;
    bool skips_refused; /* a run of 0.1 whose command is refused today has no results, and is no error */

    trm_old_passes passes;
    TRM_VEC(trm_old_result) results;    /* by pass and number */
    trm_old_commands latest, published; /* the finished ones of these passes, in order */
    trm_writer texts;
    uint64_t lost; /* results whose output is gone */

    /* Private. */
    trm_old_attempt opened;
    trm_file *stream[2];
    char path[TRM_OLD_PATH_BYTES];
} trm_old_farm;

/* Returns the output's path with more appended, valid until the next call on `self`. */
const char *trm_old_farm_path(trm_old_farm *self, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Sets `passes` from that file, if it exists. TRM_EOUTPUT: it is damaged. TRM_EVERSION. */
trm_status trm_old_farm_read_passes(trm_old_farm *self, trm_err *err);
/* The same, but also finds a farm that lacks this file. One of 0.2.0 then has the command 0. */
trm_status trm_old_farm_find(trm_old_farm *self, trm_err *err);
/* Reads the results of a farm that has been found. `published` stays empty if that is the latest pass. */
trm_status trm_old_farm_load(trm_old_farm *self, trm_err *err);
/* Visits a result's standard output, and then its standard error. */
trm_status trm_old_farm_read_output(trm_old_farm *self, const trm_old_result *result,
                                    trm_queue_piece_visitor *visit, void *context, trm_err *err);
/* Loads a farm that has been found, and prints the output of its latest pass. */
trm_status trm_old_farm_print(trm_old_farm *self, trm_err *err);
void trm_old_farm_close(trm_old_farm *self);

#endif
