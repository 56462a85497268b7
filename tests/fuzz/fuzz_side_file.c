/* A piece of a side file with any bytes for pairs, and a right checksum. */
#include "workers/task/side/side_file.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    trm_writer out = {0};
    trm_record pair;
    for (int has_head = 0; has_head < 2; has_head++) {
        trm_side_piece_begin(&out, has_head);
        trm_put_bytes(&out, bytes, len);
        trm_side_piece_open(&(trm_side_piece){.bytes = out.data, .len = out.len}, has_head);
        trm_side_piece_end(&out, has_head, true);
        trm_side_piece piece = {.bytes = out.data, .len = out.len};
        if (!trm_side_piece_open(&piece, has_head) || piece.end - piece.at != len)
            abort();
        while (piece.at != piece.end && trm_side_piece_next(&piece, &pair))
            if ((const uint8_t *)pair.value + pair.len >= out.data + piece.end)
                abort();
    }
    trm_writer_close(&out);
    return 0;
}
