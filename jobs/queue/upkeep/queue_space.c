#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/upkeep/queue_space.h"

#include "jobs/queue/queue_recorder.h"

typedef struct trm_queue_hole {
    trm_queue_place place;
    uint64_t freed_bytes;
} range;

uint64_t trm_queue_file_hash(uint64_t allocation, uint64_t file)
{
    trm_queue_key key = {{0}};
    trm_queue_key_add(&key, (uint64_t[]){allocation, file}, 2 * sizeof file);
    return key.half[0] | 1;
}

/* The hole covers the whole range again, because the last one may have ended within a block. */
static void punch(trm_queue_space *self, range *one)
{
    const trm_fs_ops *ops = self->dir->fs->ops;
    trm_queue_path path;
    trm_file *file;
    if (self->lacks_holes || one->freed_bytes == one->place.bytes)
        return;
    one->freed_bytes = one->place.bytes;
    trm_queue_name(self->dir, path, TRM_QUEUE_OUTPUT_NAME, one->place.allocation, one->place.file);
    if (trm_queue_file_open(self->dir, path, TRM_FS_WRITE, &file, NULL) != TRM_OK)
        return;
    self->lacks_holes =
        !ops->punch || ops->punch(file, one->place.offset, one->place.bytes, NULL) == TRM_EREFUSED;
    ops->close(file);
}

/* Returns NULL if out of memory. */
static range *range_of(trm_queue_space *self, trm_queue_place place)
{
    uint64_t hash = trm_queue_file_hash(place.allocation, place.file);
    uint64_t at = trm_int_map_get(&self->index, hash);
    if (!at) {
        TRM_PUSH(&self->ranges, (range){0});
        at = self->ranges.count;
        if (self->ranges.failed || !trm_int_map_put(&self->index, hash, at))
            return NULL;
    }
    return self->ranges.at + at - 1;
}

void trm_queue_space_free(trm_queue_space *self, trm_queue_place place)
{
    if (place.bytes <= TRM_QUEUE_PIECE_HEAD_BYTES ||
        self->lacks_holes) /* a began record has a byte, but no piece */
        return;
    range *one = range_of(self, place);
    if (!one)
        return;
    bool is_same_file = one->place.allocation == place.allocation && one->place.file == place.file;
    uint64_t end = one->place.offset + one->place.bytes;
    bool is_next =
        place.offset >= end && place.offset - end <= TRM_QUEUE_PIECE_HEAD_BYTES; /* no piece fits between */
    if (is_same_file && is_next) {
        one->place.bytes = place.offset + place.bytes - one->place.offset;
    } else {
        punch(self, one);
        *one = (range){.place = place};
    }
    if (one->place.bytes - one->freed_bytes >= self->batch_bytes)
        punch(self, one);
}

void trm_queue_space_flush(trm_queue_space *self)
{
    TRM_FOR_EACH (one, &self->ranges)
        punch(self, one);
}

void trm_queue_space_close(trm_queue_space *self)
{
    trm_int_map_close(&self->index);
    TRM_VEC_CLOSE(&self->ranges);
}
