/* inputs → splits → tasks.
 *
 * The planner concatenates a job's files, source by source and in the given order (directories and
 * patterns sorted by name). A map task is a byte range of that space: it may cover many small files or
 * part of a large one, but only one source. Task k of n covers [begin[k], begin[k+1]). A line belongs to
 * the task in which it begins.
 *
 * In plain files, boundaries fall at multiples of the split size. They move to the start of a record if
 * records have a fixed size or cannot be recognised from mid-file (record_begins.h). Some files are never
 * split: compressed ones (but see blocks.h), whole-file records, and small files that the planner has not
 * inspected because there are many thousands.
 *
 *      source 0                                     source 1
 *      file 0 ────────────────┤ file 1 ─┤ file 2 ──┤ file 3 ─────────────────┤
 *      task 0 ──┤ task 1 ──┤ task 2 ────────┤ t. 3 ─┤ task 4 ─────────────────┤
 *
 * The plan is made once, by the leader, saved in the state directory (versioned,
 * checksummed), and read by all. */
#ifndef TRM_JOBS_PLAN_H
#define TRM_JOBS_PLAN_H

#include "jobs/metadata.h"
#include "jobs/spec.h"
#include "runtime/fs.h"

#define TRM_PLAN_FILES_MAX (1u << 24)
#define TRM_PLAN_SPLITS_MAX (1u << 24) /* tasks with an input */
#define TRM_PLAN_NAME "plan"
/* The split size that is chosen counts a file as this much more than its bytes, so that a
 * task of many small files takes no longer than one of a part of a large file. */
#define TRM_PLAN_FILE_COST_BYTES (16u << 10)
#define TRM_PLAN_TASKS_AN_EXECUTOR 8u
/* Of a job that folds: large ones, because every map task sorts and writes what it has counted and the merge
 * reads it; and the last quarter of the input in halves, so that executors end at about the same time. */
#define TRM_PLAN_FOLDS_AN_EXECUTOR 4u

typedef struct trm_plan_file {
    char *path;        /* absolute */
    uint64_t bytes;    /* on disk */
    uint64_t mtime_ns; /* this and the next two tell a changed input: jobs/input_file.h */
    uint64_t inode;
    uint32_t end_crc; /* of its last bytes; 0: not known */
    bool whole;       /* in one piece: it is compressed, or nobody has looked whether it is */
    bool blocks;      /* … but it may be cut where its blocks begin: blocks.h */
    uint64_t begin;   /* in the space of all files */
} trm_plan_file;

/* One of the job's sources, or of its side inputs, which have files and no tasks. */
typedef struct trm_plan_source {
    trm_record_form form;
    uint32_t files_end, tasks_end; /* its own begin where those of the one before end */
} trm_plan_source;

typedef struct trm_plan {
    uint32_t sources_count, sides_count;
    trm_plan_source source[TRM_SOURCES_MAX + TRM_SIDES_MAX]; /* the sources, then the side inputs */
    uint64_t split_bytes;                                    /* of the first task */
    uint64_t bytes;                                          /* of all files that are mapped */
    uint32_t named_crc; /* of the inputs as the command names them; 0: what they name may differ (@LIST) */
    trm_plan_file *files;
    uint32_t files_count;
    uint32_t tasks;
    uint32_t partitions; /* 0 for a map-only job */
    uint64_t *begin;     /* tasks + 1 entries; NULL for a job without input */
    uint64_t *unpacked;  /* for each task that begins within a file in blocks: where in what the file holds;
                            NULL:  there is no such file */
    uint32_t files_room; /* private */
    struct trm_plan_text *texts; /* private: where the paths lie */
} trm_plan;

/* One contiguous piece of a task's input. */
typedef struct trm_piece {
    const trm_plan_file *file;
    uint64_t offset; /* in the file */
    uint64_t bytes;
    /* Of a compressed file, in what it holds: where the piece begins, and behind which byte none of its
     * records does; 0: it goes to the end. A record that begins where two pieces meet belongs to the first.
     */
    uint64_t unpacked, unpacked_end;
} trm_piece;

/* Expands inputs (inputs.h says how), checks that each is there and readable, and cuts the
 * splits. `executors` over all ranks and `memory_bytes` of one executor guide the split size:
 * some tasks an executor, the last ones smaller if the job folds; for a job that sorts, no more than what it
 * collects in memory. With spec->split_bytes a boundary falls at its multiples in the space of all plain
 * files. Partitions default to the executors. TRM_EINPUT with the input's name; refuses a file of fixed
 * records that is not a multiple. Inputs may all be empty: then there is one task, without records.
 * TRM_EUSAGE for a number of tasks or partitions that nobody can want. Reads no global state: it may run on
 * any thread. */
trm_status trm_plan_build(trm_plan *self, const trm_spec *spec, const trm_metadata *metadata,
                          uint32_t executors, uint64_t memory_bytes, trm_err *err);
void trm_plan_close(trm_plan *self);

static inline bool trm_plan_is_without_input(const trm_plan *self)
{
    return self->source[0].form.form == TRM_FORM_NONE;
}
/* The source that a task maps, or to which a file belongs, by their numbers. */
uint32_t trm_plan_source_of_task(const trm_plan *self, uint32_t task);
uint32_t trm_plan_source_of_file(const trm_plan *self, uint32_t file);
static inline uint32_t trm_plan_first_task(const trm_plan *self, uint32_t source)
{
    return source ? self->source[source - 1].tasks_end : 0;
}
static inline uint32_t trm_plan_first_file(const trm_plan *self, uint32_t source)
{
    return source ? self->source[source - 1].files_end : 0;
}

/* Appends a file to a plan that is being made, as it is given, but with a copy of its path. TRM_ENOMEM,
 * TRM_EINPUT above TRM_PLAN_FILES_MAX. */
trm_status trm_plan_add_file(trm_plan *self, const trm_plan_file *file, trm_err *err);
/* Lays the files end to end, when all of them are there with their sizes and the sources know theirs: sets
 * where each begins, and the sum. TRM_EINPUT when no file system could hold so much. */
trm_status trm_plan_lay_files(trm_plan *self, trm_err *err);

/* The pieces of a task: fills up to `max` from piece number `first` on, returns how
 * many. O(log files). Empty files are pieces too. */
unsigned trm_plan_pieces(const trm_plan *self, uint32_t task, unsigned first, trm_piece *out, unsigned max);

/* Format: plan_codec.c. The encoding ends with its CRC-32C. */
void trm_plan_encode(const trm_plan *self, trm_writer *out);
/* Whatever the bytes are: TRM_ECORRUPT, TRM_EVERSION, TRM_ENOMEM. */
trm_status trm_plan_decode(trm_plan *self, const void *bytes, size_t len, trm_err *err);
/* state_dir/plan, whole and durable. The checksum names this plan in messages. */
trm_status trm_plan_save(const trm_plan *self, trm_fs *fs, const char *state_dir, uint32_t *crc,
                         trm_err *err);
/* TRM_ECORRUPT when the file is not the plan with this checksum. */
trm_status trm_plan_load(trm_plan *self, trm_fs *fs, const char *state_dir, uint32_t crc, trm_err *err);

#endif
