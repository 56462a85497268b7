#include "config.h"

#include "flat_file.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define GATHER_BYTES (128u << 10)
#define GATHER_STRIDE_BYTES (8u << 10) /* up to this, reading the gaps is cheaper than a call per run */

const char *flat_file_open(flat_file *self, const char *path)
{
    struct stat status;
    self->fd = TEMP_FAILURE_RETRY(open(path, O_RDONLY | O_CLOEXEC));
    if (self->fd < 0 || fstat(self->fd, &status))
        return complain("%s", strerror(errno));
    self->bytes = (uint64_t)status.st_size;
    return NULL;
}

void flat_file_close(flat_file *self)
{
    if (self->fd >= 0)
        close(self->fd);
}

const char *flat_file_expect(const flat_file *self, uint64_t bytes)
{
    if (bytes <= self->bytes)
        return NULL;
    return complain("it is truncated: it has %" PRIu64 " bytes, but its header needs %" PRIu64
                    "; " COPY_AGAIN,
                    self->bytes, bytes);
}

const char *flat_file_read(const flat_file *self, void *out, uint64_t offset, uint64_t len)
{
    for (uint64_t done = 0; done < len;) {
        ssize_t got =
            TEMP_FAILURE_RETRY(pread(self->fd, (char *)out + done, len - done, (off_t)(offset + done)));
        if (got < 0)
            return complain("%s", strerror(errno));
        if (!got)
            return "it is truncated: " COPY_AGAIN;
        done += (uint64_t)got;
    }
    return NULL;
}

static const char *gather(const flat_file *self, char *out, const flat_layout *layout, uint64_t offset,
                          uint64_t runs)
{
    static char between[GATHER_BYTES];
    uint64_t run = layout->run_bytes, stride = layout->stride_bytes;
    const char *wrong = flat_file_read(self, between, offset, (runs - 1) * stride + run);
    for (uint64_t i = 0; i < runs && !wrong; i++)
        memcpy(out + i * run, between + i * stride, run);
    return wrong;
}

static const char *read_range(const flat_file *self, void *out, const flat_layout *layout, uint64_t from,
                              uint64_t len)
{
    uint64_t run = layout->run_bytes, stride = layout->stride_bytes;
    assert(run && run <= stride);
    if (run == stride)
        return flat_file_read(self, out, layout->begin + from, len);
    const char *wrong = NULL;
    for (uint64_t done = 0; done < len && !wrong;) {
        uint64_t within = (from + done) % run, offset = layout->begin + (from + done) / run * stride + within;
        uint64_t runs = least((len - done) / run, GATHER_BYTES / stride);
        if (!within && runs && stride <= GATHER_STRIDE_BYTES) {
            wrong = gather(self, (char *)out + done, layout, offset, runs);
            done += runs * run;
        } else {
            uint64_t now = least(len - done, run - within);
            wrong = flat_file_read(self, (char *)out + done, offset, now);
            done += now;
        }
    }
    return wrong;
}

/* Returns how many of the part's runs at a time have equal distances: those along one axis. */
static uint64_t even_runs(const box *part, uint64_t run)
{
    uint64_t cells = 1;
    assert(run);
    for (size_t a = part->axes; a-- > 0 && cells <= run;)
        cells *= part->count[a];
    return cells / run;
}

/* A row of a wide matrix in Fortran's order would otherwise take a call per cell. */
static const char *read_spaced_runs(const flat_file *self, char *out, uint64_t begin, const box *whole,
                                    const box *part, size_t cell_bytes)
{
    uint64_t cells = box_cells(part), run = box_run(whole, part), step = run * even_runs(part, run);
    uint64_t stride = box_position(whole, part, run) - box_position(whole, part, 0);
    const char *wrong = NULL;
    for (uint64_t done = 0; done < cells && !wrong; done += step) {
        flat_layout spaced = {begin + box_position(whole, part, done) * cell_bytes, run * cell_bytes,
                              stride * cell_bytes};
        wrong = read_range(self, out + done * cell_bytes, &spaced, 0, step * cell_bytes);
    }
    return wrong;
}

const char *flat_file_read_box(const flat_file *self, void *out, const flat_layout *layout, const box *whole,
                               const box *part, size_t cell_bytes)
{
    uint64_t cells = box_cells(part), run = box_run(whole, part);
    if (run < cells && layout->run_bytes == layout->stride_bytes)
        return read_spaced_runs(self, out, layout->begin, whole, part, cell_bytes);
    const char *wrong = NULL;
    for (uint64_t done = 0; done < cells && !wrong; done += run)
        wrong = read_range(self, (char *)out + done * cell_bytes, layout,
                           box_position(whole, part, done) * cell_bytes, run * cell_bytes);
    return wrong;
}
