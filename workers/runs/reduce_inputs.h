/* The list of a reduce's inputs: a file in the run store (trm_reduce_list_name) that the rank writes
 * when all of them are on this host, and that the executor reads. Lives and dies with the attempt,
 * never leaves the host, is not synced. A short one stays in memory (shared_lists.h).
 *
 *   u32 magic "TRML" · u16 version · u16 0 · u32 reduce task · u32 attempt · u32 inputs ·
 *   per input, in the order of the edges of the task's stage, and of the tasks of each, either of:
 *       varint fetched (0 it is from this host, 1 from another) · u8 2 * edge + is a pack · varint map task ·
 *           varint map attempt · varint the rank that has the output · blob path (no 0 in it) ·
 *           if that is TRM_LOGGED_RUN_PATH and a number, blob the run
 *       varint 2 * (1 + the number of an earlier file, a pack) + fetched · varint map task, less the one
 * before u32 CRC-32C of everything before it
 *
 * The task finds its segments in each file's index, under the partition that the edge names. Of a pack
 * it reads only the map tasks that are listed with it; the others have been computed again or moved.
 */
#ifndef TRM_WORKERS_REDUCE_INPUTS_H
#define TRM_WORKERS_REDUCE_INPUTS_H

#include "jobs/protocol/wire.h"
#include "runtime/base/bytes.h"
#include "workers/runs/run.h"
#include "workers/runs/run_store.h"

#include <stdbool.h>

#define TRM_LOGGED_RUN_PATH "logged run " /* its index among the files follows */
#define TRM_REDUCE_LIST_BYTES_MAX (1u << 30)
#define TRM_REDUCE_LIST_PATH_BYTES 2048u /* limit for a run's path */

/* ---- The executor's side -------------------------------------------------------------- */

typedef struct trm_reduce_input {
    const char *path;
    trm_output_at output; /* of a pack: the first that is listed, marked `empty`, which no other is */
    uint8_t edge;
    bool fetched;
    const uint8_t *run; /* of a logged run */
    size_t run_len;
} trm_reduce_input;

typedef struct trm_reduce_map {
    uint32_t task, file;
    bool fetched;
} trm_reduce_map;

typedef struct trm_reduce_inputs {
    uint32_t task, attempt; /* of the reduce */
    trm_reduce_input *files;
    uint32_t files_count;
    trm_reduce_map *maps; /* which file has each map's output, in the order of the list */
    uint32_t maps_count;
    trm_segment_at *segments; /* input of trm_merge_open, ordered by (edge, map task, spill) */
    size_t count;             /* count 0: the partition is empty */
    uint64_t local_bytes;     /* stored bytes of segments opened in place */
    uint64_t remote_bytes;    /* stored bytes of segments fetched from other hosts */
    uint64_t raw_bytes;       /* of both, uncompressed */
    char *paths;              /* private: storage for the files' paths and runs */
    trm_file **kept;          /* private: NULL, or by file */
} trm_reduce_inputs;

/* Reads the list at `path`, which must belong to this attempt. The caller closes `self`. Errors: TRM_ELOST if
 * the file is missing, TRM_ECORRUPT, TRM_EVERSION, TRM_ENOMEM, TRM_EIO. */
trm_status trm_reduce_inputs_load(trm_reduce_inputs *self, trm_fs *fs, const char *path, uint32_t task,
                                  uint32_t attempt, trm_err *err);
/* Decodes a list in memory; `name` is for messages. Safe on arbitrary bytes. */
trm_status trm_reduce_inputs_decode(trm_reduce_inputs *self, const void *bytes, size_t len, const char *name,
                                    trm_err *err);
/* Looks up the segments of the stage's task `number` in the files' indexes. Returns TRM_ELOST or TRM_ECORRUPT
 * if some files are unreadable, and appends all outputs that fail with that status to `lost`, up to
 * TRM_UNREADABLE_BYTES_MAX. */
trm_status trm_reduce_inputs_find(trm_reduce_inputs *self, trm_fs *fs, const trm_stage *stage,
                                  uint32_t number, trm_writer *lost, trm_err *err);
/* Call it before that, to spare the merge a second open of each file: those with segments then stay open
 * until they are taken, or `self` is closed. Does nothing if they are too many. TRM_ENOMEM. */
trm_status trm_reduce_inputs_keep_open(trm_reduce_inputs *self, trm_err *err);
/* `path` is a segment's own pointer. Returns its file, which the caller closes, or NULL if none is kept. */
trm_file *trm_reduce_inputs_take_file(const trm_reduce_inputs *self, const char *path);
typedef struct trm_reduce_window {
    uint32_t first, width; /* partitions, from the edge's first; several only if there is one edge */
    size_t segments_max;   /* of several partitions */
} trm_reduce_window;
/* The same for consecutive partitions, whose segments come one partition after the other. Replaces the
 * segments of an earlier call, and adds to its bytes. Returns TRM_ELIMIT if there are too many. */
trm_status trm_reduce_inputs_find_window(trm_reduce_inputs *self, trm_fs *fs, const trm_stage *stage,
                                         trm_reduce_window window, trm_writer *lost, trm_err *err);
void trm_reduce_inputs_close(trm_reduce_inputs *self);

/* ---- The rank's side --------------------------------------------------------------------- */

typedef struct trm_reduce_list { /* zero-initialise; keeps its memory from one list to the next */
    trm_writer out;
    uint32_t task, attempt, files, maps;
    uint32_t read_attempts; /* for trm_order; the file does not have it */
    uint64_t next;          /* lower bound for the next file's (edge, map task) */
} trm_reduce_list;

void trm_reduce_list_begin(trm_reduce_list *self, uint32_t task, uint32_t attempt);
/* Adds a map's output, with the run, slice or pack that holds it. Within an edge, map tasks must be in
 * increasing order. Returns the file's number. */
uint32_t trm_reduce_list_file(trm_reduce_list *self, uint32_t edge, const char *path,
                              const trm_output_at *output, bool fetched);
/* The same for a logged run. */
void trm_reduce_list_run(trm_reduce_list *self, uint32_t edge, trm_partition_set run,
                         const trm_output_at *output);

/* Adds another output of the same edge as the last, in a pack that is already listed. */
void trm_reduce_list_again(trm_reduce_list *self, uint32_t file, uint32_t task, bool fetched);
/* Copies the list as its file would hold it. Returns the length, or 0 if that exceeds `room`. */
size_t trm_reduce_list_copy(const trm_reduce_list *self, uint8_t *out, size_t room);
/* Ends the list and writes it to `path`, which is replaced. TRM_ELIMIT above
 * TRM_REDUCE_LIST_BYTES_MAX; TRM_ENOMEM, TRM_EIO, TRM_ENOSPACE. */
trm_status trm_reduce_list_write(trm_reduce_list *self, trm_fs *fs, const char *path, trm_err *err);
void trm_reduce_list_close(trm_reduce_list *self);

#endif
