/* runtime/mpi/pmix_deaths with a stand-in for PMIx. Linked with --wrap for dlsym. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/pmix_deaths.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <string.h>

#ifdef HAVE_PMIX
#include "tests/support/fake_dlsym.h"

#include <pmix.h>

static pmix_notification_fn_t handler;
static int stage; /* 0: there is no PMIx; 1: it is not initialized */

static int initialized(void)
{
    return stage > 1;
}

static pmix_status_t subscribe(pmix_status_t codes[], size_t count, pmix_info_t info[], size_t infos,
                               pmix_notification_fn_t call, pmix_hdlr_reg_cbfunc_t done, void *context)
{
    assert_true(count == 3 && done); /* without `done`, the call blocks */
    handler = call;
    return PMIX_SUCCESS;
}

static void handled(pmix_status_t status, pmix_info_t *results, size_t count, pmix_op_cbfunc_t next,
                    void *own, void *context)
{
    *(unsigned *)context += status == PMIX_EVENT_ACTION_COMPLETE;
}

static void *fake_dlsym(const char *name)
{
    return (void *)(!stage                             ? 0
                    : strcmp(name, "PMIx_Initialized") ? (uintptr_t)subscribe
                                                       : (uintptr_t)initialized);
}
#endif

static void each_death_is_told_once(void **state)
{
    uint32_t rank;
#ifdef HAVE_PMIX
    pmix_proc_t dead = {.rank = 0}, witness = {.rank = 99999};
    pmix_info_t info[] = {
        {.key = PMIX_EVENT_PROXY, .value = {.type = PMIX_PROC, .data.proc = &witness}},
        {.key = PMIX_EVENT_AFFECTED_PROC, .value = {.type = PMIX_POINTER, .data.ptr = &witness}},
        {.key = PMIX_EVENT_AFFECTED_PROC, .value = {.type = PMIX_PROC}},
        {.key = PMIX_EVENT_AFFECTED_PROC, .value = {.type = PMIX_PROC, .data.proc = &dead}}};
    unsigned answers = 0;
    for (; stage < 3; stage++) {
        assert_true(!handler);
        trm_pmix_deaths_begin();
    }
    for (; dead.rank <= TRM_PMIX_DEATHS_MAX; dead.rank++)
        handler(0, PMIX_ERR_PROC_ABORTED, &witness, info, 4, NULL, 0, dead.rank ? handled : NULL, &answers);
    assert_int_equal(answers, TRM_PMIX_DEATHS_MAX);
    for (uint32_t i = 0; i < TRM_PMIX_DEATHS_MAX; i++)
        assert_true(trm_pmix_deaths_next(&rank) && rank == i);
#endif
    assert_false(trm_pmix_deaths_next(&rank));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_death_is_told_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
