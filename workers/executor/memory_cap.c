/* Caps an executor's allocations. See memory_cap.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/memory_cap.h"

#include "runtime/os/process_memory.h"

#include <dlfcn.h>
#include <sys/resource.h>

#define BLAS_THREAD_BYTES (136ull << 20) /* a buffer and a stack */

static uint64_t uncapped_bytes; /* 0: there has been no cap */
static uint64_t exempt_bytes;

static void set_soft_limit(uint64_t bytes)
{
    struct rlimit data;
    if (getrlimit(RLIMIT_DATA, &data) != 0)
        return;
    data.rlim_cur = bytes < data.rlim_max ? bytes : data.rlim_max;
    setrlimit(RLIMIT_DATA, &data);
}

/* OpenBLAS retries a refused buffer for ever, so it must take this thread's before the kernel can fill the
 * cap. Its own threads take theirs when they start. Returns the size of all. */
static uint64_t prepare_blas(void)
{
    void *library = dlopen("libopenblas.so.0", RTLD_LAZY | RTLD_NOLOAD);
    if (!library)
        return 0;
    int (*count_threads)(void);
    void *(*take_buffer)(int);
    void (*return_buffer)(void *);
    *(void **)&count_threads = dlsym(library, "openblas_get_num_threads");
    *(void **)&take_buffer = dlsym(library, "blas_memory_alloc");
    *(void **)&return_buffer = dlsym(library, "blas_memory_free");
    bool is_unlimited =
        trm_process_limit(RLIMIT_DATA) == UINT64_MAX && trm_process_limit(RLIMIT_AS) == UINT64_MAX;
    if (is_unlimited && take_buffer && return_buffer)
        return_buffer(take_buffer(0));
    uint64_t threads = count_threads ? (uint64_t)count_threads() : 1;
    dlclose(library);
    return threads * BLAS_THREAD_BYTES;
}

void trm_memory_cap_set(uint64_t bytes)
{
    if (!bytes)
        return;
    if (!uncapped_bytes)
        uncapped_bytes = trm_process_limit(RLIMIT_DATA);
    set_soft_limit(UINT64_MAX);
    set_soft_limit(bytes + exempt_bytes + prepare_blas());
}

void trm_memory_cap_exempt(uint64_t bytes)
{
    exempt_bytes = bytes;
}

void trm_memory_cap_lift(void)
{
    if (uncapped_bytes)
        set_soft_limit(uncapped_bytes);
}
