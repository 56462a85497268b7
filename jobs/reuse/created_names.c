/* See created_names.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/reuse/created_names.h"

#include "jobs/model/identity/version_files.h"
#include "jobs/reuse/reuse_dir.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/shared_files.h"

#include <unistd.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define KEY_BYTES sizeof(uint64_t)
#define KEYS_MAX (32u << 20)
#define PIECE_BYTES 32768u

typedef struct reading {
    trm_created_names *self;
    const char *dir;
} reading;

/* Returns where the next whole key will be. */
static uint64_t read_keys(trm_created_names *self, int fd, uint64_t offset, uint64_t written_ns)
{
    uint8_t piece[PIECE_BYTES];
    while (self->keys.count < KEYS_MAX) {
        ssize_t got = trm_shared_read(fd, piece, sizeof piece, offset);
        if (got < (ssize_t)KEY_BYTES)
            break;
        for (size_t at = 0; at + KEY_BYTES <= (size_t)got; at += KEY_BYTES, offset += KEY_BYTES) {
            uint64_t key = trm_load_u64(piece + at) | 1;
            if (trm_created_names_time(self, key) < written_ns)
                trm_int_map_put(&self->keys, key, written_ns);
        }
    }
    return offset;
}

static trm_status read_file(const char *name, void *context)
{
    const reading *it = context;
    trm_created_names *self = it->self;
    char path[PATH_BYTES];
    struct stat about;
    bool is_left = self->with_replaced_jobs && strncmp(name, TRM_LEFT_PREFIX, strlen(TRM_LEFT_PREFIX)) == 0;
    if (!is_left && strncmp(name, TRM_CREATED_PREFIX, strlen(TRM_CREATED_PREFIX)) != 0)
        return TRM_OK;
    const char *rest = strchr(name, '.') + 1;
    if (self->kind ? strncmp(rest, self->kind, strlen(self->kind)) != 0 : strchr(rest, '.') != NULL)
        return TRM_OK;
    trm_fs_path(path, "%s/%s", it->dir, name);
    TRM_FILE_CALL("read", path);
    int fd = trm_shared_open(path, 0);
    if (fd < 0)
        return TRM_OK;
    uint64_t file = trm_key_of_creation(path);
    uint64_t written_ns = fstat(fd, &about) == 0 ? trm_file_stamp_of(&about).mtime_ns | 1 : 1;
    trm_int_map_put(&self->read_bytes, file,
                    read_keys(self, fd, trm_int_map_get(&self->read_bytes, file), written_ns));
    if (written_ns > self->newest_ns)
        self->newest_ns = written_ns;
    close(fd);
    return TRM_OK;
}

static void read_dir(trm_created_names *self, const char *dir)
{
    trm_reuse_list(&(trm_reuse_dir){.fs = trm_fs_posix()}, dir, read_file, &(reading){self, dir}, NULL);
}

void trm_created_names_update(trm_created_names *self)
{
    char dir[PATH_BYTES];
    if (self->spec->reuse.dir)
        read_dir(self, self->spec->reuse.dir);
    if (self->spec->state_dir)
        read_dir(self, trm_version_file_path(dir, self->spec->state_dir, ""));
}

void trm_created_names_close(trm_created_names *self)
{
    trm_int_map_close(&self->keys);
    trm_int_map_close(&self->read_bytes);
}
