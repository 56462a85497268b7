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
#define HUGE_PAGE_BYTES (2u << 20)
#define PAGE_CHUNKS (HUGE_PAGE_BYTES / TRM_CHUNK_BYTES)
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
    bytes += HUGE_PAGE_BYTES;
    uint8_t *at =
        mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (at == MAP_FAILED)
        return NULL;
    madvise(at, bytes, MADV_HUGEPAGE);
    madvise(at, bytes, MADV_DONTFORK);
    madvise(at, bytes, MADV_DONTDUMP);
    return at + -(uintptr_t)at % HUGE_PAGE_BYTES;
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
    uint32_t chunks = (uint32_t)trm_smaller(bytes / HUGE_PAGE_BYTES * PAGE_CHUNKS, CHUNKS_MAX);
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

static bool claim(trm_run_pool *self, uint32_t number)
{
    slot *at = &self->table->slots[number];
    uint64_t word = at->word;
    if ((word & STATE_MASK) != FREE)
        return false;
    return atomic_compare_exchange_strong(&at->word, &word, (uint32_t)(word + GENERATION + CLAIMED));
}

/* Returns false if the slot no longer has that word. */
static bool release(trm_run_pool *self, place at)
{
    table *all = self->table;
    uint64_t freed = (uint32_t)at.word & ~(uint32_t)STATE_MASK;
    if (!atomic_compare_exchange_strong(&all->slots[at.number].word, &at.word, freed))
        return false;
    for (uint32_t lowest = all->lowest_free; at.number < lowest;)
        if (atomic_compare_exchange_weak(&all->lowest_free, &lowest, at.number))
            break;
    return true;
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
        for (uint32_t touched = all->touched; touched <= number;)
            if (atomic_compare_exchange_weak(&all->touched, &touched, number + 1))
                break;
        return number;
    }
    return NONE;
}

static bool enter(trm_run_pool *self, trm_chunk_id id, uint32_t number)
{
    slot *at = &self->table->slots[number];
    bucket *in = bucket_of(self, id);
    uint32_t low = (uint32_t)at->word - CLAIMED + HELD;
    at->inode = id.inode;
    at->word = (uint64_t)id.index << 32 | low;
    for (unsigned i = 0; i < BUCKET_ENTRIES; i++) {
        uint64_t entry = in->entry[i];
        if (follow(self, entry).number == NONE &&
            atomic_compare_exchange_strong(&in->entry[i], &entry, (uint64_t)number << 32 | low))
            return true;
    }
    release(self, (place){number, at->word});
    return false;
}

bool trm_run_pool_add(trm_run_pool *self, trm_chunk_id id)
{
    table *all = self->table;
    uint32_t limit = (uint32_t)trm_smaller(all->limit, self->chunks);
    if (trm_run_pool_has(self, id))
        return true;
    uint32_t number = all->used++ < limit ? claim_any(self, limit) : NONE;
    if (number != NONE && enter(self, id, number))
        return true;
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

/* ---- Giving way ---- */

void trm_run_pool_set_limit(trm_run_pool *self, uint64_t bytes)
{
    self->table->limit = (uint32_t)trm_smaller(bytes / HUGE_PAGE_BYTES * PAGE_CHUNKS, self->chunks);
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
    uint32_t end = first;
    while (end < first + PAGE_CHUNKS && claim(self, end))
        end++;
    bool is_free = end == first + PAGE_CHUNKS;
    if (is_free)
        madvise(self->data + (size_t)first * TRM_CHUNK_BYTES, HUGE_PAGE_BYTES, MADV_DONTNEED);
    uint32_t touched = self->table->touched;
    if (is_free && is_last && touched <= end)
        atomic_compare_exchange_strong(&self->table->touched, &touched, first);
    while (end-- > first)
        release(self, (place){end, self->table->slots[end].word});
    return is_free;
}

void trm_run_pool_shrink(trm_run_pool *self)
{
    assert(self->rank == getpid());
    uint32_t pages =
        (uint32_t)(trm_smaller(self->table->touched, self->chunks) + PAGE_CHUNKS - 1) / PAGE_CHUNKS;
    for (bool is_last = true; pages-- > self->table->limit / PAGE_CHUNKS;)
        is_last &= free_page(self, pages * PAGE_CHUNKS, is_last);
}
