/* See lending.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "rank/lending.h"

#include "jobs/model/exit_code.h"
#include "jobs/protocol/launched.h"
#include "rank/drain.h"
#include "runtime/base/clock.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#define LOOK_MS 200 /* between a lender's calls of MPI, which let a stray send to it complete */

typedef enum kind { BEGUN, STOPPING, OUTCOME, FINALIZE } kind;

/* Both sides run on one host. BEGUN is followed by the BEGIN. */
typedef struct word {
    kind kind;
    trm_rank_outcome outcome;
    uint64_t epoch;
} word;

void trm_lending_close(trm_lending *self)
{
    trm_team_close(&self->team);
    trm_writer_close(&self->begin);
}

/* ---- A working rank ---- */

static unsigned count_lenders(const trm_lending *self)
{
    return self->team.is_lender ? 0 : self->team.count;
}

void trm_lending_list(const trm_lending *self, trm_lenders *out)
{
    out->count = 0;
    for (unsigned i = 0; i < count_lenders(self); i++) {
        const trm_team_member *lender = &self->team.member[i];
        if (poll(&(struct pollfd){.fd = lender->fd}, 1, 0) > 0)
            continue;
        out->rank[out->count] = lender->rank;
        out->pid[out->count++] = lender->pid;
    }
}

/* A socket has room for all that is ever sent. */
static void tell(const trm_lending *self, word said)
{
    struct iovec parts[] = {{&said, sizeof said}, {self->begin.data, self->begin.len}};
    struct msghdr message = {.msg_iov = parts, .msg_iovlen = said.kind == BEGUN ? 2 : 1};
    for (unsigned i = 0; i < count_lenders(self); i++)
        sendmsg(self->team.member[i].fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
}

void trm_lending_keep_begin(trm_lending *self, const trm_begin *begin)
{
    if (!count_lenders(self))
        return;
    trm_writer_reset(&self->begin);
    trm_begin_encode(begin, &self->begin);
}

void trm_lending_tell_epoch(trm_lending *self, uint64_t epoch)
{
    if (!self->epoch)
        tell(self, (word){.kind = BEGUN, .epoch = epoch});
    self->epoch = epoch;
}

void trm_lending_tell_stopping(trm_lending *self)
{
    if (!self->is_stopping)
        tell(self, (word){.kind = STOPPING});
    self->is_stopping = true;
}

void trm_lending_tell_outcome(const trm_lending *self, trm_rank_outcome outcome)
{
    tell(self, (word){.kind = OUTCOME, .outcome = outcome});
}

void trm_lending_tell_finalize(const trm_lending *self)
{
    tell(self, (word){.kind = FINALIZE});
}

/* ---- A lender ---- */

static void take_begin(trm_lending *self, uint64_t epoch, const uint8_t *bytes, size_t len)
{
    char text[24];
    self->epoch = epoch;
    trm_put_bytes(&self->begin, bytes, len);
    snprintf(text, sizeof text, "%llu", (unsigned long long)epoch);
    trm_launch_tell_keeper("epoch", text);
}

/* The leader sends END only to a lender whose working rank is silent. */
static void listen_for_end(const trm_lending *self, trm_transport *transport, trm_rank_outcome *out)
{
    uint32_t from;
    const uint8_t *bytes;
    size_t len;
    transport->ops->poll(transport);
    while (transport->ops->receive(transport, &from, &bytes, &len) == TRM_OK) {
        trm_wire_header header;
        trm_reader body;
        trm_end end;
        if (trm_wire_open(bytes, len, &header, &body) != TRM_OK || header.type != TRM_WIRE_END)
            continue;
        trm_end_decode(&end, &body);
        if (trm_reader_done(&body) && header.epoch == self->epoch)
            *out = (trm_rank_outcome){.exit_code = (uint8_t)end.exit_code, .knows = true};
    }
}

bool trm_lending_sleep(trm_lending *self, trm_transport *transport, const volatile sig_atomic_t *signalled,
                       trm_rank_outcome *out)
{
    static struct {
        word said;
        uint8_t begin[TRM_MESSAGE_BYTES_MAX];
    } message;
    struct pollfd working = {.fd = self->team.member[0].fd, .events = POLLIN};
    *out = (trm_rank_outcome){.exit_code = TRM_EXIT_INTERRUPTED};
    for (uint64_t leave_ns = UINT64_MAX; self->is_stopping || trm_clock_now_ns() < leave_ns;) {
        if (*signalled && leave_ns == UINT64_MAX)
            leave_ns = trm_clock_now_ns() + TRM_SIGNAL_WAIT_MS * TRM_NS_PER_MS;
        if (poll(&working, 1, LOOK_MS) <= 0) {
            listen_for_end(self, transport, out);
            continue;
        }
        ssize_t len = recv(working.fd, &message, sizeof message, MSG_DONTWAIT);
        if (len < (ssize_t)sizeof message.said)
            return *signalled || out->knows;
        self->is_stopping |= message.said.kind == STOPPING;
        if (message.said.kind == BEGUN)
            take_begin(self, message.said.epoch, message.begin, (size_t)len - sizeof message.said);
        if (message.said.kind == OUTCOME) {
            *out = message.said.outcome;
            break;
        }
    }
    return true;
}

bool trm_lending_await_finalize(const trm_lending *self)
{
    word said;
    while (TEMP_FAILURE_RETRY(recv(self->team.member[0].fd, &said, sizeof said, 0)) == sizeof said)
        if (said.kind == FINALIZE)
            return true;
    return false;
}
