/* Split points: their file and the search for a key's partition. */
#include "jobs/model/stages/split_points.h"

#include "runtime/base/array.h"
#include "runtime/base/frame.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FILE_PATH "%s/" TRM_SPLIT_POINTS_NAME "-%08x"
#define SPLIT_POINTS_VERSION 1u
#define SPLIT_POINTS_VERSION_DEALT 2u
#define SPLIT_POINTS_VERSION_DIVIDED 3u

int trm_split_points_compare(const void *a, size_t a_len, const void *b, size_t b_len)
{
    size_t shorter = a_len < b_len ? a_len : b_len;
    int order = shorter ? memcmp(a, b, shorter) : 0;
    return order ? order : (a_len > b_len) - (a_len < b_len);
}

/* Returns the first eight bytes as a big-endian number. Short keys are zero-padded, so equal prefixes need a
 * full comparison. */
static uint64_t key_prefix(const uint8_t *key, size_t len)
{
    uint64_t word = 0;
    if (len >= 8)
        return __builtin_bswap64(trm_load_u64(key));
    for (size_t i = 0; i < len; i++)
        word |= (uint64_t)key[i] << (56 - 8 * i);
    return word;
}

static size_t point_len(const trm_split_points *self, uint32_t point)
{
    return (size_t)(self->begin[point + 1] - self->begin[point]);
}

/* Fills prefixes and first-byte ranges. A key that begins with byte b has at least first[b]
 * split points not above it, and those that begin with b are [first[b], first[b + 1]). An empty split point
 * is not above any key. */
static void split_points_index(trm_split_points *self)
{
    uint32_t points = self->partitions - 1, point = 0;
    for (uint32_t i = 0; i < points; i++) {
        self->prefix[i] = key_prefix(self->keys + self->begin[i], point_len(self, i));
        self->divides_keys |= self->first_map[i] > 0;
    }
    for (unsigned byte = 0; byte <= 256; byte++) {
        while (point < points && (point_len(self, point) == 0 || self->keys[self->begin[point]] < byte))
            point++;
        self->first[byte] = point;
    }
}

static trm_status split_points_allocate(trm_split_points *self, uint32_t partitions, uint64_t bytes,
                                        trm_err *err)
{
    *self = (trm_split_points){.partitions = partitions};
    self->keys = malloc(bytes + 1);
    self->begin = calloc(partitions, sizeof *self->begin);
    self->prefix = calloc(partitions, sizeof *self->prefix);
    self->first_map = calloc(partitions, sizeof *self->first_map);
    if (self->keys && self->begin && self->prefix && self->first_map)
        return TRM_OK;
    trm_split_points_close(self);
    return trm_err_set(err, TRM_ENOMEM, "no memory for the split points of %u partitions", partitions);
}

void trm_split_points_close(trm_split_points *self)
{
    free(self->keys);
    free(self->begin);
    free(self->prefix);
    free(self->first_map);
    *self = (trm_split_points){0};
}

static bool is_above(const trm_split_points_key *one, const trm_split_points_key *other)
{
    int order = trm_split_points_compare(one->bytes, one->len, other->bytes, other->len);
    return order ? order > 0 : one->first_map > other->first_map;
}

static trm_split_points_key point_at(const trm_split_points *self, uint32_t point)
{
    return (trm_split_points_key){self->keys + self->begin[point], point_len(self, point),
                                  self->first_map[point]};
}

trm_status trm_split_points_init(trm_split_points *self, const trm_split_points_key *keys,
                                 uint32_t partitions, trm_err *err)
{
    if (partitions == 0 || partitions > TRM_PARTITIONS_MAX)
        return trm_err_set(err, TRM_EINPUT, "%u partitions: 1 to %u are possible", partitions,
                           TRM_PARTITIONS_MAX);
    uint64_t bytes = 0;
    for (uint32_t i = 0; i + 1 < partitions; i++) {
        if (keys[i].len > TRM_KEY_BYTES_MAX)
            return trm_err_set(err, TRM_EINPUT, "split point %u has %zu bytes: more than a key may have", i,
                               keys[i].len);
        if (i && is_above(&keys[i - 1], &keys[i]))
            return trm_err_set(err, TRM_EINPUT, "split point %u is below the one before it", i);
        bytes += keys[i].len;
    }
    trm_split_points made;
    trm_status status = split_points_allocate(&made, partitions, bytes, err);
    if (status != TRM_OK)
        return status;
    uint64_t at = 0;
    for (uint32_t i = 0; i + 1 < partitions; i++) {
        made.begin[i] = at;
        made.first_map[i] = keys[i].first_map;
        if (keys[i].len)
            memcpy(made.keys + at, keys[i].bytes, keys[i].len);
        at += keys[i].len;
    }
    made.begin[partitions - 1] = at;
    split_points_index(&made);
    *self = made;
    return TRM_OK;
}

static uint32_t count_not_above(const trm_split_points *self, const void *key, size_t key_len)
{
    const uint8_t *bytes = key;
    if (key_len == 0) { /* only empty split points are not above it */
        return self->first[0];
    }
    uint32_t low = self->first[bytes[0]], high = self->first[bytes[0] + 1];
    uint64_t prefix = key_prefix(bytes, key_len);
    while (low < high) { /* the first split point that is above the key is in [low, high] */
        uint32_t middle = low + (high - low) / 2;
        bool above = self->prefix[middle] > prefix;
        if (self->prefix[middle] == prefix)
            above = trm_split_points_compare(self->keys + self->begin[middle], point_len(self, middle), bytes,
                                             key_len) > 0;
        if (above)
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

/* Returns the first split point below `end` that is above `key`, or `end`. */
static uint32_t first_above(const trm_split_points *self, const trm_split_points_key *key, uint32_t end)
{
    uint32_t low = 0;
    while (low < end) {
        uint32_t middle = low + (end - low) / 2;
        trm_split_points_key point = point_at(self, middle);
        if (is_above(&point, key))
            end = middle;
        else
            low = middle + 1;
    }
    return low;
}

static bool is_point(const trm_split_points *self, uint32_t point, const void *key, size_t key_len)
{
    return trm_split_points_compare(self->keys + self->begin[point], point_len(self, point), key, key_len) ==
           0;
}

/* `end` split points are not above the key. */
static uint32_t deal(const trm_split_points *self, const void *key, size_t key_len, uint32_t end)
{
    if (!self->maps || end < 2 || !is_point(self, end - 2, key, key_len))
        return end;
    uint32_t low = TRM_BISECT(i, 0, end - 2, !is_point(self, i, key, key_len)); /* the first equal one */
    return low + 1 + (uint32_t)((uint64_t)self->map * (end - low - 1) / self->maps);
}

uint32_t trm_split_points_find(const trm_split_points *self, const void *key, size_t key_len)
{
    uint32_t end = count_not_above(self, key, key_len);
    if (end && self->first_map[end - 1] > self->map)
        return first_above(self, &(trm_split_points_key){key, key_len, self->map}, end);
    return self->deals_keys ? deal(self, key, key_len, end) : end;
}

void trm_split_points_encode(const trm_split_points *self, trm_writer *out)
{
    assert(self->partitions > 0);
    uint32_t version = self->divides_keys ? SPLIT_POINTS_VERSION_DIVIDED
                       : self->deals_keys ? SPLIT_POINTS_VERSION_DEALT
                                          : SPLIT_POINTS_VERSION;
    size_t begin = trm_frame_begin_version(out, TRM_FRAME_SPLIT_POINTS, version);
    trm_put_u32(out, self->partitions);
    trm_put_u64(out, self->begin[self->partitions - 1]);
    for (uint32_t i = 0; i + 1 < self->partitions; i++) {
        trm_put_blob(out, self->keys + self->begin[i], point_len(self, i));
        if (self->divides_keys)
            trm_put_varint(out, self->first_map[i]);
    }
    trm_frame_end(out, begin);
}

static trm_status split_points_corrupt(trm_err *err, const char *what)
{
    return trm_err_set(err, TRM_ECORRUPT, "split points: %s", what);
}

trm_status trm_split_points_decode(trm_split_points *self, const void *bytes, size_t len, trm_err *err)
{
    trm_reader in;
    uint32_t version;
    trm_status status = trm_frame_open(&in, &version, TRM_FRAME_SPLIT_POINTS, bytes, len, err);
    if (status != TRM_OK)
        return status;
    uint32_t partitions = trm_get_u32(&in);
    uint64_t key_bytes = trm_get_u64(&in);
    /* Each split point takes at least one byte, so the file size bounds the allocation. */
    if (partitions == 0 || partitions > TRM_PARTITIONS_MAX || partitions - 1 > trm_reader_left(&in) ||
        key_bytes > trm_reader_left(&in))
        return split_points_corrupt(err, "impossible counts");
    trm_split_points found;
    status = split_points_allocate(&found, partitions, key_bytes, err);
    if (status != TRM_OK)
        return status;
    uint64_t at = 0;
    bool ascends = true;
    for (uint32_t i = 0; i + 1 < partitions && trm_reader_ok(&in); i++) {
        size_t key_len = 0;
        const uint8_t *key = trm_get_blob(&in, TRM_KEY_BYTES_MAX, &key_len);
        if (!trm_reader_ok(&in) || key_len > key_bytes - at) {
            trm_reader_fail(&in);
            break;
        }
        found.begin[i] = at;
        if (key_len)
            memcpy(found.keys + at, key, key_len);
        at += key_len;
        if (version == SPLIT_POINTS_VERSION_DIVIDED)
            found.first_map[i] = (uint32_t)trm_get_varint_max(&in, UINT32_MAX);
        if (i) {
            trm_split_points_key before = point_at(&found, i - 1);
            ascends &= !is_above(&before, &(trm_split_points_key){key, key_len, found.first_map[i]});
        }
    }
    found.begin[partitions - 1] = at;
    bool sound = trm_reader_done(&in) && at == key_bytes && ascends;
    if (sound)
        split_points_index(&found);
    if (!sound || found.divides_keys != (version == SPLIT_POINTS_VERSION_DIVIDED)) {
        trm_split_points_close(&found);
        return split_points_corrupt(err, "malformed");
    }
    found.deals_keys = version == SPLIT_POINTS_VERSION_DEALT;
    *self = found;
    return TRM_OK;
}

trm_status trm_split_points_save(const trm_split_points *self, trm_fs *fs, const char *state_dir,
                                 uint32_t *crc, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_writer writer = {0};
    trm_split_points_encode(self, &writer);
    uint32_t made = trm_writer_ok(&writer) ? trm_load_u32(writer.data + writer.len - TRM_FRAME_END_BYTES) : 0;
    trm_status status =
        trm_fs_save(fs, trm_fs_path(path, FILE_PATH, state_dir, made), &writer, TRM_FS_CONCURRENT, err);
    if (status == TRM_OK)
        *crc = made;
    trm_writer_close(&writer);
    return status;
}

trm_status trm_split_points_load(trm_split_points *self, trm_fs *fs, const char *state_dir, uint32_t crc,
                                 trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    uint8_t *bytes = NULL;
    size_t len = 0;
    trm_fs_path(path, FILE_PATH, state_dir, crc);
    trm_status status = trm_fs_read_whole(fs, path, TRM_SPLIT_POINTS_BYTES_MAX, &bytes, &len, err);
    if (status != TRM_OK)
        return status;
    if (len < 4 || trm_load_u32(bytes + len - 4) != crc)
        status = trm_err_set(err, TRM_ECORRUPT, "%s: not the split points of this job", path);
    else
        status = trm_split_points_decode(self, bytes, len, err);
    if (status != TRM_OK && err && !strstr(err->text, path))
        trm_err_wrap(err, "%s", path);
    free(bytes);
    return status;
}
