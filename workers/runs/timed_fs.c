#include "workers/runs/timed_fs.h"

#include "runtime/base/clock.h"
#include "workers/runs/pooled_fs.h"

static trm_fs_times times;

static trm_status timed(trm_status status, uint64_t begun_ns, uint64_t *sum_ns)
{
    *sum_ns += trm_clock_now_ns() - begun_ns;
    return status;
}

static trm_status timed_open(trm_fs *fs, const char *path, int flags, trm_file **out, trm_err *err)
{
    uint64_t begun_ns = trm_clock_now_ns();
    return timed(trm_pooled_fs()->ops->open(fs, path, flags, out, err), begun_ns,
                 flags & TRM_FS_WRITE ? &times.write_ns : &times.read_ns);
}

static trm_status timed_read_at(trm_file *file, uint64_t offset, void *out, size_t len, size_t *got,
                                trm_err *err)
{
    uint64_t begun_ns = trm_clock_now_ns();
    return timed(trm_pooled_fs()->ops->read_at(file, offset, out, len, got, err), begun_ns, &times.read_ns);
}

static trm_status timed_write_at(trm_file *file, uint64_t offset, const void *bytes, size_t len, trm_err *err)
{
    uint64_t begun_ns = trm_clock_now_ns();
    return timed(trm_pooled_fs()->ops->write_at(file, offset, bytes, len, err), begun_ns, &times.write_ns);
}

/* Blocks when the device's queue is full. */
static void timed_write_back(trm_file *file, uint64_t offset, uint64_t len)
{
    uint64_t begun_ns = trm_clock_now_ns();
    trm_pooled_fs()->ops->write_back(file, offset, len);
    timed(TRM_OK, begun_ns, &times.write_ns);
}

static trm_status timed_drop(trm_file *file, uint64_t offset, uint64_t len, trm_err *err)
{
    uint64_t begun_ns = trm_clock_now_ns();
    return timed(trm_pooled_fs()->ops->drop(file, offset, len, err), begun_ns, &times.write_ns);
}

static trm_status timed_sync(trm_file *file, trm_err *err)
{
    uint64_t begun_ns = trm_clock_now_ns();
    return timed(trm_pooled_fs()->ops->sync(file, err), begun_ns, &times.sync_ns);
}

static trm_status timed_flush(trm_file *file, trm_err *err)
{
    uint64_t begun_ns = trm_clock_now_ns();
    return timed(trm_pooled_fs()->ops->flush(file, err), begun_ns, &times.sync_ns);
}

static trm_status timed_sync_dir(trm_fs *fs, const char *path, trm_err *err)
{
    uint64_t begun_ns = trm_clock_now_ns();
    return timed(trm_pooled_fs()->ops->sync_dir(fs, path, err), begun_ns, &times.sync_ns);
}

trm_fs *trm_timed_fs(void)
{
    static trm_fs_ops ops;
    static trm_fs fs = {&ops};
    if (!ops.open) {
        ops = *trm_pooled_fs()->ops;
        ops.open = timed_open;
        ops.read_at = timed_read_at;
        ops.write_at = timed_write_at;
        ops.write_back = timed_write_back;
        ops.drop = timed_drop;
        ops.flush = timed_flush;
        ops.sync = timed_sync;
        ops.sync_dir = timed_sync_dir;
    }
    return &fs;
}

trm_fs_times *trm_timed_fs_times(void)
{
    return &times;
}
