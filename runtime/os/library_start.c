/* Undoes the binding and the threads of libraries' constructors. See library_start.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/library_start.h"

#include "runtime/os/process_memory.h"

#include <stdlib.h>
#include <sys/auxv.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define PROCESSORS_MAX 8192u /* Linux's own limit */
#define THREADS_VARIABLE "OPENBLAS_NUM_THREADS"
#define SAVED_VARIABLE "TRIREME_BLAS_THREADS" /* the user's value of it; "": none */

/* ---- Processors ---------------------------------------------------------------------- */

static uint64_t first_set[PROCESSORS_MAX / 64];
static long first_set_bytes;

/* The loader fills in pointers before it calls resolvers, but perhaps not the table for direct calls. */
static long (*volatile system_call)(long, ...) = syscall;

static void restore_first_set(void)
{
    if (first_set_bytes > 0)
        syscall(SYS_sched_setaffinity, 0L, first_set_bytes, first_set);
}

typedef void procedure(void);

#ifdef __clang__
#define UNINSTRUMENTED                                                                                       \
    no_sanitize("address", "thread", "undefined", "coverage"), disable_sanitizer_instrumentation
#else
#define UNINSTRUMENTED no_sanitize("address", "thread", "undefined")
#endif

/* The order of constructors depends on how the user linked. The resolver of an indirect function runs before
 * all of them, a sanitizer's too. */
__attribute__((used, UNINSTRUMENTED)) static procedure *save_first_set(void)
{
    first_set_bytes = system_call(SYS_sched_getaffinity, 0L, sizeof first_set, first_set);
    return restore_first_set;
}

/* Hidden, because the loader would resolve an exported function only at its first call. */
__attribute__((visibility("hidden"), ifunc("save_first_set"))) void trm_library_start_restore(void);

void trm_library_start_unbind(void)
{
    trm_library_start_restore();
}

/* ---- Threads ------------------------------------------------------------------------- */

static bool has_other_threads(void)
{
    struct stat about;
    return stat("/proc/self/task", &about) == 0 && about.st_nlink > 3; /* two, and one per thread */
}

static void restore_variable(void)
{
    const char *saved = getenv(SAVED_VARIABLE);
    if (!saved)
        return;
    if (saved[0])
        setenv(THREADS_VARIABLE, saved, 1);
    else
        unsetenv(THREADS_VARIABLE);
    unsetenv(SAVED_VARIABLE);
}

void trm_library_start_drop_threads(char **argv)
{
    bool is_limited =
        trm_process_limit(RLIMIT_DATA) != UINT64_MAX || trm_process_limit(RLIMIT_AS) != UINT64_MAX;
    if (is_limited && !getenv(SAVED_VARIABLE) && has_other_threads()) {
        const char *users = getenv(THREADS_VARIABLE);
        if (setenv(SAVED_VARIABLE, users ? users : "", 1) == 0 && setenv(THREADS_VARIABLE, "1", 1) == 0)
            execv((const char *)(uintptr_t)getauxval(AT_EXECFN), argv);
    }
    restore_variable();
}
