/* See user_buffers.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/user_buffers.h"

#include <dlfcn.h>
#include <link.h>
#include <stdint.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <string.h>

#define RUNTIMES_MAX 8u /* each Python wheel may bring its own libgfortran */

/* ---- C ---- */

/* glibc exports its list of streams, but has no header for it. */
extern void _IO_list_lock(void) __attribute__((weak));
extern void _IO_list_unlock(void) __attribute__((weak));
extern void *_IO_iter_begin(void) __attribute__((weak));
extern void *_IO_iter_end(void) __attribute__((weak));
extern void *_IO_iter_next(void *at) __attribute__((weak));
extern FILE *_IO_iter_file(void *at) __attribute__((weak));

/* fflush(NULL) would wait for every stream, also for one from which a thread of the kernel is reading. */
static void flush_streams(void)
{
    if (!_IO_iter_begin) {
        fflush(NULL);
        return;
    }
    _IO_list_lock();
    for (void *at = _IO_iter_begin(); at != _IO_iter_end(); at = _IO_iter_next(at)) {
        FILE *stream = _IO_iter_file(at);
        if (ftrylockfile(stream) != 0)
            continue;
        if (__fpending(stream))
            fflush(stream);
        funlockfile(stream);
    }
    _IO_list_unlock();
}

/* ---- Fortran ---- */

typedef void flush_function(const int32_t *unit); /* NULL: all units */

static struct {
    unsigned long long loads; /* the loader's count of objects at the last search */
    unsigned count;
    const char *path[RUNTIMES_MAX];
    flush_function *flush[RUNTIMES_MAX];
} runtimes;

static int count_loads(struct dl_phdr_info *object, size_t bytes, void *out)
{
    *(unsigned long long *)out = object->dlpi_adds;
    return 1;
}

static int note_runtime(struct dl_phdr_info *object, size_t bytes, void *context)
{
    if (runtimes.count < RUNTIMES_MAX && strstr(object->dlpi_name, "libgfortran"))
        runtimes.path[runtimes.count++] = object->dlpi_name;
    return 0;
}

/* The handles stay open, so that no runtime is unloaded while its function is listed. */
static void find_runtimes(void)
{
    runtimes.count = 0;
    dl_iterate_phdr(note_runtime, NULL);
    for (unsigned i = 0; i < runtimes.count; i++) {
        void *handle = dlopen(runtimes.path[i], RTLD_LAZY | RTLD_NOLOAD);
        runtimes.flush[i] = NULL;
        if (handle)
            *(void **)&runtimes.flush[i] = dlsym(handle, "_gfortran_flush_i4");
    }
}

static void flush_units(void)
{
    unsigned long long loads = 0;
    dl_iterate_phdr(count_loads, &loads);
    if (loads != runtimes.loads)
        find_runtimes();
    runtimes.loads = loads;
    for (unsigned i = 0; i < runtimes.count; i++)
        if (runtimes.flush[i])
            runtimes.flush[i](NULL);
}

void trm_user_buffers_flush(void)
{
    flush_streams();
    flush_units();
}
