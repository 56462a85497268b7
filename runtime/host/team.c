/* See team.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/team.h"

#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/host/environment.h"
#include "runtime/host/surroundings.h"
#include "runtime/host/variable_list.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define CONNECT_AGAIN_MS 2
#define PIECE_BYTES 32768u         /* a message must fit into the socket's buffer */
#define LIST_BYTES_MAX (16u << 20) /* Linux allows an environment at most 6 MiB */

/* Both sides run on one host. The two lists follow in pieces, unless the terms are 0. */
typedef struct offer {
    uint32_t rank, local_rank, terms;
    size_t surroundings_bytes, environment_bytes;
    trm_core_share cores;
} offer;

/* What a rank brings to the meeting. */
typedef struct meeting {
    trm_topology *topology;
    uint32_t local_rank, terms;
    trm_writer surroundings;
    uint64_t end_ns;
} meeting;

static uint32_t divide_up(uint32_t a, uint32_t b)
{
    return (a + b - 1) / b;
}

void trm_team_bounds(const trm_team *self, uint32_t local_rank, uint32_t local_ranks, uint32_t *first,
                     uint32_t *end)
{
    uint32_t hosts = self->ranks > local_ranks ? self->ranks / local_ranks : 1;
    uint64_t teams = divide_up(local_ranks, TRM_TEAM_RANKS_MAX);
    if (teams < divide_up(self->working_ranks_min, hosts))
        teams = divide_up(self->working_ranks_min, hosts);
    if (local_ranks <= TRM_TEAMLESS_RANKS_MAX || teams > local_ranks)
        teams = local_ranks;
    uint64_t team = ((local_rank + 1) * teams - 1) / local_ranks;
    *first = (uint32_t)(team * local_ranks / teams);
    *end = (uint32_t)((team + 1) * local_ranks / teams);
}

/* Names an abstract socket of this launch and host. */
static struct sockaddr_un address_of(const trm_team *self, const char *name)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    char host[64] = "";
    gethostname(host, sizeof host - 1);
    snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "trireme-%llx-%.10s-%s",
             (unsigned long long)self->launch, name, host);
    return address;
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

/* ---- A working rank ---- */

/* The ranks cannot talk across hosts yet, so the first host speaks for the job: only there can a rank have
 * the same number in the launch as on its host. Of its working ranks, only one can bind the name. */
static bool claim_advice(trm_team *self, uint32_t local_rank)
{
    if (self->has_advised || self->rank != local_rank)
        return false;
    struct sockaddr_un address = address_of(self, "advice");
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    if (bind(fd, (const struct sockaddr *)&address, sizeof address) != 0) {
        close(fd);
        return false;
    }
    self->has_advised = true;
    self->advice_fd = fd;
    return true;
}

/* Names only the entry, because its value may be a secret. */
static void explain(trm_team *self, const meeting *here, uint32_t other, const char *difference)
{
    trm_diag_level level = TRM_DIAG_DEBUG;
    if (claim_advice(self, here->local_rank))
        level = TRM_DIAG_INFO;
    trm_diag(
        level,
        "ranks %u and %u differ in %.*s, so such ranks do not lend each other their cores; the result is "
        "the same, but a large job starts faster with fewer ranks per host",
        self->rank, other, (int)strcspn(difference, "="), difference);
}

/* Returns NULL if the list does not arrive. The caller frees it. */
static char **receive_list(int fd, size_t len, uint64_t end_ns)
{
    if (len > LIST_BYTES_MAX)
        return NULL;
    char *bytes = malloc(len + 1), **list = NULL;
    size_t at = 0;
    while (bytes && at < len && becomes_readable(fd, end_ns)) {
        ssize_t got = recv(fd, bytes + at, len - at, MSG_TRUNC);
        if (got <= 0)
            break;
        at += (size_t)got;
    }
    if (bytes && at == len)
        list = trm_variable_list_create(bytes, len);
    free(bytes);
    return list;
}

static bool has_same_surroundings(trm_team *self, const meeting *here, int fd, const offer *made)
{
    char **own = trm_variable_list_create(here->surroundings.data, here->surroundings.len);
    char **theirs = receive_list(fd, made->surroundings_bytes, here->end_ns);
    bool is_same = false;
    if (own && theirs) {
        const char *difference = trm_variable_list_difference(own, theirs);
        if (difference)
            explain(self, here, made->rank, difference);
        is_same = !difference;
    }
    free(own);
    free(theirs);
    return is_same;
}

/* The caller frees from->variables after a failure too. */
static bool take_offer(trm_team *self, const meeting *here, trm_team_member *from)
{
    offer made;
    if (!is_own_process(from) || !becomes_readable(from->fd, here->end_ns) ||
        recv(from->fd, &made, sizeof made, MSG_TRUNC) != sizeof made)
        return false;
    from->rank = made.rank;
    from->local_rank = made.local_rank;
    if (!here->terms || !made.terms || made.rank >= self->ranks)
        return false;
    if (!has_same_surroundings(self, here, from->fd, &made) || made.terms != here->terms)
        return false;
    from->variables = receive_list(from->fd, made.environment_bytes, here->end_ns);
    if (!from->variables || !trm_topology_borrow(here->topology, &made.cores))
        return false;
    send(from->fd, &self->rank, sizeof self->rank,
         MSG_NOSIGNAL); /* the cores of a dead lender are free too */
    return true;
}

static void gather(trm_team *self, const meeting *here, int listener, unsigned expected)
{
    assert(expected < TRM_TEAM_RANKS_MAX);
    for (; expected && becomes_readable(listener, here->end_ns); expected--) {
        trm_team_member lender = {.fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC)};
        if (lender.fd < 0)
            return;
        if (take_offer(self, here, &lender)) {
            self->member[self->count++] = lender;
        } else {
            free(lender.variables);
            close(lender.fd);
        }
    }
}

/* ---- A lender ---- */

/* It may wait for the working rank, which reads or closes within its own limit. */
static bool send_list(int fd, const trm_writer *list)
{
    for (size_t at = 0; at < list->len; at += PIECE_BYTES) {
        size_t len = list->len - at;
        if (len > PIECE_BYTES)
            len = PIECE_BYTES;
        if (TEMP_FAILURE_RETRY(send(fd, list->data + at, len, MSG_NOSIGNAL)) < 0)
            return false;
    }
    return true;
}

static bool send_offer(const trm_team *self, const meeting *here, int fd)
{
    trm_writer environment = {0};
    trm_environment_write(&environment);
    offer made = {.rank = self->rank,
                  .local_rank = here->local_rank,
                  .surroundings_bytes = here->surroundings.len,
                  .environment_bytes = environment.len};
    if (self->may_lend && trm_writer_ok(&environment))
        made.terms = here->terms;
    trm_topology_lend(here->topology, &made.cores);
    bool is_offered = send(fd, &made, sizeof made, MSG_NOSIGNAL) >= 0 && made.terms &&
                      send_list(fd, &here->surroundings) && send_list(fd, &environment);
    trm_writer_close(&environment);
    return is_offered;
}

static bool lend(trm_team *self, const meeting *here, const struct sockaddr_un *address)
{
    trm_team_member *working = &self->member[0];
    while (connect(working->fd, (const struct sockaddr *)address, sizeof *address) != 0) {
        if (trm_clock_now_ns() >= here->end_ns)
            return false;
        poll(NULL, 0, CONNECT_AGAIN_MS);
    }
    if (!is_own_process(working) || !send_offer(self, here, working->fd))
        return false;
    /* No limit, or both might use the cores. The working rank answers, or closes, within its own. */
    return TEMP_FAILURE_RETRY(recv(working->fd, &working->rank, sizeof working->rank, 0)) ==
           sizeof working->rank;
}

/* ---- Both ---- */

void trm_team_form(trm_team *self, trm_topology *topology, uint32_t local_rank, uint32_t local_ranks,
                   uint32_t terms)
{
    char name[16];
    uint32_t first, end;
    trm_team_bounds(self, local_rank, local_ranks, &first, &end);
    int fd = self->launch && end - first > 1 ? socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0) : -1;
    if (fd < 0)
        return;
    snprintf(name, sizeof name, "%u", first);
    struct sockaddr_un address = address_of(self, name);
    meeting here = {.topology = topology,
                    .local_rank = local_rank,
                    .end_ns = trm_clock_now_ns() + TRM_TEAM_WAIT_MS * TRM_NS_PER_MS};
    if (terms)
        trm_surroundings_write(&here.surroundings);
    if (trm_writer_ok(&here.surroundings))
        here.terms = terms;
    if (local_rank != first) {
        self->member[0] = (trm_team_member){.local_rank = first, .fd = fd};
        self->is_lender = lend(self, &here, &address);
        self->count = self->is_lender;
    } else if (bind(fd, (const struct sockaddr *)&address, sizeof address) == 0 &&
               listen(fd, TRM_TEAM_RANKS_MAX) == 0) {
        gather(self, &here, fd, end - first - 1);
    }
    trm_writer_close(&here.surroundings);
    if (!self->is_lender)
        close(fd);
}

void trm_team_close(trm_team *self)
{
    while (self->count) {
        trm_team_member *member = &self->member[--self->count];
        close(member->fd);
        free(member->variables);
        member->variables = NULL;
    }
    if (self->has_advised)
        close(self->advice_fd);
    self->has_advised = false;
    self->is_lender = false;
}
