/* A bounded hash table that numbers strings of bytes in the order in which they first come, and keeps a few
 * words for each. It takes many keys at once, so that their cache misses overlap. */
#ifndef TRM_KERNELS_KEY_INDEX_H
#define TRM_KERNELS_KEY_INDEX_H

#include <trireme.h>

#define INDEX_KEYS_MAX (4u << 20)
#define INDEX_LOOKUPS_MAX 512u

typedef struct index_entry {
    uint64_t head[2]; /* private, like `size` */
    uint32_t size;
    uint32_t number; /* the caller's, like the words; all begin as 0 */
    uint64_t word[];
} index_entry;

/* Zero-initialise. */
typedef struct key_index {
    size_t count;
    size_t limit; /* of `count`; the caller may set it to anything up to keys_max */
    size_t keys_max, entry_bytes;
    char *entries;
    void *extra; /* the caller's */

    /* Private. */
    uint32_t *slots;
    unsigned bits;
    char *text; /* of long keys */
    size_t text_bytes, text_bytes_max, mapped_bytes;
} key_index;

/* Empties the index, and gives it about `memory_bytes`, or room for one key. That includes, for each key,
 * `words` in its entry and `extra_bytes` in self->extra. Only memory that is used becomes resident. Without
 * memory the process ends. */
void index_open(key_index *self, size_t memory_bytes, size_t words, size_t extra_bytes);
void index_clear(key_index *self);

/* Sets the numbers of 1 to INDEX_LOOKUPS_MAX keys, and adds those that are new. Returns how many keys
 * precede the first that finds no room or is longer than TRM_KEY_BYTES_MAX. That depends on the keys alone.
 */
size_t index_look_up(key_index *self, uint32_t *numbers, const trm_string *keys, size_t count);

trm_string index_key(const key_index *self, size_t number);

static inline index_entry *index_at(const key_index *self, size_t number)
{
    return (index_entry *)(void *)(self->entries + number * self->entry_bytes);
}

#endif
