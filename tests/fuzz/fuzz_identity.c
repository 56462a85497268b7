/* The identity of a job as a state directory holds it: whatever the bytes are, with a wrong or the right
 * checksum, they are refused or are what would be written. */
#include "runtime/base/crc32c.h"
#include "runtime/base/frame.h"
#include "scheduler/state/saved_identity.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void identity(const uint8_t *bytes, size_t len)
{
    static trm_saved_identity found, read_back;
    trm_err err;
    if (trm_saved_identity_decode(&found, bytes, len, &err) != TRM_OK)
        return;
    if (found.version == 1) /* it lacks this, and its job starts again with a new identity */
        found.identity.outputs = 1;
    trm_writer again;
    trm_writer_init(&again);
    trm_saved_identity_encode(&found, &again);
    if (!trm_writer_ok(&again) ||
        trm_saved_identity_decode(&read_back, again.data, again.len, &err) != TRM_OK ||
        strcmp(found.output_dir, read_back.output_dir) != 0 || found.rules != read_back.rules ||
        found.identity.params_hash != read_back.identity.params_hash)
        abort();
    size_t body = len - 12; /* of version 2: all but magic, version and checksum */
    if (found.version == 2 && memcmp(again.data + again.len - 25 - body, bytes + 8, body) != 0)
        abort();
    trm_writer_close(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    identity(bytes, len);
    for (uint32_t version = 1; version <= trm_frame_newest(TRM_FRAME_IDENTITY); version++) {
        trm_writer file;
        trm_writer_init(&file);
        trm_put_bytes(&file, "TRMI", 4);
        trm_put_u32(&file, version);
        trm_put_bytes(&file, bytes, len);
        trm_put_u32(&file, trm_crc32c(0, file.data, file.len));
        identity(file.data, file.len);
        trm_writer_close(&file);
    }
    return 0;
}
