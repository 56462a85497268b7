/* See board.h. */
#include "workers/executor/board.h"

#include "runtime/base/crc32c.h"
#include "runtime/os/shared_segment.h"
#include "workers/runs/shared_lists.h"

#include <assert.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define RECORD_HEADER_BYTES 8u
#define PAGE_BYTES 4096u

_Static_assert(sizeof(trm_channel) % PAGE_BYTES == 0, "lanes are unmapped one by one");
_Static_assert((TRM_RING_BYTES & (TRM_RING_BYTES - 1)) == 0, "positions wrap");
_Static_assert(TRM_RING_RECORD_BYTES_MAX * 2 < TRM_RING_BYTES, "a record always fits at last");

static size_t lists_offset(unsigned count)
{
    size_t page = (size_t)getpagesize();
    return (count * sizeof(trm_channel) + PAGE_BYTES + page - 1) / page * page;
}

static size_t bytes_for(unsigned count)
{
    return lists_offset(count) + sizeof(trm_shared_lists);
}

static void lay_out(trm_channels *self, void *memory, unsigned count, int segment_id)
{
    *self = (trm_channels){
        .channel = memory, .count = count, .bytes = bytes_for(count), .segment_id = segment_id};
    self->keep_scratch = (uint32_t *)(void *)(self->channel + count);
    self->left_behind = (char *)(self->keep_scratch + 1);
    self->lists = (void *)((char *)memory + lists_offset(count));
}

static void reset_all(trm_channels *self)
{
    for (unsigned i = 0; i < self->count; i++)
        trm_channel_reset(&self->channel[i], 1);
}

trm_status trm_channels_init(trm_channels *self, unsigned count, trm_err *err)
{
    void *memory = mmap(NULL, bytes_for(count), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED)
        return trm_err_set(err, TRM_ENOMEM, "no memory to share with %u executors", count);
    lay_out(self, memory, count, -1);
    reset_all(self);
    return TRM_OK;
}

trm_status trm_channels_init_attachable(trm_channels *self, unsigned count, trm_err *err)
{
    int id;
    void *memory = trm_shared_segment_create(&id, bytes_for(count));
    if (!memory)
        return trm_channels_init(self, count, err);
    lay_out(self, memory, count, id);
    reset_all(self);
    return TRM_OK;
}

bool trm_channels_attach(trm_channels *self, unsigned count, int segment_id)
{
    size_t bytes;
    void *memory = trm_shared_segment_attach(&bytes, segment_id);
    if (!memory)
        return false;
    assert(bytes == bytes_for(count));
    lay_out(self, memory, count, segment_id);
    return true;
}

void trm_channels_close(trm_channels *self)
{
    if (self->channel)
        munmap(self->channel, self->bytes);
    memset(self, 0, sizeof *self);
}

void trm_channels_keep_only(trm_channels *self, unsigned index)
{
    /* Pages may be larger than PAGE_BYTES. Those that the channel shares with its neighbours must stay. */
    size_t page = (size_t)getpagesize();
    size_t begin = index * sizeof(trm_channel) / page * page;
    size_t end = ((index + 1) * sizeof(trm_channel) + page - 1) / page * page;
    if (begin > 0)
        munmap(self->channel, begin);
    if (end < lists_offset(self->count))
        munmap((char *)self->channel + end, lists_offset(self->count) - end);
    mprotect(self->lists, sizeof *self->lists, PROT_READ);
    self->keep_scratch = NULL;
    self->left_behind = NULL;
}

void trm_channel_reset(trm_channel *self, uint64_t generation)
{
    memset(&self->board, 0, sizeof self->board);
    memset(&self->fault, 0, sizeof self->fault);
    memset(self->calls.since_ns, 0, sizeof self->calls.since_ns);
    self->board.generation = generation;
    self->board.task = TRM_IDLE;
    self->pid = self->words_end = self->words_since = 0;
    self->words_busy = 0;
    self->tail = 0;
    __atomic_store_n(&self->head, 0, __ATOMIC_RELEASE);
}

/* ---- The ring ------------------------------------------------------------------ */

static void copy_in(trm_channel *self, uint64_t at, const void *bytes, size_t len)
{
    size_t begin = (size_t)(at & (TRM_RING_BYTES - 1));
    size_t first = len < TRM_RING_BYTES - begin ? len : TRM_RING_BYTES - begin;
    memcpy(self->ring + begin, bytes, first);
    memcpy(self->ring, (const uint8_t *)bytes + first, len - first);
}

static void copy_out(const trm_channel *self, uint64_t at, void *out, size_t len)
{
    size_t begin = (size_t)(at & (TRM_RING_BYTES - 1));
    size_t first = len < TRM_RING_BYTES - begin ? len : TRM_RING_BYTES - begin;
    memcpy(out, self->ring + begin, first);
    memcpy((uint8_t *)out + first, self->ring, len - first);
}

static uint64_t record_bytes(size_t len)
{
    return RECORD_HEADER_BYTES + ((len + 7) & ~(uint64_t)7);
}

uint64_t trm_channel_filled(const trm_channel *self)
{
    return __atomic_load_n(&self->head, __ATOMIC_RELAXED) - __atomic_load_n(&self->tail, __ATOMIC_ACQUIRE);
}

trm_status trm_channel_put(trm_channel *self, const void *bytes, size_t len)
{
    assert(len <= TRM_RING_RECORD_BYTES_MAX);
    if (trm_channel_filled(self) + record_bytes(len) > TRM_RING_BYTES)
        return TRM_AGAIN;
    uint8_t header[RECORD_HEADER_BYTES];
    trm_store_u32(header, (uint32_t)len);
    trm_store_u32(header + 4, trm_crc32c(0, bytes, len));
    copy_in(self, self->head, header, sizeof header);
    copy_in(self, self->head + sizeof header, bytes, len);
    __atomic_store_n(&self->head, self->head + record_bytes(len), __ATOMIC_RELEASE);
    return TRM_OK;
}

trm_status trm_channel_take(trm_channel *self, uint8_t *out, size_t *len)
{
    uint64_t head = __atomic_load_n(&self->head, __ATOMIC_ACQUIRE), tail = self->tail;
    if (head == tail)
        return TRM_AGAIN;
    uint64_t filled = head - tail;
    if (filled > TRM_RING_BYTES || filled < RECORD_HEADER_BYTES)
        return TRM_ECORRUPT;
    uint8_t header[RECORD_HEADER_BYTES];
    copy_out(self, tail, header, sizeof header);
    uint32_t want = trm_load_u32(header);
    if (want > TRM_RING_RECORD_BYTES_MAX || record_bytes(want) > filled)
        return TRM_ECORRUPT;
    copy_out(self, tail + sizeof header, out, want);
    if (trm_crc32c(0, out, want) != trm_load_u32(header + 4))
        return TRM_ECORRUPT;
    __atomic_store_n(&self->tail, tail + record_bytes(want), __ATOMIC_RELEASE);
    *len = want;
    return TRM_OK;
}

/* ---- Captured output ------------------------------------------------------------- */

void trm_channel_words_add(trm_channel *self, const char *bytes, size_t len)
{
    uint64_t end = self->words_end;
    if (len > TRM_WORDS_BYTES) {
        end += len - TRM_WORDS_BYTES;
        bytes += len - TRM_WORDS_BYTES;
        len = TRM_WORDS_BYTES;
    }
    for (size_t i = 0; i < len; i++)
        self->words[(end + i) % TRM_WORDS_BYTES] = bytes[i];
    __atomic_store_n(&self->words_end, end + len, __ATOMIC_RELEASE);
}

/* Replaces terminal control characters with '?'. */
static char printable(char byte)
{
    unsigned char c = (unsigned char)byte;
    return (c >= 0x20 && c != 0x7f) || c == '\n' || c == '\t' ? byte : '?';
}

size_t trm_channel_words(const trm_channel *self, uint64_t since, char *out, size_t out_bytes)
{
    assert(out_bytes > 0);
    uint64_t end = __atomic_load_n(&self->words_end, __ATOMIC_ACQUIRE);
    uint64_t most = out_bytes - 1 < TRM_WORDS_BYTES ? out_bytes - 1 : TRM_WORDS_BYTES;
    uint64_t len = since < end ? end - since : 0;
    bool cut = len > most;
    if (cut)
        len = most;
    size_t used = 0;
    for (uint64_t at = end - len; at < end; at++)
        out[used++] = printable(self->words[at % TRM_WORDS_BYTES]);
    out[used] = 0;
    /* Mark text whose start was cut off. */
    if (cut && used > 3)
        memcpy(out, "...", 3);
    while (used > 0 && out[used - 1] == '\n')
        out[--used] = 0;
    return used;
}
