/* scheduler/master/data/state_sweeper, with a log that is ahead of its disk. */
#include "config.h"

#include "jobs/model/names.h"
#include "scheduler/master/data/state_sweeper.h"
#include "tests/support/fs_mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define STATES "/state/" TRM_TASK_STATES_NAME

static uint64_t unstable;

static void get_state(const trm_replog *log, trm_replog_state *out)
{
    *out = (trm_replog_state){.leader = true, .committed = 9, .unstable = unstable};
}

static bool keeps_state(trm_state_sweeper *sweeper, trm_turn *turn)
{
    trm_fs *fs = turn->config->fs;
    trm_file *file;
    for (unsigned i = 0; i < 5; i++) {
        turn->now_ns = sweeper->due_ns;
        trm_state_sweeper_step(sweeper, turn);
    }
    if (fs->ops->open(fs, STATES "/0", TRM_FS_READ, &file, NULL) != TRM_OK)
        return false;
    fs->ops->close(file);
    return true;
}

static void a_state_stays_until_the_commit_of_its_task_is_on_disk(void **state)
{
    static trm_table_job job;
    static trm_replica replica;
    static trm_stage stage = {.kind = TRM_STAGE_MAP, .end = 1};
    static trm_table_stage sum;
    static trm_table_task task = {.state = TRM_TASK_COMMITTED, .counted = 1};
    static const trm_replog_ops ops = {.state = get_state};
    static trm_replog log = {&ops};
    trm_spec spec = {.state_dir = (char[]){"/state"}};
    trm_master_config config = {.spec = &spec, .fs = trm_fs_mem_create(1), .replica = &replica};
    trm_turn turn = {.config = &config, .job = &job};
    trm_state_sweeper sweeper = {0};
    job = (trm_table_job){.stages = {.at = &stage, .count = 1}, .stage = &sum, .task = &task, .tasks = 1};
    replica = (trm_replica){.log = &log, .applied = 9};
    assert_int_equal(trm_fs_make_dirs(config.fs, STATES, 0, NULL), TRM_OK);
    assert_int_equal(trm_fs_write_whole(config.fs, STATES "/0", "x", 1, 0, NULL), TRM_OK);
    unstable = 1;
    assert_true(keeps_state(&sweeper, &turn));
    unstable = 0;
    assert_false(keeps_state(&sweeper, &turn));
    trm_state_sweeper_close(&sweeper);
    trm_fs_mem_destroy(config.fs);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_state_stays_until_the_commit_of_its_task_is_on_disk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
