/* A value (jobs/model/stages/values.h) with arrays that a driver has shared. Its key is its hash. Release
 * 0.4.0 stored it as side-0.HASH.
 *
 *     u32 magic "TRMA" · u32 version · entries · u64 hash of all before it
 *     entry:  name, padded with zeros · u64 rows · u64 columns · u64 hash of another value, or 0 and the
 * numbers
 *
 * A call names one value, which lists all its arrays. A large array is a value of its own, so that it is
 * written once however often the others change. */
#ifndef TRM_WORKERS_TASK_SHARED_SHARE_FILE_H
#define TRM_WORKERS_TASK_SHARED_SHARE_FILE_H

#include "jobs/trireme.h"
#include "runtime/base/bytes.h"
#include "runtime/os/fs.h"

#define TRM_SHARE_FILE_VERSION 1u
#define TRM_ARRAY_NAME_BYTES 96u /* so the numbers of the first entry begin at a cache line */

typedef struct trm_array_entry {
    const char *name;
    trm_matrix matrix;
    uint64_t elsewhere; /* the file that has the numbers; 0: this one */
} trm_array_entry;

/* Begins a file in the empty `out`. */
void trm_share_file_begin(trm_writer *out);
void trm_array_entry_encode(const trm_array_entry *self, trm_writer *out);
/* Returns the file's hash, which is never 0. */
uint64_t trm_share_file_end(trm_writer *out);

/* Whether these are the bytes of the file with this hash. */
bool trm_share_file_is_sound(const uint8_t *bytes, size_t len, uint64_t hash);
/* Finds an entry, which then points into `bytes`. They must be aligned to 8, and may be anything. */
bool trm_share_file_find(trm_array_entry *out, const uint8_t *bytes, size_t len, const char *name);

#endif
