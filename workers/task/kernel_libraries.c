#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/kernel_libraries.h"

#include "jobs/model/identity/library_list.h"
#include "runtime/base/bytes.h"
#include "runtime/base/crc32c.h"
#include "runtime/base/diag.h"
#include "runtime/os/claim.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/process_maps.h"
#include "runtime/os/shared_files.h"
#include "workers/task/loaded_code.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <link.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

typedef struct survey {
    const struct link_map *object[TRM_LIBRARIES_MAX];
    unsigned count;
    unsigned first_listed; /* those before it are Trireme's, and the user's code itself */
    unsigned linked_end;   /* constructors have opened those from here on */
    trm_libraries *list;
} survey;

static const char *const system_directories[] = {"/lib/", "/lib64/", "/usr/lib/", "/usr/lib64/"};

static const char *at_address(uintptr_t address)
{
    return (const char *)address; /* NOLINT(performance-no-int-to-ptr): ELF has addresses as numbers */
}

/* NULL names the program. */
static const struct link_map *find_loaded(const char *name)
{
    struct link_map *object = NULL;
    void *handle = dlopen(name, RTLD_LAZY | RTLD_NOLOAD);
    if (handle) {
        dlinfo(handle, RTLD_DI_LINKMAP, &object);
        dlclose(handle);
    }
    return object;
}

static bool has(const survey *self, const struct link_map *object)
{
    for (unsigned i = 0; i < self->count; i++)
        if (self->object[i] == object)
            return true;
    return false;
}

static void add(survey *self, const struct link_map *object)
{
    if (object && !has(self, object) && self->count < TRM_LIBRARIES_MAX)
        self->object[self->count++] = object;
}

static const char *name_in(const struct link_map *object, const ElfW(Dyn) * needed)
{
    uintptr_t names = 0;
    for (const ElfW(Dyn) *entry = object->l_ld; entry->d_tag != DT_NULL; entry++)
        if (entry->d_tag == DT_STRTAB)
            names = entry->d_un.d_ptr;
    if (names < object->l_addr) /* not every loader relocates it */
        names += object->l_addr;
    return at_address(names + needed->d_un.d_val);
}

static void add_needed(survey *self, const struct link_map *object)
{
    for (const ElfW(Dyn) *entry = object->l_ld; entry->d_tag != DT_NULL; entry++)
        if (entry->d_tag == DT_NEEDED)
            add(self, find_loaded(name_in(object, entry)));
}

static void add_tree(survey *self, const struct link_map *root)
{
    unsigned next = self->count;
    add(self, root);
    while (next < self->count)
        add_needed(self, self->object[next++]);
}

static void add_those_of_program(survey *self)
{
    Dl_info about;
    void *trireme = NULL;
    const struct link_map *program = find_loaded(NULL);
    if (dladdr1(system_directories, &about, &trireme, RTLD_DL_LINKMAP) && trireme != program)
        add_tree(self, trireme);
    self->first_listed = self->count + 1;
    add_tree(self, program);
}

/* A library counts even if a preloaded one has brought it in first. The loader appends to its chain, so that
 * has what constructors have opened. */
static void add_those_of_kernel(survey *self, void *handle)
{
    struct link_map *object = NULL;
    dlinfo(handle, RTLD_DI_LINKMAP, &object);
    add_tree(self, find_loaded(NULL));
    self->first_listed = self->count + 1;
    add_tree(self, object);
    self->linked_end = self->count;
    for (; object; object = object->l_next)
        add_tree(self, object);
}

static uint32_t find_build_id(const char *notes, const ElfW(Phdr) * segment)
{
    size_t padding = segment->p_align == 8 ? 7 : 3;
    ElfW(Nhdr) head;
    for (size_t at = 0; at + sizeof head <= segment->p_filesz;) {
        memcpy(&head, notes + at, sizeof head);
        size_t name = at + sizeof head, value = (name + head.n_namesz + padding) & ~padding;
        if (value + head.n_descsz > segment->p_filesz)
            break;
        if (head.n_type == NT_GNU_BUILD_ID && head.n_namesz == 4 && memcmp(notes + name, "GNU", 4) == 0)
            return trm_crc32c(0, notes + value, head.n_descsz);
        at = (value + head.n_descsz + padding) & ~padding;
    }
    return TRM_LIBRARY_UNKNOWN;
}

/* A tool that edits libraries may leave a note outside the loaded segments. */
static bool is_loaded_note(const struct dl_phdr_info *object, const ElfW(Phdr) * note)
{
    for (unsigned i = 0; i < object->dlpi_phnum && note->p_type == PT_NOTE; i++) {
        const ElfW(Phdr) *load = &object->dlpi_phdr[i];
        if (load->p_type == PT_LOAD && note->p_vaddr >= load->p_vaddr &&
            note->p_vaddr + note->p_filesz <= load->p_vaddr + load->p_filesz)
            return true;
    }
    return false;
}

static bool is_of_system(const char *path)
{
    for (size_t i = 0; i < sizeof system_directories / sizeof system_directories[0]; i++)
        if (strncmp(path, system_directories[i], strlen(system_directories[i])) == 0)
            return true;
    return false;
}

static uint32_t build_crc_of(const struct dl_phdr_info *object)
{
    uint32_t version = TRM_LIBRARY_UNKNOWN;
    for (unsigned i = 0; i < object->dlpi_phnum && version == TRM_LIBRARY_UNKNOWN; i++) {
        const ElfW(Phdr) *segment = &object->dlpi_phdr[i];
        if (is_loaded_note(object, segment))
            version = find_build_id(at_address(object->dlpi_addr + segment->p_vaddr), segment);
    }
    return version;
}

static int describe(struct dl_phdr_info *object, size_t bytes, void *context)
{
    survey *self = context;
    for (unsigned i = self->first_listed; i < self->count; i++) {
        if (strcmp(self->object[i]->l_name, object->dlpi_name) != 0)
            continue;
        trm_library library = {.build_crc = build_crc_of(object), .is_linked = i < self->linked_end};
        library.version = is_of_system(object->dlpi_name) ? TRM_LIBRARY_OF_SYSTEM : library.build_crc;
        snprintf(library.path, sizeof library.path, "%s", object->dlpi_name);
        TRM_PUSH(self->list, library);
    }
    return 0;
}

/* ---- Libraries without a build ID ---- */

static bool needs_files(const trm_libraries *list)
{
    TRM_FOR_EACH (library, list)
        if (library->version == TRM_LIBRARY_UNKNOWN)
            return true;
    return false;
}

/* Returns a descriptor, or -1. Without the lock, executors only repeat each other's work. The wait is no file
 * call of this process: the holder's are watched, and its end frees the lock. */
static int lock_list(const char *run_store)
{
    char path[PATH_MAX];
    int fd;
    trm_fs_path(path, "%s/" TRM_LIBRARIES_NAME ".lock", run_store);
    {
        TRM_FILE_CALL("open", path);
        fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    }
    if (fd >= 0)
        flock(fd, LOCK_EX);
    return fd;
}

static void unlock_list(int *fd)
{
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
}

/* `known`: the list of the rank's first executor, or NULL. */
static void read_version(trm_library *library, const char *path, const trm_library *known, size_t known_count)
{
    struct stat about;
    uint32_t version;
    if (trm_shared_stat(path, true, &about) != 0)
        return;
    library->stamp = trm_file_stamp_of(&about);
    for (size_t i = 0; known && i < known_count; i++) {
        bool is_same_file =
            strcmp(known[i].path, library->path) == 0 && known[i].stamp.inode == library->stamp.inode;
        if (is_same_file && trm_file_stamps_agree(known[i].stamp, library->stamp)) {
            library->version = known[i].version;
            return;
        }
    }
    if (trm_file_version(&version, path, &about, TRM_LIBRARY_CONTENT_BYTES_MAX) == 0)
        library->version = version;
}

/* Unless the first executor has read the file, it gets a version that no content is likely to have. */
static void recall_version(trm_library *library, uint64_t inode, const trm_library *known, size_t known_count)
{
    library->stamp = (trm_file_stamp){.inode = inode};
    library->version = trm_crc32c(0, &inode, sizeof inode) | 2; /* neither UNKNOWN nor OF_SYSTEM */
    for (size_t i = 0; known && i < known_count; i++)
        if (known[i].stamp.inode == inode && strcmp(known[i].path, library->path) == 0)
            library->version = known[i].version;
}

/* The version is that of the file that was loaded, whatever has its name now. The second look comes after the
 * reading, because only that makes an NFS client see a replacement by another host. */
static void find_version(trm_library *library, const trm_library *known, size_t known_count)
{
    trm_mapping before, after;
    const struct link_map *object = find_loaded(library->path);
    if (!object || !trm_mapping_at(&before, object->l_ld))
        return;
    if (!before.is_removed)
        read_version(library, before.path, known, known_count);
    bool is_mapped = trm_mapping_at(&after, object->l_ld);
    if (!is_mapped || after.is_removed || strcmp(before.path, after.path) != 0)
        recall_version(library, before.inode, known, known_count);
}

/* The first executor keeps the lock, so that the others wait for its list. */
static void read_versions(trm_libraries *list, const char *run_store, int *lock)
{
    trm_library *known;
    size_t known_count;
    *lock = lock_list(run_store);
    trm_library_list_read_loaded(&known, &known_count, trm_fs_posix(), run_store, &(trm_err){0});
    if (known)
        unlock_list(lock);
    TRM_FOR_EACH (library, list) {
        if (library->version == TRM_LIBRARY_UNKNOWN)
            find_version(library, known, known_count);
    }
    free(known);
}

/* ---- Libraries that Trireme has loaded first ---- */

/* The loader checks the versions of these itself, and a process can have only one of each. */
static bool is_runtime(const char *name)
{
    static const char *const starts[] = {"ld-",         "libc.",     "libm.",      "libdl.",     "librt.",
                                         "libpthread.", "libgcc_s.", "libstdc++.", "libtrireme", "libmpi"};
    for (size_t i = 0; i < sizeof starts / sizeof starts[0]; i++)
        if (strncmp(name, starts[i], strlen(starts[i])) == 0)
            return true;
    return false;
}

/* Finds the file that a plain program would load. False: that is left to the system's directories. */
static bool find_own_file(char path[PATH_MAX], void *handle, const char *name)
{
    Dl_serinfo size;
    struct stat about;
    Dl_serinfo *search = dlinfo(handle, RTLD_DI_SERINFOSIZE, &size) == 0 ? malloc(size.dls_size) : NULL;
    if (!search)
        return false;
    *search = size;
    const Dl_serpath *directory = search->dls_serpath;
    unsigned left = dlinfo(handle, RTLD_DI_SERINFO, search) == 0 ? search->dls_cnt : 0;
    for (; left; left--, directory++) {
        snprintf(path, PATH_MAX, "%s/%s", directory->dls_name, name);
        if (trm_shared_stat(path, true, &about) == 0)
            break;
    }
    free(search);
    return left && !is_of_system(path);
}

static bool files_differ(const char *path, const char *other)
{
    struct stat one, two;
    uint32_t version, others;
    if (trm_shared_stat(path, true, &one) != 0 || trm_shared_stat(other, true, &two) != 0)
        return false;
    if (one.st_size != two.st_size)
        return true;
    if (one.st_dev == two.st_dev && one.st_ino == two.st_ino)
        return false;
    return trm_file_version(&version, path, &one, UINT64_MAX) == 0 &&
           trm_file_version(&others, other, &two, UINT64_MAX) == 0 && version != others;
}

trm_status trm_kernel_libraries_check(void *handle, trm_err *err)
{
    survey of_trireme = {0};
    struct link_map *kernel = NULL;
    char own[PATH_MAX];
    dlinfo(handle, RTLD_DI_LINKMAP, &kernel);
    for (const ElfW(Dyn) *entry = kernel->l_ld; entry->d_tag != DT_NULL; entry++) {
        const char *name = entry->d_tag == DT_NEEDED ? name_in(kernel, entry) : NULL;
        if (!name || is_runtime(name))
            continue;
        if (!of_trireme.count)
            add_tree(&of_trireme, find_loaded(NULL));
        const struct link_map *used = find_loaded(name);
        if (!has(&of_trireme, used) || !find_own_file(own, handle, name) || !files_differ(own, used->l_name))
            continue;
        const char *preloaded =
            getenv("LD_PRELOAD"); /* only now: stored results depend on what is read here */
        if (!preloaded || !strstr(preloaded, used->l_name))
            return trm_err_set(err, TRM_EJOB,
                               "it links '%.300s', but would get '%.300s', which Trireme has loaded under "
                               "that name: put the one that you want into LD_PRELOAD",
                               own, used->l_name);
    }
    return TRM_OK;
}

void trm_kernel_libraries_list(trm_libraries *out, void *handle, const char *run_store)
{
    survey self = {.list = out};
    int lock = -1;
    if (handle)
        add_those_of_kernel(&self, handle);
    else
        add_those_of_program(&self);
    unsigned first = self.first_listed - (handle != NULL); /* Linux guards a program's file */
    for (unsigned i = first; i < self.count; i++)
        if (!is_of_system(self.object[i]->l_name))
            trm_loaded_code_note(self.object[i]);
    dl_iterate_phdr(describe, &self);
    if (needs_files(out))
        read_versions(out, run_store, &lock);
    trm_err why = {.text = "no memory"};
    trm_status status = TRM_ENOMEM;
    if (!out->failed)
        status = trm_claim_once(trm_fs_posix(), run_store, TRM_LIBRARIES_NAME, out->at,
                                out->count * sizeof *out->at, &why);
    unlock_list(&lock);
    if (status != TRM_OK)
        trm_warn("cannot write '%s/" TRM_LIBRARIES_NAME "', so a changed library may go unnoticed: %s",
                 run_store, why.text);
}
