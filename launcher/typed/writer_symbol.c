/* See writer_symbol.h. */
#include "launcher/typed/writer_symbol.h"

#include <dlfcn.h>

const void *trm_writer_symbol(trm_writer_module module, const char *name, trm_err *err)
{
    char path[TRM_MODULE_PATH_BYTES];
    if (trm_writer_module_find(path, module, err) != TRM_OK)
        return NULL;
    void *handle = dlopen(path, RTLD_LAZY | RTLD_LOCAL);
    const void *symbol = handle ? dlsym(handle, name) : NULL;
    if (!symbol)
        trm_err_set(err, TRM_ELAUNCH,
                    "the module that writes the output does not load (%s): make its libraries available, and "
                    "run the same command",
                    dlerror());
    return symbol;
}
