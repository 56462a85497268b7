/* See openmp_threads.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/openmp_threads.h"

#include <dlfcn.h>
#include <link.h>
#include <string.h>

#define RUNTIMES_MAX 8u /* each Python wheel may bring its own, such as libgomp-a34b3233.so.1 */
#define PAUSE_SOFT 1

typedef struct runtimes {
    unsigned count;
    const char *path[RUNTIMES_MAX];
} runtimes;

static int note_runtime(struct dl_phdr_info *object, size_t bytes, void *context)
{
    runtimes *found = context;
    if (found->count < RUNTIMES_MAX && strstr(basename(object->dlpi_name), "libgomp"))
        found->path[found->count++] = object->dlpi_name;
    return 0;
}

void trm_openmp_end_threads(void)
{
    runtimes found = {0};
    dl_iterate_phdr(note_runtime, &found);
    for (unsigned i = 0; i < found.count; i++) {
        int (*pause_all)(int kind);
        void *library = dlopen(found.path[i], RTLD_LAZY | RTLD_NOLOAD);
        if (!library)
            continue;
        *(void **)&pause_all = dlsym(library, "omp_pause_resource_all");
        if (pause_all)
            pause_all(PAUSE_SOFT);
        dlclose(library);
    }
}
