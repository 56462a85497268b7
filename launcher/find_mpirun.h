/* Finds the launcher that can start this program: an mpirun of the MPI that the program is linked with, or
 * else PALS, or srun in a Slurm allocation. A site's module puts its own mpirun in front of the PATH, and
 * often it is another MPI's. */
#ifndef TRM_LAUNCHER_FIND_MPIRUN_H
#define TRM_LAUNCHER_FIND_MPIRUN_H

#include "launcher/launchers.h"

#include <limits.h>
#include <stdbool.h>

#define TRM_MPIRUN_ASK_MS 5000u /* timeout for --version; no answer counts as a match */

/* `given`: the value of --mpirun, or NULL. A script given there is not run with --version, since it could do
 * anything; it is assumed to call the right mpirun. A program named srun is taken for Slurm's. *kind is
 * TRM_LAUNCHER_UNKNOWN if the version output is not recognised. TRM_ELAUNCH: there is no launcher, or only
 * another MPI's. */
trm_status trm_find_mpirun(const char *given, char path[PATH_MAX], trm_launcher_kind *kind, trm_err *err);

/* Whether the file begins with "#!". */
bool trm_is_script(const char *path);

/* Whether the program `name` exists, as a path or on the PATH. Writes its path to `out`. */
bool trm_on_path(const char *name, char out[PATH_MAX]);

#endif
