/* A job's history, read from its record (docs/events.md), for the commands that explain it to users. */
#ifndef TRM_TOOL_HISTORY_H
#define TRM_TOOL_HISTORY_H

#include "jobs/plan.h"
#include "jobs/stage.h"
#include "runtime/json_reader.h"
#include "scheduler/state_look.h"

/* Attempts that are kept; of more, which takes many launches, the oldest are left out. */
#define TRM_HISTORY_TASKS_MAX 1000000u
#define TRM_HISTORY_MARKS_MAX 2000u
#define TRM_HISTORY_SECOND_MAX 1000u

typedef enum trm_attempt_end {
    TRM_ATTEMPT_DONE = 0,
    TRM_ATTEMPT_FAILED,   /* as an attempt of its task */
    TRM_ATTEMPT_RETURNED, /* cancelled, lost with its rank, or without an input: nobody is to blame */
    TRM_ATTEMPT_TRIAL     /* looked for a bad record */
} trm_attempt_end_kind;

/* An attempt that has ended. */
typedef struct trm_past {
    uint8_t kind; /* trm_stage_kind */
    uint8_t end;  /* trm_attempt_end_kind */
    uint8_t job;  /* of the program */
    bool speculative;
    uint32_t first_rank; /* of a speculative one: where the slow attempt ran */
    uint32_t call;       /* of the driver, from 1; 0: none has asked for it */
    uint32_t task;       /* among those of its kind */
    uint32_t attempt, rank, executor, launch;
    const char *host;        /* of its rank in that launch; "?" when it is not known */
    uint64_t from_ms, to_ms; /* since 1970 */
    uint64_t bytes, bytes_in, records_in, remote_bytes;
    uint32_t cpu_ms, queued_ms, read_ms, write_ms, sync_ms, sort_ms, compress_ms;
    uint32_t spills, merge_passes;
    uint64_t key_records; /* of the key that its reduce had the most of; 0: none stands out */
    char *key;            /* NULL: as that */
    char *status, *why;   /* of a failure; else NULL */
} trm_past;

typedef struct trm_past_rank {
    const char *host; /* NULL: it was never heard */
    uint64_t pid;
    uint32_t executors;
    uint32_t lanes;  /* the most executors that it had in any launch */
    uint32_t launch; /* the last one that it took part in */
    bool lost;
    const char *unused_why; /* it is excluded or unfit; else NULL */
} trm_past_rank;

/* What is no task: a launch begins, another rank leads, a rank is lost. */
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

typedef struct trm_second { /* an attempt that was made though another one was running */
    uint32_t kind, task, attempt, launch, first_rank;
} trm_second;

typedef struct trm_history {
    trm_state_look look;
    char *job; /* of the last launch; "" as long as nothing is known */
    char *jobs[TRM_STAGES_MAX];
    uint32_t jobs_count;
    uint32_t launches, leaders; /* masters, those of new launches included */
    uint64_t begun_ms, first_order_ms, ended_ms;
    uint64_t leader_ms;      /* when the last leader began */
    uint64_t worked_ms;      /* the last event that is not of a rank: those may precede their `launch` */
    uint64_t paused_ms;      /* between launches */
    uint64_t lines, damaged; /* of the record of events */
    trm_past *tasks;         /* by the time at which they began */
    size_t count, room;
    trm_past_rank *ranks;
    uint32_t ranks_count;
    trm_mark *marks;
    size_t marks_count;
    trm_unlisted *unlisted; /* in their order */
    size_t unlisted_count, unlisted_room;
    trm_second second[TRM_HISTORY_SECOND_MAX];
    size_t second_count;
    char compress[8]; /* as the last launch was told: "auto", "none", "zlib" */
    uint64_t speculated, skipped, outputs_lost, ranks_lost;
    const char *scratch;      /* of the last launch; NULL: not known */
    const char *last_loss;    /* the text of the mark of the last rank that was lost, or NULL */
    uint64_t commands_failed; /* of `trireme each` */
    uint32_t crashes;         /* of Trireme itself */
    const char *crash_name, *crash_headline; /* of one of their reports */
    struct trm_kept_text *texts;             /* private: owns the constant strings */

    trm_json_doc end;    /* the last `end` of the last launch … */
    bool has_end;        /* … if there is one */
    trm_json_doc status; /* status.json … */
    uint8_t *status_bytes;
    bool has_status; /* … if it could be read */
    trm_plan plan;
    bool has_plan;
} trm_history;

/* Gives each event of a job's record to `one`, which may keep the document: then it returns true. Lines that
 * a crash has cut short are left out, and counted. TRM_ELOST: there is no record; TRM_EINPUT. */
trm_status trm_read_events(const char *state_dir, bool (*one)(void *context, trm_json_doc *event),
                           void *context, uint64_t *damaged, trm_err *err);

/* Reads what there is in the state directory of `dir` (trm_state_look_at). Lines that a crash has cut short
 * or that are damaged are counted and left out. TRM_EINPUT: there is no job, or nothing is recorded of it;
 * TRM_ENOMEM. */
trm_status trm_history_read(trm_history *self, const char *dir, trm_err *err);
void trm_history_close(trm_history *self);

static inline uint64_t trm_past_ms(const trm_past *self)
{
    return self->to_ms > self->from_ms ? self->to_ms - self->from_ms : 0;
}
const char *trm_history_host(const trm_history *self, uint32_t rank); /* "?" when it is not known */
/* Where the input of a map task begins; false: it has none, or the plan is not there. */
bool trm_history_piece(const trm_history *self, const trm_past *task, trm_piece *out);

#endif
