/* Arrays that grow at their end.
 *
 * The macros may evaluate an array's name several times, so that must have no side effect. Growth moves the
 * items: a pointer to one is valid until the next one is added. */
#ifndef TRM_RUNTIME_BASE_ARRAY_H
#define TRM_RUNTIME_BASE_ARRAY_H

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* Grows *items, which is from malloc or NULL, from `before` to `count` items, and zeroes the new ones.
 * Returns false, and changes nothing, if out of memory. */
static inline bool trm_array_grow(void **items, size_t before, size_t count, size_t item_bytes)
{
    uint8_t *grown = realloc(*items, (count + 1) * item_bytes);
    if (!grown)
        return false;
    memset(grown + before * item_bytes, 0, (count + 1 - before) * item_bytes);
    *items = grown;
    return true;
}

/* Makes room for `count` items in `items`, which is from malloc or NULL and has `room`, a uint32_t or a
 * size_t. The room at least doubles. Returns false, and changes nothing, if out of memory. */
#define TRM_RESERVE(items, room, count)                                                                      \
    ((count) <= (room) ||                                                                                    \
     _Generic((room), uint32_t                                                                               \
              : trm_array_reserve32, size_t                                                                  \
              : trm_array_reserve)((void **)&(items), &(room), (count), sizeof *(items)))
bool trm_array_reserve(void **items, size_t *room, size_t count, size_t item_bytes);
bool trm_array_reserve32(void **items, uint32_t *room, size_t count, size_t item_bytes);

/* A typed vector, which begins as zeros. `failed` says that an item was lost for lack of memory, so one check
 * after many pushes suffices. Its owner may read all fields, change the items and lower `count`. */
#define TRM_VEC(type)                                                                                        \
    struct {                                                                                                 \
        type *at;                                                                                            \
        size_t count, room;                                                                                  \
        bool failed;                                                                                         \
    }
typedef TRM_VEC(uint32_t) trm_u32_vec;
typedef TRM_VEC(uint64_t) trm_u64_vec;
typedef TRM_VEC(char *) trm_text_vec;

/* Appends an item of the vector's type, which must not point into the vector. Returns false, without
 * evaluating the item, if out of memory. */
#define TRM_PUSH(vec, ...)                                                                                   \
    __extension__({                                                                                          \
        bool has_room_ = TRM_RESERVE((vec)->at, (vec)->room, (vec)->count + 1);                              \
        if (has_room_) {                                                                                     \
            assert((vec)->at);                                                                               \
            (vec)->at[(vec)->count] = (__VA_ARGS__);                                                         \
            (vec)->count++;                                                                                  \
        }                                                                                                    \
        (vec)->failed |= !has_room_;                                                                         \
        has_room_;                                                                                           \
    })
/* A loop in which `item` points to each item in turn. Its body must not add to the vector. */
#define TRM_FOR_EACH(item, vec)                                                                              \
    for (typeof(*(vec)->at) *(item) = (vec)->at; (item) && (item) < (vec)->at + (vec)->count; (item)++)
#define TRM_VEC_SORT(vec, compare)                                                                           \
    ((vec)->count ? qsort((vec)->at, (vec)->count, sizeof *(vec)->at, compare) : (void)0)
/* Forgets the items and the failure, and keeps the memory. */
#define TRM_VEC_RESET(vec) ((void)((vec)->count = 0, (vec)->failed = false))
#define TRM_VEC_CLOSE(vec) (free((vec)->at), (void)memset((vec), 0, sizeof *(vec)))

/* Binary search: the first `index` in [low, high) for which the expression `is_before` is false, or `high`.
 * The expression must be true up to some index, and false from there on. `index` has the type of `high`. */
#define TRM_BISECT(index, low, high, is_before)                                                              \
    __extension__({                                                                                          \
        typeof((high) + 0) low_ = (low), high_ = (high);                                                     \
        while (low_ < high_) {                                                                               \
            typeof(low_)(index) = low_ + (high_ - low_) / 2;                                                 \
            if (is_before)                                                                                   \
                low_ = (index) + 1;                                                                          \
            else                                                                                             \
                high_ = (index);                                                                             \
        }                                                                                                    \
        low_;                                                                                                \
    })

/* For qsort: ascending numbers. */
int trm_compare_u64(const void *a, const void *b);

#endif
