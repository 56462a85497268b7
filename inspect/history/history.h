/* A job's history, read from its record (docs/reference/events.md), for the commands that explain it to
 * users. */
#ifndef TRM_INSPECT_HISTORY_H
#define TRM_INSPECT_HISTORY_H

#include "inspect/commands/command_sums.h"
#include "jobs/plan/plan.h"
#include "jobs/model/stages/stage.h"
#include "jobs/model/warnings/warnings.h"
#include "runtime/base/json_reader.h"
#include "scheduler/state/state_look.h"

/* The most attempts that are kept. Beyond that, which takes many launches, the oldest are dropped. */
#define TRM_HISTORY_TASKS_MAX 1000000u
#define TRM_HISTORY_JOBS_MAX 256u
#define TRM_HISTORY_MARKS_MAX 2000u
#define TRM_HISTORY_WARNINGS_MAX 32u
#define TRM_HISTORY_SECOND_MAX 1000u

typedef enum trm_attempt_end {
    TRM_ATTEMPT_DONE = 0,
    TRM_ATTEMPT_FAILED,   /* counts against the task's attempts */
    TRM_ATTEMPT_RETURNED, /* not counted: cancelled, rank lost, or input missing */
    TRM_ATTEMPT_TRIAL     /* a trial run in the search for a bad record */
} trm_attempt_end_kind;

/* An attempt that has ended. */
typedef struct trm_past {
    uint8_t kind; /* trm_stage_kind */
    uint8_t end;  /* trm_attempt_end_kind */
    uint8_t job;  /* index among the program's jobs */
    bool speculative;
    uint32_t first_rank; /* if speculative: the rank of the slow attempt */
    uint32_t call;       /* driver call, from 1; 0: not started by a driver */
    uint32_t task;       /* number among the tasks of its kind */
    uint32_t attempt, rank, executor, launch;
    const char *host;        /* of its rank in that launch; "?" when it is not known */
    uint64_t from_ms, to_ms; /* since 1970 */
    uint64_t bytes, bytes_in, records_in, remote_bytes;
    uint32_t cpu_ms, queued_ms, read_ms, write_ms, sync_ms, sort_ms, compress_ms;
    /* Not 0: it stands for so many commands, and `rank` and `executor` are only a lane of their host
     * (command_bars.h). `task` is the first one's number in a farm, and its submission in a queue. They
     * belong to no launch: UINT32_MAX. */
    uint32_t commands, commands_failed;
    uint32_t spills, merge_passes;
    uint64_t key_records; /* records of a reduce's largest key; 0: none stands out */
    char *key;            /* that key; NULL if none stands out */
    char *status, *why;   /* of a failure; else NULL */
} trm_past;

typedef struct trm_past_rank {
    const char *host; /* NULL: it never registered */
    uint64_t pid;
    uint32_t executors;
    uint32_t lanes;  /* the most executors that it had in any launch */
    uint32_t launch; /* the last one that it took part in */
    bool lost;
    const char *allocation; /* not NULL: it stands for a host of this allocation, which has no events here */
    const char *unused_why; /* why it is excluded or unfit; otherwise NULL */
} trm_past_rank;

/* An event other than a task, such as a new launch, a new leader or a lost rank. */
typedef struct trm_mark {
    uint64_t at_ms;
    uint32_t rank; /* UINT32_MAX: none */
    bool is_bad;
    char *text;
} trm_mark;

/* Attempts of a stage that have no event of their own, and ended between two times. */
typedef struct trm_unlisted {
    trm_past sum; /* the stage, the launch, the two times, bytes and bytes_in */
    uint64_t tasks, ms;
} trm_unlisted;

typedef struct trm_second { /* a speculative attempt */
    uint32_t kind, task, attempt, launch, first_rank;
} trm_second;

typedef struct trm_history {
    trm_state_look look;
    char *job; /* of the last launch; "" as long as nothing is known */
    char *jobs[TRM_HISTORY_JOBS_MAX];
    uint32_t jobs_count;
    uint32_t launches, leaders; /* `leaders` includes the first of each launch */
    uint64_t failovers;         /* changes of leader within a launch */
    uint32_t launches_lost;     /* earlier launches that recorded no end */
    uint64_t begun_ms, first_order_ms, ended_ms;
    uint64_t leader_ms;      /* when the last leader began */
    uint64_t worked_ms;      /* last non-rank event; rank events may precede `launch` */
    uint64_t paused_ms;      /* between launches */
    uint64_t lines, damaged; /* total and damaged lines in the event log */
    trm_past *tasks;         /* sorted by start time */
    size_t count, room;
    trm_past_rank *ranks;
    uint32_t ranks_count;
    trm_mark *marks;
    size_t marks_count;
    trm_unlisted *unlisted; /* in event order */
    size_t unlisted_count, unlisted_room;
    trm_second second[TRM_HISTORY_SECOND_MAX];
    size_t second_count;
    char compress[8]; /* the last launch's --compress: "auto", "none", "zlib" */
    /* More options of the last launch; all zero for 0.5.0 and before. */
    uint64_t skips_max, replicas;
    uint64_t skipped, outputs_lost, ranks_lost;
    const char *warning[TRM_HISTORY_WARNINGS_MAX]; /* all differ */
    uint32_t warnings;
    const char *scratch;                     /* of the last launch; NULL: not known */
    const char *transport;                   /* of the last launch; NULL: none, or not known */
    const char *last_loss;                   /* mark text for the last lost rank, or NULL */
    bool farm;                               /* `trireme each` started the job */
    uint64_t commands_failed;                /* of `trireme each` */
    uint32_t crashes;                        /* of Trireme itself */
    const char *crash_name, *crash_headline; /* from one of the crash reports */
    struct trm_kept_text *texts;             /* private: owns the constant strings */

    bool queue;             /* it is the history of a queue, which has only commands */
    trm_commands *commands; /* of a queue or farm, which then are its map tasks; NULL: not known */

    json_t *end;    /* the last `end` event of the last launch, or NULL */
    json_t *status; /* status.json, or NULL */
    uint8_t *status_bytes;
    trm_plan plan;
    bool has_plan;
} trm_history;

/* Calls `one` for each event in a job's event log; to keep the event, `one` calls json_incref.
 * Skips lines truncated by a crash and counts them in *damaged. TRM_ELOST: there is no event log; TRM_EINPUT:
 * it cannot be read. */
trm_status trm_read_events(const char *state_dir, void (*one)(void *context, json_t *event), void *context,
                           uint64_t *damaged, trm_err *err);

/* Reads the history from the state directory of `dir` (trm_state_look_at), or from the queue `dir`. Counts
 * and skips truncated or damaged lines. TRM_EINPUT: there is no job, or it has recorded nothing; TRM_ENOMEM.
 */
trm_status trm_history_read(trm_history *self, const char *dir, trm_err *err);
void trm_history_close(trm_history *self);

static inline uint64_t trm_past_ms(const trm_past *self)
{
    return self->to_ms > self->from_ms ? self->to_ms - self->from_ms : 0;
}
const char *trm_history_host(const trm_history *self, uint32_t rank); /* "?" when it is not known */
/* Gets the first input piece of a map task. Returns false if it has none or the plan is unavailable. */
bool trm_history_piece(const trm_history *self, const trm_past *task, trm_piece *out);

#endif
