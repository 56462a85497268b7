/* See team.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/team.h"

#include "runtime/base/clock.h"
#include "runtime/base/crc32c.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define CONNECT_AGAIN_MS 2

/* Both sides run on one host. The answer is the patron's rank, or none. */
typedef struct offer {
    uint32_t rank, local_rank, terms;
    trm_core_share cores;
} offer;

static uint32_t divide_up(uint32_t a, uint32_t b)
{
    return (a + b - 1) / b;
}

void trm_team_bounds(const trm_team *self, uint32_t local_rank, uint32_t local_ranks, uint32_t *first,
                     uint32_t *end)
{
    uint32_t hosts = self->ranks > local_ranks ? self->ranks / local_ranks : 1;
    uint64_t teams = divide_up(local_ranks, TRM_TEAM_RANKS_MAX);
    if (teams < divide_up(self->patrons_min, hosts))
        teams = divide_up(self->patrons_min, hosts);
    if (local_ranks <= TRM_TEAMLESS_RANKS_MAX || teams > local_ranks)
        teams = local_ranks;
    uint64_t team = ((local_rank + 1) * teams - 1) / local_ranks;
    *first = (uint32_t)(team * local_ranks / teams);
    *end = (uint32_t)((team + 1) * local_ranks / teams);
}

/* Slurm gives each task a cgroup for accounting, and sets its limits on the step above. */
static uint32_t add_cgroups(uint32_t crc)
{
    char line[4096];
    FILE *file = fopen("/proc/self/cgroup", "re");
    while (file && fgets(line, sizeof line, file)) {
        const char *task = strstr(line, "/step_") ? strstr(line, "/task_") : NULL;
        crc = trm_crc32c(crc, line, task ? (size_t)(task - line) : strlen(line));
    }
    if (file)
        fclose(file);
    return crc;
}

/* A launcher or a script may give each rank its own GPU or directory. */
static uint32_t add_surroundings(uint32_t crc)
{
    static const char *const names[] = {"CUDA_VISIBLE_DEVICES", "ROCR_VISIBLE_DEVICES", "HIP_VISIBLE_DEVICES",
                                        "ZE_AFFINITY_MASK",     "TRIREME_HOST",         "PWD"};
    struct rlimit limits[2] = {{0}};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const char *value = getenv(names[i]);
        crc = trm_crc32c(crc, value ? value : "-", value ? strlen(value) + 1 : 1);
    }
    getrlimit(RLIMIT_DATA, &limits[0]);
    getrlimit(RLIMIT_AS, &limits[1]);
    return add_cgroups(trm_crc32c(crc, limits, sizeof limits)) | 1;
}

static bool becomes_readable(int fd, uint64_t end_ns)
{
    for (uint64_t now_ns; (now_ns = trm_clock_now_ns()) < end_ns;)
        if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1,
                 (int)((end_ns - now_ns) / TRM_NS_PER_MS) + 1) > 0)
            return true;
    return false;
}

/* Any user can reach an abstract socket. Sets member->pid. */
static bool is_own_process(trm_team_member *member)
{
    struct ucred peer;
    socklen_t len = sizeof peer;
    if (getsockopt(member->fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) != 0)
        return false;
    member->pid = (uint64_t)peer.pid;
    return peer.uid == geteuid() && peer.pid > 0;
}

static bool take_offer(const trm_team *self, trm_team_member *from, trm_topology *topology, uint32_t terms,
                       uint64_t end_ns)
{
    offer made;
    if (!is_own_process(from) || !becomes_readable(from->fd, end_ns) ||
        recv(from->fd, &made, sizeof made, MSG_TRUNC) != sizeof made)
        return false;
    from->rank = made.rank;
    from->local_rank = made.local_rank;
    if (!terms || made.terms != terms || made.rank >= self->ranks ||
        !trm_topology_borrow(topology, &made.cores))
        return false;
    send(from->fd, &self->rank, sizeof self->rank,
         MSG_NOSIGNAL); /* the cores of a dead lender are free too */
    return true;
}

static void gather(trm_team *self, int listener, unsigned expected, trm_topology *topology, uint32_t terms,
                   uint64_t end_ns)
{
    for (; expected && becomes_readable(listener, end_ns); expected--) {
        trm_team_member lender = {.fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC)};
        if (lender.fd < 0)
            return;
        if (take_offer(self, &lender, topology, terms, end_ns))
            self->member[self->count++] = lender;
        else
            close(lender.fd);
    }
}

static bool lend(trm_team_member *patron, const struct sockaddr_un *address, const offer *made,
                 uint64_t end_ns)
{
    while (connect(patron->fd, (const struct sockaddr *)address, sizeof *address) != 0) {
        if (trm_clock_now_ns() >= end_ns)
            return false;
        poll(NULL, 0, CONNECT_AGAIN_MS);
    }
    if (!is_own_process(patron) || send(patron->fd, made, sizeof *made, MSG_NOSIGNAL) < 0)
        return false;
    /* No limit, or both might use the cores. The patron answers, or closes, within its own. */
    return TEMP_FAILURE_RETRY(recv(patron->fd, &patron->rank, sizeof patron->rank, 0)) == sizeof patron->rank;
}

void trm_team_form(trm_team *self, trm_topology *topology, uint32_t local_rank, uint32_t local_ranks,
                   uint32_t terms)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    char host[64] = "";
    uint32_t first, end;
    trm_team_bounds(self, local_rank, local_ranks, &first, &end);
    int fd = self->launch && end - first > 1 ? socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0) : -1;
    if (fd < 0)
        return;
    gethostname(host, sizeof host - 1);
    snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "trireme-%llx-%u-%s",
             (unsigned long long)self->launch, first, host);
    uint64_t end_ns = trm_clock_now_ns() + TRM_TEAM_WAIT_MS * TRM_NS_PER_MS;
    terms = terms ? add_surroundings(terms) : 0;
    if (local_rank != first) {
        offer made = {.rank = self->rank, .local_rank = local_rank, .terms = self->may_lend ? terms : 0};
        trm_topology_lend(topology, &made.cores);
        self->member[0] = (trm_team_member){.local_rank = first, .fd = fd};
        self->is_lender = lend(&self->member[0], &address, &made, end_ns);
        self->count = self->is_lender;
    } else if (bind(fd, (const struct sockaddr *)&address, sizeof address) == 0 &&
               listen(fd, TRM_TEAM_RANKS_MAX) == 0) {
        gather(self, fd, end - first - 1, topology, terms, end_ns);
    }
    if (!self->is_lender)
        close(fd);
}

void trm_team_close(trm_team *self)
{
    while (self->count)
        close(self->member[--self->count].fd);
    self->is_lender = false;
}
