/* Reads what commands have printed (queue_recorder.h). No byte is passed on before its checksum has held. */
#ifndef TRM_JOBS_QUEUE_QUEUE_OUTPUT_H
#define TRM_JOBS_QUEUE_QUEUE_OUTPUT_H

#include "jobs/queue/queue_list.h"

#define TRM_QUEUE_OPEN_FILES 64u

/* Set `dir`, and zero the rest. */
typedef struct trm_queue_output {
    const trm_queue_dir *dir;
    struct trm_queue_open_file {
        uint64_t allocation, number;
        trm_file *file;
    } open[TRM_QUEUE_OPEN_FILES];
    unsigned opened;
    trm_writer bytes, tagged;
} trm_queue_output;

void trm_queue_output_close(trm_queue_output *self);

/* Gets a piece of standard output (0) or error (1). */
typedef trm_status trm_queue_piece_visitor(void *context, unsigned stream, const char *bytes, size_t len,
                                           trm_err *err);

/* Visits a result's pieces in the order in which they were printed, with `tag` before each line. With a NULL
 * visitor it only checks them. */
trm_status trm_queue_output_read(trm_queue_output *self, const trm_queue_result *result, const char *tag,
                                 trm_queue_piece_visitor *visit, void *context, trm_err *err);

/* Appends its list of uses, if it has one. TRM_EINPUT: that is damaged or missing. */
trm_status trm_queue_output_read_uses(trm_queue_output *self, const trm_queue_result *result, trm_writer *out,
                                      trm_err *err);

/* Visits the pieces that an attempt without a result has written so far, and moves the start of `place` past
 * them. TRM_EINPUT: some that the attempt's record has counted are damaged or missing. */
trm_status trm_queue_output_follow(trm_queue_output *self, trm_queue_place *place,
                                   trm_queue_piece_visitor *visit, void *context, trm_err *err);

/* Writes the files of --results, if the command has that option. */
trm_status trm_queue_output_copy(trm_queue_output *self, const trm_queue_command *command,
                                 const trm_queue_result *result, trm_err *err);

/* Describes a failure in one line: "'./sim 3' ended with status 7: no licence". */
void trm_queue_output_describe(trm_queue_output *self, const char *text, const trm_queue_result *result,
                               char *out, size_t out_bytes);

#endif
