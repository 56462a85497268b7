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

typedef struct noted {
    char *name;
    int fd;
    trm_file_stamp stamp;
} noted;

static TRM_VEC(noted) files;
static unsigned long long loads_checked;

/* ---- Stamps ---- */

void trm_loaded_code_note(const struct link_map *object)
{
    trm_mapping mapping;
    struct stat about = {0};
    if (!trm_mapping_at(&mapping, object->l_ld) || mapping.is_removed)
        return;
    noted file = {.fd = trm_shared_open(mapping.path, O_PATH)};
    if (file.fd < 0)
        return;
    trm_shared_stat_cached(file.fd, &about);
    file.stamp = trm_file_stamp_of(&about);
    file.name = strdup(object->l_name);
    if (!file.name || !TRM_PUSH(&files, file))
        abort(); /* as after any failed allocation */
}

/* The user's code may have closed the descriptor, and opened another file with its number. */
static bool has_new_stamp(const noted *file)
{
    struct stat about;
    if (trm_shared_stat_cached(file->fd, &about) != 0)
        return false;
    trm_file_stamp now = trm_file_stamp_of(&about);
    return now.inode == file->stamp.inode && !trm_file_stamps_agree(now, file->stamp);
}

/* ---- Truncation ---- */

/* On these processors, glibc adds the library's address to the entries of a writable dynamic section.
 * Truncating the file undoes that, even if `cp -p` then restores the stamp. */
static bool has_lost_relocation(const struct dl_phdr_info *object, const ElfW(Phdr) * segment)
{
#if defined(__GLIBC__) && (defined(__x86_64__) || defined(__aarch64__) || defined(__powerpc64__))
    if (segment->p_type != PT_DYNAMIC || !(segment->p_flags & PF_W))
        return false;
    if ((intptr_t)object->dlpi_addr < 0) /* it lies below the address that it was linked for */
        return false;
    const ElfW(Dyn) *entry = (const ElfW(Dyn) *)(object->dlpi_addr + segment->p_vaddr);
    for (; entry->d_tag != DT_NULL; entry++)
        if (entry->d_tag == DT_STRTAB)
            return entry->d_un.d_ptr < object->dlpi_addr;
#endif
    return false;
}

static int find_truncated(struct dl_phdr_info *object, size_t bytes, void *name)
{
    loads_checked = object->dlpi_adds;
    for (unsigned i = 0; i < object->dlpi_phnum; i++) {
        if (has_lost_relocation(object, &object->dlpi_phdr[i])) {
            *(const char **)name = object->dlpi_name;
            return 1;
        }
    }
    return 0;
}

/* ---- Checks ---- */

trm_status trm_loaded_code_check(trm_err *err)
{
    const char *name = NULL;
    TRM_FOR_EACH (file, &files)
        if (has_new_stamp(file))
            name = file->name;
    if (!name && !dl_iterate_phdr(find_truncated, &name))
        return TRM_OK;
    return trm_err_set(
        err, TRM_EKERNEL,
        "'%.400s' was written to while it was loaded: replace it with mv or install, not with cp", name);
}

static int compare_loads(struct dl_phdr_info *first, size_t bytes, void *has_grown)
{
    *(bool *)has_grown = first->dlpi_adds != loads_checked;
    return 1;
}

bool trm_loaded_code_has_grown(void)
{
    bool has_grown = false;
    dl_iterate_phdr(compare_loads, &has_grown);
    return has_grown;
}
