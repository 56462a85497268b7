/* An executor's recorder on a client that sends its writes late, as NFS does, and the rules for a full disk.
 */
#include "inspect/commands/running_attempts.h"
#include "jobs/queue/queue_output.h"
#include "tests/support/fs_mem.h"
#include "workers/executor/full_disk.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#define MIB (1ull << 20)
#define UNSENT_MAX 512u

static trm_fs *fs;
static const trm_fs_ops *server;
static trm_queue_dir dir;
static trm_queue_recorder recorder;
static trm_queue_output output;
static trm_queue_result result;
static trm_writer seen;
static trm_queue_remedy remedy;
static unsigned sends, asked, writes;
static bool fails_only_at_sync, has_lost;
static struct {
    trm_file *file;
    uint64_t offset;
    trm_writer bytes;
} unsent[UNSENT_MAX];

/* ---- The client. Reads go to the server, as those of another host do. ---- */

static trm_status cache_write(trm_file *file, uint64_t offset, const void *bytes, size_t len, trm_err *err)
{
    assert_true(writes < UNSENT_MAX);
    unsent[writes].file = file;
    unsent[writes].offset = offset;
    trm_put_bytes(&unsent[writes++].bytes, bytes, len);
    return TRM_OK;
}

static trm_status flush_cache(trm_file *file, trm_err *err)
{
    sends++;
    for (unsigned i = 0; i < writes; i++) {
        if (unsent[i].file != file)
            continue;
        has_lost |= server->write_at(file, unsent[i].offset, unsent[i].bytes.data, unsent[i].bytes.len,
                                     err) != TRM_OK;
        unsent[i].file = NULL;
    }
    return has_lost && !fails_only_at_sync ? TRM_ENOSPACE : TRM_OK;
}

static trm_status sync_cache(trm_file *file, trm_err *err)
{
    flush_cache(file, err);
    trm_status status = has_lost ? TRM_ENOSPACE : TRM_OK;
    has_lost = false;
    return status;
}

static trm_queue_remedy make_room_at_third_try(void *context, uint64_t own_bytes, uint64_t saved)
{
    assert_true(++asked < 10);
    if (asked % 3 == 0)
        trm_fs_mem_set_capacity(fs, UINT64_MAX);
    return own_bytes > MIB ? remedy : TRM_FULL_RETRY;
}

static int set_up(void **state)
{
    static trm_fs_ops client;
    fs = trm_fs_mem_create(1);
    assert_int_equal(trm_queue_dir_create(&dir, fs, "q", 4, NULL), TRM_OK);
    server = fs->ops;
    client = *server;
    client.write_at = cache_write;
    client.flush = flush_cache;
    client.sync = sync_cache;
    fs->ops = &client;
    recorder = (trm_queue_recorder){.dir = &dir, .allocation = 1, .on_full = make_room_at_third_try};
    output = (trm_queue_output){.dir = &dir};
    result = (trm_queue_result){.ref = 1, .took_us = 2000000};
    remedy = TRM_FULL_RETRY;
    sends = asked = 0;
    fails_only_at_sync = has_lost = false;
    return 0;
}

static int tear_down(void **state)
{
    trm_queue_recorder_close(&recorder);
    trm_queue_output_close(&output);
    trm_writer_close(&seen);
    while (writes)
        trm_writer_close(&unsent[--writes].bytes);
    fs->ops = server;
    trm_fs_mem_destroy(fs);
    return 0;
}

/* ---- Steps ---- */

static void print(const char *text)
{
    assert_int_equal(trm_queue_recorder_print(&recorder, 0, text, strlen(text), NULL), TRM_OK);
}

static void print_five_mib_into_one(void)
{
    static char bytes[5 * MIB];
    trm_fs_mem_set_capacity(fs, MIB);
    assert_int_equal(trm_queue_recorder_print(&recorder, 0, bytes, sizeof bytes, NULL), TRM_OK);
}

static void finish(void)
{
    assert_int_equal(trm_queue_recorder_finish(&recorder, &result, NULL), TRM_OK);
    assert_int_equal(trm_queue_recorder_note(&recorder, &result, NULL), TRM_OK);
}

static trm_status see(void *context, unsigned stream, const char *bytes, size_t len, trm_err *err)
{
    trm_put_bytes(&seen, bytes, len);
    return TRM_OK;
}

static const char *follow(trm_queue_place *place)
{
    trm_writer_reset(&seen);
    assert_int_equal(trm_queue_output_follow(&output, place, see, NULL, NULL), TRM_OK);
    trm_put_u8(&seen, 0);
    return (const char *)seen.data;
}

static void keep_place(void *place, const trm_queue_result *began)
{
    *(trm_queue_place *)place = began->output;
}

static trm_queue_place announce(void)
{
    trm_queue_place place = {0};
    assert_true(trm_queue_recorder_announce(&recorder, &result));
    assert_int_equal(trm_running_attempts_of_allocation(&dir, &(uint64_t){0}, 1, keep_place, &place, NULL),
                     TRM_OK);
    assert_true(place.file);
    return place;
}

/* ---- Cases ---- */

static void another_host_sees_each_attempt_up_to_its_end(void **state)
{
    trm_queue_place silent = announce();
    assert_string_equal(follow(&silent), "");
    finish();
    trm_queue_place running = announce();
    print("one");
    assert_int_equal(trm_queue_recorder_share(&recorder, true, NULL), TRM_OK);
    assert_string_equal(follow(&running), "one");
    print("two");
    finish();
    print("next");
    finish();
    assert_string_equal(follow(&running), "two");
    assert_string_equal(follow(&silent), "");
}

static void short_and_silent_commands_send_nothing(void **state)
{
    result.took_us = 1000;
    print("short");
    finish();
    assert_int_equal(trm_queue_recorder_share(&recorder, true, NULL), TRM_OK);
    assert_int_equal(sends, 0);
}

static void output_that_the_client_has_dropped_is_written_again(void **state)
{
    print_five_mib_into_one();
    trm_fs_mem_set_capacity(fs, 0);
    assert_int_equal(trm_queue_recorder_share(&recorder, true, NULL), TRM_OK);
    assert_int_equal(asked, 6);
    finish();
    assert_int_equal(trm_queue_output_read(&output, &result, "", see, NULL, NULL), TRM_OK);
    assert_int_equal(seen.len, 5 * MIB);
}

static void a_result_waits_for_room_in_the_journal(void **state)
{
    trm_fs_mem_set_capacity(fs, 0);
    assert_false(trm_queue_recorder_announce(&recorder, &result));
    assert_int_equal(asked, 0);
    finish();
    assert_int_equal(asked, 3);
}

static void a_loss_that_is_reported_too_late_gives_no_result(void **state)
{
    fails_only_at_sync = true;
    print_five_mib_into_one();
    assert_int_equal(trm_queue_recorder_finish(&recorder, &result, NULL), TRM_ENOSPACE);
}

static void a_blamed_command_fails_with_the_reason(void **state)
{
    remedy = TRM_FULL_FAIL_COMMAND;
    print_five_mib_into_one();
    finish();
    assert_false(trm_queue_succeeded(&result));
    assert_int_equal(result.len[0], 0);
    assert_non_null(strstr(follow(&result.output), "filled the disk"));
    assert_false(recorder.has_overflowed);
}

static unsigned seconds_until(trm_full_disk *disk, trm_queue_remedy wanted, uint64_t own_bytes,
                              uint64_t saved)
{
    unsigned seconds = 0;
    while ((remedy = trm_full_disk_decide(disk, own_bytes, 1000 * MIB, saved)) == TRM_FULL_RETRY)
        seconds++;
    assert_int_equal(remedy, wanted);
    return seconds;
}

static void only_large_output_is_blamed_and_waiting_is_bounded(void **state)
{
    trm_full_disk disk = {.timeout_ms = 10000};
    assert_int_equal(seconds_until(&disk, TRM_FULL_FAIL_COMMAND, 250 * MIB, 0), 0);
    assert_int_equal(seconds_until(&disk, TRM_FULL_FAIL_COMMAND, 64 * MIB, 0), 5);
    assert_int_equal(seconds_until(&disk, TRM_FULL_GIVE_UP, 64 * MIB, 0), 5);
    assert_int_equal(seconds_until(&disk, TRM_FULL_GIVE_UP, 0, 0), 0);
    assert_int_equal(seconds_until(&disk, TRM_FULL_GIVE_UP, 63 * MIB, 1), 10);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(another_host_sees_each_attempt_up_to_its_end),
        CASE(short_and_silent_commands_send_nothing),
        CASE(output_that_the_client_has_dropped_is_written_again),
        CASE(a_result_waits_for_room_in_the_journal),
        CASE(a_loss_that_is_reported_too_late_gives_no_result),
        CASE(a_blamed_command_fails_with_the_reason),
        cmocka_unit_test(only_large_output_is_blamed_and_waiting_is_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
