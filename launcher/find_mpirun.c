#include "config.h" /* system extensions, before any header of the system */

#include "launcher/find_mpirun.h"

#include "jobs/commands/path_search.h"
#include "runtime/mpi/mpi_version.h"
#include "runtime/host/allocation.h"
#include "runtime/host/ask.h"
#include "runtime/os/fs.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ANSWER_BYTES 2048u

/* ---- Locating programs ------------------------------------------------------------------------- */

/* An empty entry of PATH does not count. */
static bool is_program(const char *path)
{
    return strchr(path, '/') && trm_path_is_program(path);
}

bool trm_on_path(const char *name, char out[PATH_MAX])
{
    const char *path = getenv("PATH");
    if (strchr(name, '/')) {
        snprintf(out, PATH_MAX, "%s", name);
        return is_program(out);
    }
    return trm_path_search(out, path ? path : "/usr/bin:/bin", name, is_program);
}

/* An MPI installed under its own prefix has mpirun in the bin/ next to the lib/ that its library was loaded
 * from, so it need not be on the PATH. */
static bool beside_library(const char *name, char out[PATH_MAX])
{
    Dl_info info;
    void *symbol = dlsym(RTLD_DEFAULT, "MPI_Get_library_version");
    const char *slash =
        symbol && dladdr(symbol, &info) && info.dli_fname ? strrchr(info.dli_fname, '/') : NULL;
    return slash && is_program(trm_fs_path(out, "%.*s/../bin/%s", (int)(slash - info.dli_fname),
                                           info.dli_fname, name));
}

bool trm_is_script(const char *path)
{
    char begin[2] = "";
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool script = fd >= 0 && read(fd, begin, 2) == 2 && begin[0] == '#' && begin[1] == '!';
    if (fd >= 0)
        close(fd);
    return script;
}

/* ---- Querying versions --------------------------------------------------------------------------- */

typedef enum fitness { FITS, MAY_FIT, FITS_NOT } fitness;

typedef struct candidate {
    char path[PATH_MAX]; /* "": none */
    trm_mpi_version mpi;
    trm_launcher_kind kind;
} candidate;

static trm_launcher_kind kind_of(trm_mpi_family family)
{
    return family == TRM_MPI_OPEN    ? TRM_LAUNCHER_OPEN
           : family == TRM_MPI_MPICH ? TRM_LAUNCHER_HYDRA
                                     : TRM_LAUNCHER_UNKNOWN;
}

/* Only Open MPI up to 4 has this program, and asking it would take as long as a tiny job. */
static bool is_orterun(const char *path)
{
    char real[PATH_MAX];
    return realpath(path, real) && strcmp(strrchr(real, '/'), "/orterun") == 0 && !trm_is_script(real);
}

/* PALS prints "mpiexec version 1.8.0 revision …". It starts MPICH's ranks, and Open MPI's only through PMIx.
 */
static fitness look(candidate *self, const trm_mpi_version *own)
{
    static const char of_pals[] = "mpiexec version ";
    char text[ANSWER_BYTES] = "";
    char *const args[] = {self->path, (char[]){"--version"}, NULL};
    if (own->family != TRM_MPI_OPEN || own->by_prrte || !is_orterun(self->path))
        trm_ask(args, TRM_MPIRUN_ASK_MS, text, sizeof text);
    trm_mpi_version_read(text, &self->mpi);
    if (!text[0])
        self->mpi = *own;
    self->kind = kind_of(self->mpi.family);
    if (self->kind == TRM_LAUNCHER_UNKNOWN && strncmp(text, of_pals, sizeof of_pals - 1) == 0) {
        self->kind = TRM_LAUNCHER_PALS;
        return own->family == TRM_MPI_OPEN ? MAY_FIT : FITS;
    }
    if (own->family == TRM_MPI_UNKNOWN ||
        (self->mpi.family == own->family && self->mpi.by_prrte == own->by_prrte))
        return FITS;
    return self->mpi.family == TRM_MPI_UNKNOWN ? MAY_FIT : FITS_NOT;
}

/* ---- The choice ------------------------------------------------------------------------------------ */

static trm_status take_given(candidate *out, const char *given, const trm_mpi_version *own, trm_err *err)
{
    const char *slash = strrchr(given, '/');
    if (!trm_on_path(given, out->path))
        return trm_err_set(err, TRM_ELAUNCH, "--mpirun %s: there is no such program, or it is not executable",
                           given);
    out->kind = strcmp(slash ? slash + 1 : given, "srun") == 0 ? TRM_LAUNCHER_SRUN : kind_of(own->family);
    if (out->kind != TRM_LAUNCHER_SRUN && !trm_is_script(out->path) && look(out, own) == FITS_NOT)
        return trm_err_set(
            err, TRM_ELAUNCH,
            "--mpirun %s belongs to %s, but this program was built with %s and needs its mpirun", given,
            out->mpi.name, own->name);
    return TRM_OK;
}

/* Outside an allocation srun would wait in the queue. */
static bool find_srun(candidate *out)
{
    out->kind = TRM_LAUNCHER_SRUN;
    return trm_allocation_system() == TRM_BATCH_SLURM && trm_on_path("srun", out->path);
}

/* Prefer hydra if it is installed: the mpirun beside it may be a script that does not forward signals. */
static const char *const names[][5] = {
    [TRM_MPI_UNKNOWN] = {"mpirun", "mpiexec"},
    [TRM_MPI_OPEN] = {"mpirun", "mpiexec", "mpirun.openmpi"},
    [TRM_MPI_MPICH] = {"mpiexec.hydra", "mpirun", "mpiexec", "mpirun.mpich"},
};

/* Keeps the first candidate of each fitness, and stops at one that fits. */
static void search(candidate first[FITS_NOT + 1], const trm_mpi_version *own)
{
    candidate next;
    for (unsigned beside = 0; beside < 2; beside++)
        for (const char *const *name = names[own->family]; *name && !first[FITS].path[0]; name++) {
            if (!(beside ? beside_library(*name, next.path) : trm_on_path(*name, next.path)))
                continue;
            fitness fits = look(&next, own);
            if (!first[fits].path[0])
                first[fits] = next;
        }
}

/* Cray MPICH comes without hydra: one on the PATH belongs to another MPICH. */
static bool find_of_cray(candidate *out, const trm_mpi_version *own)
{
    return (trm_on_path("mpiexec", out->path) && look(out, own) == FITS && out->kind == TRM_LAUNCHER_PALS) ||
           find_srun(out);
}

static trm_status find(candidate *out, const trm_mpi_version *own, trm_err *err)
{
    candidate first[FITS_NOT + 1] = {{.path = ""}};
    if (own->is_cray && find_of_cray(out, own))
        return TRM_OK;
    search(first, own);
    *out = first[first[FITS].path[0] ? FITS : MAY_FIT];
    if (out->path[0] || find_srun(out))
        return TRM_OK;
    if (first[FITS_NOT].path[0])
        return trm_err_set(err, TRM_ELAUNCH,
                           "%s belongs to %s, but this program was built with %s: load the module of that "
                           "MPI, or name its mpirun with --mpirun",
                           first[FITS_NOT].path, first[FITS_NOT].mpi.name, own->name);
    if (trm_on_path("srun", out->path))
        return trm_err_set(
            err, TRM_ELAUNCH,
            "no mpirun of %s on the PATH, and srun needs an allocation: use `trireme sbatch` or "
            "salloc, or name an mpirun with --mpirun",
            own->name);
    return trm_err_set(err, TRM_ELAUNCH,
                       "no mpirun on the PATH: this program was built with %s; load its module (Debian: "
                       "install %s), or name its mpirun with --mpirun",
                       own->name, own->family == TRM_MPI_MPICH ? "mpich" : "openmpi-bin");
}

trm_status trm_find_mpirun(const char *given, char path[PATH_MAX], trm_launcher_kind *kind, trm_err *err)
{
    trm_mpi_version own;
    candidate found = {.path = ""};
    trm_mpi_version_of_library(&own);
    trm_status status = given ? take_given(&found, given, &own, err) : find(&found, &own, err);
    if (status != TRM_OK)
        return status;
    memcpy(path, found.path, PATH_MAX);
    *kind = found.kind;
    return TRM_OK;
}
