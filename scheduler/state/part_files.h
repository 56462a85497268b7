/* The file operations of publishing, as work items for the thread pool (runtime/os/background.h). They rename
 * committed parts into the output directory, then write a manifest for each output with its own directory,
 * and finally the job's _SUCCESS. An item owns its data, so it can outlive its submitter. All operations
 * are idempotent.
 *
 * A part with nothing in it has no file. */
#ifndef TRM_SCHEDULER_STATE_PART_FILES_H
#define TRM_SCHEDULER_STATE_PART_FILES_H

#include "jobs/model/metadata.h"
#include "jobs/table/table.h"
#include "runtime/os/background.h"
#include "runtime/os/fs.h"
#include "runtime/base/json.h"

/* The parts of one task. */
typedef struct trm_committed_part {
    uint32_t task, epoch, attempt;
    bool empty; /* all its parts are empty */
    uint64_t bytes[TRM_OUTPUTS_MAX];
} trm_committed_part;

/* The locations of a program's outputs: each named output has a subdirectory of the output directory. */
typedef struct trm_output_names {
    uint32_t count;
    char name[TRM_OUTPUTS_MAX][TRM_OUTPUT_NAME_BYTES];
    struct {
        uint32_t first, count; /* numbered among the tasks that write parts */
    } tasks[TRM_OUTPUTS_MAX];  /* tasks of the job that writes each output */
} trm_output_names;

/* Renames parts and makes that durable with one sync of the directory. */
typedef struct trm_rename_parts {
    trm_work work;
    trm_fs *fs;
    const char *output_dir;
    trm_output_names outputs;
    trm_pack pack;
    bool replaces;  /* earlier attempts of these tasks may be in place, or on their way; `part` gets sorted */
    uint64_t moved; /* atomic: parts processed so far */
    /* Results. The first `done` entries are durably in place; if that is not all, `status` and `err` say why.
     * TRM_EOUTPUT: a part was modified externally. */
    uint32_t done;
    trm_status status;
    trm_err err;
    uint32_t count;
    trm_committed_part part[];
} trm_rename_parts;

/* Allocates space for `room` parts, which the caller fills in. Borrows fs and output_dir. Returns NULL if out
 * of memory. */
trm_rename_parts *trm_rename_parts_create(trm_fs *fs, const char *output_dir, const trm_metadata *metadata,
                                          const trm_stages *stages, trm_pack pack, uint32_t room);

/* Moves an old result out of the way, once all parts are committed (state_replace.h). */
typedef struct trm_make_room {
    trm_work work;
    trm_fs *fs;
    const char *output_dir;
    trm_metadata metadata; /* of the new job */
    uint64_t moved;        /* atomic: directory entries processed so far */
    trm_status status;     /* result */
    trm_err err;
} trm_make_room;

/* Borrows fs and output_dir. NULL: no memory. */
trm_make_room *trm_make_room_create(trm_fs *fs, const char *output_dir, const trm_metadata *metadata);

/* Publishes the kept files, and then writes _SUCCESS atomically and durably. */
typedef struct trm_write_manifest {
    trm_work work;
    trm_fs *fs;
    const char *output_dir;
    /* Write the manifest only if it is missing: a launch that was clearing the output removes it first, and
     * may have died right after. */
    bool restore;
    bool check; /* verify all parts: some are from earlier launches */
    trm_identity identity;
    trm_metadata metadata;
    trm_output_names outputs;
    trm_warnings warnings;
    trm_warning_policy policy;
    trm_counters counters;
    trm_exact_total totals[TRM_TOTALS_MAX];
    uint32_t tasks;
    trm_output_file *part; /* task i's parts start at i * outputs.count */
    trm_writer kept;       /* of trm_table_kept_encode */
    uint64_t moved;        /* atomic: parts checked and files moved so far */
    trm_status status;     /* result */
    trm_err err;
} trm_write_manifest;

/* Copies the part list of `job`; borrows fs and output_dir. Returns NULL if out of memory. The caller sets
 * `restore`, `check`, `warnings` and `policy`. */
trm_write_manifest *trm_write_manifest_create(trm_fs *fs, const char *output_dir, const trm_table_job *job,
                                              const trm_metadata *metadata);

/* Writes "counters": {…} as in the manifest: the built-in counters, then the job's own. */
void trm_counters_put_json(const trm_counters *self, const trm_exact_total *totals,
                           const trm_metadata *metadata, trm_json *json);

#endif
