/* trm_private_array_streamer of jobs/trireme_private.h. */
#include "workers/task/outputs/array_part.h"

#include "jobs/output/writer_files.h"
#include "jobs/trireme_private.h"
#include "workers/input/typed/format_loader.h"

#include <dlfcn.h>

const trm_array_streamer *trm_private_array_streamer(trm_task *task, bool is_netcdf)
{
    trm_attempt *attempt = trm_attempt_of(task);
    char path[TRM_MODULE_PATH_BYTES];
    trm_err why = {.text = "it is of another release"};
    void *handle = NULL;
    if (trm_writer_module_find(path, is_netcdf ? TRM_MODULE_NETCDF : TRM_MODULE_NPY, &why) == TRM_OK)
        handle = trm_module_open(path, &why);
    const trm_array_streamer *streamer = handle ? dlsym(handle, "trm_module_array_streamer") : NULL;
    if (!streamer)
        trm_attempt_escape(
            attempt,
            trm_err_set(
                &attempt->err, TRM_EINPUT,
                "the module that writes the output does not load (%s): install Trireme alike on every host",
                why.text));
    return streamer;
}
