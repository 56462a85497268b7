/* trm_kernel_find of kernels.h. The options need it, and the rest of that header needs the options. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/kernels.h"

#include "jobs/protocol/launched.h"
#include "runtime/os/own_files.h"
#include "runtime/os/shared_files.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

trm_status trm_kernel_find(trm_spec *spec, trm_err *err)
{
    if (spec->own_program)
        return TRM_OK;
    char dir[TRM_OWN_DIR_BYTES], path[2 * PATH_MAX];
    if (strchr(spec->kernel_name, '/')) {
        trm_shared_refresh(trm_fs_posix(), spec->kernel_name);
        if (!realpath(spec->kernel_name, path))
            snprintf(path, sizeof path, "%s", spec->kernel_name); /* the loader reports the error */
    } else {
        trm_own_dir(dir, "kernels", TRM_KERNEL_DIR_VARIABLE);
        if (access(trm_fs_path(path, "%s/%s.so", dir, spec->kernel_name), F_OK) != 0)
            return trm_err_set(err, TRM_EJOB,
                               "no job '%s' in %s (`trireme jobs` lists the installed jobs; a path must "
                               "contain a '/': ./%s)",
                               spec->kernel_name, dir, spec->kernel_name);
    }
    spec->kernel_path = strdup(path);
    return spec->kernel_path ? TRM_OK : trm_err_set(err, TRM_ENOMEM, "no memory for the path of the kernel");
}
