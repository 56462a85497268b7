/* A file of shared arrays of any bytes: an entry that is found lies within them. */
#include "workers/task/shared/share_file.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    trm_writer file = {0};
    trm_array_entry entry;
    trm_share_file_begin(&file);
    trm_put_bytes(&file, bytes, len);
    uint64_t hash = trm_share_file_end(&file);
    if (!trm_share_file_is_sound(file.data, file.len, hash))
        abort();
    if (trm_share_file_find(&entry, file.data, file.len, "w") && !entry.elsewhere) {
        size_t left = file.len - (size_t)((const uint8_t *)entry.matrix.at - file.data);
        if (entry.matrix.rows && entry.matrix.columns > left / sizeof(double) / entry.matrix.rows)
            abort();
    }
    trm_writer_close(&file);
    return 0;
}
