/* The implementation behind the user's trm_task. Each executor has one and reuses it for every attempt, so
 * memory stays warm and an empty task is cheap.
 *
 * User code runs under trm_attempt_guard. A call that must not return (a failed emit) jumps to the guard;
 * library frames in between hold only resources that their abort releases. trm_emit dispatches with one
 * branch on `mode`:
 *
 *     map      COLLECT_FIRST ─▶ COLLECT | COLLECT_CODED; PART if map-only
 *     sample   SAMPLE
 *     reduce   PART
 *     combine  COMBINE, nested in the others
 *     no task  ENDED
 *
 * Memory of an executor (`memory_bytes`): the process itself, the buffers of the stages, an eighth for a
 * large record, and the rest is one arena that collector and merge share. */
#ifndef TRM_WORKERS_TASK_CONTEXT_H
#define TRM_WORKERS_TASK_CONTEXT_H

#include "workers/sort/collector.h"
#include "workers/sort/fold_table.h"
#include "workers/sort/group_out.h"
#include "workers/sort/merge.h"
#include "workers/task/attempt.h"
#include "workers/task/part_writer.h"
#include "workers/task/reader.h"

#include <setjmp.h>

#define TRM_TASK_PROCESS_BYTES (4u << 20) /* code, libraries, the C library's heap */
/* The most is taken by a map that merges its spills. */
#define TRM_TASK_STAGE_BYTES (TRM_MERGE_BYTES + TRM_RUN_WRITER_BYTES)
#define TRM_TASK_ARENA_BYTES_MIN (2u << 20)
/* A guess of what one executor has of the link to other hosts, for the compression policy. */
#define TRM_TASK_LINK_BYTES_S 100e6
#define TRM_TASK_KEY_SHOWN_BYTES 64u /* of a key in a message */
#define TRM_SAMPLE_PLACES 64u        /* of a task's input, of which a sample reads records */
#define TRM_TASK_CURSORS_MAX 64u     /* over side inputs; a driver has one more each time that it reads */

typedef enum trm_emit_mode {
    TRM_EMIT_ENDED = 0,
    TRM_EMIT_COLLECT,       /* pairs are kept as they come */
    TRM_EMIT_COLLECT_CODED, /* they are checked, and their keys kept in another form */
    TRM_EMIT_COLLECT_FIRST, /* the run is named by the first pair */
    TRM_EMIT_PART,
    TRM_EMIT_COMBINE,
    TRM_EMIT_SAMPLE
} trm_emit_mode;

/* Keys, as blobs, an even sample of those emitted: when it is full every other one is dropped
 * and from then on half as many are taken. */
typedef struct trm_key_sample {
    trm_writer keys;
    uint64_t stride, until_next;
} trm_key_sample;

typedef struct trm_attempt trm_attempt;

/* How the pairs of a data set are kept in runs. */
typedef struct trm_kept_data {
    trm_shape shape;
    trm_key_order order;
    bool folds; /* all who read it fold it, so one value a key is kept */
    trm_fold fold;
} trm_kept_data;

/* A cursor of the user's: over the values of a key, or over a side input. */
/* side_task.c: over the pairs of a data set that its tasks have left in the state directory. */
typedef struct trm_side_cursor {
    uint32_t task, end; /* the next one's are read, up to here */
    uint8_t *bytes;     /* of one task */
    size_t at, len;
} trm_side_cursor;

struct trm_records {
    trm_attempt *attempt;
    trm_record record;         /* the last one */
    trm_group *group;          /* NULL: a side input */
    uint64_t values;           /* of it that were given out */
    trm_record_reader *reader; /* of that … */
    trm_side_cursor *side;     /* … or, if it is a data set, its pairs */
    bool ended;
    bool held;                /* the last one has not been given out */
    struct trm_records *next; /* the cursors of side inputs */
};

/* What user code gets and may write to. */
typedef struct trm_rooms {
    uint64_t key[TRM_KEY_BYTES_MAX / 8 + 1];
    uint64_t value[TRM_COMBINE_VALUE_BYTES_MAX / 8 + 1];
    uint8_t emitted[TRM_KEY_BYTES_MAX + 16];  /* a key as it is kept, on its way from map … */
    uint8_t combined[TRM_KEY_BYTES_MAX + 16]; /* … and from combine, which may be called within that */
} trm_rooms;

struct trm_attempt {
    trm_task task; /* first: what user code is given */

    /* Hot: what every emit touches. */
    trm_emit_mode mode;
    bool failed;      /* trm_fail was called; err says why */
    bool begun;       /* the run of a map: there was a pair */
    uintptr_t thread; /* the only one that may emit */
    trm_collector *collector;
    trm_fold_table *table; /* of the collector, while it collects and numbers may wait in it; else NULL */

    trm_executor_env *env;
    trm_order order; /* stays after the end, for who asks late */
    uint32_t stage_number;
    trm_stage stage;    /* of its task … */
    uint32_t number;    /* … and that one's number among those of its kind; of a sample: the map task whose
                           keys it takes */
    const trm_job *job; /* … and its job; NULL: there was none yet */
    const trm_shape *shape;
    const trm_metadata_job *about;
    trm_key_order keys;
    trm_kept_data *data;            /* that it reads with a map, or writes, by output; NULL: neither */
    trm_fold fold[TRM_SOURCES_MAX]; /* of those sources that have one */
    jmp_buf *escape;                /* NULL: no user code runs */
    trm_status escaped;             /* why it was left */
    trm_err err;
    trm_group_out *group_out; /* TRM_EMIT_COMBINE */
    const trm_group
        *last; /* whose pairs a combiner emits to the output, since there is no reduce; else NULL */
    trm_counters counters;
    uint64_t key_records;              /* of the key that has the most of a reduce's … */
    char key_text[TRM_KEY_TEXT_BYTES]; /* … and which it is */
    trm_exact_total *totals;           /* as many as the job has, … */
    double recent[TRM_TOTALS_MAX];     /* … what is still to be added to each, an exact sum, … */
    uint64_t added;                    /* … and to which anything was added, as bits */
    trm_writer totals_out;
    trm_key_sample sample;
    trm_writer lost;
    trm_record_reader reader;
    trm_records *cursors; /* over side inputs */
    unsigned cursors_count;
    trm_part_writer *part[TRM_OUTPUTS_MAX]; /* NULL until there is a pair for it */
    trm_board *board, no_board;             /* of the executor, or its own */
    trm_merge *merge;
    trm_arena arena;
    trm_compress_policy policy;
    trm_rooms *rooms;
    trm_writer text, combined_text; /* of trm_emitf, which a combiner may call within an emit of map's */
};

#define TRM_THREAD_FORKED 0u /* trm_attempt.thread where nothing may go on: no thread has this mark */

/* The thread that runs now, in one instruction where the compiler knows how. */
#if defined(__has_builtin)
#if __has_builtin(__builtin_thread_pointer)
#define TRM_HAVE_THREAD_POINTER 1
#endif
#endif
#ifdef TRM_HAVE_THREAD_POINTER
static inline uintptr_t trm_thread_mark(void)
{
    return (uintptr_t)__builtin_thread_pointer();
}
#else
#include <pthread.h>
static inline uintptr_t trm_thread_mark(void)
{
    return (uintptr_t)pthread_self();
}
#endif

/* The executor's attempt, made on first use, ready for an order; counters are zero. Called on the thread that
 * will run user code. TRM_ENOMEM. */
trm_status trm_attempt_begin(trm_attempt **out, trm_executor_env *env, const trm_order *order, trm_err *err);
/* After it user code can do nothing. Aborts what is not finished when `status` is a failure, fills in the
 * report's counters and totals, and passes `status` and the attempt's message on. */
trm_status trm_attempt_end(trm_attempt *self, trm_status status, trm_report *report, trm_err *err);
/* The end of an attempt that went well and is not wanted: nothing is left of it. */
trm_status trm_attempt_discard(trm_attempt *self, trm_report *report, trm_err *err);

/* Runs `body` so that trm_attempt_escape within it ends it; keeps the mode as it was. Nests. */
trm_status trm_attempt_guard(trm_attempt *self, trm_status (*body)(trm_attempt *self, void *context),
                             void *context);
/* Ends a process in which no task of this thread's is running: nothing that it goes on to do can be trusted.
 * `what`: the kernel has done. */
_Noreturn void trm_called_outside(const char *what);
/* Leaves user code for its guard; self->err is set. */
_Noreturn void trm_attempt_escape(trm_attempt *self, trm_status status);
/* What a user's function has returned: TRM_OK, or TRM_EKERNEL or TRM_EREFUSED with what it has said in
 * self->err. */
static inline bool trm_attempt_went_well(const trm_attempt *self, int result)
{
    return result == 0 && !self->failed;
}
trm_status trm_attempt_refuse(trm_attempt *self, const char *function, int result);

/* The stages, made when they are first needed. The memory of one is the other's, unless the task merges and
 * collects at the same time, from runs to a run: then each has half. */
trm_status trm_attempt_need_collector(trm_attempt *self);
trm_status trm_attempt_need_merge(trm_attempt *self);

/* Begins the run that the attempt leaves; its collector is there. */
trm_status trm_attempt_begin_run(trm_attempt *self);
/* Finishes it, and what the report says of it. */
trm_status trm_attempt_finish_run(trm_attempt *self, trm_collector_stats *stats, trm_report *report);

/* task_parts.c: a pair for one of the job's outputs. */
trm_status trm_attempt_put(trm_attempt *self, uint32_t output, const void *key, size_t key_len,
                           const void *value, size_t value_len);
/* Finishes the parts, and what the report says of them: all of them, or none is left. */
trm_status trm_attempt_finish_parts(trm_attempt *self, trm_report *report);

/* task_inputs.c: the runs that the task reads. They are closed whatever `status` is, which the caller has of
 * them: then the report says which could not be read. */
struct trm_reduce_inputs;
trm_status trm_attempt_open_inputs(trm_attempt *self, struct trm_reduce_inputs *out);
trm_status trm_attempt_open_merge(trm_attempt *self, const struct trm_reduce_inputs *inputs);
void trm_attempt_show_progress(trm_attempt *self); /* of the merge, on the board */
void trm_attempt_lose_input(trm_attempt *self, const struct trm_reduce_inputs *inputs,
                            const trm_segment_at *segment);
void trm_attempt_close_inputs(trm_attempt *self, struct trm_reduce_inputs *inputs, trm_status status,
                              trm_report *report);

/* side_task.c: a cursor over the data set that a SIDE stage leaves. TRM_ELOST: it is not whole yet. */
trm_status trm_attempt_open_side(trm_attempt *self, uint32_t stage, trm_records **out);
trm_status trm_side_next(trm_attempt *self, trm_side_cursor *cursor, trm_record *record); /* TRM_EOF */
void trm_side_close(trm_side_cursor *cursor);
/* A new one among those that end with the attempt. */
trm_records *trm_attempt_add_cursor(trm_attempt *self);

void trm_key_sample_reset(trm_key_sample *self);
void trm_key_sample_add(trm_key_sample *self, const void *key, size_t key_len);

/* The job's setup or cleanup, which may be missing. */
trm_status trm_attempt_call(trm_attempt *self, int (*function)(trm_task *), const char *name);

/* A value, as user code sees it: with a zero behind it, and aligned. */
char *trm_attempt_show_value(trm_attempt *self, const void *value, size_t len);
/* The group's key, as user code sees it, in self->rooms->key; returns its length. */
size_t trm_attempt_show_key(trm_attempt *self, const trm_group *group);
/* What the user's own code has done is said with the key that it did it at: a group, as `order` keeps it. */
void trm_attempt_say_key(trm_attempt *self, const trm_key_order *order, const void *group, size_t group_len);
/* Calls reduce or combine for a group whose key is shown. */
typedef int (*trm_group_function)(trm_task *task, const void *key, size_t key_len, trm_records *values);
trm_status trm_attempt_call_group(trm_attempt *self, trm_group_function function, const char *name,
                                  trm_group *group);

/* map_task.c: the records of the task through setup, map and cleanup, under the guard: all of them, or a
 * sample. */
trm_status trm_attempt_map_records(trm_attempt *self, bool sample);
/* map_pairs.c: the same for the pairs of a data set. */
trm_status trm_attempt_map_pairs(trm_attempt *self, trm_report *report);
/* sample_task.c: after each record of a sample, whether it needs another one. */
bool trm_sample_goes_on(trm_record_reader *reader);

#endif
