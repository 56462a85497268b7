/* FNV-1a with 64 bits, for input that is not hostile. Stored jobs hold its values. */
#ifndef TRM_RUNTIME_BASE_FNV_H
#define TRM_RUNTIME_BASE_FNV_H

#include <stddef.h>
#include <stdint.h>

#define TRM_FNV_BASIS 0xcbf29ce484222325u

/* Continues `hash`, which begins as TRM_FNV_BASIS. */
static inline uint64_t trm_fnv(uint64_t hash, const void *bytes, size_t len)
{
    for (size_t i = 0; i < len; i++)
        hash = (hash ^ ((const uint8_t *)bytes)[i]) * 0x100000001b3u;
    return hash;
}

#endif
