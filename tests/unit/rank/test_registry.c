/* rank/registry: who shares a host and who is missing. A name alone makes no host: clones and containers have
 * the same. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/sim_tasks.h"
#include "rank/registry.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

static void take(trm_registry *self, uint32_t from, const trm_hello *hello, size_t cut)
{
    trm_writer body = {0};
    trm_reader in;
    trm_hello_encode(hello, &body);
    trm_reader_init(&in, body.data, body.len - cut);
    trm_registry_take(self, from, &(trm_wire_header){.type = TRM_WIRE_HELLO}, &in);
    trm_writer_close(&body);
}

static void greet(trm_registry *self, uint32_t from, const char *host, uint64_t boot, uint64_t processes)
{
    trm_hello hello = {.status = TRM_ELAUNCH, .pid = 7, .boot = boot, .processes = processes};
    snprintf(hello.host, sizeof hello.host, "%s", host);
    take(self, from, &hello, 0);
}

static void a_name_is_no_host(void **state)
{
    trm_registry self;
    trm_err err;
    assert_int_equal(trm_registry_init(&self, 5, false, &err), TRM_OK);
    greet(&self, 0, "localhost", 1, 10);
    greet(&self, 1, "localhost", 1, 10); /* the same */
    greet(&self, 2, "localhost", 1, 11); /* in a container */
    greet(&self, 3, "localhost", 2, 10); /* another machine */
    greet(&self, 4, "b", 1, 10);         /* named otherwise by TRIREME_HOST */
    assert_int_equal(self.greeted, 5);
    assert_int_equal(self.registration[0].host, self.registration[1].host);
    assert_int_equal(self.registration[0].host,
                     self.registration[2].host); /* they share its files, as a rule */
    assert_int_not_equal(self.registration[0].host, self.registration[3].host);
    assert_int_not_equal(self.registration[0].host, self.registration[4].host);
    assert_true(trm_registration_is_near(&self.registration[0], &self.registration[1]));
    for (uint32_t i = 2; i < 5; i++)
        assert_false(trm_registration_is_near(&self.registration[0], &self.registration[i]));
    trm_registry_close(&self);
}

static void each_host_lists_its_ranks_in_order(void **state)
{
    enum { RANKS = 3000, HOSTS = 1000, STRIDE = 1777 };
    trm_registry self;
    assert_int_equal(trm_registry_init(&self, RANKS, false, NULL), TRM_OK);
    for (uint32_t i = 0; i < RANKS; i++) {
        uint32_t rank = i * STRIDE % RANKS;
        char host[16];
        snprintf(host, sizeof host, "n%u", rank % HOSTS / 2);
        assert_int_equal(trm_registry_first_on_host(&self, rank), TRM_REGISTRY_NONE);
        greet(&self, rank, host, (uint64_t)(rank % 2) << 32, 10); /* two machines with one name and hash */
    }
    assert_int_equal(self.hosts, HOSTS);
    for (uint32_t rank = 0; rank < RANKS; rank++) {
        assert_int_equal(trm_registry_first_on_host(&self, rank), rank % HOSTS);
        assert_int_equal(self.registration[rank].next_on_host,
                         rank + HOSTS < RANKS ? rank + HOSTS : TRM_REGISTRY_NONE);
    }
    trm_registry_close(&self);
}

static void who_is_missing(void **state)
{
    trm_registry self;
    trm_err err;
    char text[128];
    assert_int_equal(trm_registry_init(&self, 20, false, &err), TRM_OK);
    greet(&self, 0, "a", 1, 10);
    greet(&self, 2, "b", 2, 10);
    trm_registry_name_silent(&self, text, sizeof text);
    assert_string_equal(text, "1, 3, 4, 5, 6, 7, 8, 9 and 10 more");
    for (uint32_t i = 4; i < 20; i++)
        greet(&self, i, "c", 3, 10);
    trm_registry_name_silent(&self, text, sizeof text);
    assert_string_equal(text, "1, 3");
    trm_registry_close(&self);
}

static void each_able_rank_counts_once(void **state)
{
    static const struct {
        uint32_t from, executors, memory, cut;
        trm_status status;
    } hellos[] = {{3, 1, 50, 0, TRM_OK},   {2, 2, 10, 1, TRM_OK},        {1, 4, 30, 0, TRM_OK},
                  {1, 8, 10, 0, TRM_OK},   {0, 16, 10, 0, TRM_ENOSPACE}, {2, 32, 40, 0, TRM_OK},
                  {4, 64, 10, 0, TRM_EJOB}};
    trm_registry self;
    assert_int_equal(trm_registry_init(&self, 5, false, NULL), TRM_OK);
    for (uint32_t i = 0; i < sizeof hellos / sizeof hellos[0]; i++) {
        trm_hello hello = {hellos[i].status,
                           "why",
                           {(char)('a' + i)},
                           .executors = hellos[i].executors,
                           .executor_memory_bytes = hellos[i].memory,
                           .metadata = sim_metadata("job", 1)};
        hello.metadata.kernel_crc = 10 + hellos[i].from;
        take(&self, hellos[i].from, &hello, hellos[i].cut);
    }
    assert_true(self.greeted == 5 && self.able == 3 && self.executors == 37 &&
                self.executor_memory_bytes == 30);
    assert_int_equal(self.metadata.kernel_crc, 11);
    assert_string_equal(self.other_kernel, "rank 3 (on a) and rank 1 (on c)");
    assert_int_equal(self.first_status, TRM_ENOSPACE);
    assert_string_equal(self.first_text, "rank 0 on e: why");
    for (uint32_t i = 0; i < 5; i++)
        for (uint32_t j = 0; j < i; j++)
            assert_int_not_equal(self.registration[i].host, self.registration[j].host);
    trm_registry_close(&self);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_host_lists_its_ranks_in_order),
        cmocka_unit_test(a_name_is_no_host),
        cmocka_unit_test(who_is_missing),
        cmocka_unit_test(each_able_rank_counts_once),
    };
    return cmocka_run_group_tests_name("registry", tests, NULL, NULL);
}
