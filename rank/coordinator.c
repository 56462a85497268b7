#include "config.h" /* system extensions, before any header of the system */

#include "rank/coordinator.h"

#include "jobs/model/exit_code.h"
#include "rank/rank_network.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/mpi/mpi_version.h"
#include "rank/preparation.h"
#include "rank/registry.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef enum life {
    LIFE_GATHERING = 0, /* collecting the ranks' HELLOs */
    LIFE_PREPARING,     /* examining inputs and output */
    LIFE_WAITING,       /* the previous launch still holds its logs */
    LIFE_TELLING,       /* the launch has begun: BEGIN goes to all */
    LIFE_OVER,          /* BEGIN was sent to all: nothing left to do */
    LIFE_UNDOING,       /* the job was refused: removing its new files */
    LIFE_REFUSED,       /* refused or already done: END goes to all */
    LIFE_ENDED
} life;

struct trm_coordinator {
    const trm_spec *spec;
    const trm_platform *platform;
    life life;
    trm_registry registry;          /* until the preparation takes it over */
    uint64_t registry_until_ns;     /* 0: not set yet */
    trm_preparation *preparation;   /* NULL while gathering */
    uint64_t try_ns, wait_until_ns; /* WAITING: next retry, deadline; 0: not set */
    uint64_t calls, looked_ns;      /* file operations begun by the last check; its time */
    uint64_t silent_ns;             /* time since a file operation last began */
    uint64_t sign_ns;               /* time of the next heartbeat */
    trm_begin begin;                /* this rank's own BEGIN */
    bool begun;                     /* `begin` is ready and not yet taken */
    trm_end end;
    uint8_t *told;       /* per rank: BEGIN or END was sent */
    uint8_t *introduced; /* per rank: handled by introduce() */
    uint32_t untold, byes;
    uint64_t refuse_until_ns;
    uint32_t successor;      /* a rank on another host that could coordinate the next launch; 0: none */
    const char *interrupted; /* the reason; NULL: not interrupted */
};

/* ---- Notifying ranks --------------------------------------------------------------------------------- */

static uint64_t epoch_of(const trm_coordinator *self)
{
    return self->preparation ? self->preparation->epoch : 0;
}

static const trm_registry *registry_of(const trm_coordinator *self)
{
    return self->preparation ? &self->preparation->registry : &self->registry;
}

/* Lists the other ranks on the host of `rank`, so that it notices at once when one dies. */
static void put_neighbours(const trm_coordinator *self, uint32_t rank, trm_begin *begin)
{
    const trm_registration *all = registry_of(self)->registration, *own = &all[rank];
    begin->neighbours = 0;
    for (uint32_t i = trm_registry_first_on_host(registry_of(self), rank); i != TRM_REGISTRY_NONE;
         i = all[i].next_on_host) {
        const trm_registration *other = &all[i];
        if (i == rank || !trm_registration_is_near(other, own) ||
            begin->neighbours == TRM_BEGIN_NEIGHBOURS_MAX)
            continue;
        begin->neighbour[begin->neighbours].rank = i;
        begin->neighbour[begin->neighbours++].pid = other->pid;
    }
}

static bool tell(trm_coordinator *self, uint32_t rank, trm_writer *frame)
{
    trm_transport *transport = self->platform->transport;
    trm_wire_header header = {.epoch = epoch_of(self)};
    header.type = self->life == LIFE_REFUSED ? TRM_WIRE_END : TRM_WIRE_BEGIN;
    trm_wire_begin(frame, &header);
    if (self->life == LIFE_REFUSED) {
        trm_end_encode(&self->end, frame);
    } else {
        put_neighbours(self, rank, &self->begin);
        trm_begin_encode(&self->begin, frame);
    }
    trm_wire_seal(frame);
    return trm_writer_ok(frame) && transport->ops->send(transport, rank, frame->data, frame->len) == TRM_OK;
}

static bool tell_all(trm_coordinator *self)
{
    trm_writer frame = {0};
    bool any = false;
    for (uint32_t i = 0; i < self->platform->transport->ranks; i++) {
        bool itself = i == self->platform->transport->rank && self->life == LIFE_TELLING;
        if (self->told[i] || (!itself && !tell(self, i, &frame)))
            continue;
        self->told[i] = 1;
        self->untold--;
        any = true;
    }
    trm_writer_close(&frame);
    return any;
}

/* Identifies the coordinator's process to the registered ranks on its host, with a BEGIN without an epoch. */
static void introduce(trm_coordinator *self)
{
    trm_writer frame = {0};
    const trm_registration *all = self->registry.registration;
    uint32_t own = self->platform->transport->rank;
    for (uint32_t i = trm_registry_first_on_host(&self->registry, own); i != TRM_REGISTRY_NONE;
         i = all[i].next_on_host)
        if (i != own && !self->introduced[i] && !all[i].is_lender &&
            trm_registration_is_near(&all[i], &all[own]))
            self->introduced[i] = tell(self, i, &frame);
    trm_writer_close(&frame);
}

/* Resends to a rank that still sends HELLO: the message may have been lost, and its vote may be needed. */
static void tell_again(trm_coordinator *self, uint32_t rank)
{
    bool told = self->told[rank] && self->life != LIFE_ENDED && rank != self->platform->transport->rank;
    if (!told)
        return;
    self->told[rank] = 0;
    self->untold++;
    if (self->life == LIFE_OVER)
        self->life = LIFE_TELLING;
}

/* Sends a heartbeat to the ranks that wait while the launch is prepared. */
static void give_sign(trm_coordinator *self, uint64_t now_ns, uint64_t *wake_ns)
{
    trm_transport *transport = self->platform->transport;
    if (now_ns >= self->sign_ns) {
        trm_writer frame = {0};
        trm_wire_header header = {.type = TRM_WIRE_LEADS};
        trm_leads nobody = {0};
        trm_wire_begin(&frame, &header);
        trm_leads_encode(&nobody, &frame);
        trm_wire_seal(&frame);
        for (uint32_t i = 0; i < transport->ranks && trm_writer_ok(&frame); i++)
            if (!self->told[i])
                transport->ops->send(transport, i, frame.data,
                                     frame.len); /* losing a heartbeat is harmless */
        trm_writer_close(&frame);
        self->sign_ns = now_ns + TRM_SIGN_MS * TRM_NS_PER_MS;
    }
    *wake_ns = self->sign_ns < *wake_ns ? self->sign_ns : *wake_ns;
}

/* Prints the error and removes the files that this launch created, unless the job was already done. */
static void refuse(trm_coordinator *self, trm_status status, const char *why)
{
    if (status == TRM_EIO && self->successor) {
        trm_warn("%s", why);
        self->platform->hand_over(self->platform->context, self->successor);
    } else if (status != TRM_OK) {
        trm_error("%s", why);
    }
    self->end = (trm_end){.exit_code = trm_exit_code_of(status)};
    snprintf(self->end.text, sizeof self->end.text, "%s", why);
    self->life = LIFE_UNDOING;
    self->looked_ns = self->silent_ns = 0;
    if (status != TRM_OK && self->preparation)
        trm_preparation_begin(self->preparation, TRM_PREPARE_UNDO);
}

/* ---- Life cycle ------------------------------------------------------------------------------------- */

trm_status trm_coordinator_create(trm_coordinator **out, const trm_spec *spec, const trm_platform *platform,
                                  trm_err *err)
{
    trm_coordinator *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to begin the job");
    self->spec = spec;
    self->platform = platform;
    self->untold = platform->transport->ranks;
    self->told = calloc(self->untold, 1);
    self->introduced = calloc(self->untold, 1);
    trm_status status = self->told && self->introduced
                            ? trm_registry_init(&self->registry, self->untold, spec->report_bindings, err)
                            : trm_err_set(err, TRM_ENOMEM, "no memory to begin the job");
    if (status != TRM_OK) {
        trm_coordinator_destroy(self);
        return status;
    }
    *out = self;
    return TRM_OK;
}

void trm_coordinator_destroy(trm_coordinator *self)
{
    if (!self)
        return;
    trm_registry_close(&self->registry);
    trm_preparation_destroy(self->preparation);
    free(self->told);
    free(self->introduced);
    free(self);
}

void trm_coordinator_receive(trm_coordinator *self, uint32_t from, const trm_wire_header *header,
                             trm_reader *body, uint64_t now_ns)
{
    if (header->type == TRM_WIRE_BYE) {
        self->byes++;
    } else if (self->life == LIFE_GATHERING && header->type == TRM_WIRE_HELLO) {
        bool first = self->registry.greeted == 0; /* ranks send HELLO repeatedly */
        trm_registry_take(&self->registry, from, header, body);
        if (first && self->registry.greeted)
            self->registry_until_ns = now_ns + TRM_REGISTRY_MS * TRM_NS_PER_MS;
    } else if (header->type == TRM_WIRE_HELLO) {
        tell_again(self, from);
    }
}

static bool may_wait(trm_coordinator *self, trm_status status, uint64_t now_ns)
{
    bool may_pass = status == TRM_EFENCED || (status == TRM_EIO && !self->successor);
    if (!may_pass || !self->preparation->opened)
        return false;
    if (!self->wait_until_ns)
        self->wait_until_ns = now_ns + TRM_FENCED_WAIT_MS * TRM_NS_PER_MS;
    return now_ns < self->wait_until_ns;
}

/* Handles the result of a preparation step. */
static void settle(trm_coordinator *self, uint64_t now_ns)
{
    const trm_preparation *prepared = self->preparation;
    if (prepared->status == TRM_OK && prepared->epoch) {
        self->begin = prepared->begin;
        self->life = LIFE_TELLING;
    } else if (prepared->status == TRM_OK) {
        if (!self->spec->reuse.adopts && !self->spec->reuse.is_dry_run)
            trm_info("done already: %s", trm_spec_result(self->spec));
        refuse(self, TRM_OK, "done already");
    } else if (may_wait(self, prepared->status, now_ns)) {
        if (!self->try_ns)
            trm_info("%s; waiting for it", prepared->err.text);
        self->life = LIFE_WAITING;
        self->try_ns = now_ns + TRM_FENCED_AGAIN_MS * TRM_NS_PER_MS;
    } else {
        refuse(self, prepared->status, prepared->err.text);
    }
}

static void prepare(trm_coordinator *self, trm_preparation_step step)
{
    if (self->interrupted)
        trm_preparation_interrupt(self->preparation, self->interrupted);
    trm_preparation_begin(self->preparation, step);
    self->life = LIFE_PREPARING;
    self->looked_ns = self->silent_ns = 0;
}

/* The usual cause is a host-local network interface: if two hosts have addresses in the same subnet, MPI
 * assumes that it connects them. */
static void say_who_is_missing(const trm_coordinator *self)
{
    char silent[128];
    trm_mpi_version mpi;
    uint32_t ranks = self->platform->transport->ranks, heard = self->registry.greeted;
    trm_registry_name_silent(&self->registry, silent, sizeof silent);
    if (heard == ranks || self->interrupted)
        return;
    if (trm_rank_network_blame(ranks - heard, ranks))
        return;
    trm_mpi_version_of_library(&mpi);
    trm_warn("%u of %u ranks have not registered, and the job begins without them: %s. If their hosts have a "
             "local-only network interface (docker0, virbr0), %s",
             ranks - heard, ranks, silent, trm_mpi_interfaces(mpi.family));
}

/* Only rank 0 hands over: a second host with the same fault shows that it is the file server's. */
static uint32_t choose_successor(const trm_coordinator *self)
{
    const trm_registration *all = self->registry.registration;
    if (!self->platform->hand_over || self->platform->coordinator || !all[0].body)
        return 0;
    for (uint32_t i = 1; i < self->platform->transport->ranks; i++)
        if (all[i].able && all[i].host != all[0].host)
            return i;
    return 0;
}

/* Their patrons tell them. One that wakes up sends HELLO. */
static void leave_out_lenders(trm_coordinator *self)
{
    for (uint32_t i = 0; i < self->registry.ranks; i++) {
        self->told[i] = self->registry.registration[i].is_lender;
        self->untold -= self->told[i];
        self->byes += self->told[i];
    }
}

static bool registry_step(trm_coordinator *self, uint64_t now_ns, uint64_t *wake_ns)
{
    trm_err err = {0};
    if (!self->registry_until_ns)
        self->registry_until_ns = now_ns + TRM_REGISTRY_FIRST_MS * TRM_NS_PER_MS;
    introduce(self);
    if (self->registry.greeted < self->platform->transport->ranks && now_ns < self->registry_until_ns &&
        !self->interrupted) {
        *wake_ns = self->registry_until_ns < *wake_ns ? self->registry_until_ns : *wake_ns;
        return false;
    }
    say_who_is_missing(self);
    leave_out_lenders(self);
    self->successor = choose_successor(self);
    trm_status status =
        trm_preparation_create(&self->preparation, self->spec, self->platform, &self->registry, &err);
    if (status == TRM_OK)
        prepare(self, TRM_PREPARE_ALL);
    else
        refuse(self, status, err.text);
    return true;
}

/* A rank with a successor waits half as long, so that both attempts together end within --io-timeout. By
 * default it does not, because it cannot hand over while the server of its lock is away. */
static uint64_t patience_ms(const trm_coordinator *self)
{
    return trm_spec_io_timeout_ms(self->spec) / (self->successor && self->spec->io_timeout_ms ? 2 : 1);
}

/* Whether the running step is blocked on an unresponsive file system. If so, abandons the step and leaves its
 * files for the next launch to clear. Time in which this process itself was suspended does not count. */
static bool is_stuck(trm_coordinator *self, uint64_t now_ns, uint64_t *wake_ns)
{
    uint64_t calls = trm_blocking_calls(), passed_ns = self->looked_ns ? now_ns - self->looked_ns : 0;
    give_sign(self, now_ns, wake_ns);
    self->silent_ns += passed_ns < TRM_NS_PER_S ? passed_ns : TRM_NS_PER_S;
    if (calls != self->calls)
        self->silent_ns = 0;
    self->calls = calls;
    self->looked_ns = now_ns;
    if (self->silent_ns < patience_ms(self) * TRM_NS_PER_MS)
        return false;
    trm_preparation_interrupt(self->preparation, "abandoned");
    trm_preparation_destroy(self->preparation);
    self->preparation = NULL;
    return true;
}

static bool preparing_step(trm_coordinator *self, uint64_t now_ns, uint64_t *wake_ns)
{
    trm_err err;
    if (trm_work_is_done(&self->preparation->work)) {
        settle(self, now_ns);
        return true;
    }
    if (!is_stuck(self, now_ns, wake_ns))
        return false;
    trm_err_set(&err, TRM_EIO,
                "the file system of an input, of scratch, or of the output '%s', has not answered for %g "
                "s" TRM_IO_TIMEOUT_HINT,
                self->spec->output_dir, (double)patience_ms(self) / 1e3);
    refuse(self, TRM_EIO, err.text);
    return true;
}

/* Ranks of the previous launch need a moment to notice that their mpirun is gone. That includes ranks on
 * other hosts, which the output directory's lock does not cover. */
static bool waiting_step(trm_coordinator *self, uint64_t now_ns, uint64_t *wake_ns)
{
    if (now_ns < self->try_ns && !self->interrupted) {
        *wake_ns = self->try_ns < *wake_ns ? self->try_ns : *wake_ns;
        give_sign(self, now_ns, wake_ns);
        return false;
    }
    prepare(self, TRM_PREPARE_LAUNCH);
    return true;
}

static bool undoing_step(trm_coordinator *self, uint64_t now_ns, uint64_t *wake_ns)
{
    if (self->preparation && !trm_work_is_done(&self->preparation->work) && !is_stuck(self, now_ns, wake_ns))
        return false;
    self->life = LIFE_REFUSED;
    self->refuse_until_ns = now_ns + TRM_REFUSE_WAIT_MS * TRM_NS_PER_MS;
    return true;
}

static bool refused_step(trm_coordinator *self, uint64_t now_ns, uint64_t *wake_ns)
{
    if (self->byes >= self->platform->transport->ranks || now_ns >= self->refuse_until_ns) {
        self->life = LIFE_ENDED;
        return true;
    }
    *wake_ns = self->refuse_until_ns < *wake_ns ? self->refuse_until_ns : *wake_ns;
    return self->untold && tell_all(self);
}

static bool telling_step(trm_coordinator *self)
{
    bool any = tell_all(self);
    if (!self->untold) { /* this rank last: voters need BEGIN before a vote request */
        put_neighbours(self, self->platform->transport->rank, &self->begin);
        self->begun = true;
        self->life = LIFE_OVER;
    }
    return any;
}

bool trm_coordinator_step(trm_coordinator *self, uint64_t now_ns, uint64_t *wake_ns)
{
    switch (self->life) {
    case LIFE_GATHERING:
        return registry_step(self, now_ns, wake_ns);
    case LIFE_PREPARING:
        return preparing_step(self, now_ns, wake_ns);
    case LIFE_WAITING:
        return waiting_step(self, now_ns, wake_ns);
    case LIFE_TELLING:
        return telling_step(self);
    case LIFE_UNDOING:
        return undoing_step(self, now_ns, wake_ns);
    case LIFE_REFUSED:
        return refused_step(self, now_ns, wake_ns);
    case LIFE_OVER:
    case LIFE_ENDED:
        break;
    }
    return false;
}

void trm_coordinator_interrupt(trm_coordinator *self, const char *why)
{
    self->interrupted = why;
    if (self->preparation)
        trm_preparation_interrupt(self->preparation, why);
}

bool trm_coordinator_begun(trm_coordinator *self, uint64_t *epoch, const trm_begin **begin)
{
    if (!self->begun)
        return false;
    self->begun = false;
    *epoch = epoch_of(self);
    *begin = &self->begin;
    return true;
}

bool trm_coordinator_is_refusing(const trm_coordinator *self)
{
    return self->life == LIFE_UNDOING || self->life == LIFE_REFUSED;
}

bool trm_coordinator_ended(const trm_coordinator *self, trm_end *end)
{
    if (self->life != LIFE_ENDED)
        return false;
    *end = self->end;
    return true;
}
