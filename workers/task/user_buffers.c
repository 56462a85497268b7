/* See user_buffers.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/user_buffers.h"

#include "workers/task/fortran_units.h"

#include <stdio.h>
#include <stdio_ext.h>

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

void trm_user_buffers_flush(void)
{
    flush_streams();
    trm_fortran_units_flush();
}
