/* A hash map from integers other than 0 to integers. Zero it to begin. */
#ifndef TRM_RUNTIME_BASE_INT_MAP_H
#define TRM_RUNTIME_BASE_INT_MAP_H

#include <stddef.h>
#include <stdint.h>

typedef struct trm_int_pair {
    uint64_t key, value;
} trm_int_pair;

typedef struct trm_int_map {
    trm_int_pair *slot;
    size_t count, capacity;
} trm_int_map;

/* Frees the memory and leaves an empty map. */
void trm_int_map_close(trm_int_map *self);
/* Returns 0 if the key is absent. */
uint64_t trm_int_map_get(const trm_int_map *self, uint64_t key);
/* Adds or replaces. Returns false, and changes nothing, if out of memory. */
bool trm_int_map_put(trm_int_map *self, uint64_t key, uint64_t value);
void trm_int_map_remove(trm_int_map *self, uint64_t key);
/* Iterates in no particular order, from *at = 0. The map must not change meanwhile. */
bool trm_int_map_next(const trm_int_map *self, size_t *at, trm_int_pair *out);
/* Returns all pairs by ascending key, from malloc; NULL if out of memory. */
trm_int_pair *trm_int_map_sorted(const trm_int_map *self);

#endif
