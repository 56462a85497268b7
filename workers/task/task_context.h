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
 * task_memory.h divides the memory of an executor. */
#ifndef TRM_WORKERS_TASK_CONTEXT_H
#define TRM_WORKERS_TASK_CONTEXT_H

#include "workers/sort/collector.h"
#include "workers/runs/logged_runs.h"
#include "workers/sort/group_out.h"
#include "workers/sort/merge.h"
#include "workers/sort/pair_buffer.h"
#include "workers/sort/vector_growth.h"
#include "jobs/model/stages/split_points.h"
#include "workers/task/attempt.h"
#include "workers/task/part_writer.h"
#include "workers/task/saving/saved_files.h"
#include "workers/task/shared/value_file.h"
#include "workers/task/side/side_cursor.h"
#include "workers/input/reader.h"

#include <setjmp.h>

#define TRM_TASK_PROCESS_BYTES (4u << 20) /* code, libraries, the C library's heap */
/* The worst case is a map that merges its spills. */
#define TRM_TASK_STAGE_BYTES (TRM_MERGE_BYTES + TRM_RUN_WRITER_BYTES)
#define TRM_TASK_ARENA_BYTES_MIN (2u << 20)
#define TRM_TASK_KEY_SHOWN_BYTES 64u /* of a key in a message */
#define TRM_SAMPLE_PLACES 64u        /* input positions that a sample task reads, at least */
#define TRM_TASK_CURSORS_MAX 64u     /* side input cursors per task; no limit for drivers */

typedef enum trm_emit_mode {
    TRM_EMIT_ENDED = 0,
    TRM_EMIT_COLLECT,       /* pairs go to the collector unchanged */
    TRM_EMIT_COLLECT_CODED, /* pairs are checked and their keys encoded */
    TRM_EMIT_COLLECT_FIRST, /* the first pair begins the run */
    TRM_EMIT_PART,
    TRM_EMIT_COMBINE,
    TRM_EMIT_SAMPLE
} trm_emit_mode;

/* A uniform sample of the emitted keys, stored as blobs. When it is full, every other key is dropped and the
 * stride doubles. */
typedef struct trm_key_sample {
    trm_writer keys;
    uint64_t stride, until_next;
    uint32_t count; /* of `keys` */
    uint32_t scale; /* multiplies the room for keys and the input that is read */
    /* The task stands for `splits` map tasks from plan number `first` on, and reads `visits` of them. */
    uint32_t first, splits, visits, visited;
    uint32_t places, records; /* per visit */
    uint64_t records_in;      /* of the visits before the current one */
} trm_key_sample;

typedef struct trm_attempt trm_attempt;

/* The code that emits a value of 8 bytes, by the form of its key. */
typedef enum trm_word_way {
    TRM_NO_WORDS = 0,
    TRM_WORD_OF_TEXT,
    TRM_WORD_OF_ORDERED_TEXT,
    TRM_WORD_OF_INTEGER,
    TRM_WORD_OF_INTEGERS,
    TRM_WORD_OF_ANY
} trm_word_way;

/* The short way of an emit to the collector: a short pair that fits its rows goes straight to its buffer. The
 * first pair of an attempt takes the general way, which opens the route. */
typedef struct trm_emit_route {
    trm_pair_buffer *buffer; /* NULL: closed */
    trm_emit_mode mode;      /* in which it applies */
    uint32_t source;
    size_t value_min, value_span; /* a value has from value_min to value_min + value_span bytes */
    bool takes_u64, takes_f64;
    trm_word_way word_way;
    trm_key_order keys;
    trm_integer_code integers;
} trm_emit_route;

/* For an open route whose keys are integers that take more than two words, and a value that fits it. */
__attribute__((always_inline)) static inline bool trm_emit_integers(const trm_emit_route *route,
                                                                    const void *key, size_t key_len,
                                                                    const void *value, size_t value_len)
{
    const trm_integer_code *code = &route->integers;
    if (key_len != code->key_len || route->buffer->looks_up)
        return false;
    uint8_t *at = trm_pair_buffer_begin_record(route->buffer, code->encoded_len, value_len);
    if (!at)
        return false;
    trm_integers_encode(code, key, value, at);
    trm_pair_copy(at + code->encoded_len, value, value_len);
    return true;
}

/* Whether the pair could take the route, which is open. */
__attribute__((always_inline)) static inline bool trm_emit_route_take(const trm_emit_route *route,
                                                                      const void *key, size_t key_len,
                                                                      const void *value, size_t value_len)
{
    trm_key16 words;
    size_t len;
    if (value_len - route->value_min > route->value_span)
        return false;
    if (route->integers.encoded_len > TRM_PAIR_KEY_SHORT)
        return trm_emit_integers(route, key, key_len, value, value_len);
    return trm_key16_in_page(key) &&
           trm_key_encode_short(&route->keys, route->source, key, key_len, &words, &len) &&
           trm_pair_buffer_add_short(route->buffer, words, len, value, value_len);
}

/* How the pairs of a data set are stored in runs. */
typedef struct trm_kept_data {
    trm_shape shape;
    trm_key_order order;
    bool folds; /* all readers fold it, so store one value per key */
    trm_fold fold;
} trm_kept_data;

/* trm_records, below, is the user's cursor over a key's values or a side input. */
struct trm_records {
    trm_attempt *attempt;
    bool ended;                /* not beside `held`: one load of both would wait for the store to either */
    trm_record record;         /* the current record */
    uint32_t sources;          /* that trm_next_from may ask for; 0 where it is not allowed */
    trm_group *group;          /* NULL: a side input */
    uint64_t values;           /* values read from `group` */
    trm_record_reader *reader; /* for a side input of files */
    trm_side_cursor *side;     /* for a side input that is a data set */
    bool held;                 /* `record` was read but not yet returned */
    struct trm_records *next;  /* list of side input cursors */
};

/* Key and value buffers. User code gets `key` and `value`, and may write to them. */
typedef struct trm_rooms {
    uint64_t key[TRM_KEY_BYTES_MAX / 8 + 1];
    uint64_t value[TRM_COMBINE_VALUE_BYTES_MAX / 8 + 1];
    uint64_t map_key[TRM_KEY_BYTES_MAX / 8 + 1]; /* the same for map, which a combine interrupts */
    uint64_t map_value[(TRM_COMBINE_VALUE_BYTES_MAX + TRM_PAD_BYTES) / 8 + 1];
    uint8_t emitted[TRM_KEY_BYTES_MAX + 16];  /* encoded key emitted by map */
    uint8_t combined[TRM_KEY_BYTES_MAX + 16]; /* likewise by combine, which may run inside that emit */
} trm_rooms;

struct trm_attempt {
    trm_task task; /* must be first: the handle that user code gets */

    /* Hot fields, used by every emit. */
    trm_emit_mode mode;
    bool failed;      /* trm_fail was called; err says why */
    bool begun;       /* a pair was emitted, so the run has begun */
    uintptr_t thread; /* the only one that may emit */
    trm_collector *collector;
    trm_emit_route route[TRM_OUTPUTS_MAX]; /* of a map: the first; of a reduce: by data set */
    trm_vector_table *vectors;             /* NULL before the first trm_vector */
    struct trm_transcript *transcript;     /* reuse/transcript.h; NULL unless calls are being noted */

    trm_executor_env *env;
    trm_order order; /* remains valid after the attempt ends */
    uint32_t stage_number;
    trm_stage stage;       /* the task's stage */
    uint32_t number;       /* the task's number within its kind; for a sample, that of the sampled map task */
    uint64_t index, count; /* as in `task`, which only the kernel may read (place_page.h) */
    const trm_job *job;    /* the stage's job; NULL before the first task */
    const trm_shape *shape;
    const trm_metadata_job *about;
    trm_key_order keys;
    trm_kept_data *data;            /* data set read, or those written (by output); or NULL */
    trm_fold fold[TRM_SOURCES_MAX]; /* of those sources that have one; else zero */
    jmp_buf *escape;                /* NULL: no user code runs */
    trm_status escaped;             /* status passed to trm_attempt_escape */
    trm_err err;
    trm_group_out *group_out; /* TRM_EMIT_COMBINE */
    const trm_group *last;    /* group being combined into the output (no reduce); or NULL */
    trm_counters counters;
    uint64_t key_records;              /* most values that a reduce read for one key */
    char key_text[TRM_KEY_TEXT_BYTES]; /* that key, as text */
    trm_exact_total *totals;           /* one per declared total */
    double recent[TRM_TOTALS_MAX];     /* exact partial sums not yet in `totals` */
    uint64_t added;                    /* bit mask of the totals that were added to */
    trm_writer totals_out;
    uint32_t last_warning; /* its kind */
    uint64_t pairs_put;    /* by trm_attempt_put and trm_attempt_emit_record */
    trm_warnings warnings;
    trm_key_sample sample;
    trm_vector_table sampled_vectors;
    trm_vector_growth sampled_growth;
    trm_split_points split_points; /* borrows those of `env`, and adds the running map's place */
    trm_writer lost;
    uint64_t began_cpu_ns; /* of a map with a run */
    bool has_costly_maps;  /* the last one with a run was */
    trm_logged_runs runs;
    trm_values values;         /* that this attempt has stored */
    trm_value_file value_file; /* of this executor */
    trm_writer skips;          /* uint32_t: the records that the order skips */
    trm_record_reader reader;
    struct {                     /* place_page.h */
        uint8_t *alias;          /* NULL: it has no such page */
        const trm_record *shown; /* what map has got in place of the reader's record */
        bool is_hidden;
    } place;
    struct trm_tables *tables; /* input_table.h; NULL until the job asks for fields */
    trm_records *cursors;      /* over side inputs */
    unsigned cursors_count;
    const struct trm_kept_batch *kept_batch; /* that map_batch is running on; or NULL */
    trm_part_writer *part[TRM_OUTPUTS_MAX];  /* NULL until the output's first pair */
    uint32_t to_examine[TRM_OUTPUTS_MAX];    /* pairs of each part, for row_mistakes.h */
    size_t unchecked_below[TRM_OUTPUTS_MAX]; /* the part is open, and shorter values are within the limits */
    bool takes_lines;                        /* part 0 is open, and its records need only a newline */
    bool examines_records;                   /* for the next, or for the transcript */
    bool passes_empty_rows;                  /* of only separators */
    trm_board *board, no_board;              /* the executor's board, or else `no_board` */
    const trm_matrix *pairs_matrix;          /* while map_batch has a block of a data set; else NULL */
    trm_merge *merge;
    bool merging; /* this attempt has opened it */
    trm_arena arena;
    size_t arena_bytes_max;    /* set with it */
    const trm_job *traced_job; /* whose reduces alone have used the arena since `traces` were zeroed */
    trm_pair_trace traces[TRM_OUTPUTS_MAX];
    trm_compress_policy policy;
    trm_rooms *rooms;
    trm_writer text, combined_text;                /* trm_emitf buffers; combine may run inside an emit */
    struct trm_table_part *table[TRM_OUTPUTS_MAX]; /* outputs/table_part.h; NULL until needed */
    struct trm_array_part *arrays;                 /* outputs/array_part.h; likewise */
    void (*release_outputs)(trm_attempt *self);    /* frees those when the attempt ends; or NULL */
    trm_writer first_pair;                         /* of the part that was opened last */
    struct {                                       /* saving/save_calls.c */
        bool has_begun, has_asked;                 /* in this attempt; trm_save_due since the last save */
        bool is_restored;                          /* it has looked for an earlier attempt's state */
        trm_saved_files files;
        trm_task_state_file file;
        trm_entry uses;
        trm_writer new_uses;
        bool
            is_size_in_doubt; /* the state is of another version, and the kernel has not asked for its size */
        uint8_t *state;       /* that an earlier attempt has saved; or NULL */
        size_t len;
        uint64_t first_ns, cost_ns; /* of this executor: its first such attempt, and its last save */
    } saving;
    /* stages/collected.h */
    trm_shape item_shape;
    trm_writer headers[TRM_OUTPUTS_MAX];
    uint32_t headed; /* the outputs whose header this attempt has met, as bits */
};

/* Whether the attempt calls a map with input files or TRM_NONE. */
static inline bool trm_attempt_maps_files(const trm_attempt *self)
{
    bool maps = self->stage.kind == TRM_STAGE_MAP || self->stage.kind == TRM_STAGE_SAMPLE;
    return maps && !self->about->data[self->task.source];
}

/* No page can hold `count` without `index`, which is the content of a task of TRM_NONE. */
static inline bool trm_attempt_hides_count(const trm_attempt *self)
{
    return self->about->by_content && trm_attempt_maps_files(self) &&
           self->job->in[self->task.source].input == TRM_NONE;
}

static inline uint64_t trm_record_bytes_max(const trm_executor_env *env)
{
    return env->spec->record_bytes_max ? env->spec->record_bytes_max : TRM_RECORD_BYTES_DEFAULT;
}

/* The memory that is left for a large record. */
static inline uint64_t trm_record_share(const trm_executor_env *env)
{
    return env->memory_bytes / TRM_RECORD_SHARE;
}

/* The memory that is left to format modules. */
static inline uint64_t trm_format_share(const trm_executor_env *env)
{
    return trm_plan_has_formats(env->plan) || env->spec->written ? env->memory_bytes / TRM_FORMAT_SHARE : 0;
}

static inline bool trm_row_is_one(const trm_row *row, char type)
{
    return row->numbers == 1 && !row->text && !row->open && row->piece[0].type == type;
}

#define TRM_THREAD_FORKED 0u /* trm_attempt.thread in a forked child; matches no thread */

/* Identifies the current thread, in one instruction if the compiler supports it. */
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

/* Prepares the executor's attempt for an order, creating it on first use, and zeroes its counters. Call it on
 * the thread that will run user code. Can fail with TRM_ENOMEM. */
trm_status trm_attempt_begin(trm_attempt **out, trm_executor_env *env, const trm_order *order, trm_err *err);
/* Ends the attempt; user code may no longer call the API. Aborts unfinished output if `status` is a failure,
 * fills in the report's counters and totals, and passes on `status` and the attempt's message. */
trm_status trm_attempt_end(trm_attempt *self, trm_status status, trm_report *report, trm_err *err);
/* Whether its report has a checksum: it writes or reads pairs that user code has made. */
bool trm_attempt_is_compared(const trm_attempt *self);
/* Ends a successful attempt and discards its output, counters and totals. */
trm_status trm_attempt_discard(trm_attempt *self, trm_report *report, trm_err *err);
/* Whether it has emitted anything, or added to a total. */
bool trm_attempt_has_effects(const trm_attempt *self);

/* Runs `body`, catching trm_attempt_escape, and restores the emit mode afterwards, unless `body` has begun
 * the run. Guards can nest. */
trm_status trm_attempt_guard(trm_attempt *self, trm_status (*body)(trm_attempt *self, void *context),
                             void *context);
/* Exits because the kernel used the API outside its task or thread, so the process can no longer be trusted.
 * `what` describes what the kernel did. */
_Noreturn void trm_called_outside(const char *what);
static inline void trm_attempt_check_thread(const trm_attempt *self)
{
    if (__builtin_expect(self->thread != trm_thread_mark(), 0))
        trm_called_outside(self->thread == TRM_THREAD_FORKED
                               ? "called a Trireme function in a forked process"
                               : "called a Trireme function from a thread other than its task's");
}
/* Fails the attempt for misuse of the API. The caller has set self->err. */
_Noreturn void trm_attempt_misuse(trm_attempt *self);
/* For a function whose result depends on other tasks' records: the task is then not stored. */
void trm_attempt_forgo_storing(trm_attempt *self);

/* Jumps out of user code to the innermost guard. The caller has set self->err. */
_Noreturn void trm_attempt_escape(trm_attempt *self, trm_status status);
/* Whether a user function succeeded. If not, trm_attempt_refuse returns TRM_EKERNEL or TRM_EREFUSED, with the
 * message in self->err. */
static inline bool trm_attempt_went_well(const trm_attempt *self, int result)
{
    return result == 0 && !self->failed;
}
trm_status trm_attempt_refuse(trm_attempt *self, const char *function, int result);

/* These create the collector and the merge on first use. Each uses the whole arena, or half of it if the task
 * merges and collects at the same time (reads runs and writes a run). */
trm_status trm_attempt_need_collector(trm_attempt *self);
trm_status trm_attempt_need_merge(trm_attempt *self);
/* Creates a merge in the same memory, of a data set's pairs or, with NULL, of the reduce's. The caller owns
 * it. */
trm_status trm_attempt_create_merge(trm_attempt *self, trm_merge **out, const trm_kept_data *data);

/* Returns TRM_EREFUSED, and says how much memory is needed, unless values of so many numbers can be folded.
 * Opens the arena, which can fail with TRM_ENOMEM. */
trm_status trm_attempt_check_width(trm_attempt *self, size_t numbers);
/* Checks a pair that goes to the shuffle, and encodes its key into `room` unless keys are plain. */
static inline trm_status trm_attempt_encode(trm_attempt *self, uint32_t source, const void **key,
                                            size_t *key_len, const void *value, size_t value_len,
                                            uint8_t *room)
{
    const trm_shape *shape = self->shape;
    if (!trm_row_fits(&shape->key, *key_len))
        return trm_row_refuse(&shape->key, "key", *key_len, &self->err);
    if (!trm_row_fits(&shape->value[source], value_len))
        return trm_row_refuse(&shape->value[source], "value", value_len, &self->err);
    if (self->keys.plain)
        return TRM_OK;
    size_t len = trm_key_encode(&self->keys, source, *key, *key_len, value, room);
    if (len == TRM_KEY_TOO_LONG)
        return trm_err_set(&self->err, TRM_ERECORD,
                           "a key of %zu bytes was emitted; the limit is %u, including the marked numbers of "
                           "its value and counting zero bytes twice",
                           *key_len, TRM_KEY_BYTES_MAX);
    *key = room;
    *key_len = len;
    return TRM_OK;
}

/* Begins the attempt's output run, creating the collector if needed. */
trm_status trm_attempt_begin_run(trm_attempt *self);
/* From now on, the collector keeps the pairs as vectors. The source must have a fold. */
trm_status trm_attempt_collect_vectors(trm_attempt *self);
/* task_vectors.c: the same for any source. Ends the attempt on failure. */
void trm_attempt_use_vectors(trm_attempt *self);
/* Opens a route, for the present mode, to the collector's current data set. */
void trm_attempt_open_route(trm_attempt *self, uint32_t output, const trm_key_order *keys, uint32_t source);
/* Finishes the run and records it in the report. */
trm_status trm_attempt_finish_run(trm_attempt *self, trm_collector_stats *stats, trm_report *report);

/* task_parts.c: writes a pair to one of the job's outputs. */
trm_status trm_attempt_put(trm_attempt *self, uint32_t output, const void *key, size_t key_len,
                           const void *value, size_t value_len);
/* Opens the output's part unless it is open. Ends the attempt on failure. */
void trm_attempt_need_part(trm_attempt *self, uint32_t output);
/* Finishes all parts and records them in the report. If one fails, none remains. */
trm_status trm_attempt_finish_parts(trm_attempt *self, trm_report *report);

/* Writes a record to output 0, whose format is TRM_RECORDS. Call it under a guard. */
trm_status trm_attempt_emit_record(trm_attempt *self, const void *data, size_t len);

/* table_sources.c: tells the reader how the sources of a new job are read; frees what was kept of their
 * tables. */
void trm_attempt_take_sources(trm_attempt *self);
void trm_attempt_close_tables(trm_attempt *self);
/* table_output.c: writes a record or the header of a TRM_RECORDS output. Call it under a guard. */
trm_status trm_attempt_put_record(trm_attempt *self, trm_part_writer *part, const char *data, size_t len);

/* task_inputs.c: the runs that the task reads. Always call trm_attempt_close_inputs, with the status of
 * reading them; it closes the merge and lists unreadable inputs in the report. */
struct trm_reduce_inputs;
trm_status trm_attempt_open_inputs(trm_attempt *self, struct trm_reduce_inputs *out);
trm_status trm_attempt_list_inputs(trm_attempt *self, struct trm_reduce_inputs *out); /* finds no segments */
void trm_attempt_count_inputs(trm_attempt *self, const struct trm_reduce_inputs *inputs);
trm_status trm_attempt_open_merge(trm_attempt *self, const struct trm_reduce_inputs *inputs);
void trm_attempt_show_progress(trm_attempt *self); /* puts the merge's progress on the board */
void trm_attempt_lose_input(trm_attempt *self, const struct trm_reduce_inputs *inputs,
                            const trm_segment_at *segment);
void trm_attempt_close_inputs(trm_attempt *self, struct trm_reduce_inputs *inputs, trm_status status,
                              trm_report *report);

/* Whether `name` is a data set in the job's .side. If so, sets *stage to its SIDE stage. */
bool trm_attempt_find_side(const trm_attempt *self, uint32_t *stage, const char *name);
/* Opens a cursor over the data set that a SIDE stage writes. Returns TRM_ELOST if a file is missing. */
trm_status trm_attempt_open_side(trm_attempt *self, uint32_t stage, trm_records **out);
/* Allocates a cursor, which is freed when the attempt ends. */
trm_records *trm_attempt_add_cursor(trm_attempt *self);

void trm_key_sample_reset(trm_key_sample *self); /* to an empty sample of the smallest size */
void trm_key_sample_add(trm_key_sample *self, const void *key, size_t key_len);

/* Calls the job's setup or cleanup; `function` may be NULL. */
trm_status trm_attempt_call(trm_attempt *self, int (*function)(trm_task *), const char *name);
/* Call those of the job and of the source, in a map task. */
trm_status trm_attempt_set_up_map(trm_attempt *self);
trm_status trm_attempt_clean_up_map(trm_attempt *self);

/* Returns a value of a group as user code sees it: aligned and NUL-terminated. `buffer` is one of trm_rooms;
 * a value too large for it already has its own, with room for the NUL. */
static inline char *trm_attempt_show_value(uint64_t *buffer, const void *value, size_t len)
{
    if (len <= 16) { /* whole words, because a load that spans several smaller stores stalls the processor */
        buffer[0] = trm_load_u64(value) & trm_key_masks[len][0];
        buffer[1] = trm_load_u64((const uint8_t *)value + 8) & trm_key_masks[len][1];
        buffer[2] = 0;
        return (char *)buffer;
    }
    char *room = len <= TRM_COMBINE_VALUE_BYTES_MAX ? memcpy(buffer, value, len) : (char *)(uintptr_t)value;
    room[len] = 0;
    return room;
}
/* Decodes a group's key for user code, with a NUL, into `buffer`, one of trm_rooms; returns its length. */
static inline size_t trm_attempt_show_key(uint64_t *buffer, const trm_key_order *order, const void *group,
                                          size_t group_len)
{
    size_t len = trm_key_decode_short(order, group, group_len, buffer);
    if (len != SIZE_MAX)
        return len;
    if (order->plain)
        memcpy(buffer, group, len = group_len);
    else
        len = trm_key_decode(order, group, group_len, (uint8_t *)buffer);
    ((char *)buffer)[len] = 0;
    return len;
}
/* Adds the key to the message of an error caused by user code. `group` is encoded according to `order`. */
void trm_attempt_say_key(trm_attempt *self, const trm_key_order *order, const void *group, size_t group_len);
/* Notes a group of which more values were read than of any before. */
void trm_attempt_note_largest(trm_attempt *self, const trm_group *group, uint64_t values);
/* Calls combine with a group's decoded key and its values. */
typedef int (*trm_group_function)(trm_task *task, const void *key, size_t key_len, trm_records *values);
trm_status trm_attempt_call_group(trm_attempt *self, trm_group_function function, const char *name,
                                  trm_group *group);
/* Called by the collector during a map's emit, and by merge passes. */
trm_status trm_attempt_combine_group(void *context, trm_group *group, trm_group_out *out, trm_err *err);

/* map_task.c: runs setup, map and cleanup under the guard, over all of the task's records or a sample. */
trm_status trm_attempt_map_records(trm_attempt *self, bool sample);
/* Begins the reader at the split with this number in the plan. */
void trm_attempt_begin_reading(trm_attempt *self, uint32_t split);
/* map_pairs.c: the same for the pairs of a data set. */
trm_status trm_attempt_map_pairs(trm_attempt *self, trm_report *report);
/* key_sample.c: resets the attempt's sample, and chooses its size and the splits that it reads. */
void trm_sample_plan(trm_attempt *self);
/* Begins the reader at the next of those splits. Returns false if there is none. */
bool trm_sample_visit(trm_attempt *self);
/* Called after each sampled record; returns whether to read another of this split. */
bool trm_sample_goes_on(trm_attempt *self);
/* After the last visit: the bytes of input that each sampled key stands for, in proportion; at least 1. */
uint32_t trm_sample_weight(const trm_attempt *self);

/* That of --decimal, or 0. The rows of typed text reach the job with points. */
static inline char trm_decimal_mark(const trm_executor_env *env)
{
    char mark = env->spec->decimal[0];
    return (char)(mark == ',' && trm_plan_types_text(env->plan) ? 0 : mark);
}

#endif
