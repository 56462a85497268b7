#include "config.h"

#include "hdf5_file.h"

#include "pieces.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* The cache counts bytes in the file, and its entries take about ten times as many in memory. */
#define METADATA_CACHE_BYTES (256u << 10)

#if H5_VERSION_GE(1, 12, 1) || (H5_VERSION_GE(1, 10, 7) && !H5_VERSION_GE(1, 11, 0))
static void disable_locks(hid_t access)
{
    H5Pset_file_locking(access, false, true);
}
#else
static void disable_locks(hid_t access)
{
    setenv("HDF5_USE_FILE_LOCKING", "FALSE", false);
}
#endif

static hdf5_file *open_files;
static char cause[300];
static bool lacks_memory; /* the library has many words for that */

static herr_t keep_innermost(unsigned depth, const H5E_error2_t *error, void *context)
{
    if (!*cause && error->desc)
        snprintf(cause, sizeof cause, "%s", error->desc);
    for (char *end = strchr(cause, '\n'); end; end = strchr(end, '\n'))
        *end = ' ';
    return 0;
}

/* The library's next call clears its errors, so they are copied as they happen. */
static herr_t note_error(hid_t stack, void *context)
{
    lacks_memory |= errno == ENOMEM;
    return H5Ewalk2(stack, H5E_WALK_UPWARD, keep_innermost, NULL);
}

void hdf5_forget_errors(void)
{
    *cause = 0;
    lacks_memory = false;
    errno = 0;
}

const char *hdf5_failure(const char *name)
{
    if (!*cause || lacks_memory || strstr(cause, "memory allocation failed"))
        return NO_MEMORY;
    if (strstr(cause, "already open for write"))
        return "a program is writing it, or did not close it: wait for that program, or run h5clear -s";
    if (strstr(cause, "bad version number"))
        return complain("it is damaged, or needs a newer libhdf5 than %d.%d (%s): build trireme with one, or "
                        "write the file with an older libver",
                        H5_VERS_MAJOR, H5_VERS_MINOR, cause);
    if (name)
        return complain("'%s' is damaged or unreadable (%s): " COPY_AGAIN, name, cause);
    return complain("it is truncated, damaged or unreadable (%s): " COPY_AGAIN, cause);
}

static void limit_caches(hid_t access)
{
    H5AC_cache_config_t cache = {.version = H5AC__CURR_CACHE_CONFIG_VERSION};
    H5Pget_mdc_config(access, &cache);
    cache.set_initial_size = true;
    cache.initial_size = cache.min_size = cache.max_size = METADATA_CACHE_BYTES;
    H5Pset_mdc_config(access, &cache);
    H5Pset_cache(access, 0, 1, 0, 1); /* each chunk is read once */
}

/* A file that is open twice has one id. With two, the library lets the type of a data set of strings point at
 * the later one, and crashes after that is closed. */
static hid_t open_shared(hdf5_file *self, const char *path, hid_t access)
{
    struct stat about;
    if (stat(path, &about) == 0) {
        self->device = about.st_dev;
        self->inode = about.st_ino;
        self->next_open = open_files;
        open_files = self;
    }
    for (const hdf5_file *it = self->next_open; it; it = it->next_open)
        if (it->device == self->device && it->inode == self->inode && it->id > 0 && H5Iinc_ref(it->id) > 0)
            return it->id;
    return H5Fopen(path, H5F_ACC_RDONLY, access);
}

static void forget_open(const hdf5_file *self)
{
    hdf5_file **link = &open_files;
    while (*link && *link != self)
        link = &(*link)->next_open;
    if (*link)
        *link = self->next_open;
}

static const char *list(array_file *file, const char *path)
{
    hdf5_file *self = (hdf5_file *)file;
    H5dont_atexit(); /* its clean-up can crash on files that are still open */
    H5Eset_auto2(H5E_DEFAULT, note_error, NULL);
    hid_t access = H5Pcreate(H5P_FILE_ACCESS);
    disable_locks(access); /* Lustre and NFS may refuse them */
    limit_caches(access);
    hdf5_forget_errors();
    self->id = open_shared(self, path, access);
    H5Pclose(access);
    return self->id < 0 ? hdf5_failure(NULL) : hdf5_list(self);
}

static void release(hid_t id)
{
    if (id > 0)
        H5Idec_ref(id);
}

static void close_file(array_file *file)
{
    hdf5_file *self = (hdf5_file *)file;
    for (size_t i = 0; i < file->count; i++) {
        const hdf5_source *source = file->arrays[i]->source;
        release(source->id);
        release(source->memory_type);
    }
    for (const hdf5_set *set = self->sets; set; set = set->next)
        release(set->type);
    release(self->id);
    forget_open(self);
    free(self->scratch);
}

static const char *open_file(void **file, const char *path, trm_contents *contents)
{
    static const array_reader reader = {sizeof(hdf5_file), list, hdf5_describe, hdf5_read_box, close_file};
    return array_file_open(file, &reader, path, contents);
}

TRM_FILE_FORMAT(.open = open_file, .choose = pieces_choose, .read = pieces_read, .close = pieces_close,
                .bounds = pieces_bounds);
