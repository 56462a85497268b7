/* See direct_writer.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/direct_writer.h"

#include "runtime/base/min_max.h"

#include <assert.h>
#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>

#define WRITE_BYTES_MAX (TRM_DIRECT_RING_BYTES / 2) /* the other half is filled meanwhile */

static struct {
    uint8_t *ring;
    trm_file *file; /* NULL: there is no writer */
    uint64_t end;   /* of the appended pieces */
    pthread_t thread;
    pthread_mutex_t mutex; /* for the rest */
    pthread_cond_t changed;
    uint64_t filled, written;
    bool is_over;
    trm_status status; /* of the first failure; nothing is written after it */
    trm_err err;
} self = {.mutex = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};

static void *drain(void *unused)
{
    pthread_mutex_lock(&self.mutex);
    while (self.status == TRM_OK && (self.written < self.filled || !self.is_over)) {
        uint64_t offset = self.written, at = offset % TRM_DIRECT_RING_BYTES;
        size_t len =
            trm_smaller(trm_smaller(self.filled - offset, WRITE_BYTES_MAX), TRM_DIRECT_RING_BYTES - at);
        if (!len) {
            pthread_cond_wait(&self.changed, &self.mutex);
            continue;
        }
        pthread_mutex_unlock(&self.mutex);
        trm_status status = self.file->fs->ops->write_at(self.file, offset, self.ring + at, len, &self.err);
        pthread_mutex_lock(&self.mutex);
        self.status = status;
        self.written += len;
        pthread_cond_signal(&self.changed);
    }
    pthread_mutex_unlock(&self.mutex);
    return NULL;
}

/* A fork of a kernel must not share pages that a device is reading. */
static bool make_ring(void)
{
    const size_t bytes = TRM_DIRECT_RING_BYTES + TRM_DIRECT_STEP_BYTES;
    uint8_t *at = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (at == MAP_FAILED)
        return false;
    madvise(at, bytes, MADV_HUGEPAGE);
    madvise(at, bytes, MADV_WIPEONFORK);
    self.ring = at + -(uintptr_t)at % TRM_DIRECT_STEP_BYTES;
    return true;
}

/* Signals are for the kernel's threads. */
static bool start_thread(void)
{
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    bool is_started = pthread_create(&self.thread, NULL, drain, NULL) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return is_started;
}

static void close_file(void)
{
    self.file->fs->ops->close(self.file);
    self.file = NULL;
}

uint8_t *trm_direct_writer_begin(const char *path, uint64_t offset)
{
    trm_fs *fs = trm_fs_posix();
    trm_file *file;
    assert(offset % TRM_DIRECT_STEP_BYTES == 0);
    if (self.file || fs->ops->open(fs, path, TRM_FS_WRITE | TRM_FS_DIRECT, &file, NULL) != TRM_OK)
        return NULL;
    self.file = file;
    self.end = self.filled = self.written = offset;
    self.is_over = false;
    self.status = TRM_OK;
    if ((self.ring || make_ring()) && start_thread())
        return self.ring + offset % TRM_DIRECT_RING_BYTES;
    close_file();
    return NULL;
}

static trm_status outcome(trm_err *err)
{
    return self.status == TRM_OK ? TRM_OK : trm_err_pass(err, self.status, &self.err);
}

trm_status trm_direct_writer_advance(uint8_t **piece, size_t len, trm_err *err)
{
    assert(self.file && TRM_DIRECT_STEP_BYTES % len == 0);
    self.end += len;
    *piece = self.ring + self.end % TRM_DIRECT_RING_BYTES;
    if (self.end % TRM_DIRECT_STEP_BYTES)
        return TRM_OK;
    pthread_mutex_lock(&self.mutex);
    self.filled = self.end;
    pthread_cond_signal(&self.changed);
    while (self.status == TRM_OK && self.end + TRM_DIRECT_STEP_BYTES - self.written > TRM_DIRECT_RING_BYTES)
        pthread_cond_wait(&self.changed, &self.mutex);
    trm_status status = outcome(err);
    pthread_mutex_unlock(&self.mutex);
    return status;
}

trm_status trm_direct_writer_end(trm_err *err)
{
    assert(self.file);
    pthread_mutex_lock(&self.mutex);
    self.filled = self.end;
    self.is_over = true;
    pthread_cond_signal(&self.changed);
    pthread_mutex_unlock(&self.mutex);
    pthread_join(self.thread, NULL);
    close_file();
    return outcome(err);
}
