/* See direct_writer.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/direct_writer.h"

#include "runtime/base/min_max.h"

#include <assert.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>

#define STEPS (TRM_DIRECT_RING_BYTES / TRM_DIRECT_STEP_BYTES)
#define THREADS (STEPS / 2)    /* the other half of the ring is filled meanwhile */
#define STACK_BYTES (1u << 20) /* it counts under `ulimit -d` */
/* Each allocation waits for the writes under way, but its unused end is space that other parts lack. */
#define AHEAD_SHARE 16u
#define AHEAD_BYTES_MAX (64u << 20)

static struct {
    uint8_t *ring;
    trm_file *file; /* NULL: there is no writer */
    uint64_t end;   /* of the appended pieces */
    uint64_t allocated;
    pthread_t thread[THREADS];
    unsigned threads;
    pthread_mutex_t mutex; /* for the rest */
    pthread_cond_t has_work, has_room;
    uint64_t filled, taken; /* by the threads */
    bool is_busy[STEPS];    /* filled, and not yet written */
    unsigned idle_threads;
    bool is_over;
    trm_status status; /* of the first failure; no write begins after it */
    trm_err err;
} self = {.mutex = PTHREAD_MUTEX_INITIALIZER,
          .has_work = PTHREAD_COND_INITIALIZER,
          .has_room = PTHREAD_COND_INITIALIZER};

static bool *busy_at(uint64_t offset)
{
    return &self.is_busy[offset / TRM_DIRECT_STEP_BYTES % STEPS];
}

/* Releases the mutex meanwhile. */
static void write_step(void)
{
    trm_err err;
    uint64_t offset = self.taken;
    size_t len = trm_smaller(self.filled - offset, TRM_DIRECT_STEP_BYTES);
    self.taken += len;
    pthread_mutex_unlock(&self.mutex);
    trm_status status = self.file->fs->ops->write_at(self.file, offset,
                                                     self.ring + offset % TRM_DIRECT_RING_BYTES, len, &err);
    pthread_mutex_lock(&self.mutex);
    if (status != TRM_OK && self.status == TRM_OK)
        self.status = trm_err_pass(&self.err, status, &err);
    *busy_at(offset) = false;
    pthread_cond_signal(&self.has_room);
}

static void *drain(void *unused)
{
    pthread_mutex_lock(&self.mutex);
    while (self.status == TRM_OK && (self.taken < self.filled || !self.is_over)) {
        if (self.taken < self.filled) {
            write_step();
            continue;
        }
        self.idle_threads++;
        pthread_cond_wait(&self.has_work, &self.mutex);
        self.idle_threads--;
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
    pthread_attr_t how;
    pthread_attr_init(&how);
    pthread_attr_setstacksize(&how, STACK_BYTES);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    bool is_started = pthread_create(&self.thread[self.threads], &how, drain, NULL) == 0;
    self.threads += is_started;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&how);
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
    self.end = self.allocated = self.filled = self.taken = offset;
    self.threads = 0;
    memset(self.is_busy, 0, sizeof self.is_busy);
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

/* A write that extends the file excludes all others. If there is no room ahead, the writes will tell. */
static void allocate_ahead(void)
{
    if (self.end <= self.allocated)
        return;
    uint64_t ahead = trm_smaller(trm_larger(self.end / AHEAD_SHARE, TRM_DIRECT_RING_BYTES), AHEAD_BYTES_MAX);
    trm_fs_posix_reserve(self.file, self.allocated, ahead);
    self.allocated += ahead;
}

trm_status trm_direct_writer_advance(uint8_t **piece, size_t len, trm_err *err)
{
    assert(self.file && TRM_DIRECT_STEP_BYTES % len == 0);
    self.end += len;
    *piece = self.ring + self.end % TRM_DIRECT_RING_BYTES;
    if (self.end % TRM_DIRECT_STEP_BYTES)
        return TRM_OK;
    allocate_ahead();
    pthread_mutex_lock(&self.mutex);
    *busy_at(self.filled) = true;
    self.filled = self.end;
    if (!self.idle_threads && self.threads < THREADS)
        start_thread();
    pthread_cond_signal(&self.has_work);
    while (self.status == TRM_OK && *busy_at(self.end))
        pthread_cond_wait(&self.has_room, &self.mutex);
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
    pthread_cond_broadcast(&self.has_work);
    pthread_mutex_unlock(&self.mutex);
    while (self.threads)
        pthread_join(self.thread[--self.threads], NULL);
    if (self.status == TRM_OK && self.allocated > self.end)
        self.status = self.file->fs->ops->truncate(self.file, self.end, &self.err);
    close_file();
    return outcome(err);
}
