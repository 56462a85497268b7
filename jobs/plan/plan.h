/* inputs → splits → tasks.
 *
 * The planner concatenates a job's files, source by source and in the given order (directories and
 * patterns sorted by name). A map task is a byte range of that space: it may cover many small files or
 * part of a large one, but only one source. Task k of n covers [begin[k], begin[k+1]). A line belongs to
 * the task in which it begins.
 *
 * In plain files, boundaries fall at multiples of the split size. They move to the start of a record if
 * records have a fixed size or are CSV rows (record_begins.h). Some files are never split: compressed ones
 * (but see blocks.h), whole-file records, and small files that the planner has not inspected because there
 * are many thousands.
 *
 * A file that a format module reads is cut at any byte, and a task reads the module's pieces in proportion to
 * its bytes (workers/input/typed/typed_table.h). In a source of paths an empty file takes one byte of the
 * space.
 *
 * A source may instead be cut by records (record_tasks.h). Tasks inside a file that cannot be split then all
 * begin with that file, and `unpacked` tells them apart.
 *
 * Otherwise the planner does not read whole files. If a task's start depends on all that precedes it in its
 * file, as in BGZF or with records of several lines, the plan only says roughly where it is, and a scan stage
 * finds it (workers/input/scan.h).
 *
 *      source 0                                     source 1
 *      file 0 ────────────────┤ file 1 ─┤ file 2 ──┤ file 3 ─────────────────┤
 *      task 0 ──┤ task 1 ──┤ task 2 ────────┤ t. 3 ─┤ task 4 ─────────────────┤
 *
 * The plan is made once, by the coordinator, saved in the state directory (versioned,
 * checksummed), and read by all. */
#ifndef TRM_JOBS_PLAN_PLAN_H
#define TRM_JOBS_PLAN_PLAN_H

#include "jobs/model/metadata.h"
#include "jobs/model/spec.h"
#include "jobs/plan/task_sizes.h"
#include "runtime/os/fs.h"

#define TRM_PLAN_FILES_MAX (1u << 24)
#define TRM_PLAN_SPLITS_MAX (1u << 24) /* tasks with an input */
#define TRM_PLAN_NAME "plan"
#define TRM_SHORT_OF_SKIPPED "input '%s' ends within its header: write it again, or correct --skip-bytes"
/* With an automatic split size, each file counts this many extra bytes, so that a task with many small files
 * takes no longer than one with part of a large file. */
#define TRM_PLAN_FILE_COST_BYTES (16u << 10)

typedef struct trm_plan_file {
    char *path;        /* absolute */
    uint64_t bytes;    /* on disk */
    uint64_t mtime_ns; /* this and the next two detect changes: jobs/plan/input_file.h */
    uint64_t inode;
    uint32_t sample_crc;  /* see trm_input_file_sample; 0: not known */
    uint32_t content_crc; /* input_sums.h; 0: not known. It is not part of the encoding */
    bool whole;           /* not split: compressed, or not examined */
    bool blocks;          /* whole, but splittable at block starts: blocks.h */
    bool typed;           /* a format module reads it */
    bool as_table;        /* it has bytes, in a source that `types_text` */
    bool fixed;           /* growth is a change too: it is typed, or a kernel opens it */
    uint8_t science;      /* the trm_science_format at whose records tasks begin. It is not encoded */
    uint64_t begin;       /* offset in the concatenation of all files */
} trm_plan_file;

static inline bool trm_file_has_columns(const trm_plan_file *file)
{
    return file->typed || file->as_table;
}

/* Which files of a source a format module reads. */
typedef enum trm_typed {
    TRM_TYPED_NONE = 0,
    TRM_TYPED_SOME, /* the others are text with a header */
    TRM_TYPED_ALL   /* the source reads as CSV with a header, whatever the options are */
} trm_typed;

/* One of the job's sources, or of its side inputs, which have files and no tasks. */
typedef struct trm_plan_source {
    trm_record_form form;
    uint32_t files_end, tasks_end; /* each range starts at the previous source's end */
    trm_typed typed;
    bool types_text; /* with TRM_TYPED_ALL: its files are text, and are cut as such, but are read in typed
                        columns */
    uint32_t task_records; /* 0: its tasks are cut by bytes */
} trm_plan_source;

#define TRM_UNPACKED_UNKNOWN UINT64_MAX

/* Where a task's input begins. */
typedef struct trm_task_start {
    uint64_t begin;    /* in the concatenation of all files */
    uint64_t unpacked; /* inside a file with blocks: the uncompressed offset */
    uint32_t lines;    /* of a record of several lines: those to skip after the line that the start cuts */
} trm_task_start;

typedef struct trm_plan {
    uint32_t sources_count, sides_count;
    trm_plan_source source[TRM_SOURCES_MAX + TRM_SIDES_MAX]; /* the sources, then the side inputs */
    uint64_t split_bytes;                                    /* of the first task */
    uint64_t bytes;                                          /* of all files that are mapped */
    uint32_t named_crc;   /* of the input arguments; 0 with an @LIST, which may change */
    uint32_t formats_crc; /* trm_modules_checksum; 0: no file is typed */
    uint64_t skip_bytes;  /* at the start of each file with records of a fixed size */
    uint64_t spare_bytes; /* for trm_task_spare_bytes in a job that folds; 0: each executor chooses */
    trm_plan_file *files;
    uint32_t files_count;
    uint32_t tasks;
    uint32_t partitions; /* 0 for a map-only job */
    uint64_t *begin;     /* tasks + 1 entries; NULL for a job without input */
    /* uncompressed offset of each task that starts inside a file with blocks, or TRM_UNPACKED_UNKNOWN;
     * NULL: no such file */
    uint64_t *unpacked;
    uint32_t scan_first, scan_end; /* the tasks that need a scan lie in this range; both 0 if none does */
    uint32_t crc;                  /* of the encoding that it was decoded from; else 0 */
    bool are_maps_capped, are_partitions_capped; /* see trm_task_sizes; not saved */
    uint32_t files_room;                         /* private */
    struct trm_plan_text *texts;                 /* private: storage for the paths */
} trm_plan;

/* One contiguous piece of a task's input. */
typedef struct trm_piece {
    const trm_plan_file *file;
    uint64_t offset; /* in the file */
    uint64_t bytes;
    /* For a compressed file, as uncompressed offsets: the start of the piece, and the limit for the starts of
     * its records (0: the end of the file). A record that starts on the boundary of two pieces belongs to the
     * first. */
    uint64_t unpacked, unpacked_end;
    uint32_t lines; /* see trm_task_start */
    /* In a whole file that is cut by records: the offsets of the first record and of the next task's, or 0.
     */
    uint64_t window, window_end;
} trm_piece;

/* Expands the inputs (inputs.h), checks that each exists and is readable, and computes the splits.
 * task_sizes.h chooses what the options leave open. With spec->split_bytes, boundaries fall at its multiples
 * in the concatenation of all plain files. If all inputs are empty, there is one task without records.
 *
 * Returns TRM_EINPUT with the input's name, also for a file whose size is not a multiple of a fixed record
 * size, or TRM_EUSAGE for an unreasonable number of tasks or partitions. Reads no global state, so any thread
 * may call it. */
trm_status trm_plan_build_for(trm_plan *self, const trm_spec *spec, const trm_metadata *metadata,
                              const trm_capacity *capacity, trm_err *err);
/* The same for a single rank. */
trm_status trm_plan_build(trm_plan *self, const trm_spec *spec, const trm_metadata *metadata,
                          uint32_t executors, uint64_t memory_bytes, trm_err *err);
void trm_plan_close(trm_plan *self);

/* Whether all sources are TRM_NONE. Beside sources of files, such a source has tasks of no bytes. */
static inline bool trm_plan_is_without_input(const trm_plan *self)
{
    for (uint32_t i = 1; i < self->sources_count; i++)
        if (self->source[i].form.form != TRM_FORM_NONE)
            return false;
    return self->source[0].form.form == TRM_FORM_NONE;
}
static inline bool trm_plan_has_formats(const trm_plan *self)
{
    for (uint32_t i = 0; i < self->sources_count + self->sides_count; i++)
        if (self->source[i].typed)
            return true;
    return false;
}
static inline bool trm_plan_types_text(const trm_plan *self)
{
    for (uint32_t i = 0; i < self->sources_count; i++)
        if (self->source[i].types_text)
            return true;
    return false;
}

/* Whether a reader must know how many lines precede it to find a record. */
static inline bool trm_plan_counts_lines(const trm_plan *self, uint32_t source)
{
    return self->source[source].form.form == TRM_FORM_LINES && self->source[source].form.size > 1;
}
/* Return the index of the source that a task or a file belongs to. */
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

/* Returns the index of the side input with the files of a --beside. These follow the job's own. */
static inline uint32_t trm_plan_beside(const trm_plan *self, const trm_spec *spec, uint32_t option)
{
    return self->sources_count + self->sides_count - spec->besides_count + option;
}

/* Returns the offset, in the concatenation of all files, at which a source of tasks ends. */
static inline uint64_t trm_plan_source_end(const trm_plan *self, uint32_t source)
{
    uint32_t next = self->source[source].files_end;
    return next < self->files_count ? self->files[next].begin : self->bytes;
}

/* Appends a copy of `file`, including its path, to a plan under construction. Errors: TRM_ENOMEM, or
 * TRM_EINPUT beyond TRM_PLAN_FILES_MAX. */
trm_status trm_plan_add_file(trm_plan *self, const trm_plan_file *file, trm_err *err);
/* Sets each file's `begin` and the plan's `bytes`. All file sizes and each source's files_end must be set.
 * Returns TRM_EINPUT if the total overflows. */
trm_status trm_plan_lay_files(trm_plan *self, trm_err *err);

/* The pieces of a task: fills up to `max` from piece number `first` on, returns how
 * many. O(log files). Empty files are pieces too. */
unsigned trm_plan_pieces(const trm_plan *self, uint32_t task, unsigned first, trm_piece *out, unsigned max);
/* The same, given the true starts of the task and of the next one. Some pieces may then have no bytes. */
unsigned trm_plan_pieces_between(const trm_plan *self, uint32_t task, const trm_task_start starts[2],
                                 unsigned first, trm_piece *out, unsigned max);
/* Returns the planned start of a task with input; for `tasks`, the end of the last one. */
trm_task_start trm_plan_start(const trm_plan *self, uint32_t task);
/* Whether only a scan can find the true start of `task`, which may be `tasks`. If so, sets *piece to the
 * task's first planned piece. */
bool trm_plan_needs_scan(const trm_plan *self, uint32_t task, trm_piece *piece);
/* Sets scan_first and scan_end, once the tasks are final. */
void trm_plan_find_scans(trm_plan *self);

/* Format: plan_codec.c. The encoding ends with its CRC-32C. */
void trm_plan_encode(const trm_plan *self, trm_writer *out);
/* Safe on arbitrary bytes. Errors: TRM_ECORRUPT, TRM_EVERSION, TRM_ENOMEM. */
trm_status trm_plan_decode(trm_plan *self, const void *bytes, size_t len, trm_err *err);
/* Writes state_dir/plan atomically and durably. *crc identifies this plan in messages. */
trm_status trm_plan_save(const trm_plan *self, trm_fs *fs, const char *state_dir, uint32_t *crc,
                         trm_err *err);
/* TRM_ECORRUPT when the file is not the plan with this checksum. The files get the sums and the later stamps
 * of input_sums.h. */
trm_status trm_plan_load(trm_plan *self, trm_fs *fs, const char *state_dir, uint32_t crc, trm_err *err);

#endif
