/* A task's saved state comes back whole, or not at all. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/saving/task_state.h"

#include "tests/support/one_failure.h"

#define PATH "/state/trireme.tasks/7"

static trm_fs *fs;
static trm_warnings warnings;

static void begin(uint64_t seed)
{
    fs = may_fail(trm_fs_mem_create(seed));
    warnings.len = 0;
    assert_int_equal(trm_fs_make_dir(fs, "/state", 0, &(trm_err){0}), TRM_OK);
}

static trm_task_state_file state_file(uint64_t job, uint32_t attempt, uint64_t progress)
{
    static trm_writer empty;
    static trm_entry uses;
    return (trm_task_state_file){.fs = fs,
                                 .state_dir = "/state",
                                 .job = job,
                                 .task = 7,
                                 .attempt = attempt,
                                 .progress = progress,
                                 .warnings = &warnings,
                                 .files = &empty,
                                 .uses = &uses,
                                 .new_uses = &empty,
                                 .epoch = 1};
}

/* The state is its own progress. */
static trm_status save(uint32_t attempt, uint64_t progress)
{
    trm_task_state_file file = state_file(1, attempt, progress);
    return trm_task_state_save(&file, &progress, sizeof progress, &(trm_err){0});
}

/* Returns 0 if there is no sound state. */
static uint64_t load(uint64_t job)
{
    trm_task_state_file file = state_file(job, 9, 0);
    uint8_t *bytes;
    size_t len;
    if (trm_task_state_load(&file, &bytes, &len, &(trm_err){0}) != TRM_OK)
        return 0;
    assert_int_equal(len, sizeof file.progress);
    assert_memory_equal(bytes, &file.progress, len);
    free(bytes);
    return file.progress;
}

static void a_loss_of_power_leaves_the_old_state_or_the_new(void **state)
{
    for (uint64_t seed = 0; seed < 200; seed++) {
        begin(seed);
        assert_int_equal(save(0, 1), TRM_OK);
        trm_fs_mem_stop_after(fs, seed % 10);
        bool is_saved = save(0, 2) == TRM_OK;
        trm_fs_mem_crash(fs);
        assert_in_range(load(1), 1 + is_saved, 2);
        trm_fs_mem_destroy(fs);
    }
}

static void a_slower_attempt_does_not_undo_progress(void **state)
{
    begin(1);
    assert_int_equal(save(0, 5), TRM_OK);
    assert_int_equal(save(1, 4), TRM_AGAIN);
    assert_int_equal(load(1), 5);
    assert_null(strstr(tree_of(fs, "/state"), ".new"));
    assert_int_equal(save(1, 6), TRM_OK);
    assert_int_equal(load(1), 6);
    trm_fs_mem_destroy(fs);
}

static void the_warnings_of_saved_work_come_back(void **state)
{
    begin(1);
    trm_warnings_addf(&warnings, "no convergence [kernel]");
    uint32_t len = warnings.len;
    assert_int_equal(save(0, 1), TRM_OK);
    warnings.len = 0;
    assert_int_equal(load(1), 1);
    assert_true(len && warnings.len == len);
    trm_fs_mem_destroy(fs);
}

static void assert_refused(const uint8_t *bytes, size_t len)
{
    assert_int_equal(trm_fs_write_whole(fs, PATH, bytes, len, 0, &(trm_err){0}), TRM_OK);
    assert_int_equal(load(1), 0);
}

static void damage_and_the_state_of_another_job_are_noticed(void **state)
{
    uint8_t *saved;
    size_t len;
    begin(1);
    assert_int_equal(save(0, 5), TRM_OK);
    assert_int_equal(trm_fs_read_whole(fs, PATH, 100, &saved, &len, &(trm_err){0}), TRM_OK);
    assert_int_equal(load(2), 0);
    for (size_t i = 0; i < len; i++) {
        assert_refused(saved, i);
        saved[i] ^= 4;
        assert_refused(saved, len);
        saved[i] ^= 4;
    }
    assert_int_equal(save(1, 1), TRM_OK);
    assert_int_equal(load(1), 1);
    free(saved);
    trm_fs_mem_destroy(fs);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITHOUT_LEAKS(a_loss_of_power_leaves_the_old_state_or_the_new),
        WITHOUT_LEAKS(a_slower_attempt_does_not_undo_progress),
        WITHOUT_LEAKS(the_warnings_of_saved_work_come_back),
        WITHOUT_LEAKS(damage_and_the_state_of_another_job_are_noticed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
