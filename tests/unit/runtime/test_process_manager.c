/* runtime/mpi/process_manager with a stand-in for PMIx. Linked with --wrap for dlsym and trm_child_end. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/process_manager.h"

#include "runtime/os/child.h"
#include "tests/support/fake_dlsym.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define ANY_LIBRARY "libc.so.6"
#define PLENTY_MS 600000u

static struct {
    unsigned ignored; /* so many connections get no answer */
    int answer;
    unsigned tries; /* that have ended; a child sees those before it */
} server;

static int init(void *name, void *info, size_t info_count)
{
    while (server.tries < server.ignored)
        pause();
    return server.answer;
}

static int finalize(const void *info, size_t info_count)
{
    return 0;
}

static void *fake_dlsym(const char *name)
{
    return (void *)(strstr(name, "PMIx_Init") ? (uintptr_t)init : (uintptr_t)finalize);
}

__typeof__(trm_child_end) __real_trm_child_end, __wrap_trm_child_end;
int __wrap_trm_child_end(trm_child *self, uint64_t timeout_ms)
{
    bool is_ignored = server.tries++ < server.ignored;
    assert_int_equal(timeout_ms, TRM_MANAGER_ANSWER_MS);
    return __real_trm_child_end(self, is_ignored ? 0 : PLENTY_MS);
}

static bool signs_off(unsigned ignored, int answer)
{
    server.ignored = ignored;
    server.answer = answer;
    server.tries = 0;
    setenv("OMPI_COMM_WORLD_RANK", "1", 1);
    bool is_confirmed = trm_manager_sign_off(ANY_LIBRARY);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1); /* no child is left */
    return is_confirmed;
}

static void an_ignored_connection_is_made_again(void **state)
{
    for (unsigned ignored = 0; ignored < 5; ignored++) {
        assert_true(signs_off(ignored, 0));
        assert_int_equal(server.tries, ignored + 1);
    }
}

static void a_silent_server_gets_five_tries(void **state)
{
    assert_false(signs_off(UINT_MAX, 0));
    assert_int_equal(server.tries, 5);
}

static void a_refusal_is_final(void **state)
{
    assert_false(signs_off(0, -1));
    assert_int_equal(server.tries, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_ignored_connection_is_made_again),
        cmocka_unit_test(a_silent_server_gets_five_tries),
        cmocka_unit_test(a_refusal_is_final),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
