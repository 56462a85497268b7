/* scheduler/state/epochs: which logs count, and a takeover during which a call fails or the power goes.
 * scheduler/state/replica: a log that cannot be followed. */
#include "scheduler/state/epochs.h"

#include "runtime/base/diag.h"
#include "runtime/wal/wal.h"
#include "scheduler/state/replica.h"
#include "tests/support/one_failure.h"

static trm_fs *fs;
static trm_epochs_config config;
static trm_epochs_begun begun;
static trm_err err;

/* "013l4": voters 0, 1 and 3, and the learner 4. */
static trm_raft_members members_of(const char *ranks)
{
    trm_raft_members all = {0};
    for (const char *at = ranks; *at; at++)
        if (*at != 'l')
            trm_raft_members_set(&all, (uint64_t)(*at - '0'), strchr(at, 'l') == strchr(ranks, 'l'));
    return all;
}

static trm_status begin(const char *ranks)
{
    static trm_raft_members voters;
    static char launch[32];
    voters = members_of(ranks);
    snprintf(launch, sizeof launch, "process %u", (unsigned)(config.entropy += 1000));
    config.voters = &voters;
    config.launch = launch;
    err.text[0] = 0;
    return trm_epochs_begin(&config, &begun, &err);
}

static void first_launch(const char *ranks)
{
    static uint64_t seed;
    if (fs)
        trm_fs_mem_destroy(fs);
    fs = may_fail(trm_fs_mem_create(++seed));
    config = (trm_epochs_config){.fs = fs, .state_dir = "/s", .ranks = 9};
    assert_int_equal(trm_fs_make_dirs(fs, "/s", 0, &err), TRM_OK);
    assert_int_equal(begin(ranks), TRM_OK);
}

static trm_wal *open_log(uint64_t epoch, uint32_t rank)
{
    char dir[TRM_FS_PATH_BYTES_MAX];
    trm_wal *wal;
    assert_int_equal(trm_epoch_store_name("/s", epoch, rank, dir, &err), TRM_OK);
    assert_int_equal(trm_wal_open(&wal, fs, dir, &(trm_wal_config){.create = true, .log_id = 7}, &err),
                     TRM_OK);
    return wal;
}

static void put_mark(trm_writer *out, uint64_t mark)
{
    trm_command_begin(out, TRM_COMMAND_EPOCH, 0);
    trm_epoch_encode(&(trm_epoch){.epoch = mark, .ranks = 9}, out);
}

/* Appends to the logs of `ranks` a membership, or else a command that leaves `mark` in the table. */
static void append(const char *ranks, const char *members, uint64_t mark)
{
    trm_writer bytes = {0};
    trm_raft_members all = members_of(members ? members : "");
    members ? trm_raft_members_encode(&all, &bytes) : put_mark(&bytes, mark);
    for (; *ranks; ranks++) {
        trm_wal *wal = open_log(begun.epoch, (uint32_t)(*ranks - '0'));
        trm_wal_batch batch;
        trm_wal_batch_init(&batch);
        trm_wal_batch_hard_state(&batch, &(trm_wal_hard_state){.term = 5, .vote = TRM_WAL_VOTE_NONE});
        trm_wal_batch_entry(&batch, &(trm_wal_entry){trm_wal_last_index(wal) + 1, 5,
                                                     members ? TRM_RAFT_CONFIG : TRM_RAFT_COMMAND, bytes.data,
                                                     members || mark ? bytes.len : 3});
        assert_true(trm_wal_write(wal, &batch, &err) == TRM_OK && trm_wal_sync(wal, &err) == TRM_OK);
        trm_wal_batch_close(&batch);
        trm_wal_close(wal);
    }
    trm_writer_close(&bytes);
}

static void lose(const char *ranks)
{
    for (char dir[] = "/s/log/e1.r?"; (dir[sizeof dir - 2] = *ranks); ranks++)
        assert_int_equal(trm_fs_remove_tree(fs, dir, &err), TRM_OK);
}

/* The mark in the table that the newest launch begins with. */
static uint64_t mark_at_begin(void)
{
    uint8_t bytes[1024];
    size_t got;
    trm_table table;
    trm_wal *wal = open_log(begun.epoch, 0);
    trm_table_init(&table);
    assert_int_equal(trm_wal_snapshot_read(wal, 0, bytes, sizeof bytes, &got, &err), TRM_OK);
    assert_int_equal(trm_table_decode(&table, bytes, got, &err), TRM_OK);
    uint64_t mark = table.epoch;
    trm_table_close(&table);
    trm_wal_close(wal);
    return mark;
}

static void a_takeover_that_fails_loses_nothing(void **state)
{
    for (unsigned i = 0; i < 3; i++) {
        bool reached = true;
        for (long call = 0; reached; call++) {
            first_launch("0");
            append("0", NULL, 7);
            if (i == 1) /* the mark is in a snapshot */
                assert_int_equal(begin("0"), TRM_OK);
            config.unsafe_recover = true;
            i == 2 ? trm_fs_mem_stop_after(fs, (uint64_t)call) : fail_call(call);
            trm_status status = begin("0");
            reached = i == 2 ? trm_fs_mem_is_stopped(fs) : has_failed();
            if (status != TRM_OK && i < 2)
                assert_reported(status, &err);
            assert_int_equal(failure.files, 0);
            if (status == TRM_OK && i < 2) {
                assert_int_equal(mark_at_begin(), 7);
                trm_epochs_forget(fs, "/s", begun.epoch);
            }
            uint64_t last = begun.epoch;
            if (i == 2)
                trm_fs_mem_crash(fs);
            assert_int_equal(begin("0"), TRM_OK);
            assert_true(begun.epoch > last && mark_at_begin() == 7);
        }
    }
}

static void the_majority_is_of_the_newest_voters(void **state)
{
    static const struct {
        const char *logs, *members, *lost;
        const char *missing; /* NULL: the job resumes */
    } cases[] = {{"034", "034", "12", NULL},           {"345", "345", "012", NULL},
                 {"0", "034", "", "rank 3, 4 in"},     {"034", "012l34", "12", "rank 1, 2 in"},
                 {"03", "0123", "12", "rank 1, 2 in"}, {"023", "0123", "1", NULL},
                 {"01", "012l345", "2", NULL}};
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        first_launch("012");
        append(cases[i].logs, "012l3", 0);
        append(cases[i].logs, cases[i].members, 0);
        append(cases[i].logs, NULL, 7);
        lose(cases[i].lost);
        assert_int_equal(begin("0"), cases[i].missing ? TRM_ELOST : TRM_OK);
        if (cases[i].missing)
            assert_says(err.text, cases[i].missing);
        else
            assert_int_equal(mark_at_begin(), 7);
    }
}

static void half_of_the_voters_may_have_missed_a_change(void **state)
{
    first_launch("0123");
    append("45", "345", 0);
    append("45", NULL, 7);
    lose("23");
    assert_int_equal(begin("0"), TRM_OK);
    assert_int_equal(mark_at_begin(), 7);
}

static void a_snapshot_names_the_voters(void **state)
{
    trm_writer bytes = {0};
    trm_raft_members all = members_of("034");
    first_launch("012");
    append("0", NULL, 7);
    trm_raft_members_encode(&all, &bytes);
    trm_wal *wal = open_log(1, 0);
    assert_int_equal(
        trm_wal_snapshot_begin(wal, &(trm_wal_snapshot){trm_wal_last_index(wal), 5, bytes.data, bytes.len, 0},
                               &err),
        TRM_OK);
    assert_int_equal(trm_wal_snapshot_commit(wal, &err), TRM_OK);
    trm_wal_close(wal);
    trm_writer_close(&bytes);
    assert_int_equal(begin("0"), TRM_ELOST);
    assert_says(err.text, "rank 3, 4 in");
}

static void the_longest_log_counts_and_any_open_one_fences(void **state)
{
    for (char rank[] = "0"; *rank < '3'; ++*rank) {
        first_launch("012");
        append("012", NULL, 7);
        append(rank, NULL, 8);
        trm_wal *wal = open_log(1, (uint32_t)(*rank - '0'));
        assert_int_equal(begin("0"), TRM_EFENCED);
        for (long call = 0; call == 0 || has_failed(); call++) {
            fail_call(call);
            assert_int_not_equal(trm_epochs_check_idle(fs, "/s", &err), TRM_OK);
        }
        trm_wal_close(wal);
        assert_int_equal(begin("0"), TRM_OK);
        assert_int_equal(mark_at_begin(), 8);
    }
}

static int broken_rank; /* with the ranks above it */

static int deny_logs(const char *call, const char *path)
{
    return strncmp(path, "/s/log/e1.r", 11) == 0 && path[11] >= '0' + broken_rank ? ESTALE : 0;
}

static void unsafe_recovery_does_not_skip_logs_that_may_come_back(void **state)
{
    first_launch("012");
    config.unsafe_recover = true;
    failure.hook = deny_logs;
    for (broken_rank = 1; broken_rank < 3; broken_rank++)
        assert_int_equal(begin("0"), broken_rank == 1 ? TRM_EIO : TRM_OK);
}

static trm_status find_snapshot(const char *name, void *context)
{
    char path[128];
    snprintf(path, sizeof path, "/s/log/e2.r1/%s", name);
    if (strstr(name, "snap"))
        strcpy(context, path);
    return TRM_OK;
}

static void a_damaged_log_counts_as_lost(void **state)
{
    char path[128] = "";
    first_launch("0");
    assert_int_equal(begin("01"), TRM_OK);
    assert_true(fs->ops->list(fs, "/s/log/e2.r1", find_snapshot, path, &err) == TRM_OK && path[0]);
    put_text(fs, path, "damage");
    assert_int_equal(begin("0"), TRM_ELOST);
    assert_says(err.text, "--unsafe-recover");
}

static int fill_registers(const char *call, const char *path)
{
    return strstr(path, "/register-") ? ENOSPC : 0;
}

static void registers_that_cannot_answer(void **state)
{
    trm_file *lock;
    first_launch("0");
    failure.hook = fill_registers;
    assert_int_equal(begin("0"), TRM_ENOSPACE);
    failure.hook = NULL;
    assert_int_equal(fs->ops->open(fs, "/s/log/e1.r0/owner/lock", TRM_FS_WRITE | TRM_FS_CREATE, &lock, &err),
                     TRM_OK);
    assert_int_equal(fs->ops->lock(lock, &err), TRM_OK);
    assert_int_equal(begin("0"), TRM_EFENCED);
    fs->ops->close(lock);
    put_text(fs, "/s/log/e1.r0/owner/identity", "damage");
    assert_int_equal(begin("0"), TRM_OK);
}

static void what_cannot_be_understood_is_refused(void **state)
{
    first_launch("0");
    append("0", NULL, 0);
    append("0", NULL, 7);
    assert_int_equal(begin("0"), TRM_ECORRUPT);
    assert_says(err.text, "e1.r0");
    assert_int_equal(fs->ops->rename(fs, "/s/log/epoch-1", "/s/log/epoch-5", &err), TRM_OK);
    assert_int_equal(begin("0"), TRM_ECORRUPT);
    assert_says(err.text, "it belongs to launch 1");
    put_text(fs, "/s/log/epoch-5", "TRME9999");
    assert_int_equal(begin("0"), TRM_EVERSION);
    assert_int_equal(fs->ops->remove(fs, "/s/log/epoch-5", &err), TRM_OK);
    put_text(fs, "/s/status.json", "{}");
    for (long call = 0; call == 0 || has_failed(); call++) {
        fail_call(call);
        assert_int_not_equal(begin("0"), TRM_OK);
    }
}

static void the_newest_epoch_counts_in_any_listing(void **state)
{
    first_launch("0");
    assert_int_equal(begin("0"), TRM_OK);
    append("0", NULL, 7);
    assert_int_equal(fs->ops->remove(fs, "/s/log/epoch-1", &err), TRM_OK);
    put_text(fs, "/s/log/epoch-1", ""); /* now it is listed last */
    assert_true(begin("0") == TRM_OK && begun.epoch == 3 && mark_at_begin() == 7);
}

static int fail_one_register(const char *call, const char *path)
{
    if (fill_registers(call, path))
        failure.hook = NULL;
    return failure.hook ? 0 : EIO;
}

static void a_register_is_asked_again(void **state)
{
    first_launch("0");
    failure.hook = fail_one_register;
    assert_true(begin("0") == TRM_OK && !failure.hook);
}

static void leftovers_are_neither_used_nor_kept(void **state)
{
    first_launch("0");
    append("0", NULL, 7);
    put_text(fs, "/s/log/epoch-2.new", "");
    put_text(fs, "/s/log/e1.r0.copy", "");
    put_text(fs, "/s/log/e3.r0/lock", "");
    trm_wal_close(open_log(2, 0));
    assert_int_equal(begin("0"), TRM_OK);
    assert_int_equal(mark_at_begin(), 7);
    for (unsigned i = 0; i < 2; i++) /* a listing may skip a name during removal */
        trm_epochs_forget(fs, "/s", 2);
    assert_false(path_exists(fs, "/s/log/epoch-1") || path_exists(fs, "/s/log/e1.r0"));
    assert_true(path_exists(fs, "/s/log/epoch-2") && path_exists(fs, "/s/log/e3.r0") &&
                path_exists(fs, "/s/log/e1.r0.copy"));
}

/* ---- A replica ---- */

static struct {
    uint64_t index, last, damaged, restores;
    unsigned snapshots, warnings;
    trm_writer bytes;
} played;

static trm_status play_next(trm_replog *log, trm_replog_item *out)
{
    static trm_table empty;
    if (played.index == played.last)
        return TRM_AGAIN;
    bool restores = ++played.index == played.restores;
    trm_writer_reset(&played.bytes);
    restores ? trm_table_encode(&empty, &played.bytes) : put_mark(&played.bytes, played.index);
    *out = (trm_replog_item){restores ? TRM_REPLOG_RESTORE : TRM_REPLOG_COMMAND, played.index, 1,
                             played.bytes.data, played.bytes.len - (played.index == played.damaged)};
    return TRM_OK;
}

static bool play_step(trm_replog *log, uint64_t now_ns, uint64_t *wake_ns)
{
    return now_ns > 0;
}

static bool play_wants_snapshot(const trm_replog *log)
{
    return played.index != 3002;
}

static trm_status play_snapshot(trm_replog *log, const void *image, size_t len, trm_err *why)
{
    played.snapshots++;
    return TRM_AGAIN;
}

static void note_restoring(void *context)
{
    played.warnings++;
}

static void a_replica_applies_in_steps_and_stops_at_damage(void **state)
{
    static const trm_replog_ops ops = {.next = play_next,
                                       .step = play_step,
                                       .wants_snapshot = play_wants_snapshot,
                                       .snapshot = play_snapshot};
    for (unsigned restores = 0; restores < 2; restores++) {
        trm_replog log = {&ops};
        trm_replica self;
        uint64_t wake_ns = UINT64_MAX;
        played = (__typeof__(played)){.last = 3000, .damaged = 3003, .restores = restores * 3003};
        trm_replica_init(&self, &log);
        self.restoring = note_restoring;
        assert_true(trm_replica_step(&self, 0, &wake_ns));
        assert_true(self.applied <= 1000 && played.snapshots == 1);
        assert_int_equal(trm_replica_catch_up(&self, &err), TRM_OK);
        assert_true(self.applied == 3000 && self.table.epoch == 3000);
        played.snapshots = 0;
        assert_false(trm_replica_step(&self, 0, &wake_ns));
        played.last++;
        fail_call(0); /* half a snapshot is not saved */
        assert_true(trm_replica_step(&self, 0, &wake_ns) && has_failed());
        played.last++; /* nor is one that the log does not want */
        assert_true(trm_replica_step(&self, 0, &wake_ns));
        assert_true(trm_replica_step(&self, 1, &wake_ns)); /* the log itself makes progress */
        played.last += 10;
        err.text[0] = 0;
        assert_int_equal(trm_replica_catch_up(&self, &err), TRM_ECORRUPT);
        assert_true(err.text[0] && played.index == 3003 && played.snapshots == 0 &&
                    played.warnings == restores);
        trm_replica_close(&self);
        trm_writer_close(&played.bytes);
    }
}

static int remove_disk(void **state)
{
    if (fs)
        trm_fs_mem_destroy(fs);
    fs = NULL;
    return check_leaks(state);
}

#define ON_DISK(test) cmocka_unit_test_setup_teardown(test, reset_failure, remove_disk)

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_DISK(a_takeover_that_fails_loses_nothing),
        ON_DISK(the_majority_is_of_the_newest_voters),
        ON_DISK(half_of_the_voters_may_have_missed_a_change),
        ON_DISK(a_snapshot_names_the_voters),
        ON_DISK(the_longest_log_counts_and_any_open_one_fences),
        ON_DISK(unsafe_recovery_does_not_skip_logs_that_may_come_back),
        ON_DISK(a_damaged_log_counts_as_lost),
        ON_DISK(registers_that_cannot_answer),
        ON_DISK(what_cannot_be_understood_is_refused),
        ON_DISK(leftovers_are_neither_used_nor_kept),
        ON_DISK(a_replica_applies_in_steps_and_stops_at_damage),
        ON_DISK(the_newest_epoch_counts_in_any_listing),
        ON_DISK(a_register_is_asked_again),
    };
    trm_diag_configure(TRM_DIAG_SILENT, -1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
