/* See loaded_code.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/loaded_code.h"

#include "runtime/base/array.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/process_maps.h"
#include "runtime/os/shared_files.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

typedef struct loaded {
    ElfW(Addr) base;
    char *name;
    /* Truncating a file discards what the loader has relocated, even if `cp -p` then restores the stamp. */
    const volatile ElfW(Addr) * relocated;
    ElfW(Addr) value;
    /* A write by another host, or without truncation, shows only in the stamp. */
    int fd; /* -1: the stamp is not looked at */
    trm_file_stamp stamp;
} loaded;

static TRM_VEC(loaded) files;

/* Returns a descriptor of the very file that is loaded, or -1. */
static int open_loaded(const struct link_map *object)
{
    trm_mapping file;
    if (!trm_mapping_at(&file, object->l_ld) || file.is_removed)
        return -1;
    return trm_shared_open(file.path, O_PATH);
}

void trm_loaded_code_note(const struct link_map *object, bool is_of_system)
{
    struct stat about = {0};
    const ElfW(Dyn) *entry = object->l_ld;
    while (entry->d_tag != DT_NULL && entry->d_tag != DT_STRTAB)
        entry++;
    loaded file = {.base = object->l_addr,
                   .name = strdup(object->l_name),
                   .relocated = &entry->d_un.d_ptr,
                   .value = entry->d_un.d_ptr,
                   .fd = is_of_system ? -1 : open_loaded(object)};
    if (file.fd >= 0)
        trm_shared_stat_cached(file.fd, &about);
    file.stamp = trm_file_stamp_of(&about);
    if (!file.name || !TRM_PUSH(&files, file))
        abort(); /* as after any failed allocation */
}

/* The user's code may have closed the descriptor, and opened another file with its number. */
static bool is_overwritten(const loaded *file)
{
    struct stat about;
    if (*file->relocated != file->value)
        return true;
    if (file->fd < 0 || trm_shared_stat_cached(file->fd, &about) != 0)
        return false;
    trm_file_stamp now = trm_file_stamp_of(&about);
    return now.inode == file->stamp.inode && !trm_file_stamps_agree(now, file->stamp);
}

/* Going by the loader's list leaves out what the user's code has unloaded. */
static int look_at(struct dl_phdr_info *object, size_t bytes, void *found)
{
    TRM_FOR_EACH (file, &files) {
        if (file->base != object->dlpi_addr || strcmp(file->name, object->dlpi_name) != 0)
            continue;
        if (!is_overwritten(file))
            return 0;
        *(const char **)found = file->name;
        return 1;
    }
    return 0;
}

const char *trm_loaded_code_find_overwritten(void)
{
    const char *found = NULL;
    if (files.count)
        dl_iterate_phdr(look_at, &found);
    return found;
}
