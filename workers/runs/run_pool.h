/* A rank's *run pool*: private memory in huge pages that holds *chunks* of the files in its run store.
 *
 *     SCRATCH/trireme-XXXXXX/pool    a link to the table of the chunks, which all readers and writers map
 *
 * Other processes copy with process_vm_readv and process_vm_writev, so no kernel's stray pointer reaches the
 * data, and it outlives an executor. It ends with the rank. pooled_fs.h makes files of the chunks.
 *
 * The table has no lock, so any process may be killed or stopped anywhere. That costs at most one chunk's
 * room. Any thread may call the functions; only those that say so suit a control loop. */
#ifndef TRM_WORKERS_RUNS_RUN_POOL_H
#define TRM_WORKERS_RUNS_RUN_POOL_H

#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

#define TRM_CHUNK_BYTES (256u << 10)
#define TRM_POOL_PAGE_BYTES (2u << 20)

typedef struct trm_run_pool trm_run_pool;

typedef struct trm_chunk_id {
    uint64_t inode;
    uint32_t index;
} trm_chunk_id;

/* Reserves `bytes`, of which none may be used yet. Call it before forking the executors. `has_neighbours`:
 * other ranks of the host will read it. Returns NULL if a pool would not pay here, or cannot be made. A pool
 * lasts as long as the process. */
trm_run_pool *trm_run_pool_create(const char *scratch_dir, uint64_t bytes, bool has_neighbours);
/* Only processes that have found the pool reach it from now on. Call it once; NULL is fine. */
void trm_run_pool_withdraw(trm_run_pool *self);
/* Returns the pool of the scratch directory that is the first `len` bytes of `path`; NULL if it has none, or
 * its rank is out of reach. */
trm_run_pool *trm_run_pool_find(const char *path, size_t len);

/* Makes room for a chunk, unless it is there. Returns false if the pool is full. Only one process may add the
 * chunks of one file. */
bool trm_run_pool_add(trm_run_pool *self, trm_chunk_id id);
bool trm_run_pool_has(const trm_run_pool *self, trm_chunk_id id);
void trm_run_pool_drop(trm_run_pool *self, trm_chunk_id id);

typedef enum trm_chunk_copy { TRM_CHUNK_COPIED, TRM_CHUNK_ABSENT, TRM_CHUNK_UNREACHABLE } trm_chunk_copy;
/* Both copy within one chunk. A chunk may be dropped while it is read, but not while it is written. */
trm_chunk_copy trm_run_pool_read(trm_run_pool *self, trm_chunk_id id, size_t offset, void *out, size_t len);
trm_chunk_copy trm_run_pool_write(trm_run_pool *self, trm_chunk_id id, size_t offset, const void *bytes,
                                  size_t len);

/* ---- In the rank, for MPI to send from and receive into ---- */

/* Returns the memory of a chunk, which keeps its bytes until it is unpinned; NULL if the chunk is not there,
 * or the pool is another rank's. */
uint8_t *trm_run_pool_pin(trm_run_pool *self, trm_chunk_id id);
/* Once for each pin, with any bytes of its chunk; one range may touch several. Suits a control loop. */
void trm_run_pool_unpin(trm_run_pool *self, struct iovec range);

/* Returns a resident page that belongs to no file; NULL if none is free. */
uint8_t *trm_run_pool_take_page(trm_run_pool *self);
/* Makes a chunk's room in such a page the chunk `id`, in place of trm_run_pool_add. On failure, it is still
 * the caller's. */
bool trm_run_pool_adopt(trm_run_pool *self, trm_chunk_id id, const uint8_t *room);
/* Returns `len` bytes of such a page, in whole chunks. Suits a control loop. */
void trm_run_pool_give(trm_run_pool *self, const uint8_t *room, size_t len);

/* ---- Reach and size ---- */

/* A rank may always copy within itself, also where its executors may not. So each executor tries that once,
 * and nothing must be added until one has succeeded. */
void trm_run_pool_probe(trm_run_pool *self);
bool trm_run_pool_is_reached(const trm_run_pool *self);

/* Whether the chunk lies in memory that the pool must give up. */
bool trm_run_pool_is_in_the_way(trm_run_pool *self, trm_chunk_id id);
/* In the rank: returns the free memory beyond the limit to the system. */
void trm_run_pool_shrink(trm_run_pool *self);

/* Both suit a control loop. */
void trm_run_pool_set_limit(trm_run_pool *self, uint64_t bytes);
bool trm_run_pool_exceeds_limit(const trm_run_pool *self);

#endif
