#ifndef TRM_WORKERS_INPUT_PROGRESS_RECORD_H
#define TRM_WORKERS_INPUT_PROGRESS_RECORD_H

#include <stdint.h>
#include <string.h>

#define TRM_PLACE_BYTES 512u
#define TRM_CASE_SHOWN_BYTES 80u
#define TRM_TICK_STOP UINT64_MAX
#define TRM_EXIT_MARK 0x54495845u /* not 1, which a kernel that overwrites the board may well leave there */
#define TRM_LOADING_DEMANDED 0x44414f4cu

typedef enum trm_place_unit { TRM_PLACE_BYTE = 0, TRM_PLACE_ROW, TRM_PLACE_FILE } trm_place_unit;

typedef enum trm_watch_stop {
    TRM_WATCH_GOES_ON = 0,
    TRM_WATCH_CONFLICT,      /* the attempt uses a file together with another task */
    TRM_WATCH_SECOND_WRITES, /* it is a second attempt, and was about to write outside its own directory */
    TRM_WATCH_IMPOSSIBLE,    /* it has started a program that must run unwatched */
    TRM_WATCH_SPOILT,        /* its private directory would get an input that an earlier task has changed */
    TRM_WATCH_TAKEN,         /* something else has removed a file of it from scratch */
    TRM_WATCH_HIDDEN,        /* it wants a file of an earlier case's private directory */
    TRM_WATCH_CANNOT_FETCH   /* into its private directory */
} trm_watch_stop;

/* What the cache of a loop dares. If that may have killed an executor, the rank forbids it to all, and
 * repeats the task. */
typedef enum trm_cache_risk {
    TRM_RISK_TEXT = 1,  /* it has dropped text */
    TRM_RISK_MEMORY = 2 /* it has held memory beside work whose need was unknown */
} trm_cache_risk;

/* An executor's progress record, in shared memory. The executor writes it with relaxed atomics; the rank and
 * the supervisor read it without a system call. */
typedef struct trm_board {
    uint64_t generation;
    uint64_t task;         /* running task, numbered across stages; UINT64_MAX: idle */
    uint32_t kind, number; /* for display: trm_stage_kind, number within that kind */
    uint64_t attempt;
    uint64_t began_ns;             /* trm_clock_now_ns when the attempt started; 0: idle */
    uint64_t setup_ns;             /* likewise for a setup, which reads files but has no --task-timeout */
    uint64_t orders_done;          /* since this generation began */
    uint64_t bytes_in, records_in; /* of the running attempt */
    uint64_t run_bytes;            /* stored bytes of the runs that it reads; 0 until it has opened them */
    uint64_t link_bytes_s; /* its share of the link to other hosts, set by the rank; 0: not measured */
    uint64_t record;       /* 1 + the number of the record that map was given last; 0: none (yet), or
                              records are not counted (--skip-bad-records) */
    uint64_t place_offset; /* where the record being mapped begins, uncompressed */
    uint64_t read_offset;  /* how far in that file bytes_in counts, if it is ahead of the record; else 0 */
    /* the record's file, updated when the file changes; "": none. Messages use it for "FILE at byte
     * place_offset", best effort */
    char place[TRM_PLACE_BYTES];
    uint64_t case_id;                      /* trm_task_key_id of the stored case that it computes; or 0 */
    char case_text[TRM_CASE_SHOWN_BYTES];  /* the start of a case's record, for messages; or "" */
    uint32_t place_unit;                   /* trm_place_unit of place_offset */
    char in_module[TRM_PLACE_BYTES];       /* the file for which a format module is running; "": none is */
    uint32_t is_bundled, reads_formats;    /* 1: the kernel comes with Trireme; inputs have a file format */
    uint32_t is_capped;                    /* 1: as the running order says */
    uint32_t over_memory;                  /* 1: the supervisor has killed it for that; set after its death */
    uint32_t fatal_signal;                 /* set then too; 0: it has exited */
    int32_t kernel_errno;                  /* when user code returned a failure in this attempt; else 0 */
    uint32_t has_failed_at_empty_row;      /* 1: the order is to be repeated with skips_empty_rows */
    uint32_t is_used;                      /* 1: an attempt has run user code in the executor's own process */
    uint32_t was_used;                     /* is_used when the running attempt began */
    uint32_t has_had_dirs;                 /* 1: an attempt has had a directory in scratch */
    uint32_t exit_mark;                    /* TRM_EXIT_MARK: the executor has called exit on purpose */
    uint32_t risks_taken, risks_forbidden; /* trm_cache_risk; the rank sets the second */
    uint32_t loading;                      /* TRM_LOADING_DEMANDED: workers/executor/model_loader.h */
    uint32_t has_read_dropped_text;        /* workers/task/rounds/dropped_text.h */
    /* workers/watch/watching.h. */
    uint32_t runs_alone; /* 1: the attempt may have written outside its own directory, or is unwatched */
    uint32_t watch_stop; /* trm_watch_stop: why the watcher has killed the executor */
    char watch_path[TRM_PLACE_BYTES]; /* the file that is the cause */
    /* For a task that saves itself. */
    uint64_t tick_ns;   /* the time, which the rank sets with each heartbeat; TRM_TICK_STOP: it is leaving */
    uint64_t save_ns;   /* a save is due after this tick; 0: the attempt does not save */
    uint32_t has_saved; /* 1: in this attempt */
    uint32_t has_advanced; /* 1: it has saved another state than it began with; stays until the next order */
    uint32_t has_trouble;  /* 1: the rank has yet to show this warning */
    char trouble[TRM_PLACE_BYTES];
} trm_board;

static inline bool trm_board_allows(const trm_board *self, trm_cache_risk risk)
{
    return self && !(__atomic_load_n(&self->risks_forbidden, __ATOMIC_RELAXED) & risk);
}

static inline bool trm_board_is_exiting(const trm_board *board)
{
    return __atomic_load_n(&board->exit_mark, __ATOMIC_ACQUIRE) == TRM_EXIT_MARK;
}

/* Returns the bytes of the records that are done. */
static inline uint64_t trm_board_bytes_done(const trm_board *board)
{
    uint64_t bytes = __atomic_load_n(&board->bytes_in, __ATOMIC_ACQUIRE);
    uint64_t read = __atomic_load_n(&board->read_offset, __ATOMIC_RELAXED);
    uint64_t place = __atomic_load_n(&board->place_offset, __ATOMIC_RELAXED);
    uint64_t ahead = read > place ? read - place : 0;
    return bytes > ahead ? bytes - ahead : 0;
}

static inline void trm_board_name_case(trm_board *board, const char *text, size_t len)
{
    static const char more[] = "…";
    size_t shown = len < TRM_CASE_SHOWN_BYTES ? len : TRM_CASE_SHOWN_BYTES - sizeof more;
    while (shown < len && shown && (text[shown] & 0xc0) == 0x80) /* within a character of UTF-8 */
        shown--;
    for (size_t i = 0; i < shown; i++)
        board->case_text[i] = (char)(text[i] == '\t'                                   ? ' '
                                     : (unsigned char)text[i] < ' ' || text[i] == 0x7f ? '?'
                                                                                       : text[i]);
    memcpy(board->case_text + shown, shown < len ? more : "", shown < len ? sizeof more : 1);
}

static inline void trm_board_set_place(char place[TRM_PLACE_BYTES], const char *path)
{
    size_t len = strlen(path);
    if (len >= TRM_PLACE_BYTES) { /* keep the end, which is more informative */
        path += len - (TRM_PLACE_BYTES - 1);
        len = TRM_PLACE_BYTES - 1;
    }
    memcpy(place, path, len + 1);
}

#endif
