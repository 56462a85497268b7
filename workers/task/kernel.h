/* Loads the user's code. Only executors do this. */
#ifndef TRM_WORKERS_KERNEL_H
#define TRM_WORKERS_KERNEL_H

#include "jobs/model/declared.h"
#include "jobs/model/identity/kernel_identity.h"
#include "jobs/model/metadata.h"
#include "jobs/model/options/params.h"

#include <dlfcn.h>

typedef struct trm_kernel {
    void *handle;         /* NULL for a program's own jobs */
    trm_shaped_job *jobs; /* in metadata order */
    trm_data_sets data;   /* data sets passed between the jobs */
    trm_job *configured;  /* copies of the jobs that the command line or `configure` has changed */
    trm_declared declared;
    trm_params params;     /* as they were given */
    trm_metadata metadata; /* params_hash included */
} trm_kernel;

/* Loads spec->kernel_path, or uses this program's own declarations; checks the jobs and sets their
 * parameters. Returns TRM_EJOB, with a message that names the file, if the file is missing, unreadable or not
 * a shared object, fails to load (with the loader's message), declares no job or an invalid one, or was
 * compiled for a newer Trireme. Returns TRM_EUSAGE for a bad -p. The loader runs the object's
 * constructors, which are user code. Names resolve as in a plain program (loading/kernel_loader.h). */
trm_status trm_kernel_open(trm_kernel *self, const trm_spec *spec, trm_err *err);
/* Like trm_kernel_open, for executors, which may start at any time during the job and must all run the same
 * code. The first one saves a copy of the kernel in the rank's private directory `dir`.
 *
 * Executors load the user's file as long as it matches the copy, because its libraries may be beside it
 * ($ORIGIN), messages and debuggers show its name, and `dir` may be mounted noexec. If the file is rebuilt or
 * removed, they load the copy. If no copy could be saved (a full disk), they load the user's file unchecked.
 * metadata.kernel_crc identifies the loaded code. */
trm_status trm_kernel_open_kept(trm_kernel *self, const trm_spec *spec, const char *dir, trm_err *err);
/* Like trm_kernel_open, but sets no parameters; for displaying a kernel's description. */
trm_status trm_kernel_describe(trm_kernel *self, const trm_spec *spec, trm_err *err);
bool trm_kernel_has_load(const trm_kernel *self);
/* Calls each `load` of the jobs once. TRM_EJOB: one has returned an error. */
trm_status trm_kernel_load(const trm_kernel *self, trm_err *err);
void trm_kernel_close(trm_kernel *self);

/* Whether the kernel comes with Trireme. */
static inline bool trm_kernel_is_bundled(const trm_kernel *self)
{
    return self->handle && dlsym(self->handle, TRM_BUNDLED_SYMBOL);
}

#endif
