/* See fortran_units.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/fortran_units.h"

#include "runtime/os/descriptors.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <link.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#define RUNTIMES_MAX 8u /* each Python wheel may bring its own libgfortran */

/* What gfortran passes for INQUIRE (FILE=file, NUMBER=number, IOSTAT=status). */
#define INQUIRY_VERSION "GFORTRAN_8"
enum { HAS_IOSTAT = 1 << 5, HAS_NUMBER = 1 << 9, HAS_FILE = 1 << 14 };
typedef struct inquiry {
    int32_t flags, unit;
    void *source_and_message[4];
    int32_t *status, *exists, *is_opened, *number;
    void *other_answers[4];
    const char *file;
    size_t file_len;
    void *further_answers[52];
} inquiry;
static_assert(offsetof(inquiry, number) == 64 && offsetof(inquiry, file) == 104, "as libgfortran has them");

typedef struct runtime {
    const char *path;
    void (*flush)(const int32_t *unit); /* NULL: all units from 0 on */
    void (*inquire)(inquiry *about);
} runtime;

static struct {
    unsigned long long loads; /* the loader's count of objects at the last search */
    unsigned count;
    runtime at[RUNTIMES_MAX];
} runtimes;

static int count_loads(struct dl_phdr_info *object, size_t bytes, void *out)
{
    *(unsigned long long *)out = object->dlpi_adds;
    return 1;
}

static int note_runtime(struct dl_phdr_info *object, size_t bytes, void *context)
{
    if (runtimes.count < RUNTIMES_MAX && strstr(object->dlpi_name, "libgfortran"))
        runtimes.at[runtimes.count++] = (runtime){.path = object->dlpi_name};
    return 0;
}

/* The handles stay open, so that no runtime is unloaded while its functions are listed. */
static void find_runtimes(void)
{
    runtimes.count = 0;
    dl_iterate_phdr(note_runtime, NULL);
    for (runtime *one = runtimes.at; one < runtimes.at + runtimes.count; one++) {
        void *handle = dlopen(one->path, RTLD_LAZY | RTLD_NOLOAD);
        if (!handle)
            continue;
        *(void **)&one->flush = dlsym(handle, "_gfortran_flush_i4");
        *(void **)&one->inquire = dlvsym(handle, "_gfortran_st_inquire", INQUIRY_VERSION);
    }
}

/* NEWUNIT counts down from -10. Those numbers cannot just be tried: a write to a string takes one too, and
 * leaves a unit whose flush crashes. So each open file is asked for its unit. */
static bool flush_new_unit(int fd, void *unused)
{
    char path[sizeof "/proc/self/fd/2147483647"];
    if ((fcntl(fd, F_GETFL) & O_ACCMODE) == O_RDONLY)
        return false;
    size_t len = (size_t)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    for (const runtime *one = runtimes.at; one < runtimes.at + runtimes.count; one++) {
        int32_t status = 0, unit = -1;
        if (!one->flush || !one->inquire)
            continue;
        one->inquire(&(inquiry){.flags = HAS_FILE | HAS_NUMBER | HAS_IOSTAT,
                                .status = &status,
                                .number = &unit,
                                .file = path,
                                .file_len = len});
        if (unit < -1)
            one->flush(&unit);
    }
    return false;
}

void trm_fortran_units_flush(void)
{
    unsigned long long loads = 0;
    dl_iterate_phdr(count_loads, &loads);
    if (loads != runtimes.loads)
        find_runtimes();
    runtimes.loads = loads;
    for (const runtime *one = runtimes.at; one < runtimes.at + runtimes.count; one++)
        if (one->flush)
            one->flush(NULL);
    if (runtimes.count)
        trm_descriptors_visit(flush_new_unit, NULL);
}
