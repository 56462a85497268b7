/* Any bytes as a task's state must come back. Written over the file's head, with a good checksum, they must
 * do no harm. */
#include "jobs/reuse/uses.h"
#include "runtime/base/bytes.h"
#include "runtime/base/crc32c.h"
#include "tests/support/fs_mem.h"
#include "workers/task/saving/task_state.h"

#include <stdlib.h>
#include <string.h>

#define PATH "/s/trireme.tasks/0"
#define HEAD_CRC_AT 44u

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void check(bool holds)
{
    if (!holds)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    trm_err err;
    trm_writer files = {0}, new_uses = {0};
    trm_entry uses = {0};
    trm_put_bytes(&files, bytes, len % 3);
    if (len % 2)
        trm_use_list_encode(&(trm_use_list){.life = len}, (trm_hash){0}, TRM_ENTRY_USES, &files, &new_uses);
    trm_task_state_file state = {.fs = trm_fs_mem_create(1),
                                 .state_dir = "/s",
                                 .warnings = &(trm_warnings){0},
                                 .files = &files,
                                 .uses = &uses,
                                 .new_uses = &new_uses};
    uint8_t *file, *loaded;
    size_t file_len, loaded_len;
    check(state.fs && trm_fs_make_dir(state.fs, "/s", 0, &err) == TRM_OK);
    check(trm_task_state_save(&state, bytes, len, &err) == TRM_OK);
    trm_writer_reset(&files);
    check(trm_task_state_load(&state, &loaded, &loaded_len, &err) == TRM_OK);
    check(files.len == len % 3 && (!files.len || memcmp(files.data, bytes, files.len) == 0));
    check(loaded_len == len && (!len || memcmp(loaded, bytes, len) == 0));
    check(uses.head.len == (new_uses.len ? new_uses.len - TRM_ENTRY_HEAD_BYTES : 0));
    check(!uses.head.len ||
          memcmp(uses.bytes.data, new_uses.data + TRM_ENTRY_HEAD_BYTES, uses.head.len) == 0);
    free(loaded);

    check(trm_fs_read_whole(state.fs, PATH, SIZE_MAX / 2, &file, &file_len, &err) == TRM_OK);
    uint8_t *head = file + new_uses.len;
    for (size_t i = 1; i < len && i < 8; i += 2)
        file[bytes[i - 1] % (new_uses.len + HEAD_CRC_AT)] = bytes[i];
    trm_store_u32(head + HEAD_CRC_AT, trm_crc32c(0, head, HEAD_CRC_AT));
    check(trm_fs_write_whole(state.fs, PATH, file, file_len, 0, &err) == TRM_OK);
    if (trm_task_state_load(&state, &loaded, &loaded_len, &err) == TRM_OK) {
        check(loaded_len <= len + len % 3);
        free(loaded);
    }
    free(file);
    trm_writer_close(&files);
    trm_writer_close(&new_uses);
    trm_writer_close(&uses.bytes);
    trm_fs_mem_destroy(state.fs);
    return 0;
}
