/* The file operations of publishing, as work items for the thread pool (runtime/background.h). They rename
 * committed parts into the output directory, then write a manifest for each output with its own directory,
 * and finally the job's _SUCCESS. An item owns its data, so it can outlive its submitter. All operations
 * are idempotent.
 *
 * A part with nothing in it has no file. */
#ifndef TRM_SCHEDULER_PART_FILES_H
#define TRM_SCHEDULER_PART_FILES_H

#include "jobs/metadata.h"
#include "jobs/table.h"
#include "runtime/background.h"
#include "runtime/fs.h"
#include "runtime/json.h"

/* The parts of one task. */
typedef struct trm_committed_part {
    uint32_t task, epoch, attempt;
    bool empty; /* all of them */
    uint64_t bytes[TRM_OUTPUTS_MAX];
} trm_committed_part;

/* Where the outputs of a program are: a directory below the output's own for each that has a name. */
typedef struct trm_output_names {
    uint32_t count;
    char name[TRM_OUTPUTS_MAX][TRM_OUTPUT_NAME_BYTES];
    struct {
        uint32_t first, count; /* of those that leave parts */
    } tasks[TRM_OUTPUTS_MAX];  /* of the job whose output it is */
} trm_output_names;

/* Renames parts and makes that durable with one sync of the directory. */
typedef struct trm_rename_parts {
    trm_work work;
    trm_fs *fs;
    const char *output_dir;
    trm_output_names outputs;
    trm_pack pack;
    uint64_t moved; /* atomic: parts that were looked at so far */
    /* Results. The first `done` are in place, durably; if not all are, `status` and `err` say why.
     * TRM_EOUTPUT: somebody has changed a part. */
    uint32_t done;
    trm_status status;
    trm_err err;
    uint32_t count;
    trm_committed_part part[];
} trm_rename_parts;

/* With room for `room` parts, which the caller fills in; borrows fs and output_dir. NULL: no memory. */
trm_rename_parts *trm_rename_parts_create(trm_fs *fs, const char *output_dir, const trm_metadata *metadata,
                                          const trm_stages *stages, trm_pack pack, uint32_t room);

/* Moves an old result out of the way, once all parts are committed (state_replace.h). */
typedef struct trm_make_room {
    trm_work work;
    trm_fs *fs;
    const char *output_dir;
    trm_metadata metadata; /* of the new job */
    uint64_t moved;        /* names so far: atomic, while it runs */
    trm_status status;     /* result */
    trm_err err;
} trm_make_room;

/* Borrows fs and output_dir. NULL: no memory. */
trm_make_room *trm_make_room_create(trm_fs *fs, const char *output_dir, const trm_metadata *metadata);

/* Writes _SUCCESS, whole and durable. */
typedef struct trm_write_manifest {
    trm_work work;
    trm_fs *fs;
    const char *output_dir;
    /* Only if there is none: a launch that was to clear the output may have died when the manifest, the first
     * to go, was gone. */
    bool restore;
    bool check; /* that all parts are still in place: some are of earlier launches */
    trm_identity identity;
    trm_metadata metadata;
    trm_output_names outputs;
    trm_counters counters;
    trm_exact_total totals[TRM_TOTALS_MAX];
    uint32_t tasks;
    trm_output_file *part; /* of task i: [i * outputs.count, …) */
    uint64_t moved;        /* atomic: parts that were looked at so far */
    trm_status status;     /* result */
    trm_err err;
} trm_write_manifest;

/* Of `job`, whose parts are copied; borrows fs and output_dir. NULL: no memory. The caller sets `restore` and
 * `check`. */
trm_write_manifest *trm_write_manifest_create(trm_fs *fs, const char *output_dir, const trm_table_job *job,
                                              const trm_metadata *metadata);

/* "counters": {…}, as in the manifest: those of the job itself behind the others. */
void trm_counters_put_json(const trm_counters *self, const trm_exact_total *totals,
                           const trm_metadata *metadata, trm_json *json);

#endif
