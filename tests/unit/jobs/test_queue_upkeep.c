/* Crossings of a clean-up that the simulation seldom draws: another process does all its work at each call in
 * turn. */
#include "jobs/queue/queue_environment.h"
#include "jobs/queue/queue_scan.h"
#include "jobs/queue/queue_submit.h"
#include "jobs/queue/upkeep/queue_clean.h"
#include "tests/support/fs_client.h"
#include "tests/support/fs_mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#define SPAN 3u

static trm_queue_dir direct, interrupted;
static trm_fs_client client;
static unsigned calls, at_call;
static void (*intruder)(void); /* NULL: the process dies instead */

static trm_status before_call(void *context, trm_fs_call call, const char *path)
{
    if (++calls == at_call && intruder)
        intruder();
    return calls >= at_call && !intruder ? TRM_EIO : TRM_OK;
}

static trm_status give_command(void *context, uint32_t position, trm_queue_command *out, trm_err *err)
{
    *out = (trm_queue_command){.text = "", .values = "", .tag = "", .results = "", .words = ""};
    return TRM_OK;
}

/* Without a command it ends at once. Returns its ID. */
static uint64_t submit(const trm_queue_dir *dir, uint32_t commands, uint64_t key)
{
    trm_writer variables = {0}, groups = {0};
    trm_queue_settings settings = {.commands = commands};
    trm_err err = {0};
    uint64_t id = 0;
    if (commands)
        trm_queue_group_encode(&(trm_queue_group){commands, {.cores = 1}}, &groups);
    trm_queue_request request = {.groups = trm_queue_bytes(&groups), .once.half[0] = key};
    assert_int_equal(trm_queue_submit_check(dir, request.after, &err), TRM_OK);
    assert_int_equal(
        trm_queue_environment_pack(&variables, &settings.environment, (char *[]){NULL}, false, &err), TRM_OK);
    assert_int_equal(trm_queue_list_write(dir, &settings, give_command, NULL, &request.terms.list, &err),
                     TRM_OK);
    assert_int_equal(trm_queue_environment_store(dir, &variables, settings.environment, &err), TRM_OK);
    trm_status status = trm_queue_submit(dir, &request, 0, &id, &err);
    if (status != TRM_OK && status != TRM_AGAIN)
        fail_msg("at call %u: %s", at_call, err.text);
    trm_writer_close(&variables);
    trm_writer_close(&groups);
    return id;
}

static trm_status clean(const trm_queue_dir *dir)
{
    trm_queue queue;
    trm_err err = {0};
    trm_status status = trm_queue_open(&queue, dir, &err);
    if (status == TRM_OK)
        status = trm_queue_clean_run(&(trm_queue_clean){0}, &queue, &(trm_queue_cleaned){0}, &err);
    trm_queue_close(&queue);
    return status;
}

/* Submission 1 has ended, and has the key 1. */
static void begin(uint64_t seed, unsigned call, void (*other)(void))
{
    assert_int_equal(trm_queue_dir_create(&direct, trm_fs_mem_create(seed), "q", SPAN, NULL), TRM_OK);
    client = (trm_fs_client){
        .server = direct.fs, .before = before_call, .caches = true, .has_stale_handles = seed % 2};
    interrupted = direct;
    interrupted.fs = trm_fs_client_init(&client);
    calls = 0;
    at_call = call;
    intruder = other;
    submit(&direct, 0, 1);
}

static void expect_files(uint64_t id)
{
    trm_queue_scan scan;
    trm_queue_environment variables = {0};
    assert_int_equal(trm_queue_scan_open(&scan, &direct, &(trm_queue_summary){.id = id}, NULL), TRM_OK);
    assert_int_equal(trm_queue_environment_load(&variables, &direct, scan.list.settings.environment,
                                                (char *[]){NULL}, NULL),
                     TRM_OK);
    trm_queue_environment_close(&variables);
    trm_queue_scan_close(&scan);
}

/* Checks the files of all that is kept. Returns whether the process has reached `at_call`. */
static bool end(size_t unfinished)
{
    trm_queue queue;
    trm_int_pair pair;
    assert_int_equal(trm_queue_open(&queue, &direct, NULL), TRM_OK);
    assert_int_equal(queue.table.submissions.count, unfinished);
    for (size_t at = 0; trm_int_map_next(&queue.table.submissions, &at, &pair);)
        expect_files(pair.key);
    if (!trm_queue_past_is_removed(&queue.table.past, 1))
        expect_files(1);
    trm_queue_close(&queue);
    trm_fs_client_close(&client);
    trm_fs_mem_destroy(direct.fs);
    return calls >= at_call;
}

static void submit_directly(void)
{
    assert_int_equal(submit(&direct, 1, 1), 1);
    submit(&direct, 1, 2);
}

static void raise_floor(void)
{
    for (unsigned i = 0; i < 3 * SPAN; i++)
        submit(&direct, 0, 0);
    assert_int_equal(clean(&direct), TRM_OK);
}

static void a_clean_up_spares_a_new_submission(void **state)
{
    unsigned call = 0;
    do {
        begin(0, ++call, submit_directly);
        assert_int_equal(clean(&interrupted), TRM_OK);
    } while (end(calls >= call));
}

static void a_submitter_that_the_floor_passes_submits_once(void **state)
{
    for (uint64_t key = 0; key < 3; key++) {
        unsigned call = 0;
        do {
            begin(key, ++call, raise_floor);
            for (unsigned i = 1; i < SPAN; i++) /* so that it claims the head of a span */
                submit(&direct, 0, 0);
            assert_int_equal(submit(&interrupted, 1, key) == 1, key == 1);
        } while (end(key != 1));
    }
}

static void lose_power_in_second_clean_up(unsigned first_call, unsigned changes)
{
    begin(first_call * 100 + changes, first_call, NULL);
    clean(&interrupted);
    trm_fs_mem_stop_after(direct.fs, changes);
    clean(&direct);
    trm_fs_mem_crash(direct.fs);
}

static void the_entry_of_a_dead_cleaner_is_synced_before_it_is_used(void **state)
{
    bool has_died = true;
    for (unsigned call = 1; has_died; call++)
        for (unsigned changes = 1; changes < 8; changes++) {
            lose_power_in_second_clean_up(call, changes);
            has_died = end(0);
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_clean_up_spares_a_new_submission),
        cmocka_unit_test(a_submitter_that_the_floor_passes_submits_once),
        cmocka_unit_test(the_entry_of_a_dead_cleaner_is_synced_before_it_is_used),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
