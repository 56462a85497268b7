/* See stack_limit.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/stack_limit.h"

#include <sys/auxv.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <ucontext.h>
#include <unistd.h>

#define NEAR_BYTES (64u << 10) /* a function may touch memory below its stack pointer */

static uint64_t lowest, size;

void trm_stack_limit_note(void)
{
    struct rlimit limit;
    uint64_t top = getauxval(AT_EXECFN); /* the program's name is the first thing on the stack */
    if (getrlimit(RLIMIT_STACK, &limit) != 0 || limit.rlim_cur >= top)
        return;
    size = limit.rlim_cur;
    lowest = top - size;
}

static uint64_t pointer_of(const ucontext_t *context)
{
#if defined(__x86_64__)
    return (uint64_t)context->uc_mcontext.gregs[REG_RSP];
#elif defined(__aarch64__)
    return context->uc_mcontext.sp;
#else
    return UINT64_MAX;
#endif
}

uint64_t trm_stack_overflow_bytes(const void *context)
{
    return syscall(SYS_gettid) == getpid() && pointer_of(context) < lowest + NEAR_BYTES ? size : 0;
}
