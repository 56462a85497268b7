/* sim_worker.h by a real worker (workers/worker): its pool is one in virtual time, its files are a process's
 * own view of those of the simulation. What it leaves behind is looked at when it has gone. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/simulation/master_world.h"
#include "tests/simulation/worker_pool.h"

#include "runtime/base/clock.h"
#include "tests/support/draw.h"
#include "tests/support/fs_view.h"
#include "workers/worker/worker_self.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FULL_NS (TRM_NS_PER_MS / 2)

struct sim_worker {
    sim_worker_config config;
    char store[64];
    trm_fs *fs;
    trm_background *background; /* the worker's */
    trm_worker *worker;
    trm_draw draw;
    uint64_t claimed_term;
    bool mute;
};

/* ---- Directories of hosts --------------------------------------------------------------------------- */

static const sim_worker *turning; /* whose view of the world it is */

/* What looks at a store of another host does not see it. */
static int look(const char *path, struct stat *out)
{
    size_t host = (size_t)(strrchr(turning->store, '/') - turning->store) + 1;
    if (strncmp(path, turning->store, host) != 0 ||
        turning->fs->ops->check_owner(turning->fs, path, NULL) != TRM_OK) {
        errno = ENOENT;
        return -1;
    }
    *out = (struct stat){.st_mode = S_IFDIR | 0700, .st_uid = geteuid()};
    for (const char *at = path; *at; at++)
        out->st_ino = out->st_ino * 31 + (unsigned char)*at;
    return 0;
}

int __wrap_trm_shared_stat(const char *path, bool follow, struct stat *out);
int __wrap_trm_shared_stat(const char *path, bool follow, struct stat *out)
{
    return look(path, out) ? errno : 0;
}

int __wrap_trm_shared_stat_unrecorded(const char *path, bool follow, struct stat *out);
int __wrap_trm_shared_stat_unrecorded(const char *path, bool follow, struct stat *out)
{
    return __wrap_trm_shared_stat(path, follow, out);
}

/* ---- Life ---------------------------------------------------------------------------------------------- */

static uint64_t files_ns(void *context)
{
    sim_worker *self = context;
    return trm_draw_below(&self->draw, trm_draw_below(&self->draw, 20) ? TRM_NS_PER_MS : 50 * TRM_NS_PER_MS);
}

sim_worker *sim_worker_create(const sim_worker_config *config)
{
    sim_worker *self = calloc(1, sizeof *self);
    trm_err err = {0};
    if (!self)
        abort();
    self->config = *config;
    self->draw = trm_draw_from(config->seed + 1);
    snprintf(self->store, sizeof self->store, "%s", config->store);
    self->fs = trm_fs_view_create(&(trm_fs_view_config){.fs = config->fs, .context = self});
    self->config.fs = self->fs;
    setenv("TRIREME_HOST", config->host, 1);
    bool able = config->hello_status == TRM_OK;
    if (trm_fs_make_dirs(self->fs, self->store, 0, &err) != TRM_OK ||
        trm_background_create_stepped(&self->background, files_ns, self, &err) != TRM_OK ||
        trm_worker_create(&self->worker, config->spec, self->fs, self->background, config->transport,
                          able ? worker_pool_create(&self->config, 0) : NULL, config->hello_status,
                          "its executors are drunk", &err) != TRM_OK) {
        fprintf(stderr, "no worker: %s\n", err.text);
        abort();
    }
    return self;
}

static trm_status expect_run(const char *name, void *context)
{
    const sim_worker *self = context;
    uint32_t task, attempt;
    uint64_t epoch;
    if (trm_run_name_parse(name, 'm', &task, &epoch, &attempt) ||
        trm_run_name_parse(name, 'c', &task, &epoch, &attempt))
        return TRM_OK;
    fprintf(stderr, "%s/%s\n", self->store, name);
    fail(self->config.context, "it is left behind", self->config.transport->rank);
    return TRM_OK;
}

/* One that has not ended is killed. */
void sim_worker_destroy(sim_worker *self)
{
    trm_end end;
    trm_err err;
    if (!self)
        return;
    turning = self;
    if (trm_worker_ended(self->worker, &end))
        self->fs->ops->list(self->fs, self->store, expect_run, self, &err);
    else
        trm_fs_view_kill(self->fs);
    trm_worker_destroy(self->worker);
    trm_fs_view_destroy(self->fs);
    free(self);
}

void sim_worker_receive(sim_worker *self, uint32_t from, const trm_wire_header *header, trm_reader *body,
                        uint64_t now_ns)
{
    trm_reader orders = *body;
    bool obeyed = header->type == TRM_WIRE_ORDER && self->worker->attached && from == self->worker->master &&
                  header->term == trm_worker_term(self->worker);
    if (self->mute && header->type != TRM_WIRE_LEADS && header->type != TRM_WIRE_END)
        return;
    turning = self;
    while (obeyed && self->config.ordered && trm_reader_left(&orders)) {
        trm_order order;
        trm_order_decode(&order, &orders);
        self->config.ordered(self->config.context, self->config.transport->rank, &order);
    }
    trm_reader again = *body;
    bool of_peer = header->type == TRM_WIRE_FETCH || header->type == TRM_WIRE_BLOCK;
    trm_worker_receive(self->worker, from, header, body, now_ns);
    if (self->config.seed % 4 == 0 && !of_peer) /* what a master says twice is as if it had been said once */
        trm_worker_receive(self->worker, from, header, &again, now_ns);
}

void sim_worker_step(sim_worker *self, uint64_t now_ns, uint64_t *wake_ns)
{
    trm_end end;
    if (trm_worker_ended(self->worker, &end))
        return;
    turning = self;
    uint64_t due_ns = UINT64_MAX;
    bool any = trm_background_turn(self->background, now_ns, &due_ns);
    if (self->worker->pool)
        worker_pool_set_now(self->worker->pool, now_ns);
    any |= trm_worker_step(self->worker, now_ns, &due_ns);
    trm_background_turn(self->background, now_ns, &due_ns);
    if (self->worker->pool && worker_pool_next_ns(self->worker->pool) < due_ns)
        due_ns = worker_pool_next_ns(self->worker->pool);
    if (any || due_ns <= now_ns) /* what finds no room is due at once */
        due_ns = now_ns + (any ? 1000 : FULL_NS);
    *wake_ns = due_ns < *wake_ns ? due_ns : *wake_ns;
    if (self->worker->attached && !self->worker->resync_due)
        self->claimed_term = trm_worker_term(self->worker);
}

void sim_worker_set_master(sim_worker *self, uint32_t master, uint64_t epoch, uint64_t term)
{
    trm_worker_set_master(self->worker, master, epoch, term);
}

void sim_worker_mute(sim_worker *self)
{
    self->mute = true;
}

void sim_worker_leave(sim_worker *self, const trm_end *end)
{
    trm_worker_leave(self->worker, end);
}

/* ---- What is known of it --------------------------------------------------------------------------- */

bool sim_worker_ended(const sim_worker *self, trm_end *end)
{
    return trm_worker_ended(self->worker, end);
}

uint64_t sim_worker_term(const sim_worker *self)
{
    return trm_worker_term(self->worker);
}

uint64_t sim_worker_epoch(const sim_worker *self)
{
    return trm_worker_epoch(self->worker);
}

uint64_t sim_worker_dropped(const sim_worker *self)
{
    return self->worker->dropped;
}

uint64_t sim_worker_claimed_term(const sim_worker *self)
{
    return self->claimed_term;
}

bool sim_worker_has_cancelled(const sim_worker *self, const trm_order *order)
{
    return trm_unacked_is_cancelled(&self->worker->unacked, order);
}

static bool has_failed(const unacked_attempt *entry)
{
    trm_report report;
    trm_reader in;
    trm_reader_init(&in, entry->bytes, entry->len);
    if (entry->len)
        trm_report_decode(&report, &in);
    return entry->len && report.status != TRM_OK;
}

bool sim_worker_holds(const sim_worker *self, uint32_t task, uint32_t *at, trm_order *out)
{
    const trm_unacked *unacked = &self->worker->unacked;
    while (*at < unacked->room) {
        const unacked_attempt *entry = &unacked->entry[(*at)++];
        if (entry->order.task != task || entry->order.probe || has_failed(entry))
            continue;
        *out = entry->order;
        return true;
    }
    return false;
}
