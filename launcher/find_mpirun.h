/* Finds the mpirun that can start this program: one that belongs to the MPI that the program is linked with.
 * A site's module puts its own in front of the PATH, and often it is another MPI's. */
#ifndef TRM_LAUNCHER_FIND_MPIRUN_H
#define TRM_LAUNCHER_FIND_MPIRUN_H

#include "runtime/base/status.h"
#include "runtime/mpi/mpi_version.h"

#include <limits.h>
#include <stdbool.h>

#define TRM_MPIRUN_ASK_MS 5000u /* timeout for --version; no answer counts as a match */

/* `given`: the value of --mpirun, or NULL. A script given there is not run with --version, since it could do
 * anything; it is assumed to call the right mpirun. *family: the MPI whose options to pass; TRM_MPI_UNKNOWN
 * if its version output is not recognised. TRM_ELAUNCH: there is no mpirun, or only another MPI's. */
trm_status trm_find_mpirun(const char *given, char path[PATH_MAX], trm_mpi_family *family, trm_err *err);

/* Whether the program `name` exists, as a path or on the PATH. Writes its path to `out`. */
bool trm_on_path(const char *name, char out[PATH_MAX]);

#endif
