/* Loads the user's code. Only executors do this. */
#ifndef TRM_WORKERS_KERNEL_H
#define TRM_WORKERS_KERNEL_H

#include "jobs/declared.h"
#include "jobs/metadata.h"
#include "jobs/params.h"

typedef struct trm_kernel {
    void *handle;         /* NULL for a program's own jobs */
    trm_shaped_job *jobs; /* as the metadata has them */
    trm_data_sets data;   /* … that they pass to each other */
    trm_job *configured;  /* copies of the jobs that the command line or `configure` has changed */
    trm_declared declared;
    trm_params params;     /* as they were given */
    trm_metadata metadata; /* params_hash included */
} trm_kernel;

/* Loads spec->kernel_path, or takes what this program declares, checks its description and sets its
 * parameters. TRM_EJOB with a sentence that names the file: it is not there, cannot be read, is
 * not a shared object, does not load (the system's words), declares no job, was compiled with another
 * trireme.h, describes something impossible. TRM_EUSAGE for -p. The loader runs the object's constructors,
 * which are user code. */
trm_status trm_kernel_open(trm_kernel *self, const trm_spec *spec, trm_err *err);
/* The same for one of several executors, which start at any time of the job and must all run the same code.
 * The first keeps a copy of the kernel in `dir`, which is the rank's own. Each loads the user's file as long
 * as it is what the copy is: its libraries may lie beside it ($ORIGIN), messages and debuggers name it, and
 * `dir` need not allow that anything in it is run. Once the file has been built again, or is gone, the copy
 * is loaded. Where no copy can be kept (the disk is full), the user's file is loaded
 * whatever it is. metadata.kernel_crc says which code it is. */
trm_status trm_kernel_open_kept(trm_kernel *self, const trm_spec *spec, const char *dir, trm_err *err);
/* As trm_kernel_open, without parameters: to show what a kernel is. */
trm_status trm_kernel_describe(trm_kernel *self, const trm_spec *spec, trm_err *err);
void trm_kernel_close(trm_kernel *self);

#endif
