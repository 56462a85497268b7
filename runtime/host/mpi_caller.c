#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/mpi_caller.h"

#include "runtime/host/allocation.h"
#include "runtime/host/machine.h"
#include "runtime/host/variables.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ANCESTORS_MAX 32u

typedef struct process {
    int pid, parent;
    char name[16];
} process;

static FILE *open_of(int pid, const char *file)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/%s", pid, file);
    return fopen(path, "re");
}

static bool read_process(process *self, int pid)
{
    char line[256];
    FILE *file = open_of(pid, "status");
    *self = (process){.pid = pid};
    if (!file)
        return false;
    while (fgets(line, sizeof line, file)) {
        const char *value = line + strcspn(line, "\t");
        if (strncmp(line, "Name:\t", 6) == 0)
            snprintf(self->name, sizeof self->name, "%.15s", value + 1);
        else if (strncmp(line, "PPid:", 5) == 0)
            self->parent = (int)strtol(value, NULL, 10);
    }
    fclose(file);
    return true;
}

static bool is_rank_number(const char *variable)
{
    return trm_variable_is(variable, "PMIX_RANK") || trm_variable_is(variable, "PMI_RANK");
}

static bool began_as_rank(const process *self)
{
    char *variable = NULL;
    size_t bytes = 0;
    bool found = false;
    FILE *file = open_of(self->pid, "environ");
    if (!file)
        return false;
    while (!found && getdelim(&variable, &bytes, 0, file) > 0)
        found = is_rank_number(variable);
    free(variable);
    fclose(file);
    return found;
}

/* Below one that a rank has started, there are new ranks. */
static bool is_launcher(const process *self)
{
    static const char *const names[] = {"mpirun", "mpiexec", "orte", "prte", "hydra", "pmi_proxy", "flux"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (strncmp(self->name, names[i], strlen(names[i])) == 0)
            return true;
    return false;
}

/* Trireme may be linked statically. */
static bool runs_this_program(const process *self)
{
    char path[64];
    struct stat its, own;
    snprintf(path, sizeof path, "/proc/%d/exe", self->pid);
    if (stat(path, &its) || stat("/proc/self/exe", &own))
        return false;
    return its.st_dev == own.st_dev && its.st_ino == own.st_ino;
}

/* A wrapper may load the library too. But MPI_Init maps shared memory, or loads Open MPI's messaging layer.
 */
static bool has_started_mpi(const process *self)
{
    char line[4352];
    bool has_library = false, is_active = false, is_own = false;
    FILE *file = open_of(self->pid, "maps");
    if (!file)
        return false;
    while (fgets(line, sizeof line, file)) {
        has_library |= strstr(line, "/libmpi") != NULL;
        is_active |= strstr(line, " rw-s ") || strstr(line, "/mca_pml_");
        is_own |= strstr(line, "/libtrireme.") != NULL; /* a rank under hydra executes itself again */
    }
    fclose(file);
    return has_library && is_active && !is_own && !runs_this_program(self);
}

static bool finds_caller_from(int pid)
{
    process at;
    for (unsigned i = 0; i < ANCESTORS_MAX && read_process(&at, pid); i++, pid = at.parent) {
        if (is_launcher(&at) || !began_as_rank(&at))
            return false;
        if (has_started_mpi(&at))
            return true;
    }
    return false;
}

/* Open MPI 4 gives a program without mpirun the variables of a rank in MPI_Init. */
static bool is_below_singleton(void)
{
    const char *start = getenv("OMPI_MCA_ess");
    return start && strcmp(start, "singleton") == 0 && !getenv("OMPI_COMM_WORLD_RANK");
}

/* A command in the background has lost its parent, but is still in the rank's process group. */
void trm_mpi_caller_forget(void)
{
    if (!getenv("PMIX_RANK") && !getenv("PMI_RANK"))
        return;
    if (!is_below_singleton() && !finds_caller_from(getppid()) && !finds_caller_from(getpgrp()))
        return;
    trm_machine_forget(trm_variable_is_of_rank);
    trm_slurm_cover_all_hosts();
}
