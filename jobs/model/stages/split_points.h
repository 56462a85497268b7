/* Split points of a range-partitioned job: partitions - 1 keys in ascending order of unsigned bytes (a
 * prefix first). A key's partition is the number of split points less than or equal to it, so the
 * concatenated parts are sorted. They are computed once from sampled keys, saved in the state directory,
 * and read by every executor.
 *
 * A frequent key can be divided among partitions by the map that emits it, so that equal keys keep their
 * order. A split point is then a key and a map: pairs with that key from earlier maps are below it. The file
 * has version 3. In version 2, which is only read, a key that is several split points is dealt out evenly to
 * the partitions between them. All maps of a job must agree on this, whichever release runs them.
 *
 *   file: u32 magic "TRMC" · u32 version · u32 partitions · u64 bytes of the keys ·
 *         per split point: varint length · key · in version 3, varint map      · u32 CRC-32C of all before it
 *
 * That checksum names the split points in SETUP and in the log.
 */
#ifndef TRM_JOBS_MODEL_STAGES_SPLIT_POINTS_H
#define TRM_JOBS_MODEL_STAGES_SPLIT_POINTS_H

#include "jobs/model/spec.h"
#include "runtime/base/bytes.h"
#include "runtime/os/fs.h"

#define TRM_SPLIT_POINTS_NAME "split-points"
#define TRM_SPLIT_POINTS_BYTES_MAX (256u << 20) /* of the file */

typedef struct trm_split_points {
    uint32_t partitions; /* at least 1; one more than there are split points */
    uint8_t *keys;       /* all keys, end to end */
    uint64_t *begin;     /* `partitions` entries: split point i is [begin[i], begin[i + 1]) of keys */
    uint64_t *prefix;    /* first 8 bytes of each split point, big-endian, zero-padded */
    uint32_t first[257]; /* first[b]: split points that are empty or start with a byte below b */
    uint32_t *first_map; /* by split point: the first map whose pairs with that key are not below it */
    bool divides_keys;   /* some first_map is not 0 */
    bool deals_keys;     /* version 2 */
    uint32_t map, maps;  /* the map that asks, and how many there are; not in the file */
} trm_split_points;

typedef struct trm_split_points_key {
    const uint8_t *bytes;
    size_t len;
    uint32_t first_map;
} trm_split_points_key;

/* Makes split points of partitions - 1 ascending keys and maps, which are copied; equal ones leave the
 * partitions between them empty. TRM_ENOMEM; TRM_EINPUT when they do not ascend, a key is
 * over TRM_KEY_BYTES_MAX, or partitions is 0 or over TRM_PARTITIONS_MAX. */
trm_status trm_split_points_init(trm_split_points *self, const trm_split_points_key *keys,
                                 uint32_t partitions, trm_err *err);
/* Safe on a zeroed struct. */
void trm_split_points_close(trm_split_points *self);

/* Compares by unsigned bytes, a prefix first: < 0, 0, > 0. */
int trm_split_points_compare(const void *a, size_t a_len, const void *b, size_t b_len);
/* The partition of a key, in [0, partitions). Any thread; no allocation, about
 * log2(partitions / 256) compared words. */
uint32_t trm_split_points_find(const trm_split_points *self, const void *key, size_t key_len);

void trm_split_points_encode(const trm_split_points *self, trm_writer *out);
/* TRM_ECORRUPT, TRM_EVERSION, TRM_ENOMEM. */
trm_status trm_split_points_decode(trm_split_points *self, const void *bytes, size_t len, trm_err *err);
/* Writes state_dir/split-points-CRC atomically and durably, and sets *crc. Because the name contains the CRC,
 * a deposed master cannot overwrite the split points that its successor has logged. */
trm_status trm_split_points_save(const trm_split_points *self, trm_fs *fs, const char *state_dir,
                                 uint32_t *crc, trm_err *err);
/* TRM_ECORRUPT when the file is not the one with this checksum. */
trm_status trm_split_points_load(trm_split_points *self, trm_fs *fs, const char *state_dir, uint32_t crc,
                                 trm_err *err);

#endif
