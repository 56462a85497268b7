/* See process_manager.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/process_manager.h"

#include "runtime/base/fnv.h"
#include "runtime/os/child.h"
#include "runtime/os/process_maps.h"

#include <dlfcn.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#define PMI_LINE_BYTES 1024u
#define STALE_LINES_MAX 4u /* answers that the dead rank has left unread */
#define DRAIN_MS 1000u     /* for hydra to read the last messages */
#define PMIX_TRIES_MAX 5u
#define NO_ANSWER (-1) /* from trm_child_end */

static bool has_spoken_pmi;

static bool is_open_mpi(void)
{
    return getenv("OMPI_COMM_WORLD_RANK") != NULL;
}

static bool is_hydra(void)
{
    return !is_open_mpi() && getenv("MPI_LOCALRANKID") && getenv("PMI_FD");
}

bool trm_manager_is_slurm_pmi2(void)
{
    return getenv("SLURM_STEP_ID") && getenv("PMI_JOBID") && getenv("PMI_FD") && !getenv("PMIX_RANK");
}

/* ---- PMI-1: lines of text ---- */

static int pmi_socket(void)
{
    const char *text = getenv("PMI_FD");
    if (!text)
        return -1;
    return (int)strtol(text, NULL, 10);
}

static bool pmi_send(const char *line)
{
    has_spoken_pmi = true;
    return send(pmi_socket(), line, strlen(line), MSG_NOSIGNAL) == (ssize_t)strlen(line);
}

static bool pmi_read(char line[PMI_LINE_BYTES])
{
    struct pollfd socket = {.fd = pmi_socket(), .events = POLLIN};
    for (size_t len = 0; len < PMI_LINE_BYTES; len++) {
        if (poll(&socket, 1, TRM_MANAGER_ANSWER_MS) <= 0 || read(socket.fd, line + len, 1) != 1)
            return false;
        if (line[len] == '\n') {
            line[len] = 0;
            return true;
        }
    }
    return false;
}

/* Gets the answer that begins with `wanted`. */
static bool pmi_ask(char answer[PMI_LINE_BYTES], const char *request, const char *wanted)
{
    if (!pmi_send(request))
        return false;
    for (unsigned i = 0; i <= STALE_LINES_MAX && pmi_read(answer); i++)
        if (strncmp(answer, wanted, strlen(wanted)) == 0)
            return true;
    return false;
}

/* ---- PMIx: the library that MPI has loaded, because another version may not understand the server ---- */

static bool has_name(const trm_mapping *file, const void *name)
{
    return strstr(file->path, name);
}

static bool find_mapped(char path[PATH_MAX], const char *name)
{
    trm_mapping file;
    if (!trm_mapping_find(&file, 0, has_name, name))
        return false;
    memcpy(path, file.path, strlen(file.path) + 1);
    return true;
}

/* Open MPI 4 may have a copy of PMIx inside a component, under other names. */
static void *find_function(void *library, const char *name)
{
    char renamed[64];
    snprintf(renamed, sizeof renamed, "OPAL_MCA_PMIX3X_%s", name);
    void *function = dlsym(library, renamed);
    if (function)
        return function;
    return dlsym(library, name);
}

/* Runs in a child: PMIx starts threads, and may wait for ever. */
static int finalize_pmix(int fd, const void *path)
{
    int (*init)(void *name, void *info, size_t info_count);
    int (*finalize)(const void *info, size_t info_count);
    uint64_t name[64]; /* room for a pmix_proc_t, which has 260 bytes */
    void *library = dlopen(path, RTLD_LAZY | RTLD_GLOBAL);
    if (!library || !trm_child_isolate())
        return EXIT_FAILURE;
    *(void **)&init = find_function(library, "PMIx_Init");
    *(void **)&finalize = find_function(library, "PMIx_Finalize");
    if (!init || !finalize || init(name, NULL, 0) != 0 || finalize(NULL, 0) != 0)
        return EXIT_FAILURE;
    return EXIT_SUCCESS;
}

/* When clients die, the server of PMIx 4.2 can accept a new connection and never read from it. It keeps that
 * descriptor open, so the next try gets another. Each try needs the whole patience: a server that is merely
 * late deadlocks on a connection whose client was killed. */
static bool sign_off_with_pmix(const char *library)
{
    int status = NO_ANSWER;
    for (unsigned tries = 0; tries < PMIX_TRIES_MAX && status == NO_ANSWER; tries++) {
        trm_child child;
        if (!trm_child_start(&child, finalize_pmix, library))
            return false;
        status = trm_child_end(&child, TRM_MANAGER_ANSWER_MS);
    }
    return status == 0;
}

/* ---- For every launcher ---- */

bool trm_manager_allows_sign_off(char library[PATH_MAX])
{
    library[0] = 0;
    if (is_open_mpi())
        return find_mapped(library, "/libpmix.so") || find_mapped(library, "/mca_pmix_pmix3x.so");
    return is_hydra() || trm_manager_is_slurm_pmi2();
}

bool trm_manager_sign_off(const char *library)
{
    char answer[PMI_LINE_BYTES];
    if (is_open_mpi())
        return sign_off_with_pmix(library);
    if (is_hydra())
        return pmi_ask(answer, "cmd=finalize\n", "cmd=finalize_ack");
    return trm_manager_is_slurm_pmi2();
}

void trm_manager_leave_unstarted(void)
{
    if (has_spoken_pmi)
        trm_manager_sign_off("");
}

static void await_reader(int fd)
{
    int unread = 0;
    for (unsigned ms = 0; ms < DRAIN_MS && ioctl(fd, FIONREAD, &unread) == 0 && unread > 0; ms++)
        poll(NULL, 0, 1);
}

void trm_manager_abort(int status)
{
    char line[PMI_LINE_BYTES];
    snprintf(line, sizeof line, "cmd=abort exitcode=%d\n", status);
    if (!is_hydra())
        return;
    await_reader(STDERR_FILENO);
    if (pmi_send(line))
        pmi_read(line); /* there is no answer: hydra kills this process */
}

/* FNV-1a of both texts. Returns 0 if `first` is NULL. */
static uint64_t hash_of(const char *first, const char *second)
{
    char both[2 * PMI_LINE_BYTES];
    if (!first)
        return 0;
    snprintf(both, sizeof both, "%s %s", first, second ? second : "");
    return trm_fnv(TRM_FNV_BASIS, both, strlen(both));
}

/* mpirun comes first, because its ranks may inherit the variables of a step. Open MPI 4's namespace has only
 * 16 bits that vary, but its key for the network is random. */
uint64_t trm_manager_launch_id(void)
{
    char answer[PMI_LINE_BYTES];
    if (is_open_mpi())
        return hash_of(getenv("PMIX_NAMESPACE"), getenv("OMPI_MCA_orte_precondition_transports"));
    if (is_hydra() && pmi_ask(answer, "cmd=get_my_kvsname\n", "cmd=my_kvsname"))
        return hash_of(answer, NULL);
    if (getenv("MPI_LOCALRANKID"))
        return 0;
    if (getenv("PALS_APID"))
        return hash_of(getenv("PALS_APID"), NULL);
    if (getenv("FLUX_JOB_ID"))
        return hash_of(getenv("FLUX_JOB_ID"), getenv("SLURM_JOB_ID"));
    return hash_of(getenv("SLURM_STEP_ID"), getenv("SLURM_JOB_ID"));
}
