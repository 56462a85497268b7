/* See epochs.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/state/epochs.h"

#include "jobs/model/names.h"
#include "jobs/table/table.h"
#include "runtime/base/array.h"
#include "runtime/base/clock.h"
#include "runtime/consensus/paxos_store.h"
#include "runtime/base/diag.h"
#include "runtime/base/frame.h"
#include "runtime/replog/replog_raft.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define EPOCH_FILE_BYTES_MAX (64u * 1024u)
#define EPOCH_MAX (1u << 30)
#define EPOCH_PATH "%s/" TRM_LOG_NAME "/epoch-%" PRIu64
#define OWNER_PATH "%s/owner"
#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define DECIDE_TIMEOUT_MS 1000u /* per Paxos phase */
#define DECIDE_BACKOFF_MS 20u
#define DECIDE_ROUNDS_MAX 200u /* limit on Paxos retries */

/* ---- Names and files --------------------------------------------------------------------------- */

trm_status trm_epoch_store_name(const char *state_dir, uint64_t epoch, uint32_t rank, char *out, trm_err *err)
{
    trm_fs_path(out, "%s/" TRM_LOG_NAME "/e%" PRIu64 ".r%u", state_dir, epoch, rank);
    return trm_fs_check_path(out, TRM_EOUTPUT, err);
}

void trm_epoch_file_encode(uint64_t epoch, uint32_t ranks, const trm_raft_members *members, trm_writer *out)
{
    trm_writer list = {0};
    trm_raft_members_encode(members, &list);
    size_t begin = trm_frame_begin(out, TRM_FRAME_EPOCH);
    trm_put_u64(out, epoch);
    trm_put_u32(out, ranks);
    trm_put_blob(out, list.data, list.len);
    out->failed |= list.failed;
    trm_frame_end(out, begin);
    trm_writer_close(&list);
}

trm_status trm_epoch_file_decode(const void *bytes, size_t len, uint64_t *epoch, uint32_t *ranks,
                                 trm_raft_members *members, trm_err *err)
{
    trm_reader in;
    trm_status status = trm_frame_open(&in, NULL, TRM_FRAME_EPOCH, bytes, len, err);
    if (status != TRM_OK)
        return status;
    size_t list_len = 0;
    uint64_t number = trm_get_u64(&in);
    uint32_t count = trm_get_u32(&in);
    const uint8_t *list = trm_get_blob(&in, TRM_RAFT_MEMBERS_BYTES_MAX, &list_len);
    if (!trm_reader_done(&in) || number == 0 || number > EPOCH_MAX)
        return trm_err_set(err, TRM_ECORRUPT, "it is damaged");
    status = trm_raft_members_decode(members, list, list_len, err);
    if (status != TRM_OK)
        return status;
    *epoch = number;
    *ranks = count;
    return TRM_OK;
}

/* ---- Listing the log directory -------------------------------------------------------------------- */

static bool is_in(const trm_u32_vec *self, uint64_t rank)
{
    TRM_FOR_EACH (listed, self)
        if (*listed == rank)
            return true;
    return false;
}

static trm_status add_rank(trm_u32_vec *self, uint32_t rank)
{
    if (is_in(self, rank))
        return TRM_OK;
    return TRM_PUSH(self, rank) ? TRM_OK : TRM_ENOMEM;
}

typedef struct found {
    uint64_t newest; /* epoch-<n>; 0: none */
    uint64_t epoch;  /* of the stores to be listed */
    trm_u32_vec *ranks;
} found;

static bool parse_epoch_file(const char *name, uint64_t *epoch)
{
    char rest;
    return sscanf(name, "epoch-%10" SCNu64 "%c", epoch, &rest) == 1 && *epoch > 0 && *epoch <= EPOCH_MAX;
}

static bool parse_store(const char *name, uint64_t *epoch, uint32_t *rank)
{
    char rest;
    return sscanf(name, "e%10" SCNu64 ".r%10" SCNu32 "%c", epoch, rank, &rest) == 2;
}

static trm_status note(const char *name, void *context)
{
    found *self = context;
    uint64_t epoch;
    uint32_t rank;
    if (parse_epoch_file(name, &epoch) && epoch > self->newest)
        self->newest = epoch;
    if (self->ranks && parse_store(name, &epoch, &rank) && epoch == self->epoch)
        return add_rank(self->ranks, rank);
    return TRM_OK;
}

/* Finds the newest epoch. Unless `ranks` is NULL, adds to it the ranks that have a log of `epoch`. */
static trm_status look(const trm_epochs_config *config, uint64_t epoch, trm_u32_vec *ranks, found *out,
                       trm_err *err)
{
    char dir[PATH_BYTES];
    *out = (found){.epoch = epoch, .ranks = ranks};
    trm_fs_path(dir, "%s/" TRM_LOG_NAME, config->state_dir);
    trm_status status = trm_fs_make_own_dir(config->fs, dir, err);
    if (status == TRM_AGAIN)
        status = TRM_OK;
    return status == TRM_OK ? config->fs->ops->list(config->fs, dir, note, out, err) : status;
}

/* ---- The last launch -------------------------------------------------------------------------------- */

/* A log of the last launch, open and therefore locked. */
typedef struct store {
    uint32_t rank;
    trm_wal *wal;
    uint64_t last_index, last_term;
    uint64_t owner_id; /* ID of its Paxos register; 0: none */
    char dir[PATH_BYTES];
} store;

typedef struct last_launch {
    uint64_t epoch;
    trm_raft_members voters; /* according to the longest log */
    store *stores;
    unsigned count;
    unsigned best;
    bool unsafe;                     /* resuming without a majority of the logs */
    char missing[256];               /* for messages: the voters whose logs are missing */
    char unread[TRM_ERR_TEXT_BYTES]; /* why an existing log is unreadable now; "": none is */
} last_launch;

static void close_stores(last_launch *self)
{
    for (unsigned i = 0; i < self->count; i++)
        trm_wal_close(self->stores[i].wal);
    free(self->stores);
    self->stores = NULL;
    self->count = 0;
}

static trm_status read_epoch_file(const trm_epochs_config *config, uint64_t epoch, trm_raft_members *members,
                                  trm_err *err)
{
    char path[PATH_BYTES];
    uint8_t *bytes = NULL;
    size_t len = 0;
    uint64_t number;
    uint32_t ranks;
    trm_fs_path(path, EPOCH_PATH, config->state_dir, epoch);
    trm_status status = trm_fs_read_whole(config->fs, path, EPOCH_FILE_BYTES_MAX, &bytes, &len, err);
    if (status != TRM_OK)
        return status;
    status = trm_epoch_file_decode(bytes, len, &number, &ranks, members, err);
    if (status == TRM_OK && number != epoch)
        status = trm_err_set(err, TRM_ECORRUPT, "it belongs to launch %" PRIu64, number);
    if (status != TRM_OK)
        trm_err_wrap(err, "%s", path);
    free(bytes);
    return status;
}

/* Opens and locks the log, and reads the ID of its Paxos register. */
static trm_status open_log(const trm_epochs_config *config, store *at, trm_err *err)
{
    char owner[PATH_BYTES];
    trm_wal_config wal = {.create = false, .owner = config->launch};
    trm_status status = trm_wal_open(&at->wal, config->fs, at->dir, &wal, err);
    if (status != TRM_OK)
        return status;
    status = trm_paxos_store_id(config->fs, trm_fs_path(owner, OWNER_PATH, at->dir), &at->owner_id, err);
    if (status == TRM_ELOST || status == TRM_ECORRUPT) {
        at->owner_id = 0;
        status = TRM_OK;
    }
    if (status != TRM_OK)
        trm_wal_close(at->wal);
    return status;
}

/* A missing or damaged log counts as absent. A log that another process holds is an error. One that is only
 * unreadable for now (no descriptors left, a mount that is down) is noted in `unread`. */
static trm_status open_store(const trm_epochs_config *config, last_launch *self, uint32_t rank, trm_err *err)
{
    store *stores = realloc(self->stores, (self->count + 1) * sizeof *stores);
    if (!stores)
        return TRM_ENOMEM;
    self->stores = stores;
    store *at = &self->stores[self->count];
    trm_err why = {0};
    *at = (store){.rank = rank};
    trm_status status = trm_epoch_store_name(config->state_dir, self->epoch, rank, at->dir, err);
    if (status != TRM_OK)
        return status;
    status = open_log(config, at, &why);
    if (status == TRM_EFENCED)
        return trm_err_set(err, TRM_EFENCED, "launch %" PRIu64 " of this job is still running: %s",
                           self->epoch, why.text);
    if (status == TRM_ENOMEM || status == TRM_EVERSION) {
        *err = why;
        return status;
    }
    if (status != TRM_OK) {
        if (status != TRM_ELOST)
            trm_warn("ignoring the log of rank %u in launch %" PRIu64 ": %s", rank, self->epoch, why.text);
        if (status != TRM_ELOST && status != TRM_ECORRUPT)
            snprintf(self->unread, sizeof self->unread, "%s", why.text);
        return TRM_OK;
    }
    at->last_index = trm_wal_last_index(at->wal);
    at->last_term = trm_wal_term_at(at->wal, at->last_index);
    const store *best = &self->stores[self->best];
    if (self->count == 0 || at->last_term > best->last_term ||
        (at->last_term == best->last_term && at->last_index > best->last_index))
        self->best = self->count;
    self->count++;
    return TRM_OK;
}

/* The newest membership in the longest log, committed or not (thesis 4.1). */
static trm_status read_voters(last_launch *self, trm_err *err)
{
    trm_wal *wal = self->stores[self->best].wal;
    trm_wal_entry entry;
    for (uint64_t i = trm_wal_last_index(wal); i >= trm_wal_first_index(wal) && i > 0; i--) {
        trm_wal_entry_at(wal, i, &entry);
        if (entry.type == TRM_RAFT_CONFIG)
            return trm_raft_members_decode(&self->voters, entry.payload, entry.len, err);
    }
    trm_wal_snapshot snapshot;
    trm_wal_snapshot_get(wal, &snapshot);
    if (snapshot.index && snapshot.config_len)
        return trm_raft_members_decode(&self->voters, snapshot.config, snapshot.config_len, err);
    return TRM_OK; /* the initial membership is unchanged */
}

static bool has_store(const last_launch *self, uint64_t node)
{
    for (unsigned i = 0; i < self->count; i++)
        if (self->stores[i].rank == node)
            return true;
    return false;
}

static unsigned stores_of_voters(last_launch *self)
{
    unsigned there = 0;
    size_t len = 0;
    self->missing[0] = '\0';
    for (uint32_t i = 0; i < self->voters.count; i++) {
        const trm_raft_member *member = &self->voters.member[i];
        if (!member->voter)
            continue;
        there += has_store(self, member->node);
        if (!has_store(self, member->node) && len < sizeof self->missing - 16)
            len += (size_t)snprintf(self->missing + len, sizeof self->missing - len, "%s%" PRIu64,
                                    len ? ", " : "", member->node);
    }
    return there;
}

/* Opens the logs of the voters that the longest log names. With a majority of them, there can be no later
 * membership: at least one would have taken part in committing it. Without a majority, searches the
 * directory, which may have a log for every rank of the launch. */
static trm_status open_logs(const trm_epochs_config *config, last_launch *self, trm_u32_vec *ranks,
                            trm_err *err)
{
    found there;
    bool searched = false;
    trm_status status = TRM_OK;
    for (unsigned opened = 0; status == TRM_OK;) {
        for (uint32_t i = 0; i < self->voters.count && status == TRM_OK; i++)
            if (self->voters.member[i].voter)
                status = add_rank(ranks, (uint32_t)self->voters.member[i].node);
        if (status == TRM_OK && opened == ranks->count) {
            if (searched || 2 * stores_of_voters(self) > trm_raft_members_voters(&self->voters))
                return TRM_OK;
            searched = true;
            status = look(config, self->epoch, ranks, &there, err);
        }
        for (; opened < ranks->count && status == TRM_OK; opened++)
            status = open_store(config, self, ranks->at[opened], err);
        if (status == TRM_OK && self->count)
            status = read_voters(self, err);
    }
    return status;
}

/* Opens the logs of the last launch, and checks that there are enough. */
static trm_status open_last(const trm_epochs_config *config, last_launch *self, trm_epochs_begun *out,
                            trm_err *err)
{
    trm_u32_vec ranks = {0};
    trm_status status = read_epoch_file(config, self->epoch, &self->voters, err);
    if (status == TRM_ECORRUPT) {
        trm_err why = *err;
        return trm_err_set(err, status,
                           "the job cannot be resumed: %.800s; remove the output directory to start again",
                           why.text);
    }
    if (status == TRM_OK)
        status = open_logs(config, self, &ranks, err);
    TRM_VEC_CLOSE(&ranks);
    if (status == TRM_ENOMEM)
        return trm_err_set(err, status, "no memory for the logs of the last launch");
    if (status != TRM_OK)
        return status;
    unsigned voters = trm_raft_members_voters(&self->voters), have = stores_of_voters(self);
    out->stores = self->count;
    out->voters = voters;
    if (2 * have > voters)
        return TRM_OK;
    if (self->unread[0])
        return trm_err_set(err, TRM_EIO,
                           "the logs of %u of the %u voters of launch %" PRIu64
                           " can be read, but a majority is needed; nothing is lost yet: %s",
                           have, voters, self->epoch, self->unread);
    if (config->unsafe_recover && self->count) {
        trm_warn("the logs of %u of the %u voters of launch %" PRIu64
                 " were found: tasks recorded only in the others will run again",
                 have, voters, self->epoch);
        self->unsafe = true;
        return TRM_OK;
    }
    return trm_err_set(
        err, TRM_ELOST,
        "the logs of %u of the %u voters of launch %" PRIu64
        " were found, but a majority is needed; missing: those of rank %s in %s/" TRM_LOG_NAME " (%s)",
        have, voters, self->epoch, self->missing, config->state_dir,
        self->count ? "--unsafe-recover resumes without them and reruns the tasks recorded only there"
                    : "none is left to resume from: remove the output directory to start again");
}

/* ---- Claiming the next epoch ------------------------------------------------------------------------- */

/* Passes one request to a register, and its reply to the proposer. Registers are files, so this is
 * synchronous. */
static trm_status ask(const trm_epochs_config *config, const store *at, uint64_t register_id,
                      const trm_paxos_message *request, uint64_t now_ns, trm_paxos_proposer *proposer,
                      trm_err *err)
{
    char owner[PATH_BYTES];
    trm_paxos_message answer;
    trm_fs_path(owner, OWNER_PATH, at->dir);
    trm_status status = trm_paxos_store_answer(config->fs, owner, register_id, request, &answer, err);
    if (status == TRM_OK)
        trm_paxos_proposer_receive(proposer, &answer, now_ns);
    return status;
}

/* Runs Paxos for `epoch`. TRM_OK: this launch owns it. TRM_AGAIN: another launch won it but never began it,
 * and must be dead, because we hold the locks. */
static trm_status decide(const trm_epochs_config *config, const last_launch *last, uint64_t epoch,
                         trm_err *err)
{
    uint64_t ids[TRM_PAXOS_ACCEPTORS_MAX];
    const store *stores[TRM_PAXOS_ACCEPTORS_MAX];
    unsigned count = 0;
    for (unsigned i = 0; i < last->count && count < TRM_PAXOS_ACCEPTORS_MAX; i++) {
        const trm_raft_member *member = trm_raft_members_find(&last->voters, last->stores[i].rank);
        if (!last->stores[i].owner_id || !member || !member->voter)
            continue;
        stores[count] = &last->stores[i];
        ids[count++] = last->stores[i].owner_id;
    }
    if (!count)
        return TRM_OK; /* no usable register: rely on the locks alone */
    trm_paxos_proposer_config begin = {.register_id = epoch,
                                       .node = config->entropy,
                                       .store_ids = ids,
                                       .acceptors = count,
                                       .value = (const uint8_t *)config->launch,
                                       .value_len = (uint32_t)strlen(config->launch),
                                       .timeout_ns = DECIDE_TIMEOUT_MS * TRM_NS_PER_MS,
                                       .backoff_ns = DECIDE_BACKOFF_MS * TRM_NS_PER_MS,
                                       .seed = config->entropy};
    trm_paxos_proposer proposer;
    uint64_t now_ns = 0; /* virtual time: files answer at once or not at all */
    trm_paxos_proposer_init(&proposer, &begin, now_ns);
    bool own = false;
    trm_status failed = TRM_OK; /* the latest store failure; its message is in `why` */
    trm_err why = {0};
    for (unsigned round = 0; round < DECIDE_ROUNDS_MAX; round++) {
        uint32_t to;
        trm_paxos_message request;
        while (trm_paxos_proposer_next(&proposer, &to, &request)) {
            trm_status asked = ask(config, stores[to], epoch, &request, now_ns, &proposer, &why);
            if (asked != TRM_OK && asked != TRM_AGAIN) /* TRM_AGAIN: another process is using the store */
                failed = asked;
        }
        if (trm_paxos_proposer_decided(&proposer, &own))
            return own ? TRM_OK : TRM_AGAIN;
        now_ns = proposer.deadline_ns;
        trm_paxos_proposer_tick(&proposer, now_ns);
    }
    if (failed != TRM_OK)
        return trm_err_set(err, failed, "could not determine which process owns launch %" PRIu64 ": %s",
                           epoch, why.text);
    return trm_err_set(err, TRM_EFENCED,
                       "could not determine which process owns launch %" PRIu64
                       ": other launches are competing for it",
                       epoch);
}

/* ---- The job table ---------------------------------------------------------------------------------- */

static trm_status restore(trm_table *table, trm_wal *wal, const trm_wal_snapshot *snapshot, trm_err *err)
{
    size_t len = (size_t)snapshot->data_bytes, got = 0;
    uint8_t *bytes = malloc(len + 1);
    if (!bytes)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the job table");
    trm_status status = trm_wal_snapshot_read(wal, 0, bytes, len, &got, err);
    if (status == TRM_OK && len)
        status = trm_table_decode(table, bytes, got, err);
    free(bytes);
    return status;
}

/* Rebuilds the table from the longest log. Uncommitted entries at its end count too, because a leader with
 * this log would commit them. */
static trm_status read_table(const last_launch *self, trm_table *table, trm_err *err)
{
    trm_wal *wal = self->stores[self->best].wal;
    trm_wal_snapshot snapshot;
    trm_wal_snapshot_get(wal, &snapshot);
    trm_status status = snapshot.index ? restore(table, wal, &snapshot, err) : TRM_OK;
    uint64_t last = trm_wal_last_index(wal);
    for (uint64_t i = trm_wal_first_index(wal); i <= last && status == TRM_OK; i++) {
        trm_wal_entry entry;
        trm_wal_entry_at(wal, i, &entry);
        if (entry.type == TRM_RAFT_COMMAND)
            status = trm_table_apply(table, entry.payload, entry.len, NULL, err);
    }
    if (status != TRM_OK)
        trm_err_wrap(err, "%s", self->stores[self->best].dir);
    return status;
}

/* `self` is NULL before the first launch. */
static trm_status recover(const last_launch *self, const trm_warnings *warnings, trm_writer *image,
                          trm_err *err)
{
    trm_table table;
    trm_table_init(&table);
    trm_status status = self ? read_table(self, &table, err) : TRM_OK;
    if (warnings)
        trm_warnings_merge(&table.warnings, warnings->bytes, warnings->len);
    if (self && !table.masters) /* the first master may have run ahead of the disk */
        table.masters = 1;
    if (status == TRM_OK && self && self->unsafe)
        trm_table_masters_unknown(&table);
    if (status == TRM_OK) {
        trm_table_encode(&table, image);
        if (!trm_writer_ok(image))
            status = trm_err_set(err, TRM_ENOMEM, "no memory for the snapshot of the job table");
    }
    trm_table_close(&table);
    return status;
}

/* ---- The new launch --------------------------------------------------------------------------------- */

static trm_status make_store(const trm_epochs_config *config, uint64_t epoch, uint32_t rank,
                             const trm_writer *image, trm_err *err)
{
    char dir[PATH_BYTES];
    trm_status status = trm_epoch_store_name(config->state_dir, epoch, rank, dir, err);
    if (status == TRM_OK) /* leftovers of a launch that died starting this epoch */
        status = trm_fs_remove_tree(config->fs, dir, err);
    trm_replog_raft_config log = {.fs = config->fs,
                                  .dir = dir,
                                  .rank = rank,
                                  .log_id = config->entropy + rank,
                                  .first_members = config->voters,
                                  .image = image->len ? image->data : NULL,
                                  .image_len = image->len};
    if (status == TRM_OK)
        status = trm_replog_raft_make(&log, err);
    return status == TRM_OK ? trm_epochs_join(config->fs, dir, config->entropy ^ (rank + 1), err) : status;
}

static trm_status begin(const trm_epochs_config *config, uint64_t epoch, const trm_writer *image,
                        trm_err *err)
{
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < config->voters->count && status == TRM_OK; i++)
        status = make_store(config, epoch, (uint32_t)config->voters->member[i].node, image, err);
    char path[PATH_BYTES];
    trm_writer file = {0};
    trm_epoch_file_encode(epoch, config->ranks, config->voters, &file);
    trm_fs_path(path, EPOCH_PATH, config->state_dir, epoch);
    if (status == TRM_OK)
        status = trm_fs_save(config->fs, path, &file, 0, err);
    trm_writer_close(&file);
    return status;
}

static trm_status take_over(const trm_epochs_config *config, last_launch *last, trm_epochs_begun *out,
                            trm_writer *image, trm_err *err)
{
    trm_status status = open_last(config, last, out, err);
    if (status != TRM_OK)
        return status;
    uint64_t epoch = last->epoch + 1;
    status = decide(config, last, epoch, err);
    for (unsigned i = 0; i < TRM_EPOCH_TRIES_MAX && status == TRM_AGAIN; i++)
        status = decide(config, last, ++epoch, err);
    if (status == TRM_AGAIN)
        status = trm_err_set(err, TRM_EFENCED, "%u launches died during start-up", TRM_EPOCH_TRIES_MAX);
    if (status == TRM_OK)
        status = recover(last, config->warnings, image, err);
    out->epoch = epoch;
    return status;
}

/* Without an epoch-<n>, either the job has never begun or its logs are gone. The status file tells which,
 * because a master writes it once its launch has begun. Clearing the state removes the job's identity first,
 * so a launch that resumes never finds a status file left by an unfinished clearing. */
static trm_status check_is_first(const trm_epochs_config *config, trm_err *err)
{
    char path[PATH_BYTES];
    trm_file *file;
    trm_fs_path(path, "%s/" TRM_STATUS_NAME, config->state_dir);
    trm_status status = config->fs->ops->open(config->fs, path, TRM_FS_READ, &file, err);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_OK : status;
    config->fs->ops->close(file);
    return trm_err_set(err, TRM_ELOST,
                       "this job has run before, but its logs are gone (no epoch-<n> in %s/" TRM_LOG_NAME
                       "), so its progress is unknown; remove the output directory to start again",
                       config->state_dir);
}

trm_status trm_epochs_begin(const trm_epochs_config *config, trm_epochs_begun *out, trm_err *err)
{
    found there;
    trm_epochs_begun begun = {.epoch = 1};
    trm_writer image = {0};
    last_launch last = {0};
    trm_status status = look(config, 0, NULL, &there, err);
    last.epoch = there.newest;
    if (status == TRM_OK && last.epoch) {
        begun.resumed = true;
        status = take_over(config, &last, &begun, &image, err);
    } else if (status == TRM_OK) {
        status = check_is_first(config, err);
        if (status == TRM_OK && config->warnings)
            status = recover(NULL, config->warnings, &image, err);
    }
    if (status == TRM_OK)
        status = begin(config, begun.epoch, &image, err);
    close_stores(&last);
    trm_writer_close(&image);
    if (status == TRM_OK)
        *out = begun;
    return status;
}

trm_status trm_epochs_join(trm_fs *fs, const char *store_dir, uint64_t entropy, trm_err *err)
{
    char owner[PATH_BYTES];
    uint64_t id;
    return trm_paxos_store_make(fs, trm_fs_path(owner, OWNER_PATH, store_dir), entropy, &id, err);
}

/* ---- Checking for logs in use ------------------------------------------------------------------------ */

typedef trm_status log_call(trm_fs *fs, const char *dir, trm_err *err);

typedef struct asking {
    log_call *call;
    trm_fs *fs;
    const char *dir;
    trm_err *err;
} asking;

static trm_status ask_one(const char *name, void *context)
{
    const asking *self = context;
    uint64_t epoch;
    uint32_t rank;
    char path[PATH_BYTES];
    if (!parse_store(name, &epoch, &rank))
        return TRM_OK;
    return self->call(self->fs, trm_fs_path(path, "%s/%s", self->dir, name), self->err);
}

static trm_status ask_all(log_call *call, trm_fs *fs, const char *state_dir, trm_err *err)
{
    char dir[PATH_BYTES];
    asking all = {.call = call, .fs = fs, .dir = dir, .err = err};
    trm_fs_path(dir, "%s/" TRM_LOG_NAME, state_dir);
    trm_status status = fs->ops->list(fs, dir, ask_one, &all, err);
    return status == TRM_ELOST ? TRM_OK : status;
}

trm_status trm_epochs_check_idle(trm_fs *fs, const char *state_dir, trm_err *err)
{
    return ask_all(trm_wal_check_idle, fs, state_dir, err);
}

trm_status trm_epochs_unlock(trm_fs *fs, const char *state_dir, trm_err *err)
{
    return ask_all(trm_wal_unlock, fs, state_dir, err);
}

/* ---- Removing old epochs ---------------------------------------------------------------------------- */

typedef struct forgetting {
    trm_fs *fs;
    const char *dir;
    uint64_t epoch;
} forgetting;

static trm_status forget_one(const char *name, void *context)
{
    const forgetting *self = context;
    uint64_t epoch;
    uint32_t rank;
    char path[PATH_BYTES];
    trm_err err;
    if ((!parse_epoch_file(name, &epoch) && !parse_store(name, &epoch, &rank)) || epoch >= self->epoch)
        return TRM_OK;
    trm_fs_path(path, "%s/%s", self->dir, name);
    trm_fs_remove_tree(self->fs, path, &err); /* on failure, the next launch retries */
    return TRM_OK;
}

void trm_epochs_forget(trm_fs *fs, const char *state_dir, uint64_t epoch)
{
    char dir[PATH_BYTES];
    trm_err err;
    trm_fs_path(dir, "%s/" TRM_LOG_NAME, state_dir);
    forgetting all = {.fs = fs, .dir = dir, .epoch = epoch};
    fs->ops->list(fs, dir, forget_one, &all, &err);
}
