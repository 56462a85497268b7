/* Two races around an eviction, which the queue's simulation seldom reaches. */
#include "jobs/queue/queue_attempts.h"
#include "scheduler/queue/broker.h"
#include "tests/support/fs_mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

enum { ALLOCATION = 7, SPAN = 100 };

static trm_fs *fs;
static trm_queue_dir dir;
static trm_queue other; /* as another allocation sees it */
static trm_broker *earlier, *later;

/* Each exchange is late enough to write an entry. */
static trm_status exchange(trm_broker *broker)
{
    broker->request.now_ns += TRM_LEASE_RENEW_MS * UINT64_C(1000000);
    broker->work.run(&broker->work);
    return broker->answer.status;
}

static int set_up(void **state)
{
    fs = trm_fs_mem_create(1);
    assert_int_equal(trm_queue_dir_create(&dir, fs, "q", SPAN, NULL), TRM_OK);
    earlier = trm_broker_create(fs, "q", (trm_queue_writer){ALLOCATION, 1, 1}, 0);
    later = trm_broker_create(fs, "q", (trm_queue_writer){ALLOCATION, 1, 2}, 0);
    assert_int_equal(exchange(later), TRM_OK);
    assert_int_equal(trm_queue_open(&other, &dir, NULL), TRM_OK);
    return 0;
}

static int tear_down(void **state)
{
    earlier->work.destroy(&earlier->work);
    later->work.destroy(&later->work);
    trm_queue_close(&other);
    trm_fs_mem_destroy(fs);
    return 0;
}

static void an_allocation_that_has_just_written_is_not_evicted(void **state)
{
    assert_int_equal(exchange(later), TRM_OK);
    assert_int_equal(trm_queue_evict(&other, ALLOCATION, 0, NULL), TRM_EFENCED);
    assert_non_null(trm_queue_table_allocation(&other.table, ALLOCATION));
}

static void a_leader_joins_again_after_its_predecessor(void **state)
{
    assert_int_equal(trm_queue_evict(&other, ALLOCATION, 0, NULL), TRM_OK);
    assert_int_equal(exchange(earlier), TRM_OK);
    assert_int_equal(exchange(later), TRM_OK);
    assert_true(later->answer.was_evicted);
    assert_int_equal(exchange(earlier), TRM_EFENCED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_allocation_that_has_just_written_is_not_evicted, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_leader_joins_again_after_its_predecessor, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
