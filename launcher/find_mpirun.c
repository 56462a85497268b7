#include "config.h" /* system extensions, before any header of the system */

#include "launcher/find_mpirun.h"

#include "runtime/os/ask.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ANSWER_BYTES 2048u

/* ---- Locating programs ------------------------------------------------------------------------- */

static bool is_program(const char *path)
{
    struct stat found;
    return stat(path, &found) == 0 && S_ISREG(found.st_mode) && access(path, X_OK) == 0;
}

bool trm_on_path(const char *name, char out[PATH_MAX])
{
    const char *path = getenv("PATH");
    if (strchr(name, '/')) {
        snprintf(out, PATH_MAX, "%s", name);
        return is_program(out);
    }
    for (const char *at = path ? path : "/usr/bin:/bin"; at;) {
        size_t len = strcspn(at, ":");
        int wrote = snprintf(out, PATH_MAX, "%.*s/%s", (int)len, at, name);
        if (len && wrote < PATH_MAX && is_program(out))
            return true;
        at = at[len] ? at + len + 1 : NULL;
    }
    return false;
}

/* An MPI installed under its own prefix has mpirun in the bin/ next to the lib/ that its library was loaded
 * from, so it need not be on the PATH. */
static bool beside_library(const char *name, char out[PATH_MAX])
{
    Dl_info info;
    void *symbol = dlsym(RTLD_DEFAULT, "MPI_Get_library_version");
    const char *slash =
        symbol && dladdr(symbol, &info) && info.dli_fname ? strrchr(info.dli_fname, '/') : NULL;
    return slash &&
           snprintf(out, PATH_MAX, "%.*s/../bin/%s", (int)(slash - info.dli_fname), info.dli_fname, name) <
               PATH_MAX &&
           is_program(out);
}

static bool is_script(const char *path)
{
    char begin[2] = "";
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool script = fd >= 0 && read(fd, begin, 2) == 2 && begin[0] == '#' && begin[1] == '!';
    if (fd >= 0)
        close(fd);
    return script;
}

/* ---- Querying versions --------------------------------------------------------------------------- */

/* Returns false if the program printed nothing. */
static bool ask(char *path, trm_mpi_version *out)
{
    char text[ANSWER_BYTES];
    char *const args[] = {path, (char[]){"--version"}, NULL};
    trm_ask(args, TRM_MPIRUN_ASK_MS, text, sizeof text);
    trm_mpi_version_read(text, out);
    return text[0] != 0;
}

/* ---- The choice ------------------------------------------------------------------------------------ */

typedef enum fitness { FITS, MAY_FIT, FITS_NOT } fitness;

static fitness look(char *path, const trm_mpi_version *own, trm_mpi_version *found)
{
    if (!ask(path, found))
        *found = *own;
    if (own->family == TRM_MPI_UNKNOWN || (found->family == own->family && found->by_prrte == own->by_prrte))
        return FITS;
    return found->family == TRM_MPI_UNKNOWN ? MAY_FIT : FITS_NOT;
}

static trm_status take_given(const char *given, const trm_mpi_version *own, char *path,
                             trm_mpi_family *family, trm_err *err)
{
    trm_mpi_version found = *own;
    if (!trm_on_path(given, path))
        return trm_err_set(err, TRM_ELAUNCH, "--mpirun %s: there is no such program, or it is not executable",
                           given);
    if (!is_script(path) && look(path, own, &found) == FITS_NOT)
        return trm_err_set(
            err, TRM_ELAUNCH,
            "--mpirun %s belongs to %s, but this program was built with %s and needs its mpirun", given,
            found.name, own->name);
    *family = found.family;
    return TRM_OK;
}

/* Prefer hydra if it is installed: the mpirun beside it may be a script that does not forward signals. */
static const char *const names[][5] = {
    [TRM_MPI_UNKNOWN] = {"mpirun", "mpiexec"},
    [TRM_MPI_OPEN] = {"mpirun", "mpiexec", "mpirun.openmpi"},
    [TRM_MPI_MPICH] = {"mpiexec.hydra", "mpirun", "mpiexec", "mpirun.mpich"},
};

trm_status trm_find_mpirun(const char *given, char path[PATH_MAX], trm_mpi_family *family, trm_err *err)
{
    trm_mpi_version own, found, other = {.name = ""};
    char other_path[PATH_MAX] = "", maybe[PATH_MAX] = "";
    trm_mpi_version_of_library(&own);
    if (given)
        return take_given(given, &own, path, family, err);
    for (unsigned beside = 0; beside < 2; beside++) {
        for (const char *const *name = names[own.family]; *name; name++) {
            if (!(beside ? beside_library(*name, path) : trm_on_path(*name, path)))
                continue;
            fitness fits = look(path, &own, &found);
            *family = found.family;
            if (fits == FITS)
                return TRM_OK;
            if (fits == MAY_FIT && !maybe[0])
                memcpy(maybe, path, PATH_MAX);
            if (fits == FITS_NOT && !other_path[0]) {
                memcpy(other_path, path, PATH_MAX);
                other = found;
            }
        }
    }
    *family = TRM_MPI_UNKNOWN;
    memcpy(path, maybe, PATH_MAX);
    if (maybe[0])
        return TRM_OK;
    if (other_path[0])
        return trm_err_set(err, TRM_ELAUNCH,
                           "%s belongs to %s, but this program was built with %s: load the module of that "
                           "MPI, or name its mpirun with --mpirun",
                           other_path, other.name, own.name);
    return trm_err_set(err, TRM_ELAUNCH,
                       "no mpirun on the PATH: this program was built with %s; load its module (Debian: "
                       "install %s), or name its mpirun with --mpirun",
                       own.name, own.family == TRM_MPI_MPICH ? "mpich" : "openmpi-bin");
}
