/* scheduler/state/epochs: launches begin one after the other with what the one before has decided, one at
 * a time, and not on too few logs. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/state/epochs.h"

#include "jobs/table/command.h"
#include "jobs/model/names.h"
#include "jobs/table/table.h"
#include "runtime/base/clock.h"
#include "runtime/replog/replog_raft.h"
#include "runtime/wal/wal.h"
#include "tests/support/temp_tree.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#define TURNS_MAX 20000u

typedef struct world {
    trm_fs *fs; /* NULL: the system's */
    temp_tree tree;
    trm_raft_members voters;
    uint64_t entropy;
    bool unsafe;
    const char *launch;
} world;

static void open_world(world *self, uint32_t voters)
{
    *self = (world){.entropy = 17, .launch = "this test"};
    temp_tree_init(&self->tree);
    for (uint32_t i = 0; i < voters; i++)
        trm_raft_members_set(&self->voters, i, true);
}

static trm_status begin(world *self, trm_epochs_begun *out, trm_err *err)
{
    trm_epochs_config config = {.fs = self->fs ? self->fs : trm_fs_posix(),
                                .state_dir = self->tree.path,
                                .ranks = 3,
                                .voters = &self->voters,
                                .launch = self->launch,
                                .entropy = self->entropy++ * 1000,
                                .unsafe_recover = self->unsafe};
    err->text[0] = 0;
    return trm_epochs_begin(&config, out, err);
}

static void send_nowhere(void *context, uint32_t to, const void *bytes, size_t len) {}

/* The log of a rank, which leads when it is the only voter. */
static trm_replog *open_log(world *self, uint64_t epoch, uint32_t rank)
{
    char dir[TRM_FS_PATH_BYTES_MAX];
    trm_err err = {0};
    trm_replog *log = NULL;
    assert_int_equal(trm_epoch_store_name(self->tree.path, epoch, rank, dir, &err), TRM_OK);
    trm_replog_raft_config config = {
        .dir = dir, .rank = rank, .group = epoch, .first_members = &self->voters, .send = send_nowhere};
    if (trm_replog_raft_open(&log, &config, TRM_NS_PER_S, &err) != TRM_OK)
        fail_msg("%s", err.text);
    return log;
}

/* Applies to `table` what comes; proposes the launch's EPOCH once it leads. */
static void run_launch(trm_replog *log, uint64_t epoch, trm_table *table)
{
    uint64_t now_ns = TRM_NS_PER_S, index = 0;
    trm_err err = {0};
    for (unsigned i = 0; i < TURNS_MAX && table->epoch != epoch; i++) {
        uint64_t wake_ns = UINT64_MAX;
        bool any = trm_replog_step(log, now_ns, &wake_ns);
        trm_replog_item item;
        while (trm_replog_next(log, &item) == TRM_OK) {
            any = true;
            if (item.kind == TRM_REPLOG_RESTORE) {
                trm_table_close(table);
                assert_int_equal(trm_table_decode(table, item.bytes, item.len, &err), TRM_OK);
            } else {
                assert_int_equal(trm_table_apply(table, item.bytes, item.len, NULL, &err), TRM_OK);
            }
        }
        trm_replog_state state;
        trm_replog_state_get(log, &state);
        if (state.leader && !index) {
            trm_writer command = {0};
            trm_epoch begun = {.epoch = epoch, .ranks = 3, .wall_ms = 5};
            trm_command_begin(&command, TRM_COMMAND_EPOCH, 0);
            trm_epoch_encode(&begun, &command);
            assert_int_equal(trm_replog_propose(log, command.data, command.len, &index, &err), TRM_OK);
            trm_writer_close(&command);
        }
        struct pollfd fd = {.fd = trm_replog_fd(log), .events = POLLIN};
        if (!any && poll(&fd, 1, 1) == 0)
            now_ns += 10 * TRM_NS_PER_MS;
    }
    assert_int_equal(table->epoch, epoch);
}

static void test_launches_follow_each_other(void **state)
{
    world self;
    trm_epochs_begun begun;
    trm_err err;
    open_world(&self, 1);
    for (uint64_t epoch = 1; epoch <= 3; epoch++) {
        assert_int_equal(begin(&self, &begun, &err), TRM_OK);
        assert_int_equal(begun.epoch, epoch);
        assert_int_equal(begun.resumed, epoch > 1);
        trm_table table;
        trm_table_init(&table);
        trm_replog *log = open_log(&self, epoch, 0);
        trm_replog_item item;
        if (epoch > 1) { /* what the launch before has decided comes first */
            assert_int_equal(trm_replog_next(log, &item), TRM_OK);
            assert_int_equal(item.kind, TRM_REPLOG_RESTORE);
            assert_int_equal(trm_table_decode(&table, item.bytes, item.len, &err), TRM_OK);
            assert_int_equal(table.epoch, epoch - 1);
        }
        run_launch(log, epoch, &table);
        trm_replog_close(log);
        trm_table_close(&table);
        trm_epochs_forget(trm_fs_posix(), self.tree.path, epoch);
    }
    char old[TRM_FS_PATH_BYTES_MAX];
    trm_epoch_store_name(self.tree.path, 2, 0, old, &err);
    assert_int_not_equal(access(old, F_OK), 0);
    temp_tree_close(&self.tree);
}

static void test_a_launch_that_lives_is_not_taken_over(void **state)
{
    world self;
    trm_epochs_begun begun;
    trm_err err;
    open_world(&self, 1);
    assert_int_equal(begin(&self, &begun, &err), TRM_OK);
    trm_replog *log = open_log(&self, 1, 0);
    assert_int_equal(begin(&self, &begun, &err), TRM_EFENCED);
    assert_non_null(strstr(err.text, "is still running"));
    trm_replog_close(log);
    assert_int_equal(begin(&self, &begun, &err), TRM_OK);
    assert_int_equal(begun.epoch, 2);
    temp_tree_close(&self.tree);
}

static void lose_store(world *self, uint64_t epoch, uint32_t rank)
{
    char dir[TRM_FS_PATH_BYTES_MAX];
    trm_err err;
    assert_int_equal(trm_epoch_store_name(self->tree.path, epoch, rank, dir, &err), TRM_OK);
    assert_int_equal(trm_fs_remove_tree(trm_fs_posix(), dir, &err), TRM_OK);
}

/* With which its log begins. */
static uint32_t masters_at_begin(world *self, uint64_t epoch)
{
    trm_table table;
    trm_replog_item item;
    trm_err err;
    trm_table_init(&table);
    trm_replog *log = open_log(self, epoch, 0);
    assert_int_equal(trm_replog_next(log, &item), TRM_OK);
    assert_int_equal(item.kind, TRM_REPLOG_RESTORE);
    assert_int_equal(trm_table_decode(&table, item.bytes, item.len, &err), TRM_OK);
    uint32_t masters = table.masters;
    trm_replog_close(log);
    trm_table_close(&table);
    return masters;
}

static void test_a_majority_of_logs_is_needed(void **state)
{
    world self;
    trm_epochs_begun begun;
    trm_err err;
    open_world(&self, 3);
    assert_int_equal(begin(&self, &begun, &err), TRM_OK);
    lose_store(&self, 1, 2);
    assert_int_equal(begin(&self, &begun, &err), TRM_OK); /* two of three */
    assert_int_equal(begun.stores, 2);
    assert_int_equal(begun.voters, 3);
    lose_store(&self, 2, 0);
    lose_store(&self, 2, 2);
    assert_int_equal(begin(&self, &begun, &err), TRM_ELOST);
    assert_non_null(strstr(err.text, "rank 0, 2"));
    assert_non_null(strstr(err.text, "--unsafe-recover"));
    self.unsafe = true;
    assert_int_equal(begin(&self, &begun, &err), TRM_OK);
    assert_int_equal(begun.epoch, 3);
    assert_int_equal(masters_at_begin(&self, 3), 1 + TRM_TABLE_MASTERS_UNKNOWN);
    self.unsafe = false; /* and is known to the next, also when this one has not come to say anything */
    assert_int_equal(begin(&self, &begun, &err), TRM_OK);
    assert_int_equal(masters_at_begin(&self, 4), 1 + TRM_TABLE_MASTERS_UNKNOWN);
    self.unsafe = true;
    lose_store(&self, 4, 0);
    lose_store(&self, 4, 1);
    lose_store(&self, 4, 2);
    assert_int_equal(begin(&self, &begun, &err), TRM_ELOST); /* of nothing nothing comes */
    assert_null(strstr(err.text, "--unsafe-recover"));
    assert_non_null(strstr(err.text, "remove the output directory"));
    temp_tree_close(&self.tree);
}

static void put_entry(trm_wal_batch *batch, uint64_t index, uint64_t term, const trm_writer *command)
{
    trm_wal_entry entry = {.index = index,
                           .term = term,
                           .type = TRM_RAFT_COMMAND,
                           .payload = command->data,
                           .len = command->len};
    trm_wal_batch_entry(batch, &entry);
}

/* The log of a rank as a launch leaves it in which the leader of term 1 was cut off and went on proposing,
 * and another one led in term 2. */
static void write_log(world *self, uint32_t rank, bool was_cut_off)
{
    char dir[TRM_FS_PATH_BYTES_MAX];
    trm_err err = {0};
    trm_wal *wal;
    trm_wal_batch batch;
    trm_writer launch = {0}, master = {0};
    uint64_t last_term = was_cut_off ? 1 : 2;
    trm_command_begin(&launch, TRM_COMMAND_EPOCH, 0);
    trm_epoch_encode(&(trm_epoch){.epoch = 1, .ranks = 3, .wall_ms = 5}, &launch);
    trm_command_begin(&master, TRM_COMMAND_MASTER, 0);
    trm_mastership_encode(&(trm_mastership){.epoch = 1, .term = last_term}, &master);
    trm_wal_batch_init(&batch);
    trm_wal_batch_hard_state(&batch, &(trm_wal_hard_state){.term = 2, .vote = TRM_WAL_VOTE_NONE});
    put_entry(&batch, 1, 1, &launch);
    for (uint64_t index = 2; index <= (was_cut_off ? 9 : 2); index++)
        put_entry(&batch, index, last_term, was_cut_off ? &launch : &master);
    assert_int_equal(trm_epoch_store_name(self->tree.path, 1, rank, dir, &err), TRM_OK);
    assert_int_equal(trm_wal_open(&wal, trm_fs_posix(), dir, &(trm_wal_config){.create = false}, &err),
                     TRM_OK);
    assert_int_equal(trm_wal_write(wal, &batch, &err), TRM_OK);
    assert_int_equal(trm_wal_sync(wal, &err), TRM_OK);
    trm_wal_close(wal);
    trm_wal_batch_close(&batch);
    trm_writer_close(&launch);
    trm_writer_close(&master);
}

/* What was committed is in the log with the newest term (Raft paper, 5.4.1), however long others are. */
static void test_a_deposed_leaders_log_is_not_gone_on_with(void **state)
{
    for (uint32_t cut_off = 0; cut_off < 3; cut_off++) {
        world self;
        trm_epochs_begun begun;
        trm_err err;
        open_world(&self, 3);
        assert_int_equal(begin(&self, &begun, &err), TRM_OK);
        for (uint32_t rank = 0; rank < 3; rank++)
            write_log(&self, rank, rank == cut_off);
        assert_int_equal(begin(&self, &begun, &err), TRM_OK);
        assert_int_equal(masters_at_begin(&self, 2), 1);
        temp_tree_close(&self.tree);
    }
}

/* The system's files, of which logs cannot be opened: as without descriptors. */
static trm_status open_no_log(trm_fs *fs, const char *path, int flags, trm_file **out, trm_err *err)
{
    if (strstr(path, "/e1.r"))
        return trm_err_errno(err, TRM_EIO, EMFILE, "cannot open %s", path);
    return trm_fs_posix()->ops->open(fs, path, flags, out, err);
}

static void test_a_log_that_cannot_be_read_now_is_not_lost(void **state)
{
    world self;
    trm_epochs_begun begun;
    trm_err err;
    open_world(&self, 3);
    assert_int_equal(begin(&self, &begun, &err), TRM_OK);
    trm_fs_ops ops = *trm_fs_posix()->ops;
    trm_fs fs = {.ops = &ops};
    ops.open = open_no_log;
    self.fs = &fs;
    for (unsigned unsafe = 0; unsafe < 2; unsafe++) {
        self.unsafe = unsafe;
        assert_int_equal(begin(&self, &begun, &err), TRM_EIO);
        assert_non_null(strstr(err.text, "Too many open files"));
        assert_null(strstr(err.text, "--unsafe-recover"));
    }
    self.fs = NULL;
    assert_int_equal(begin(&self, &begun, &err), TRM_OK);
    assert_int_equal(begun.epoch, 2);
    assert_int_equal(begun.stores, 3);
    temp_tree_close(&self.tree);
}

/* Whoever was a learner has left a log, too; a launch in which one host after the other was drained leaves as
 * many as it had ranks. */
static void test_logs_of_many_ranks(void **state)
{
    world self;
    trm_epochs_begun begun;
    trm_err err;
    char dir[TRM_FS_PATH_BYTES_MAX];
    open_world(&self, 5);
    assert_int_equal(begin(&self, &begun, &err), TRM_OK);
    for (uint32_t rank = 5; rank < 3000; rank++) {
        assert_int_equal(trm_epoch_store_name(self.tree.path, 1, rank, dir, &err), TRM_OK);
        assert_int_equal(mkdir(dir, 0700), 0);
    }
    assert_int_equal(begin(&self, &begun, &err), TRM_OK);
    assert_int_equal(begun.stores, 5);
    lose_store(&self, 2, 0);
    lose_store(&self, 2, 1);
    assert_int_equal(begin(&self, &begun, &err), TRM_OK);
    assert_int_equal(begun.stores, 3);
    temp_tree_close(&self.tree);
}

/* A launch has left its record, and no trace in the log; without a record none has begun. */
static void test_a_log_that_is_gone(void **state)
{
    world self;
    trm_epochs_begun begun;
    trm_err err;
    char log[TRM_FS_PATH_BYTES_MAX];
    open_world(&self, 3);
    assert_int_equal(begin(&self, &begun, &err), TRM_OK);
    unlink(temp_tree_name(&self.tree, "log/epoch-1"));
    assert_int_equal(begin(&self, &begun, &err), TRM_OK); /* it died before it was there */
    assert_int_equal(begun.epoch, 1);
    assert_false(begun.resumed);
    temp_tree_file(&self.tree, TRM_STATUS_NAME, "{}\n", 3);
    assert_int_equal(begin(&self, &begun, &err), TRM_OK); /* the usual case */
    assert_int_equal(begun.epoch, 2);
    unlink(temp_tree_name(&self.tree, "log/epoch-1"));
    unlink(temp_tree_name(&self.tree, "log/epoch-2"));
    for (unsigned i = 0; i < 4; i++) { /* with stores and without, and --unsafe-recover has nothing either */
        self.unsafe = i % 2;
        assert_int_equal(begin(&self, &begun, &err), TRM_ELOST);
        assert_non_null(strstr(err.text, self.tree.path));
        assert_non_null(strstr(err.text, "remove the output directory"));
        assert_null(strstr(err.text, "--unsafe-recover"));
        assert_int_not_equal(access(temp_tree_name(&self.tree, "log/epoch-1"), F_OK), 0);
        snprintf(log, sizeof log, "%s", temp_tree_name(&self.tree, "log"));
        if (i == 1)
            assert_int_equal(trm_fs_remove_tree(trm_fs_posix(), log, &err), TRM_OK);
    }
    temp_tree_close(&self.tree);
}

/* Whoever won a number and died before it began has used it up. */
static void test_a_number_that_was_won_and_not_begun(void **state)
{
    world self;
    trm_epochs_begun begun;
    trm_err err;
    open_world(&self, 1);
    assert_int_equal(begin(&self, &begun, &err), TRM_OK);
    assert_int_equal(begin(&self, &begun, &err), TRM_OK);
    assert_int_equal(begun.epoch, 2);
    unlink(temp_tree_name(&self.tree, "log/epoch-2"));
    assert_int_equal(begin(&self, &begun, &err), TRM_OK);
    assert_int_equal(begun.epoch, 2); /* the same value: ours */
    unlink(temp_tree_name(&self.tree, "log/epoch-2"));
    self.launch = "another launch";
    assert_int_equal(begin(&self, &begun, &err), TRM_OK);
    assert_int_equal(begun.epoch, 3);
    temp_tree_close(&self.tree);
}

static void test_damage(void **state)
{
    world self;
    trm_epochs_begun begun;
    trm_err err;
    trm_raft_members members;
    uint64_t epoch;
    uint32_t ranks;
    open_world(&self, 3);
    trm_writer out = {0};
    trm_epoch_file_encode(7, 5, &self.voters, &out);
    assert_int_equal(trm_epoch_file_decode(out.data, out.len, &epoch, &ranks, &members, &err), TRM_OK);
    assert_int_equal(epoch, 7);
    assert_int_equal(ranks, 5);
    assert_int_equal(members.count, 3);
    for (size_t i = 0; i < out.len; i++) {
        out.data[i] ^= 0x40;
        assert_int_not_equal(trm_epoch_file_decode(out.data, out.len, &epoch, &ranks, &members, &err),
                             TRM_OK);
        assert_int_not_equal(trm_epoch_file_decode(out.data, i, &epoch, &ranks, &members, &err), TRM_OK);
        out.data[i] ^= 0x40;
    }
    trm_writer_close(&out);
    assert_int_equal(begin(&self, &begun, &err), TRM_OK);
    temp_tree_file(&self.tree, "log/epoch-1", "nonsense", 8);
    assert_int_equal(begin(&self, &begun, &err), TRM_ECORRUPT);
    assert_non_null(strstr(err.text, "epoch-1"));
    assert_non_null(strstr(err.text, "to start again"));
    temp_tree_close(&self.tree);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_launches_follow_each_other),
        cmocka_unit_test(test_a_launch_that_lives_is_not_taken_over),
        cmocka_unit_test(test_a_majority_of_logs_is_needed),
        cmocka_unit_test(test_a_deposed_leaders_log_is_not_gone_on_with),
        cmocka_unit_test(test_a_log_that_cannot_be_read_now_is_not_lost),
        cmocka_unit_test(test_logs_of_many_ranks),
        cmocka_unit_test(test_a_log_that_is_gone),
        cmocka_unit_test(test_a_number_that_was_won_and_not_begun),
        cmocka_unit_test(test_damage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
