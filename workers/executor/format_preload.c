#include "config.h"

#include "workers/executor/format_preload.h"

#include "jobs/plan/module_files.h"
#include "runtime/host/environment.h"
#include "runtime/os/child.h"
#include "runtime/os/process_memory.h"
#include "runtime/os/shared_files.h"
#include "workers/task/loading/kernel_loader.h"
#include "runtime/base/own_calls.h"

#include <dirent.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <link.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define INPUTS_MAX 4u   /* arguments that are examined */
#define ENTRIES_MAX 32u /* of directories, per argument */
#define HEAD_BYTES 32u

static const trm_signature *unloaded[INPUTS_MAX]; /* the prediction; NULL after the last */

/* ---- The probe, which may hang or crash ---- */

/* Opens only a file with a format's suffix. Its bytes decide, because .nc stands for two formats. */
static const trm_signature *format_of_file(const char *path)
{
    char head[HEAD_BYTES];
    struct stat about;
    if (!trm_signature_of_name(path, strlen(path)) || trm_shared_stat(path, true, &about) != 0 ||
        !S_ISREG(about.st_mode))
        return NULL;
    int fd = open(path, O_RDONLY);
    if (fd < 0)
        return NULL;
    ssize_t len = read(fd, head, sizeof head);
    close(fd);
    return len > 0 ? trm_signature_find(head, (size_t)len) : NULL;
}

/* `prefix` is "" or ends with a slash. */
/* NOLINTNEXTLINE(misc-no-recursion): each level uses up an entry */
static const trm_signature *format_below(const char *prefix, const char *pattern, unsigned *entries_left)
{
    const trm_signature *found = NULL;
    DIR *dir = opendir(prefix[0] ? prefix : ".");
    if (!dir)
        return NULL;
    for (const struct dirent *entry; !found && *entries_left && (entry = readdir(dir));) {
        char path[PATH_MAX + 1];
        --*entries_left;
        if (entry->d_name[0] == '.' || snprintf(path, PATH_MAX, "%s%s", prefix, entry->d_name) >= PATH_MAX)
            continue;
        if (fnmatch(pattern, path, FNM_PATHNAME | FNM_LEADING_DIR) == 0)
            found = format_of_file(path);
        if (!found && entry->d_type != DT_REG)
            found = format_below(strcat(path, "/"), pattern, entries_left);
    }
    closedir(dir);
    return found;
}

static const trm_signature *format_of_input(const char *input)
{
    char prefix[PATH_MAX];
    unsigned entries_left = ENTRIES_MAX;
    const trm_signature *found = format_of_file(input);
    if (found)
        return found;
    int len = (int)strcspn(input, "*?[");
    if (!input[len]) {
        snprintf(prefix, sizeof prefix, "%s/", input);
        return format_below(prefix, "*", &entries_left);
    }
    while (len && input[len - 1] != '/')
        len--;
    snprintf(prefix, sizeof prefix, "%.*s", len, input);
    return format_below(prefix, input, &entries_left);
}

static bool kernel_needs_no_library(const char *path)
{
    struct link_map *object;
    char shadowed[TRM_SHADOWED_TEXT_BYTES];
    if (!trm_child_isolate())
        return false;
    dlopen("libm.so.6", RTLD_LAZY); /* part of the C library, of which there is only one */
    void *handle = trm_kernel_loader_open(shadowed, path);
    if (!handle || trm_kernel_loader_has_unique_names()) /* it contains a library: -static-libstdc++ */
        return false;
    return dlinfo(handle, RTLD_DI_LINKMAP, &object) == 0 && !object->l_next;
}

/* Writes pointers to signatures, which are static, and so valid in the parent. */
static int probe(int fd, const void *context)
{
    const trm_spec *spec = context;
    const trm_signature *formats[INPUTS_MAX] = {0};
    unsigned count = 0;
    for (unsigned i = 0; i < spec->inputs_count && i < INPUTS_MAX; i++) {
        const char *equals = strchr(spec->inputs[i], '=');
        const trm_signature *found = format_of_input(spec->inputs[i]);
        if (!found && equals && equals[1])
            found = format_of_input(equals + 1);
        if (found)
            formats[count++] = found;
    }
    if (!count || !kernel_needs_no_library(spec->kernel_path))
        return 0;
    return write(fd, formats, sizeof formats) < 0;
}

/* ---- Loading ---- */

static void load(void)
{
    static const char allocator[] = "JE_ARROW_MALLOC_CONF";
    char module[TRM_MODULE_PATH_BYTES];
    bool is_ours = unloaded[0] && !getenv(allocator);
    if (is_ours)
        setenv(allocator, "background_thread:false", false); /* no fork would inherit that thread */
    for (unsigned i = 0; i < INPUTS_MAX && unloaded[i]; i++)
        if (trm_module_find(module, &(trm_recognised){.signature = unloaded[i]}, "", NULL) == TRM_OK)
            dlopen(module, RTLD_LAZY | RTLD_LOCAL);
    if (is_ours)
        unsetenv(allocator);
    unloaded[0] = NULL;
}

void trm_format_preload_in_executor(void)
{
    trm_own_calls_pause(true);
    load();
    trm_own_calls_pause(false);
}

/* The libraries start with the executors' variables. The supervisor goes on with a copy of its own, because
 * setenv may free the original. */
void trm_format_preload(void)
{
    static char **own;
    size_t count = 0;
    while (environ[count])
        count++;
    own = calloc(count + 1, sizeof *own);
    if (!own)
        return;
    memcpy(own, environ, count * sizeof *own);
    trm_environment_enter();
    load();
    environ = own;
}

bool trm_format_predict(const trm_spec *spec)
{
    const trm_signature *formats[INPUTS_MAX];
    uint64_t left_ms = TRM_PRELOAD_PROBE_MS;
    trm_child child;
    if (!spec->kernel_path || !spec->inputs_count || spec->queue.dir)
        return false;
    if (spec->records.path || spec->records.file || spec->own_formats_count)
        return false;
    /* A library may abort if it gets no memory, which must not end the supervisor. */
    if (trm_process_limit(RLIMIT_AS) != UINT64_MAX || trm_process_limit(RLIMIT_DATA) != UINT64_MAX)
        return false;
    if (!trm_child_start(&child, probe, spec))
        return false;
    bool has_answer = trm_child_read(&child, formats, sizeof formats, &left_ms) == (ssize_t)sizeof formats;
    trm_child_end(&child, 0);
    if (has_answer)
        memcpy(unloaded, formats, sizeof unloaded);
    return has_answer;
}
