/* Any bytes as a task's list of kept files, and as the list of the files in a saved state. Neither may name a
 * file outside its directory. */
#include "tests/support/fs_mem.h"
#include "workers/task/saving/saved_files.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TASK_DIR "/task"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void check(bool holds)
{
    if (!holds)
        abort();
}

static void check_stays_inside(const char *name)
{
    char path[TRM_KEPT_NAME_BYTES + 2];
    snprintf(path, sizeof path, "/%s/", name);
    check(!strstr(path, "/../") && !strstr(path, "//"));
}

static void read_kept(const uint8_t *bytes, size_t len)
{
    trm_reader in;
    trm_kept_list list;
    trm_kept_file file;
    trm_writer again = {0};
    trm_reader_init(&in, bytes, len);
    trm_kept_list_decode(&list, &in);
    if (!trm_reader_ok(&in))
        return;
    for (trm_reader_init(&in, list.bytes, list.len); trm_kept_file_next(&file, &in);) {
        check_stays_inside(file.name);
        trm_kept_file_encode(&file, &again);
    }
    check(again.len && again.len == list.len && memcmp(again.data, list.bytes, list.len) == 0);
    trm_writer_close(&again);
}

/* The input is both the list, after the number of its store, and that store. */
static void restore(const uint8_t *bytes, size_t len)
{
    trm_err err;
    char store[TRM_TASK_STATE_PATH_BYTES], dir[] = TASK_DIR;
    trm_task_state_file state = {.fs = trm_fs_mem_create(1), .state_dir = "/s"};
    trm_task_files files = {.dirs.first = dir};
    trm_saved_files saved = {0};
    trm_task_file file;
    check(state.fs && trm_fs_make_dirs(state.fs, "/s/trireme.tasks", 0, &err) == TRM_OK);
    trm_task_state_path(&state, store, ".0000000000000001.files");
    check(trm_fs_write_whole(state.fs, store, bytes, len, 0, &err) == TRM_OK);
    trm_put_u64(&saved.list, 1);
    trm_put_bytes(&saved.list, bytes, len);
    trm_saved_files_restore(&saved, &files, &state, &err);
    for (size_t at = 0; trm_task_files_next(&files, &at, &file);) {
        check_stays_inside(file.name);
        if (strcmp(file.path, TASK_DIR) == 0)
            continue;
        check(strncmp(file.path, TASK_DIR "/", sizeof TASK_DIR) == 0);
        check_stays_inside(file.path + sizeof TASK_DIR);
    }
    trm_writer_close(&files.text);
    trm_saved_files_close(&saved);
    trm_fs_mem_destroy(state.fs);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    read_kept(bytes, len);
    restore(bytes, len);
    return 0;
}
