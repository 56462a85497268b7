/* See format_loader.h. */
#include "config.h"

#include "workers/input/typed/format_loader.h"

#include "jobs/plan/module_files.h"
#include "runtime/base/own_calls.h"

#include <dlfcn.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#define MODULES_MAX (TRM_OWN_FORMATS_MAX + 8u)

static struct {
    char *name; /* of a bundled module, or the path of a user's */
    const trm_file_format *format;
} loaded[MODULES_MAX];
static unsigned loaded_count;

#ifdef LM_ID_NEWLM
/* Keys of thread-specific data for each C library. All have PTHREAD_KEYS_MAX together. */
#define NAMESPACE_KEYS 128u
#define IDLE_STACK_BYTES (256u << 10) /* the default would count against --memory */

static void *do_nothing(void *nothing)
{
    return nothing;
}

/* Our malloc takes no locks until our own C library has started a thread. But the dynamic loader also calls
 * it from the threads of another, such as that of Arrow's jemalloc. */
static bool make_malloc_lock(void)
{
    pthread_attr_t small;
    pthread_t thread;
    sigset_t all, before;
    if (pthread_attr_init(&small))
        return false;
    pthread_attr_setstacksize(&small, IDLE_STACK_BYTES);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int error = pthread_create(&thread, &small, do_nothing, NULL);
    if (error) /* a program's thread-local variables may not fit */
        error = pthread_create(&thread, NULL, do_nothing, NULL);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&small);
    return !error && pthread_join(thread, NULL) == 0;
}

/* Each C library hands out keys of thread-specific data from 0, but all keep the values in the same array,
 * where OpenSSL would find HDF5's. So a new one first uses up the keys of those before it. */
static bool create_namespace(Lmid_t *id)
{
    void *threads = dlmopen(LM_ID_NEWLM, "libpthread.so.0", RTLD_LAZY);
    if (!threads)
        return false;
    int (*create_key)(pthread_key_t *, void (*)(void *)) = dlsym(threads, "pthread_key_create");
    bool made = create_key && dlinfo(threads, RTLD_DI_LMID, id) == 0;
    for (pthread_key_t key = 0; made && key < (pthread_key_t)*id * NAMESPACE_KEYS;)
        made = create_key(&key, NULL) == 0;
    if (!made)
        dlclose(threads);
    return made;
}

/* The namespace's C library keeps the array of variables that it starts with, which our setenv may free. So
 * it gets a copy for good. */
static void *open_apart(const char *path)
{
    static char **copy;
    char **own = environ;
    size_t count = 0;
    if (!make_malloc_lock())
        return NULL;
    while (own && own[count])
        count++;
    if (!copy && (copy = calloc(count + 1, sizeof *copy)) && count)
        memcpy(copy, own, count * sizeof *copy);
    environ = copy;
    Lmid_t id;
    void *handle = create_namespace(&id) ? dlmopen(id, path, RTLD_LAZY) : NULL;
    environ = own;
    return handle;
}
#else
static void *open_apart(const char *path)
{
    return NULL;
}
#endif

/* A kernel or another library may have brought in a libstdc++ that is too old for the module's libraries.
 * In a namespace of its own, the module gets those that it was linked with. */
void *trm_module_open(const char *path, trm_err *err)
{
    trm_own_calls_pause(true);
    void *handle = dlopen(path, RTLD_LAZY | RTLD_LOCAL);
    if (!handle) {
        trm_err_set(err, TRM_EINPUT, "%s", dlerror());
        handle = open_apart(path);
    }
    trm_own_calls_pause(false);
    return handle;
}

static trm_status check_format(const trm_file_format *format, const char *path, trm_err *err)
{
    if (format && (format->abi != TRM_ABI || format->bytes != sizeof *format))
        return trm_err_set(err, TRM_ETEXT,
                           "the module '%s' was compiled for another release: compile it again", path);
    if (!format || !format->open || !format->choose || !format->read || !format->close)
        return trm_err_set(err, TRM_ETEXT,
                           "'%s' is no format module: declare its four functions with TRM_FILE_FORMAT", path);
    return TRM_OK;
}

static trm_status check_unchanged(const trm_format_context *context, trm_err *err)
{
    uint32_t crc = 0;
    trm_status status = trm_modules_checksum(&crc, context->spec, err);
    if (status == TRM_OK && crc != context->plan->formats_crc)
        return trm_err_set(err, TRM_EINPUT,
                           "a format module has changed since the job began: restore it, or start again with "
                           "--overwrite");
    return status;
}

trm_status trm_format_load(const trm_file_format **out, const trm_recognised *format,
                           const trm_format_context *context, const char *path, trm_err *err)
{
    char module[TRM_MODULE_PATH_BYTES];
    const char *name = format->own ? format->own->module : format->signature->module;
    for (unsigned i = 0; name && !format->condition && i < loaded_count; i++) {
        if (strcmp(loaded[i].name, name) == 0) {
            *out = loaded[i].format;
            return TRM_OK;
        }
    }
    trm_status status = trm_module_find(module, format, path, err);
    if (status != TRM_OK)
        return status;
    trm_err why = {0};
    void *handle = trm_module_open(module, &why);
    if (!handle)
        return trm_err_set(
            err, TRM_EINPUT,
            "input '%s' is %s, whose module does not load (%s): make its libraries available on "
            "every host, or raise --memory if it is small",
            path, trm_recognised_name(format), why.text);
    const trm_file_format *found = dlsym(handle, "trm_module_format");
    status = check_format(found, module, err);
    if (status == TRM_OK)
        status = check_unchanged(context, err);
    if (status != TRM_OK) {
        dlclose(handle);
        return status;
    }
    if (name && loaded_count < MODULES_MAX && (loaded[loaded_count].name = strdup(name)))
        loaded[loaded_count++].format = found;
    *out = found;
    return TRM_OK;
}
