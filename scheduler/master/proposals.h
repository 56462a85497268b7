/* Commands on their way into the replicated log, and the log itself.
 *
 *     begin, end ─▶ queue ─▶ the log takes it ─▶ applied to the job table (replica.h)
 *     commit ─▶ gathered for commit_gather_us, and while a COMMIT is undecided ─▶ queue
 *
 * Many short tasks thus share a sync of the log. The commit that completes a stage is never held back,
 * because the next stage waits for it. */
#ifndef TRM_SCHEDULER_MASTER_PROPOSALS_H
#define TRM_SCHEDULER_MASTER_PROPOSALS_H

#include "scheduler/state/replica.h"
#include "scheduler/master/turn.h"

typedef struct trm_proposals trm_proposals;

/* Borrows turn and replica. TRM_ENOMEM. */
trm_status trm_proposals_create(trm_proposals **out, const trm_turn *turn, trm_replica *replica,
                                trm_err *err);
void trm_proposals_destroy(trm_proposals *self); /* NULL is fine */

/* Begins a command. Write its body to the returned writer, then call trm_proposals_end before beginning
 * another. Running out of memory ends this master. */
trm_writer *trm_proposals_begin(trm_proposals *self, trm_command_type type);
void trm_proposals_end(trm_proposals *self);
/* Proposes a whole HOLD, CHECKPOINT or FORGET. */
void trm_proposals_stages(trm_proposals *self, trm_command_type type, const trm_stage_set *stages);
void trm_proposals_commit(trm_proposals *self, const trm_commit *commit, bool ends_stage);
void trm_proposals_own_files(trm_proposals *self); /* unless the table has it, or will */

/* Steps the log and applies committed commands. Returns whether it made progress. */
bool trm_proposals_step(trm_proposals *self, uint64_t *wake_ns);
/* Proposes as many queued commands as the log accepts. Returns whether it accepted any. */
bool trm_proposals_flush(trm_proposals *self, uint64_t *wake_ns);
/* Whether the log must catch up before the master issues more work. */
bool trm_proposals_are_many(const trm_proposals *self);
bool trm_proposals_lack_space(const trm_proposals *self);  /* the log's disk is full */
bool trm_proposals_are_decided(const trm_proposals *self); /* all proposals are committed */
/* Whether all proposals outlive this launch. If only the disk is behind, proposes a command that waits for
 * it. */
bool trm_proposals_secure(trm_proposals *self);
/* Whether the log has had entries to commit, and has committed none, for a little over `for_ms`. A full
 * disk does not count. */
bool trm_proposals_are_stuck(const trm_proposals *self, uint64_t for_ms);

#endif
