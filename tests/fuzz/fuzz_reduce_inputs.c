/* A list of inputs of any bytes at all: as they are, and with a right head and checksum. */
#include "workers/runs/reduce_inputs.h"

#include "runtime/base/crc32c.h"
#include "runtime/base/frame.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void decode(const uint8_t *bytes, size_t len)
{
    trm_reduce_inputs inputs;
    trm_err err;
    if (trm_reduce_inputs_decode(&inputs, bytes, len, "fuzz", &err) != TRM_OK)
        return;
    for (uint32_t i = 0; i < inputs.files_count; i++)
        if (!inputs.files[i].path[0])
            abort();
    for (uint64_t i = 0, next = 0; i < inputs.maps_count; i++) {
        const trm_reduce_map *map = &inputs.maps[i];
        if (map->file >= inputs.files_count ||
            ((uint64_t)inputs.files[map->file].edge << 32 | map->task) < next)
            abort();
        next = ((uint64_t)inputs.files[map->file].edge << 32 | map->task) + 1;
    }
    trm_reduce_inputs_close(&inputs);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    decode(bytes, len);
    if (len < 8)
        return 0;
    uint8_t *whole = malloc(16 + len + 4);
    if (!whole)
        return 0;
    memcpy(whole, "TRML", 4);
    trm_store_u32(whole + 4, trm_frame_newest(TRM_FRAME_REDUCE_LIST));
    trm_store_u64(whole + 8, 7);
    memcpy(whole + 16, bytes, len);
    whole[17] = whole[18] = whole[19] = 0; /* a few files */
    trm_store_u32(whole + 16 + len, trm_crc32c(0, whole, 16 + len));
    decode(whole, 16 + len + 4);
    free(whole);
    return 0;
}
