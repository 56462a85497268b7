/* The real file system, in which files of a run store may have chunks in their rank's memory (run_pool.h).
 *
 * Such a file is made with TRM_FS_VOLATILE. It has its name and size on the disk, with a hole for each chunk
 * that is in the pool, and the sticky bit as its mark. So *spilling* a chunk converts nothing, and a file
 * that is *written out* is an ordinary one. A new name for a file writes it out.
 *
 * Once its rank is dead, opening or reading a marked file fails with TRM_ELOST. After its removal, an open
 * one reads as zeros, which the checksums of runs refuse. All functions block. */
#ifndef TRM_WORKERS_RUNS_POOLED_FS_H
#define TRM_WORKERS_RUNS_POOLED_FS_H

#include "runtime/os/fs.h"
#include "workers/runs/run_pool.h"

/* Never freed. Any thread. */
trm_fs *trm_pooled_fs(void);

/* Call it in each new executor. Until then, and if it fails, the store's files are ordinary ones. */
void trm_pooled_fs_probe(const char *run_store);

/* For any open file, in the rank: pins the chunk with the byte at `offset`, and returns at most `len` bytes
 * of it from there. Returns an empty range if that byte is not in the rank's own pool. */
struct iovec trm_pooled_fs_pin(trm_file *file, uint64_t offset, size_t len);
/* Like write_at, for bytes at the start of a page from trm_run_pool_take_page. It keeps whole chunks of the
 * page without a copy, and gives the rest back, also if it fails. */
trm_status trm_pooled_fs_adopt(trm_file *file, uint64_t offset, trm_run_pool *pool, const uint8_t *page,
                               size_t len, trm_err *err);

/* For a closed file. TRM_OK also if it is not marked. */
trm_status trm_pooled_fs_write_out(const char *path, trm_err *err);
/* The same for all files of a store. Goes on after a failure, and removes those that find the disk full. */
void trm_pooled_fs_write_out_all(const char *run_store);
/* In the rank: spills the chunks of closed files that lie beyond the pool's limit, and frees their memory. */
void trm_pooled_fs_give_way(const char *run_store);

#endif
