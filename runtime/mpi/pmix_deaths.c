#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/pmix_deaths.h"

#ifdef HAVE_PMIX

#include <dlfcn.h>
#include <pmix.h>
#include <string.h>

static uint32_t told[TRM_PMIX_DEATHS_MAX];
static uint32_t told_count; /* written by PMIx's own thread alone */
static uint32_t seen_count;

static void put(uint32_t rank)
{
    if (told_count == TRM_PMIX_DEATHS_MAX)
        return;
    told[told_count] = rank;
    __atomic_store_n(&told_count, told_count + 1, __ATOMIC_RELEASE);
}

/* Takes the dead rank from `info`, because `source` may be the daemon that noticed the death. */
static void on_death(size_t handler, pmix_status_t status, const pmix_proc_t *source, pmix_info_t info[],
                     size_t info_count, pmix_info_t *results, size_t results_count,
                     pmix_event_notification_cbfunc_fn_t done, void *context)
{
    for (size_t i = 0; i < info_count; i++)
        if (strncmp(info[i].key, PMIX_EVENT_AFFECTED_PROC, PMIX_MAX_KEYLEN) == 0 &&
            info[i].value.type == PMIX_PROC && info[i].value.data.proc)
            put(info[i].value.data.proc->rank);
    if (done)
        done(PMIX_EVENT_ACTION_COMPLETE, NULL, 0, NULL, NULL, context);
}

static void on_registered(pmix_status_t status, size_t handler, void *context) {}

/* Only if MPI itself is linked with PMIx: a second copy of the library would be another client. */
void trm_pmix_deaths_begin(void)
{
    static pmix_status_t codes[] = {PMIX_ERR_PROC_ABORTED, PMIX_ERR_PROC_ABORTED_BY_SIG,
                                    PMIX_ERR_PROC_TERM_WO_SYNC};
    __typeof__(&PMIx_Initialized) is_begun;
    __typeof__(&PMIx_Register_event_handler) begin;
    *(void **)&is_begun = dlsym(RTLD_DEFAULT, "PMIx_Initialized");
    *(void **)&begin = dlsym(RTLD_DEFAULT, "PMIx_Register_event_handler");
    if (is_begun && begin && is_begun())
        begin(codes, sizeof codes / sizeof codes[0], NULL, 0, on_death, on_registered, NULL);
}

bool trm_pmix_deaths_next(uint32_t *rank)
{
    if (seen_count == __atomic_load_n(&told_count, __ATOMIC_ACQUIRE))
        return false;
    *rank = told[seen_count++];
    return true;
}

#else

void trm_pmix_deaths_begin(void) {}

bool trm_pmix_deaths_next(uint32_t *rank)
{
    return false;
}

#endif
