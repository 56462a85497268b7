/* See blocks.h. BGZF is described in section 4.1 of the SAM specification. */
#include "config.h"

#include "jobs/plan/blocks.h"

#include "jobs/plan/input_file.h"
#include "runtime/base/bytes.h"
#include "runtime/os/file_calls.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define WINDOW_BYTES (1u << 20)
#define GLANCE_BYTES 4096u      /* read after a long jump, because another is likely to follow */
#define JUMP_BYTES (256u << 10) /* more than a block of either format */
#define HEAD_BYTES 18u
#define BLOCK_BYTES_MIN 26u /* header, an empty deflate block, trailer */
#define BLOCK_BYTES_MAX 65536u
#define BLOCK_UNPACKED_MAX 65536u
#define ZSTD_FRAME 0xfd2fb528u
#define ZSTD_SKIPPED 0x184d2a50u /* first of 16 magics of skippable frames */
#define ZSTD_FRAME_BYTES_MAX (64u << 20)

typedef struct window {
    const trm_plan_file *file;
    int fd;
    int error;     /* the errno of a read that failed */
    size_t length; /* of a read; at most WINDOW_BYTES */
    uint64_t begin;
    size_t len;
    uint8_t bytes[];
} window;

static window *create_window(const trm_plan_file *file, int fd, uint64_t length)
{
    length = length < WINDOW_BYTES ? length : WINDOW_BYTES;
    window *self = malloc(sizeof *self + length);
    if (self)
        *self = (window){.file = file, .fd = fd, .length = (size_t)length};
    return self;
}

/* Returns `len` bytes at offset `at`, or NULL past the end or on a read error. */
static const uint8_t *look_at(window *self, uint64_t at, size_t len)
{
    if (at + len > self->file->bytes || self->error)
        return NULL;
    if (at < self->begin || at + len > self->begin + self->len) {
        uint64_t left = self->file->bytes - at;
        size_t want = !self->len || at > self->begin + self->len + JUMP_BYTES ? GLANCE_BYTES : self->length;
        want = left < want ? (size_t)left : want;
        TRM_FILE_CALL("read", self->file->path);
        ssize_t got = trm_shared_read(self->fd, self->bytes, want, at);
        if (got != (ssize_t)want) {
            self->error = got < 0 ? errno : ENODATA;
            return NULL;
        }
        self->begin = at;
        self->len = want;
    }
    return self->bytes + (at - self->begin);
}

typedef struct block {
    uint64_t bytes, held; /* compressed and uncompressed size */
} block;

static bool look_at_bgzf(window *on, uint64_t at, block *out)
{
    const uint8_t *head = look_at(on, at, HEAD_BYTES);
    if (!head || !trm_block_begins(head, HEAD_BYTES))
        return false;
    out->bytes = (head[16] | (uint32_t)head[17] << 8) + 1;
    const uint8_t *end = out->bytes < BLOCK_BYTES_MIN ? NULL : look_at(on, at + out->bytes - 4, 4);
    out->held = end ? trm_load_u32(end) : 0;
    return end && out->held <= BLOCK_UNPACKED_MAX;
}

/* Measures a zstd frame together with the skippable frames before it (RFC 8878, 3.1). pzstd stores the
 * frame's length in a skippable frame. Otherwise this walks the block headers, up to a limit, to avoid
 * reading all of a single-frame file for nothing. */
static bool look_at_zstd(window *on, uint64_t at, block *out)
{
    static const uint8_t content_bytes[] = {0, 2, 4, 8}, dictionary_bytes[] = {0, 1, 2, 4};
    const uint8_t *head;
    uint64_t here = at, said = 0;
    for (; (head = look_at(on, here, 8)) != NULL && trm_load_u32(head) >> 4 == ZSTD_SKIPPED >> 4;) {
        uint32_t len = trm_load_u32(head + 4);
        const uint8_t *next = len == 4 ? look_at(on, here + 8, 4) : NULL;
        said = next ? trm_load_u32(next) : 0;
        here += 8 + (uint64_t)len;
    }
    if (!head || trm_load_u32(head) != ZSTD_FRAME)
        return false;
    uint8_t about = head[4];
    bool single = about & 0x20;
    size_t content = about >> 6 ? content_bytes[about >> 6] : single,
           before = 5u + !single + dictionary_bytes[about & 3];
    head = look_at(on, here, before + content);
    if (!head)
        return false;
    out->held = content ? 0 : TRM_UNPACKED_UNKNOWN;
    for (size_t i = 0; i < content; i++)
        out->held |= (uint64_t)head[before + i] << 8 * i;
    out->held += content == 2 ? 256 : 0;
    uint64_t end = here + before + content;
    for (bool last = said > 0; !last;) {
        const uint8_t *next = look_at(on, end, 3);
        if (!next || end - here > ZSTD_FRAME_BYTES_MAX)
            return false;
        last = next[0] & 1;
        end +=
            3 + ((next[0] & 6) == 2 ? 1 : (next[0] | (uint32_t)next[1] << 8 | (uint32_t)next[2] << 16) >> 3);
    }
    out->bytes = (said ? here + said : end + (about & 4)) - at;
    return true;
}

void trm_blocks_find(const trm_plan_file *file, uint64_t *at, uint64_t *unpacked, uint32_t count)
{
    uint64_t begin = 0, before = 0;
    uint32_t done = 0;
    int fd = trm_input_file_open(file);
    window *on = fd >= 0 ? create_window(file, fd, WINDOW_BYTES) : NULL;
    const uint8_t *head = on ? look_at(on, 0, HEAD_BYTES) : NULL;
    for (; head && done < count && trm_block_begins(head, HEAD_BYTES); done++)
        unpacked[done] = TRM_UNPACKED_UNKNOWN;
    for (block now; head && done < count && look_at_zstd(on, begin, &now); begin += now.bytes) {
        for (; done < count && at[done] <= file->begin + begin; done++) {
            at[done] = file->begin + begin;
            unpacked[done] = before;
        }
        bool known = before != TRM_UNPACKED_UNKNOWN && now.held != TRM_UNPACKED_UNKNOWN;
        before = known ? before + now.held : TRM_UNPACKED_UNKNOWN;
    }
    for (; done < count; done++) {
        at[done] = file->begin + file->bytes;
        unpacked[done] = 0;
    }
    if (fd >= 0)
        close(fd);
    free(on);
}

/* Returns the first offset from `from` on with a block that another block, or the end of the file, follows.
 */
static uint64_t guess_block(window *on, uint64_t from)
{
    block one, next;
    for (uint64_t at = from; at < from + BLOCK_BYTES_MAX && at < on->file->bytes; at++)
        if (look_at_bgzf(on, at, &one) &&
            (at + one.bytes == on->file->bytes || look_at_bgzf(on, at + one.bytes, &next)))
            return at;
    return TRM_BLOCKS_NONE;
}

trm_status trm_blocks_follow(trm_blocks_span *span, const trm_plan_file *file, int fd, uint64_t end,
                             bool guess, trm_err *err)
{
    window *on = create_window(file, fd, (end > span->from ? end - span->from : 0) + JUMP_BYTES);
    if (!on)
        return trm_err_set(err, TRM_ENOMEM, "no memory to look for blocks in input '%s'", file->path);
    uint64_t from = guess ? guess_block(on, span->from) : span->from;
    *span = (trm_blocks_span){.from = from, .to = file->bytes};
    block now;
    for (uint64_t at = from; from != TRM_BLOCKS_NONE && look_at_bgzf(on, at, &now); at += now.bytes) {
        if (at >= end) {
            span->to = at;
            break;
        }
        span->held += now.held;
    }
    int error = on->error;
    free(on);
    return error ? trm_err_errno(err, TRM_EIO, error, "input '%s' cannot be read", file->path) : TRM_OK;
}
