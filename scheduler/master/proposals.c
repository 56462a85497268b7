#include "scheduler/master/proposals.h"

#include "runtime/base/diag.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define COMMIT_BYTES 65536u /* a COMMIT of this size does not wait for the one before */
#define COMMIT_ITEMS_MAX 8192u
#define WAITING_BYTES_MAX (4u << 20) /* no new orders while more than this is queued */
#define STUCK_SLACK_MS 2000u         /* for all voters whose calls hang to report that */
#define LOG_FULL_AGAIN_MS 100u       /* retry interval while the log is full */

typedef struct command {
    struct command *next;
    bool is_commit;
    size_t len;
    uint8_t bytes[];
} command;

struct trm_proposals {
    const trm_turn *turn;
    trm_replica *replica;
    trm_replog *log;
    command *first, **last;
    size_t waiting_bytes;
    uint64_t commit_index;        /* of the last proposed COMMIT; 0: none is pending */
    uint64_t committed, moved_ns; /* the commit index; when it last advanced or had no reason to */
    bool full;                    /* the log's disk is full (already reported) */
    bool failed;                  /* the log can no longer be applied or written */
    bool has_own_files;           /* OWN_FILES is proposed */
    trm_writer commit;            /* the COMMIT batch being built */
    uint32_t commit_items, commit_previous;
    uint64_t commit_due_ns; /* when that batch has gathered for long enough */
    bool commit_is_awaited; /* it completes a stage */
    bool commit_has_parts;  /* which are published when it is applied */
    trm_command_type type;  /* of `composed` */
    trm_writer composed;    /* the command being built */
};

trm_status trm_proposals_create(trm_proposals **out, const trm_turn *turn, trm_replica *replica, trm_err *err)
{
    trm_proposals *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the commands of the job table");
    self->turn = turn;
    self->replica = replica;
    self->log = replica->log;
    self->last = &self->first;
    *out = self;
    return TRM_OK;
}

void trm_proposals_destroy(trm_proposals *self)
{
    if (!self)
        return;
    while (self->first) {
        command *next = self->first->next;
        free(self->first);
        self->first = next;
    }
    trm_writer_close(&self->commit);
    trm_writer_close(&self->composed);
    free(self);
}

/* Ends this master: the table no longer matches the log. */
static void fail(trm_proposals *self, trm_status status, const char *why)
{
    self->failed = true;
    if (self->turn->config->may_be_followed)
        trm_turn_end(self->turn, TRM_ENDING_DEPOSED, status, "%s", why);
    else
        trm_turn_end(self->turn, TRM_ENDING_GIVE_UP, status == TRM_ELOST ? TRM_EIO : status, "%s", why);
}

/* ---- Commands ------------------------------------------------------------------------------ */

static void enqueue(trm_proposals *self, const trm_writer *from, bool is_commit, bool runs_ahead)
{
    assert(from->len <= TRM_REPLOG_COMMAND_BYTES_MAX || !trm_writer_ok(from));
    command *added = trm_writer_ok(from) ? malloc(sizeof *added + from->len) : NULL;
    if (!added) {
        fail(self, TRM_ENOMEM, "no memory for a command of the job table");
        return;
    }
    *added = (command){.is_commit = is_commit, .len = from->len};
    memcpy(added->bytes, from->data, from->len);
    if (runs_ahead)
        trm_command_let_run_ahead(added->bytes);
    *self->last = added;
    self->last = &added->next;
    self->waiting_bytes += added->len;
}

static void close_commit(trm_proposals *self)
{
    if (self->commit_items)
        enqueue(self, &self->commit, true, !self->commit_has_parts);
    self->commit_items = 0;
    self->commit_is_awaited = self->commit_has_parts = false;
}

trm_writer *trm_proposals_begin(trm_proposals *self, trm_command_type type)
{
    self->type = type;
    trm_command_begin(&self->composed, type, 0);
    return &self->composed;
}

/* Whether the next launch can do without it. */
static bool may_run_ahead(const trm_proposals *self)
{
    switch (self->type) {
    case TRM_COMMAND_MASTER: /* a later launch never uses the first attempt numbers */
        return !self->turn->table->masters;
    case TRM_COMMAND_EPOCH:
    case TRM_COMMAND_SUBMIT:
    case TRM_COMMAND_MEMBER:
    case TRM_COMMAND_HOLD:
    case TRM_COMMAND_FORGET:
    case TRM_COMMAND_OWN_FILES:
    case TRM_COMMAND_PUBLISHED:
        return true;
    default:
        return false;
    }
}

void trm_proposals_end(trm_proposals *self)
{
    close_commit(self);
    enqueue(self, &self->composed, false, may_run_ahead(self));
}

void trm_proposals_stages(trm_proposals *self, trm_command_type type, const trm_stage_set *stages)
{
    trm_writer *out = trm_proposals_begin(self, type);
    trm_put_varint(out, self->turn->epoch);
    trm_stage_set_encode(stages, self->turn->job->stages.count, out);
    trm_proposals_end(self);
}

void trm_proposals_own_files(trm_proposals *self)
{
    if (self->has_own_files || self->turn->table->has_own_files)
        return;
    self->has_own_files = true;
    trm_proposals_begin(self, TRM_COMMAND_OWN_FILES);
    trm_proposals_end(self);
}

void trm_proposals_commit(trm_proposals *self, const trm_commit *commit, bool ends_stage)
{
    if (!self->commit_items) {
        trm_command_begin(&self->commit, TRM_COMMAND_COMMIT, 0);
        trm_put_varint(&self->commit, self->turn->epoch);
        self->commit_previous = 0;
        self->commit_due_ns = self->turn->now_ns + 1000ull * self->turn->config->commit_gather_us;
    }
    trm_commit_encode(commit, &self->commit_previous, &self->commit);
    self->commit_items++;
    self->commit_has_parts |= commit->task >= self->turn->job->parts_begin;
    self->commit_is_awaited |= ends_stage;
    if (self->commit.len >= COMMIT_BYTES || self->commit_items == COMMIT_ITEMS_MAX)
        close_commit(self);
}

/* ---- The log --------------------------------------------------------------------------------- */

static void watch_health(trm_proposals *self, uint64_t *wake_ns)
{
    trm_replog_state log;
    trm_replog_state_get(self->log, &log);
    bool full = log.health == TRM_ENOSPACE;
    if (full)
        trm_wake_at(wake_ns, trm_turn_in(self->turn, LOG_FULL_AGAIN_MS));
    if (full && !self->full) /* even with --quiet: the user must free space */
        trm_error("the job is waiting for disk space for its log: %s", log.why);
    else if (!full && self->full && log.health == TRM_OK)
        trm_info("there is space for the job's log again; continuing");
    self->full = full;
    if (full || log.committed != self->committed || log.proposed <= log.committed || !self->moved_ns)
        self->moved_ns = self->turn->now_ns;
    self->committed = log.committed;
    if (log.health != TRM_OK && !full)
        fail(self, log.health, log.why);
    else if (!log.leader || log.term != self->turn->term)
        trm_turn_end(self->turn, TRM_ENDING_DEPOSED, TRM_EFENCED, "another rank is the leader");
}

/* Checks leadership first, so that a deposed master does not apply commands that later leaders committed. */
bool trm_proposals_step(trm_proposals *self, uint64_t *wake_ns)
{
    if (self->failed)
        return trm_replog_step(self->log, self->turn->now_ns, wake_ns);
    watch_health(self, wake_ns);
    if (self->turn->verdict->ending == TRM_ENDING_DEPOSED || self->failed)
        return false;
    bool any = trm_replica_step(self->replica, self->turn->now_ns, wake_ns);
    watch_health(self, wake_ns);
    if (self->replica->health != TRM_OK)
        fail(self, self->replica->health, self->replica->why.text);
    if (self->commit_index && self->replica->applied >= self->commit_index)
        self->commit_index = 0;
    return any;
}

/* Returns false if the log refused the command, temporarily or permanently. */
static bool propose(trm_proposals *self, const command *first, uint64_t *wake_ns)
{
    uint64_t index;
    trm_err err = {0};
    trm_status status = trm_replog_propose(self->log, first->bytes, first->len, &index, &err);
    if (status == TRM_OK && first->is_commit)
        self->commit_index = index;
    else if (status == TRM_AGAIN || status == TRM_ENOSPACE)
        trm_wake_at(wake_ns, trm_turn_in(self->turn, LOG_FULL_AGAIN_MS));
    else if (status == TRM_EFENCED)
        trm_turn_end(self->turn, TRM_ENDING_DEPOSED, status, "%s", err.text);
    else if (status != TRM_OK)
        fail(self, status, err.text);
    return status == TRM_OK;
}

bool trm_proposals_flush(trm_proposals *self, uint64_t *wake_ns)
{
    bool any = false;
    bool is_due = self->turn->now_ns >= self->commit_due_ns;
    if (!self->first && (self->commit_is_awaited || (is_due && !self->commit_index)))
        close_commit(self);
    if (self->commit_items && !is_due)
        trm_wake_at(wake_ns, self->commit_due_ns);
    while (self->first && !self->failed && !self->full && propose(self, self->first, wake_ns)) {
        command *taken = self->first;
        self->waiting_bytes -= taken->len;
        self->first = taken->next;
        if (!self->first)
            self->last = &self->first;
        free(taken);
        any = true;
    }
    return any;
}

bool trm_proposals_are_many(const trm_proposals *self)
{
    return self->waiting_bytes > WAITING_BYTES_MAX || self->full;
}

bool trm_proposals_lack_space(const trm_proposals *self)
{
    return self->full;
}

bool trm_proposals_are_decided(const trm_proposals *self)
{
    trm_replog_state log;
    trm_replog_state_get(self->log, &log);
    return !self->first && !self->commit_items && log.proposed <= log.committed;
}

bool trm_proposals_secure(trm_proposals *self)
{
    if (!trm_proposals_are_decided(self))
        return false;
    if (trm_replica_stable(self->replica) >= self->replica->applied)
        return true;
    trm_put_varint(trm_proposals_begin(self, TRM_COMMAND_COMMIT), self->turn->epoch); /* of no task */
    trm_proposals_end(self);
    return false;
}

bool trm_proposals_are_stuck(const trm_proposals *self, uint64_t for_ms)
{
    uint64_t timeout_ns = (for_ms + STUCK_SLACK_MS) * TRM_NS_PER_MS;
    return self->moved_ns && self->turn->now_ns >= self->moved_ns + timeout_ns;
}
