#include "config.h" /* system extensions, before any header of the system */

#include "launcher/relay.h"

#include "launcher/network.h"

#include <string.h>

#define RULE_DASHES_MIN 40u

/* Open MPI's messages about dead ranks; none needs action. A failed kernel's stderr arrives on the same
 * stream, so these match only in lines with Open MPI's prefix, "[HOST:PID] " or "[HOST][[". */
static const char *const noise[] = {
    "PMIX ERROR",
    "ORTE_ERROR_LOG",
    "PMIx_Init",
    "more process has sent help message",
    "more processes have sent help message",
    "orte_base_help_aggregate",
    "mca_btl_tcp_",
    "btl_tcp_endpoint",
    "pmix_ptl",
    "unable to send message",
    "UNABLE TO SEND MESSAGE",
    "lost connection",
    "Warning: setpgid(", /* ssh was faster than mpirun */
};

/* The first words of banners to suppress; mpirun's name may precede them. */
static const char *const banner_noise[] = {
    "noticed that process rank",
    "noticed that the job aborted",
    "has exited due to",
    "job  terminated normally, but",
    "An MPI communication peer process has unexpectedly disconnected",
    "Open MPI failed to TCP connect to a peer MPI process",
    "has lost communication with a remote daemon", /* ORTE, PRTE */
};

static bool is_open_mpis(const char *line)
{
    size_t name = strcspn(line, ":]\n");
    if (line[0] != '[' || name < 2)
        return false;
    const char *after = line + name;
    return strncmp(after, "][[", 3) == 0 ||
           (after[0] == ':' && after[1 + strspn(after + 1, "0123456789")] == ']' && after[1] != ']');
}

/* "[proxy:0:0@HOST] " and "[mpiexec@HOST] ": MPICH's launcher. */
static bool is_hydras(const char *line)
{
    size_t name = strcspn(line, "@ \n");
    return (strncmp(line, "[proxy:", 7) == 0 || (strncmp(line, "[mpiexec", 8) == 0 && name == 8)) &&
           line[name] == '@' && strstr(line, "] ");
}

/* Matches MPI_Finalize's errors about dead ranks: "Abort(1): Fatal error in internal_Finalize: …" and the
 * call stack below it, "MPID_Finalize(511).....: ". */
static bool is_of_finalize(const char *line)
{
    static const char fatal[] = ": Fatal error in ";
    /* "… has pending references": sends to dead ranks */
    if (strncmp(line, "MPICH: Builtin communicator ", 28) == 0)
        return true;
    const char *abort = strncmp(line, "Abort(", 6) == 0 ? strstr(line, fatal) : NULL;
    const char *name = abort ? abort + sizeof fatal - 1 : line;
    size_t len = strcspn(name, "(: \n");
    return (strncmp(name, "internal_", 9) == 0 || strncmp(name, "MPI", 3) == 0) &&
           (abort || (name[len] == '(' && name[len + 1] >= '0' && name[len + 1] <= '9')) &&
           memmem(name, len, "inalize", 7);
}

/* Keeps MPICH's errors until all ranks run, because they explain a failed start. */
static bool is_mpichs_noise(const trm_relay *self, const char *line)
{
    return self->mpi_runs && (is_hydras(line) || is_of_finalize(line));
}

static bool has_any(const char *line, const char *const *marks)
{
    for (; *marks; marks++)
        if (strstr(line, *marks))
            return true;
    return false;
}

/* Slurm's reports of ranks that have ended. Those that give a cause stay: memory, a time limit, a host. Its
 * daemon begins a line with its name or, in newer versions, with the time. */
static bool is_of_slurm_step(const char *line)
{
    static const char *const of_srun[] = {": Exited with exit code ", ": Killed\n",
                                          ": Terminated\n",           "Job step aborted",
                                          "Force Terminated",         "forcing job termination",
                                          "Terminating StepId",       NULL};
    if (strncmp(line, "srun: ", 6) == 0)
        return has_any(line, of_srun);
    if (strncmp(line, "slurmstepd", 10) != 0 && strncmp(line, "[20", 3) != 0)
        return false;
    bool has_cause = strstr(line, " DUE TO ") && !strstr(line, " DUE TO TASK FAILURE");
    return strstr(line, " mpi/pmix") || (strstr(line, "error: *** STEP ") && !has_cause);
}

/* "HOST: rank 3 exited with code 4" and "HOST: rank 3 died from signal 9". */
static bool is_of_pals(const char *line)
{
    const char *rank = line + strcspn(line, ": ");
    if (strncmp(rank, ": rank ", 7) != 0)
        return false;
    const char *end = rank + 7 + strspn(rank + 7, "0123456789");
    return strncmp(end, " exited with code ", 18) == 0 || strncmp(end, " died from signal ", 18) == 0;
}

static bool is_noise(const trm_relay *self, const char *line)
{
    if (strncmp(line, "mpirun", 6) == 0 && strstr(line, ": Forwarding signal "))
        return true;
    if (strncmp(line, "[warn] Epoll ", 13) == 0) /* libevent, about the socket to a dead rank */
        return true;
    if (strcmp(line, "srun: cluster configuration lacks support for cpu binding\n") == 0)
        return true; /* none was wanted */
    if (self->mpi_runs && (is_of_slurm_step(line) || is_of_pals(line)))
        return true;
    if (is_mpichs_noise(self, line) || trm_network_is_noise(line, self->mpi_runs))
        return true;
    for (size_t i = 0; i < sizeof noise / sizeof noise[0] && is_open_mpis(line); i++)
        if (strstr(line, noise[i]))
            return true;
    return false;
}

static bool is_noisy_banner(const trm_relay *self)
{
    const char *text = strchr(self->banner, '\n') + 1, *second = text + strcspn(text, " \n");
    second += *second == ' ';
    if (self->mpi_runs && strncmp(second, "was unable to reliably start", 28) == 0)
        return true; /* the daemons did start; a host was lost later */
    for (size_t i = 0; i < sizeof banner_noise / sizeof banner_noise[0]; i++) {
        size_t len = strlen(banner_noise[i]);
        if (strncmp(text, banner_noise[i], len) == 0 || strncmp(second, banner_noise[i], len) == 0)
            return true;
    }
    return false;
}

static bool is_rule(const char *line, size_t len)
{
    while (len && (line[len - 1] == '\n' || line[len - 1] == '\r'))
        len--;
    return len >= RULE_DASHES_MIN && strspn(line, "-") == len;
}

static void show(trm_relay *self, const char *text, size_t len)
{
    if (len)
        self->calls.show(self->calls.context, text, len);
}

static void end_banner(trm_relay *self)
{
    self->banner[self->banner_len] = 0;
    if (!is_noisy_banner(self))
        show(self, self->banner, self->banner_len);
    self->banner_len = 0;
}

/* Holds back a line until its banner ends. Returns false outside a banner, or if the text is longer than any
 * mpirun banner and so must be real output. */
static bool banner_takes(trm_relay *self, const char *line, size_t len)
{
    bool rule = is_rule(line, len);
    if (!self->banner_len && !rule)
        return false;
    if (self->banner_len + len >= sizeof self->banner) {
        show(self, self->banner, self->banner_len);
        self->banner_len = 0;
        return false;
    }
    bool last = self->banner_len && rule;
    memcpy(self->banner + self->banner_len, line, len);
    self->banner_len += len;
    if (last)
        end_banner(self);
    return true;
}

/* TOKEN KIND TEXT */
static bool told(trm_relay *self, const char *line)
{
    size_t token_len = sizeof self->token - 1;
    if (line[0] != TRM_LAUNCH_MARK || strncmp(line + 1, self->token, token_len) != 0 ||
        line[1 + token_len] != ' ')
        return false;
    char kind[32];
    const char *word = line + token_len + 2;
    size_t len = strcspn(word, " ");
    if (len >= sizeof kind)
        return false;
    memcpy(kind, word, len);
    kind[len] = 0;
    self->mpi_runs |= strcmp(kind, "ready") == 0;
    self->calls.told(self->calls.context, kind, word[len] ? word + len + 1 : "");
    return true;
}

/* `line` includes its newline and is NUL-terminated. */
static void take_line(trm_relay *self, char *line, size_t len)
{
    char *newline = line + len - 1;
    *newline = 0;
    bool taken = told(self, line);
    *newline = '\n';
    if (taken)
        return;
    self->no_session |= !self->mpi_runs && strstr(line, "orte_session_dir failed");
    if (self->keep_noise) {
        show(self, line, len);
        return;
    }
    if (banner_takes(self, line, len) || is_noise(self, line))
        return;
    show(self, line, len);
}

void trm_relay_put(trm_relay *self, const char *bytes, size_t len)
{
    while (len) {
        if (!bytes[0] && !self->line_len && !self->in_piece) { /* Open MPI 5 ends its banners with a NUL */
            bytes++;
            len--;
            continue;
        }
        const char *newline = memchr(bytes, '\n', len);
        size_t part = newline ? (size_t)(newline - bytes) + 1 : len;
        if (part > sizeof self->line - 1 - self->line_len)
            part = sizeof self->line - 1 - self->line_len;
        memcpy(self->line + self->line_len, bytes, part);
        self->line_len += part;
        self->line[self->line_len] = 0;
        bytes += part;
        len -= part;
        bool whole = self->line[self->line_len - 1] == '\n';
        if (!whole && self->line_len < sizeof self->line - 1)
            continue;
        if (self->in_piece || !whole)
            show(self, self->line, self->line_len);
        else
            take_line(self, self->line, self->line_len);
        self->in_piece = !whole;
        self->line_len = 0;
    }
}

void trm_relay_end(trm_relay *self)
{
    show(self, self->banner, self->banner_len);
    self->line[self->line_len] = 0;
    if (self->keep_noise || self->in_piece || !is_noise(self, self->line)) /* a rank may die in mid-line */
        show(self, self->line, self->line_len);
    self->banner_len = self->line_len = 0;
}
