#include "config.h" /* system extensions, before any header of the system */

#include "tool/coordinator.h"

#include "jobs/exit_code.h"
#include "runtime/clock.h"
#include "runtime/diag.h"
#include "tool/mpi_version.h"
#include "tool/preparation.h"
#include "tool/progress.h"
#include "tool/registry.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef enum life {
    LIFE_GATHERING = 0, /* HELLO of the ranks */
    LIFE_PREPARING,     /* inputs and output are looked at */
    LIFE_WAITING,       /* ranks of the launch before still have their logs */
    LIFE_TELLING,       /* the launch has begun: BEGIN goes to all */
    LIFE_OVER,          /* … has gone: nothing is left to be done */
    LIFE_UNDOING,       /* the job was refused: what was made for it is removed */
    LIFE_REFUSED,       /* … or was done already: END goes to all */
    LIFE_ENDED
} life;

struct trm_coordinator {
    const trm_spec *spec;
    const trm_platform *platform;
    life life;
    trm_registry registry;          /* until it is prepared from */
    uint64_t registry_until_ns;     /* 0: not set yet */
    trm_preparation *preparation;   /* NULL while gathering */
    uint64_t try_ns, wait_until_ns; /* WAITING: the next try, and the last; 0: none is due */
    uint64_t calls, looked_ns;      /* file operations that were begun, as last looked at … */
    uint64_t silent_ns;             /* … and for how long no other has been */
    uint64_t sign_ns;               /* when the ranks are to hear again that this one lives */
    trm_begin begin;                /* as this rank itself gets it */
    bool begun;                     /* … and has not taken it yet */
    trm_end end;
    uint8_t *told;       /* one a rank: of the launch … */
    uint8_t *introduced; /* … and before that, of this process */
    uint32_t untold, byes, introductions;
    uint64_t refuse_until_ns;
    const char *interrupted; /* NULL: not */
};

/* ---- Telling ------------------------------------------------------------------------------------------ */

static uint64_t epoch_of(const trm_coordinator *self)
{
    return self->preparation ? self->preparation->epoch : 0;
}

static const trm_registration *registrations(const trm_coordinator *self)
{
    return self->preparation ? self->preparation->registry.registration : self->registry.registration;
}

/* Ranks of its host, so that it sees at once when one dies. */
static void put_neighbours(const trm_coordinator *self, uint32_t rank, trm_begin *begin)
{
    const trm_registration *all = registrations(self), *own = &all[rank];
    begin->neighbours = 0;
    for (uint32_t i = 0; own->body && i < self->platform->transport->ranks; i++) {
        const trm_registration *other = &all[i];
        if (i == rank || !other->body || !trm_registration_is_near(other, own) ||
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

/* Tells who greets who it is that prepares the launch: a BEGIN without an epoch. */
static void introduce(trm_coordinator *self)
{
    trm_writer frame = {0};
    const trm_registration *registration = self->registry.registration,
                           *own = &registration[self->platform->transport->rank];
    if (self->introductions == self->registry.greeted || !own->body)
        return;
    for (uint32_t i = 0; i < self->platform->transport->ranks; i++) {
        bool watches = &registration[i] != own && trm_registration_is_near(&registration[i], own);
        if (self->introduced[i] || !registration[i].body || (watches && !tell(self, i, &frame)))
            continue;
        self->introduced[i] = 1;
        self->introductions++;
    }
    trm_writer_close(&frame);
}

/* It still asks: what it was told may be lost, and it may be one whose vote is needed. */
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

/* Ranks that wait for the launch to begin hear that it is being prepared. */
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
            transport->ops->send(transport, i, frame.data, frame.len); /* one that is lost is not missed */
        trm_writer_close(&frame);
        self->sign_ns = now_ns + TRM_SIGN_MS * TRM_NS_PER_MS;
    }
    *wake_ns = self->sign_ns < *wake_ns ? self->sign_ns : *wake_ns;
}

/* What was made is removed, unless the job was done before. */
static void refuse(trm_coordinator *self, trm_status status, const char *why)
{
    self->end = (trm_end){.exit_code = trm_exit_code_of(status)};
    snprintf(self->end.text, sizeof self->end.text, "%s", why);
    self->life = LIFE_UNDOING;
    self->looked_ns = self->silent_ns = 0;
    if (status != TRM_OK && self->preparation)
        trm_preparation_begin(self->preparation, TRM_PREPARE_UNDO);
}

/* ---- The life --------------------------------------------------------------------------------------- */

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
        bool first = self->registry.greeted == 0; /* ranks say it again and again */
        trm_registry_take(&self->registry, from, header, body);
        if (first && self->registry.greeted)
            self->registry_until_ns = now_ns + TRM_REGISTRY_MS * TRM_NS_PER_MS;
    } else if (header->type == TRM_WIRE_HELLO) {
        tell_again(self, from);
    }
}

static bool may_wait(trm_coordinator *self, trm_status status, uint64_t now_ns)
{
    bool may_pass = status == TRM_EFENCED || status == TRM_EIO;
    if (!may_pass || !self->preparation->opened)
        return false;
    if (!self->wait_until_ns)
        self->wait_until_ns = now_ns + TRM_FENCED_WAIT_MS * TRM_NS_PER_MS;
    return now_ns < self->wait_until_ns;
}

/* How preparing, or waiting, has ended. */
static void settle(trm_coordinator *self, uint64_t now_ns)
{
    const trm_preparation *prepared = self->preparation;
    if (prepared->status == TRM_OK && prepared->epoch) {
        self->begin = prepared->begin;
        self->life = LIFE_TELLING;
    } else if (prepared->status == TRM_OK) {
        trm_info("done already: %s", trm_progress_result(self->spec));
        refuse(self, TRM_OK, "done already");
    } else if (may_wait(self, prepared->status, now_ns)) {
        if (!self->try_ns)
            trm_info("%s; waiting for it", prepared->err.text);
        self->life = LIFE_WAITING;
        self->try_ns = now_ns + TRM_FENCED_AGAIN_MS * TRM_NS_PER_MS;
    } else {
        trm_error("%s", prepared->err.text);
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

/* Interfaces that lead nowhere are the usual reason: MPI takes one with an address of the same network on
 * both hosts for a link between them. */
static void say_who_is_missing(const trm_coordinator *self)
{
    char silent[128];
    trm_mpi_version mpi;
    uint32_t ranks = self->platform->transport->ranks, heard = self->registry.greeted;
    trm_registry_name_silent(&self->registry, silent, sizeof silent);
    if (heard == ranks || self->interrupted)
        return;
    trm_mpi_version_of_library(&mpi);
    trm_warn("%u of %u ranks have not registered, and the job begins without them: %s. If their hosts have a "
             "local-only network interface (docker0, virbr0), %s",
             ranks - heard, ranks, silent, trm_mpi_interfaces(mpi.family));
}

static bool registry_step(trm_coordinator *self, uint64_t now_ns, uint64_t *wake_ns)
{
    trm_err err = {""};
    if (!self->registry_until_ns)
        self->registry_until_ns = now_ns + TRM_REGISTRY_FIRST_MS * TRM_NS_PER_MS;
    introduce(self);
    if (self->registry.greeted < self->platform->transport->ranks && now_ns < self->registry_until_ns &&
        !self->interrupted) {
        *wake_ns = self->registry_until_ns < *wake_ns ? self->registry_until_ns : *wake_ns;
        return false;
    }
    say_who_is_missing(self);
    trm_status status =
        trm_preparation_create(&self->preparation, self->spec, self->platform, &self->registry, &err);
    if (status == TRM_OK)
        prepare(self, TRM_PREPARE_ALL);
    else
        refuse(self, status, err.text);
    return true;
}

/* Whether a step that runs has come to a file system that does not answer. Then it is let go, and what it has
 * made is for the next launch to clear. A process that stood still itself proves nothing. */
static bool is_stuck(trm_coordinator *self, uint64_t now_ns, uint64_t *wake_ns)
{
    uint64_t calls = trm_blocking_calls(), passed_ns = self->looked_ns ? now_ns - self->looked_ns : 0;
    give_sign(self, now_ns, wake_ns);
    self->silent_ns += passed_ns < TRM_NS_PER_S ? passed_ns : TRM_NS_PER_S;
    if (calls != self->calls)
        self->silent_ns = 0;
    self->calls = calls;
    self->looked_ns = now_ns;
    if (self->silent_ns < TRM_PREPARE_SILENT_MS * TRM_NS_PER_MS)
        return false;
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
    trm_err_set(&err, TRM_EOUTPUT,
                "the file system of an input, or of the output '%s', has not answered for %u s",
                self->spec->output_dir, TRM_PREPARE_SILENT_MS / 1000);
    trm_error("%s", err.text);
    refuse(self, TRM_EOUTPUT, err.text);
    return true;
}

/* What is left of the launch before needs a moment to see that its mpirun is gone: elsewhere, too,
 * where the lock of the output directory says nothing. */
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
    if (self->byes == self->platform->transport->ranks || now_ns >= self->refuse_until_ns) {
        self->life = LIFE_ENDED;
        return true;
    }
    *wake_ns = self->refuse_until_ns < *wake_ns ? self->refuse_until_ns : *wake_ns;
    return self->untold && tell_all(self);
}

static bool telling_step(trm_coordinator *self)
{
    bool any = tell_all(self);
    if (!self->untold) { /* last of all itself: who votes must know of the launch when it is asked */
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
