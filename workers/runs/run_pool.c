/* See run_pool.h.
 *
 * The slots are the truth. A slot's generation rises whenever it is claimed, so a reader can tell afterwards
 * that it has copied the right bytes. The buckets only lead to the slots: an entry of an earlier generation
 * is free, and nothing ever has to remove one. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/runs/run_pool.h"

#include "runtime/base/array.h"
#include "runtime/base/min_max.h"
#include "runtime/os/fs.h"
#include "runtime/os/process_memory.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define PAGE_CHUNKS (TRM_POOL_PAGE_BYTES / TRM_CHUNK_BYTES)
#define SMALL_PAGE_BYTES 4096u
#define CHUNKS_MAX (1u << 22)
#define BUCKET_ENTRIES 16u
#define CHUNKS_PER_BUCKET 4u /* so that fewer than one bucket in a million overflows */
#define PAGE_BUCKETS 32u
#define MEMFD_PREFIX "trireme-pool-"
#define NONE UINT32_MAX

enum { FREE = 0, CLAIMED = 1, HELD = 2, STATE_MASK = 3, GENERATION = 4 };

typedef struct slot {
    _Atomic uint64_t word; /* the chunk's index in its file << 32, plus generation, plus state */
    _Atomic uint64_t inode;
    _Atomic uint32_t pins; /* it may be freed meanwhile, but not used again */
} slot;

typedef struct bucket {
    _Atomic uint64_t entry[BUCKET_ENTRIES]; /* a slot's number << 32, plus the low half of its word */
} bucket;

typedef struct table {
    uint8_t *data; /* in the rank */
    pid_t rank;
    uint32_t chunks;
    _Atomic uint32_t limit, used;
    _Atomic uint32_t lowest_free; /* a hint */
    _Atomic uint32_t lowest_page; /* likewise: the first chunk of a page that is all free */
    _Atomic uint32_t touched;     /* no later chunk has memory */
    _Atomic bool is_reached;      /* by an executor */
    alignas(128) slot slots[];    /* the buckets follow */
} table;

/* The first three are copies, because a kernel can overwrite the table. */
struct trm_run_pool {
    uint8_t *data;
    pid_t rank;
    uint32_t chunks;
    table *table;
    bucket *buckets;
    int fd; /* of the table, in its rank */
    char dir[];
};

static TRM_VEC(trm_run_pool *) known;
static pthread_mutex_t known_mutex = PTHREAD_MUTEX_INITIALIZER;

/* ---- Creating and finding ---- */

static size_t table_bytes(uint32_t chunks)
{
    return sizeof(table) + chunks * sizeof(slot) + chunks / CHUNKS_PER_BUCKET * sizeof(bucket);
}

static trm_run_pool *remember(table *mapped, const char *dir, size_t len)
{
    trm_run_pool *self = calloc(1, sizeof *self + len + 1);
    if (!self || !TRM_PUSH(&known, self)) {
        free(self);
        return NULL;
    }
    self->data = mapped->data;
    self->rank = mapped->rank;
    self->chunks = mapped->chunks;
    self->table = mapped;
    self->buckets = (bucket *)(mapped->slots + self->chunks);
    memcpy(self->dir, dir, len);
    return self;
}

/* Small pages cost as much as the page cache. */
static bool has_huge_pages(void)
{
    char setting[128] = "";
    FILE *file = fopen("/sys/kernel/mm/transparent_hugepage/enabled", "re");
    bool is_read = file && fgets(setting, sizeof setting, file);
    if (file)
        fclose(file);
    return is_read && !strstr(setting, "[never]") && prctl(PR_GET_THP_DISABLE, 0, 0, 0, 0) != 1;
}

static bool pays(const char *scratch_dir)
{
    if (trm_process_has_address_limit() || trm_process_limit(RLIMIT_FSIZE) != UINT64_MAX)
        return false;
    return has_huge_pages() && trm_fs_posix_is_local(scratch_dir); /* others may renumber their inodes */
}

static uint8_t *reserve(size_t bytes)
{
    bytes += TRM_POOL_PAGE_BYTES;
    uint8_t *at =
        mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (at == MAP_FAILED)
        return NULL;
    madvise(at, bytes, MADV_HUGEPAGE);
    madvise(at, bytes, MADV_DONTFORK);
    madvise(at, bytes, MADV_DONTDUMP);
    return at + -(uintptr_t)at % TRM_POOL_PAGE_BYTES;
}

/* The name tells the table from whatever a later process with the same id has open. */
static void name_table(char out[PATH_BYTES], const char *dir, size_t len)
{
    const char *slash = memrchr(dir, '/', len);
    const char *last = slash ? slash + 1 : dir;
    trm_fs_path(out, MEMFD_PREFIX "%.*s", (int)(dir + len - last), last);
}

trm_run_pool *trm_run_pool_create(const char *scratch_dir, uint64_t bytes, bool has_neighbours)
{
    char name[PATH_BYTES], link[PATH_BYTES];
    uint32_t chunks = (uint32_t)trm_smaller(bytes / TRM_POOL_PAGE_BYTES * PAGE_CHUNKS, CHUNKS_MAX);
    if (!chunks || !pays(scratch_dir))
        return NULL;
    name_table(name, scratch_dir, strlen(scratch_dir));
    int fd = memfd_create(name, MFD_CLOEXEC);
    if (fd < 0)
        return NULL;
    table *made = MAP_FAILED;
    if (ftruncate(fd, (off_t)table_bytes(chunks)) == 0)
        made = mmap(NULL, table_bytes(chunks), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    uint8_t *data = made == MAP_FAILED ? NULL : reserve((size_t)chunks * TRM_CHUNK_BYTES);
    trm_fs_path(name, "/proc/%d/fd/%d", getpid(), fd);
    if (!data || symlink(name, trm_fs_path(link, "%s/pool", scratch_dir)) != 0) {
        close(fd);
        return NULL;
    }
    made->data = data;
    made->rank = getpid();
    made->chunks = chunks;
    prctl(PR_SET_PTRACER, has_neighbours ? PR_SET_PTRACER_ANY : (unsigned long)getpid()); /* for Yama */
    trm_run_pool *self = remember(made, scratch_dir, strlen(scratch_dir));
    if (self)
        self->fd = fd;
    else
        close(fd);
    return self;
}

void trm_run_pool_withdraw(trm_run_pool *self)
{
    if (self)
        close(self->fd);
}

static bool read_link(char out[PATH_BYTES], const char *link)
{
    ssize_t len = readlink(link, out, PATH_BYTES - 1);
    out[len > 0 ? len : 0] = 0;
    return len > 0;
}

static table *map_table(const char *dir, size_t len)
{
    char link[PATH_BYTES], descriptor[PATH_BYTES], target[PATH_BYTES], name[PATH_BYTES];
    struct stat about;
    name_table(name, dir, len);
    if (!read_link(descriptor, trm_fs_path(link, "%.*s/pool", (int)len, dir)) ||
        !read_link(target, descriptor))
        return NULL;
    if (strcmp(target, trm_fs_path(link, "/memfd:%s (deleted)", name)) != 0)
        return NULL;
    int fd = open(descriptor, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return NULL;
    table *found = MAP_FAILED;
    if (fstat(fd, &about) == 0)
        found = mmap(NULL, (size_t)about.st_size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    close(fd);
    if (found == MAP_FAILED)
        return NULL;
    if (found->chunks && table_bytes(found->chunks) == (size_t)about.st_size)
        return found;
    munmap(found, (size_t)about.st_size);
    return NULL;
}

trm_run_pool *trm_run_pool_find(const char *path, size_t len)
{
    trm_run_pool *found = NULL;
    pthread_mutex_lock(&known_mutex);
    TRM_FOR_EACH (at, &known)
        if (strncmp((*at)->dir, path, len) == 0 && !(*at)->dir[len])
            found = *at;
    table *mapped = found ? NULL : map_table(path, len);
    if (mapped)
        found = remember(mapped, path, len);
    pthread_mutex_unlock(&known_mutex);
    return found;
}

/* ---- Slots ---- */

typedef struct place {
    uint32_t number; /* NONE: the chunk is not there */
    uint64_t word;
} place;

/* Neighbouring chunks have neighbouring buckets, because each page of the table costs every executor a fault.
 */
static bucket *bucket_of(const trm_run_pool *self, trm_chunk_id id)
{
    uint32_t buckets = self->chunks / CHUNKS_PER_BUCKET;
    uint64_t hash = (id.inode * 0x9e3779b97f4a7c15u + id.index / PAGE_BUCKETS) * 0xd1342543de82ef95u;
    return &self->buckets[(((hash >> 32) * buckets >> 32) + id.index % PAGE_BUCKETS) % buckets];
}

/* Returns the slot to which an entry leads, if it still does. */
static place follow(const trm_run_pool *self, uint64_t entry)
{
    uint32_t number = (uint32_t)(entry >> 32);
    if (number >= self->chunks || (entry & STATE_MASK) != HELD)
        return (place){NONE, 0};
    uint64_t word = self->table->slots[number].word;
    return (place){(uint32_t)word == (uint32_t)entry ? number : NONE, word};
}

static place locate(const trm_run_pool *self, trm_chunk_id id)
{
    bucket *in = bucket_of(self, id);
    for (unsigned i = 0; i < BUCKET_ENTRIES; i++) {
        place at = follow(self, in->entry[i]);
        if (at.number == NONE || at.word >> 32 != id.index)
            continue;
        const slot *its = &self->table->slots[at.number];
        if (its->inode == id.inode && its->word == at.word)
            return at;
    }
    return (place){NONE, 0};
}

static void lower(_Atomic uint32_t *hint, uint32_t to)
{
    for (uint32_t now = *hint; to < now;)
        if (atomic_compare_exchange_weak(hint, &now, to))
            break;
}

/* Returns false if the slot no longer has that word. */
static bool release(trm_run_pool *self, place at)
{
    table *all = self->table;
    uint64_t freed = (uint32_t)at.word & ~(uint32_t)STATE_MASK;
    if (!atomic_compare_exchange_strong(&all->slots[at.number].word, &at.word, freed))
        return false;
    lower(&all->lowest_free, at.number);
    lower(&all->lowest_page, at.number / PAGE_CHUNKS * PAGE_CHUNKS);
    return true;
}

static void release_claimed(trm_run_pool *self, uint32_t first, uint32_t end)
{
    for (uint32_t number = first; number < end; number++)
        release(self, (place){number, self->table->slots[number].word});
}

/* A pin counts only if the slot was held afterwards, so a free slot gets no new one. */
static bool is_free(const slot *at, uint64_t word)
{
    return (word & STATE_MASK) == FREE && !at->pins;
}

static bool claim(trm_run_pool *self, uint32_t number)
{
    slot *at = &self->table->slots[number];
    uint64_t word = at->word;
    if (!is_free(at, word))
        return false;
    return atomic_compare_exchange_strong(&at->word, &word, (uint32_t)(word + GENERATION + CLAIMED));
}

/* Claims all of a page, or nothing. */
static bool claim_page(trm_run_pool *self, uint32_t first)
{
    uint32_t end = first;
    while (end < first + PAGE_CHUNKS && claim(self, end))
        end++;
    if (end < first + PAGE_CHUNKS)
        release_claimed(self, first, end);
    return end == first + PAGE_CHUNKS;
}

static uint32_t touch(trm_run_pool *self, uint32_t number)
{
    for (uint32_t touched = self->table->touched; touched <= number;)
        if (atomic_compare_exchange_weak(&self->table->touched, &touched, number + 1))
            break;
    return number;
}

/* The lowest, so that pages are used again. */
static uint32_t claim_any(trm_run_pool *self, uint32_t limit)
{
    table *all = self->table;
    uint32_t lowest = all->lowest_free;
    for (uint32_t i = 0; i < limit; i++) {
        uint32_t number = (uint32_t)(((uint64_t)lowest + i) % limit);
        if (!claim(self, number))
            continue;
        atomic_compare_exchange_strong(&all->lowest_free, &lowest, number + 1);
        return touch(self, number);
    }
    return NONE;
}

/* Returns the first chunk of the lowest page that seems all free, or NONE. Others will look behind it. */
static uint32_t find_page(trm_run_pool *self, uint32_t limit)
{
    table *all = self->table;
    uint32_t lowest = all->lowest_page, first = lowest / PAGE_CHUNKS * PAGE_CHUNKS;
    for (uint32_t free = 0; first < limit && free < PAGE_CHUNKS;) {
        const slot *at = &all->slots[first + free];
        free = is_free(at, at->word) ? free + 1 : 0;
        first += free ? 0 : PAGE_CHUNKS;
    }
    atomic_compare_exchange_strong(&all->lowest_page, &lowest, first < limit ? first + PAGE_CHUNKS : first);
    return first < limit ? first : NONE;
}

/* A long file fills pages of its own, so that MPI can send it in few pieces. Short ones fill the gaps, as do
 * those that the rank has fetched. */
static uint32_t claim_for(trm_run_pool *self, trm_chunk_id id, uint32_t limit)
{
    if (id.index < PAGE_CHUNKS || self->rank == getpid())
        return claim_any(self, limit);
    uint32_t last = locate(self, (trm_chunk_id){id.inode, id.index - 1}).number;
    if (last < limit && (last + 1) % PAGE_CHUNKS && claim(self, last + 1))
        return touch(self, last + 1);
    uint32_t first = find_page(self, limit);
    return first != NONE && claim(self, first) ? touch(self, first) : claim_any(self, limit);
}

/* If its bucket is full, the slot is claimed again. */
static bool enter(trm_run_pool *self, trm_chunk_id id, uint32_t number)
{
    slot *at = &self->table->slots[number];
    bucket *in = bucket_of(self, id);
    uint32_t claimed = (uint32_t)at->word, low = claimed - CLAIMED + HELD;
    at->inode = id.inode;
    at->word = (uint64_t)id.index << 32 | low;
    for (unsigned i = 0; i < BUCKET_ENTRIES; i++) {
        uint64_t entry = in->entry[i];
        if (follow(self, entry).number == NONE &&
            atomic_compare_exchange_strong(&in->entry[i], &entry, (uint64_t)number << 32 | low))
            return true;
    }
    at->word = claimed;
    return false;
}

static uint32_t limit_of(const trm_run_pool *self)
{
    return (uint32_t)trm_smaller(self->table->limit, self->chunks) / PAGE_CHUNKS * PAGE_CHUNKS;
}

bool trm_run_pool_add(trm_run_pool *self, trm_chunk_id id)
{
    table *all = self->table;
    uint32_t limit = limit_of(self);
    if (trm_run_pool_has(self, id))
        return true;
    uint32_t number = all->used++ < limit ? claim_for(self, id, limit) : NONE;
    if (number != NONE && enter(self, id, number))
        return true;
    if (number != NONE)
        release_claimed(self, number, number + 1);
    all->used--;
    return false;
}

bool trm_run_pool_has(const trm_run_pool *self, trm_chunk_id id)
{
    return locate(self, id).number != NONE;
}

void trm_run_pool_drop(trm_run_pool *self, trm_chunk_id id)
{
    place at = locate(self, id);
    if (at.number != NONE && release(self, at))
        self->table->used--;
}

/* ---- Copying ---- */

static struct iovec range_of(const trm_run_pool *self, place at, size_t offset, size_t len)
{
    assert(offset + len <= TRM_CHUNK_BYTES);
    return (struct iovec){self->data + (size_t)at.number * TRM_CHUNK_BYTES + offset, len};
}

/* The rank copies in the same way: a read may race with the slot's next use, which is no business of C's. */
trm_chunk_copy trm_run_pool_read(trm_run_pool *self, trm_chunk_id id, size_t offset, void *out, size_t len)
{
    place at = locate(self, id);
    if (at.number == NONE)
        return TRM_CHUNK_ABSENT;
    struct iovec here = {out, len}, there = range_of(self, at, offset, len);
    bool is_copied = process_vm_readv(self->rank, &here, 1, &there, 1, 0) == (ssize_t)len;
    atomic_thread_fence(memory_order_acquire);
    if (self->table->slots[at.number].word != at.word)
        return TRM_CHUNK_ABSENT;
    return is_copied ? TRM_CHUNK_COPIED : TRM_CHUNK_UNREACHABLE;
}

trm_chunk_copy trm_run_pool_write(trm_run_pool *self, trm_chunk_id id, size_t offset, const void *bytes,
                                  size_t len)
{
    place at = locate(self, id);
    if (at.number == NONE)
        return TRM_CHUNK_ABSENT;
    struct iovec here = {(void *)(uintptr_t)bytes, len}, there = range_of(self, at, offset, len);
    bool is_copied = process_vm_writev(self->rank, &here, 1, &there, 1, 0) == (ssize_t)len;
    return is_copied ? TRM_CHUNK_COPIED : TRM_CHUNK_UNREACHABLE;
}

void trm_run_pool_probe(trm_run_pool *self)
{
    char byte;
    struct iovec here = {&byte, 1}, there = {self->data, 1};
    if (!self->table->is_reached && process_vm_readv(self->rank, &here, 1, &there, 1, 0) == 1)
        self->table->is_reached = true;
}

bool trm_run_pool_is_reached(const trm_run_pool *self)
{
    return self->table->is_reached;
}

/* ---- For MPI ---- */

static uint32_t number_of(const trm_run_pool *self, const uint8_t *at)
{
    assert(at >= self->data && at < self->data + (size_t)self->chunks * TRM_CHUNK_BYTES);
    return (uint32_t)((size_t)(at - self->data) / TRM_CHUNK_BYTES);
}

uint8_t *trm_run_pool_pin(trm_run_pool *self, trm_chunk_id id)
{
    place at = locate(self, id);
    if (at.number == NONE || self->rank != getpid())
        return NULL;
    slot *its = &self->table->slots[at.number];
    its->pins++;
    if (its->word == at.word)
        return range_of(self, at, 0, 0).iov_base;
    its->pins--;
    return NULL;
}

void trm_run_pool_unpin(trm_run_pool *self, struct iovec range)
{
    const uint8_t *at = range.iov_base;
    assert(range.iov_len);
    for (uint32_t number = number_of(self, at); number <= number_of(self, at + range.iov_len - 1); number++) {
        self->table->slots[number].pins--;
        if (!is_free(&self->table->slots[number], self->table->slots[number].word))
            continue;
        lower(&self->table->lowest_free, number); /* a search may have passed it meanwhile */
        lower(&self->table->lowest_page, number / PAGE_CHUNKS * PAGE_CHUNKS);
    }
}

uint8_t *trm_run_pool_take_page(trm_run_pool *self)
{
    uint32_t first;
    assert(self->rank == getpid());
    do
        first = find_page(self, limit_of(self));
    while (first != NONE && !claim_page(self, first));
    if (first == NONE)
        return NULL;
    self->table->used += PAGE_CHUNKS;
    touch(self, first + PAGE_CHUNKS - 1);
    uint8_t *page = self->data + (size_t)first * TRM_CHUNK_BYTES;
    for (size_t at = 0; at < TRM_POOL_PAGE_BYTES; at += SMALL_PAGE_BYTES) /* it may not get a huge one */
        ((volatile uint8_t *)page)[at] = 0;
    return page;
}

bool trm_run_pool_adopt(trm_run_pool *self, trm_chunk_id id, const uint8_t *room)
{
    assert((size_t)(room - self->data) % TRM_CHUNK_BYTES == 0);
    trm_run_pool_drop(self, id);
    return enter(self, id, number_of(self, room));
}

void trm_run_pool_give(trm_run_pool *self, const uint8_t *room, size_t len)
{
    uint32_t first = number_of(self, room), count = (uint32_t)(len / TRM_CHUNK_BYTES);
    assert(len % TRM_CHUNK_BYTES == 0);
    release_claimed(self, first, first + count);
    self->table->used -= count;
}

/* ---- Giving way ---- */

void trm_run_pool_set_limit(trm_run_pool *self, uint64_t bytes)
{
    self->table->limit = (uint32_t)trm_smaller(bytes / TRM_POOL_PAGE_BYTES * PAGE_CHUNKS, self->chunks);
}

bool trm_run_pool_exceeds_limit(const trm_run_pool *self)
{
    return self->table->touched > self->table->limit;
}

bool trm_run_pool_is_in_the_way(trm_run_pool *self, trm_chunk_id id)
{
    place at = locate(self, id);
    return at.number != NONE && at.number >= self->table->limit;
}

/* Its slots are claimed meanwhile, so that nobody writes there. */
static bool free_page(trm_run_pool *self, uint32_t first, bool is_last)
{
    if (!claim_page(self, first))
        return false;
    madvise(self->data + (size_t)first * TRM_CHUNK_BYTES, TRM_POOL_PAGE_BYTES, MADV_DONTNEED);
    uint32_t touched = self->table->touched;
    if (is_last && touched <= first + PAGE_CHUNKS)
        atomic_compare_exchange_strong(&self->table->touched, &touched, first);
    release_claimed(self, first, first + PAGE_CHUNKS);
    return true;
}

void trm_run_pool_shrink(trm_run_pool *self)
{
    assert(self->rank == getpid());
    uint32_t pages =
        (uint32_t)(trm_smaller(self->table->touched, self->chunks) + PAGE_CHUNKS - 1) / PAGE_CHUNKS;
    for (bool is_last = true; pages-- > self->table->limit / PAGE_CHUNKS;)
        is_last &= free_page(self, pages * PAGE_CHUNKS, is_last);
}
