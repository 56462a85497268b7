/* Private to master.c and master_end.c. */
#ifndef TRM_SCHEDULER_MASTER_MASTER_SELF_H
#define TRM_SCHEDULER_MASTER_MASTER_SELF_H

#include "scheduler/master/reuse/reuse_dispatch.h"
#include "scheduler/master/ending/bye.h"
#include "scheduler/master/data/checkpoints.h"
#include "scheduler/master/data/kept_stages.h"
#include "scheduler/master/data/state_sweeper.h"
#include "scheduler/master/status/idle_advice.h"
#include "scheduler/master/master.h"
#include "scheduler/master/tasks/past_rounds.h"
#include "scheduler/master/tasks/reports.h"
#include "scheduler/master/ending/retirement.h"
#include "scheduler/master/commands/serving.h"
#include "scheduler/master/ranks/stalls.h"
#include "scheduler/master/status/status_file.h"

struct trm_master {
    trm_master_config config;
    trm_turn turn;
    trm_verdict verdict;
    trm_replica *replica;
    trm_table_watch watch;
    trm_events *events;
    trm_proposals *proposals;
    trm_ranks *ranks;
    trm_outputs *outputs;
    trm_serving serving;
    trm_job_warnings warnings;
    /* The job's modules. NULL if the job has not begun, or ended before this master started. If `stalls`
     * exists, all of them do. */
    trm_tasks *tasks;
    trm_attempts *attempts;
    trm_replicas *replicas;
    trm_bisection *bisection;
    trm_policy *policy;
    trm_dispatch *dispatch;
    trm_speculation *speculation;
    trm_publish *publish;
    trm_reports *reports;
    trm_checkpoints *checkpoints;
    trm_case_journal cases;
    trm_reuse_dispatch *reuse; /* only with --reuse */
    trm_stalls *stalls;
    uint64_t progress; /* trm_time_limit_progress when this master began */
    trm_idle_advice idle_advice;
    trm_past_rounds past_rounds;
    trm_kept_stages kept_stages;
    trm_state_sweeper state_sweeper, array_sweeper, state_count;
    trm_retirement retirement;
    bool submitted;
    bool may_reclaim;   /* a rank is back, or a run was lost */
    trm_stage_set late; /* stages whose tasks would not finish in the time left */
    uint64_t step_ns;
    uint64_t dropped;

    /* The end. */
    bool deposed;                 /* another rank leads */
    trm_status unable;            /* TRM_OK: this rank can lead */
    char why[TRM_TEXT_BYTES_MAX]; /* why this master is deposed or unable */
    trm_end end;
    bool is_out_of_time; /* the time limit has interrupted the job, and no signal */
    bool is_in_vain;     /* the time limit has failed the job, because no task had finished or saved */
    uint64_t flush_ns;   /* interrupted job: deadline for the log flush; 0: not started */
    bool owes_finish;    /* the job has failed, but the table takes no checkpoint after FINISH */
    bool may_have_bad_record;
    bool bye_begun;
    trm_bye bye;
    trm_status_file status;
};

void trm_master_set_end(trm_master *self, uint32_t exit_code, bool keep_runs, const char *text);
void trm_master_finish(trm_master *self, trm_job_state state, uint32_t exit_code, const char *text);
void trm_master_give_up(trm_master *self, trm_status status, const char *why);
void trm_master_obey_verdict(trm_master *self);
bool trm_master_has_stepped_down(const trm_master *self);
void trm_master_stop_step(trm_master *self, uint64_t *wake_ns);
void trm_master_fail_step(trm_master *self, uint64_t *wake_ns);
void trm_master_flush_step(trm_master *self, uint64_t *wake_ns);

#endif
