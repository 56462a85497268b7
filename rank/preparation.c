#include "config.h" /* system extensions, before any header of the system */

#include "rank/preparation.h"

#include "jobs/model/identity/launch_mark.h"
#include "rank/idle_cores.h"
#include "jobs/model/identity/kernel_identity.h"
#include "jobs/plan/input_sums.h"
#include "jobs/queue/queue_warnings.h"
#include "runtime/base/diag.h"
#include "scheduler/state/epochs.h"
#include "rank/node.h"
#include "runtime/os/fs_retrying.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *interruption(const trm_preparation *self)
{
    return __atomic_load_n(&self->interrupted, __ATOMIC_ACQUIRE);
}

void trm_preparation_interrupt(trm_preparation *self, const char *why)
{
    __atomic_store_n(&self->interrupted, why, __ATOMIC_RELEASE);
}

static trm_status check_interruption(const trm_preparation *self, trm_err *err)
{
    const char *why = interruption(self);
    return why ? trm_err_set(err, TRM_EINTERRUPTED, "%s", why) : TRM_OK;
}

/* Installed kernels may differ between hosts, because each may be built for its host's CPU. Bundled ones
 * differ only if their revisions do. */
static bool may_differ(const trm_spec *spec, const trm_metadata *metadata)
{
    return !trm_kernel_revision(metadata->kernel_crc) && !spec->own_program && spec->kernel_name &&
           !strchr(spec->kernel_name, '/');
}

/* Leaves `out` as it is if this rank has no executors. */
static void find_run_store(const trm_preparation *self, char out[TRM_STORE_PATH_BYTES])
{
    const trm_registration *own = &self->registry.registration[self->platform->transport->rank];
    trm_hello hello;
    trm_reader in;
    if (!own->able)
        return;
    trm_reader_init(&in, own->body, own->len);
    trm_hello_decode(&hello, &in);
    memcpy(out, hello.run_store, sizeof hello.run_store);
}

static trm_status submit(trm_preparation *self, trm_err *err)
{
    const trm_registry *registry = &self->registry;
    if (!registry->able && registry->first_status != TRM_OK)
        return trm_err_set(err, registry->first_status, "%s", registry->first_text);
    if (!registry->able)
        return trm_err_set(err, TRM_ELAUNCH, "no rank has working executors");
    if (registry->other_kernel[0] && !may_differ(self->spec, &registry->metadata))
        return trm_err_set(err, TRM_EJOB,
                           "%s have loaded different kernels: the kernel was rebuilt during start-up, or a "
                           "host has its own copy",
                           registry->other_kernel);
    if (self->spec->result && registry->metadata.outputs_count > 1)
        return trm_err_set(err, TRM_EUSAGE,
                           "the job has %u outputs, which need a directory: give -o DIR, without --single",
                           registry->metadata.outputs_count);
    trm_metadata_advise(&registry->metadata);
    uint32_t executors = registry->executors < UINT32_MAX ? (uint32_t)registry->executors : UINT32_MAX;
    trm_capacity capacity = {.ranks = registry->ranks,
                             .executors = executors,
                             .memory_bytes = registry->executor_memory_bytes,
                             .read_records = self->platform->read_records};
    trm_status status =
        trm_submission_init(&self->submission, self->spec, &registry->metadata, &capacity, err);
    self->submitted = status == TRM_OK;
    find_run_store(self, self->submission.run_store);
    if (self->submitted)
        trm_idle_cores_warn(self->spec, registry->executors, self->platform->cores_given);
    return status;
}

static trm_status look_into_store(trm_preparation *self, trm_err *err)
{
    trm_reuse_launch_config config = {.spec = self->spec,
                                      .submission = &self->submission,
                                      .fs = self->platform->fs,
                                      .memory_bytes = self->registry.executor_memory_bytes,
                                      .read_keys = self->platform->read_keys};
    if (trm_metadata_stores_tasks(&self->submission.metadata))
        return trm_reuse_launch_create(&self->reuse, &config, err);
    if (!self->spec->reuse.helps)
        return TRM_OK;
    return trm_err_set(err, TRM_EFENCED, "another launch is writing to the output directory '%s'",
                       self->spec->reuse.output);
}

/* If rank 0 has handed the launch over, its host may not reach the logs either. So that the voters on other
 * hosts are a majority, leaves out enough of that host's ranks. `host`: as for trm_node_choose. */
static void limit_suspects(const trm_preparation *self, uint32_t *host, uint32_t ranks)
{
    const trm_registration *first = &self->registry.registration[0];
    uint32_t own = host[self->platform->coordinator], others = 0;
    if (!first->body || own == UINT32_MAX || own == first->host)
        return;
    for (uint32_t i = 0; i < ranks; i++)
        others += host[i] != UINT32_MAX && host[i] != first->host;
    uint32_t minority = ((self->spec->voters ? self->spec->voters : TRM_VOTERS_DEFAULT) - 1) / 2;
    uint32_t allowed = others - 1 < minority ? others - 1 : minority;
    for (uint32_t i = 0, suspects = 0; i < ranks; i++)
        if (host[i] == first->host && suspects++ >= allowed)
            host[i] = UINT32_MAX;
}

static trm_status choose_voters(trm_preparation *self, trm_raft_members *members, trm_err *err)
{
    uint32_t ranks = self->platform->transport->ranks;
    uint32_t *host = malloc(ranks * sizeof *host);
    trm_writer out = {0};
    if (!host)
        return trm_err_set(err, TRM_ENOMEM, "no memory to choose the voters");
    for (uint32_t i = 0; i < ranks; i++)
        host[i] = self->registry.registration[i].able ? self->registry.registration[i].host : UINT32_MAX;
    limit_suspects(self, host, ranks);
    self->begin.voters_wanted = trm_node_choose(host, ranks, self->spec->voters, members);
    free(host);
    trm_raft_members_encode(members, &out);
    if (trm_writer_ok(&out) && out.len <= sizeof self->begin.members) {
        memcpy(self->begin.members, out.data, out.len);
        self->begin.members_len = (uint32_t)out.len;
    }
    trm_writer_close(&out);
    return self->begin.members_len ? TRM_OK : trm_err_set(err, TRM_ENOMEM, "no memory for the voters");
}

static trm_status list_patrons(trm_preparation *self, trm_err *err)
{
    const trm_registration *all = self->registry.registration;
    trm_writer_reset(&self->patrons);
    for (uint32_t i = 0; i < self->registry.ranks; i++) {
        trm_put_u16(&self->patrons, (uint16_t)(all[i].is_lender ? all[i].patron : i));
        if (all[i].is_lender)
            self->begin.patrons_count = self->registry.ranks;
    }
    self->begin.patrons = self->patrons.data;
    return trm_writer_ok(&self->patrons) ? TRM_OK
                                         : trm_err_set(err, TRM_ENOMEM, "no memory to begin the job");
}

static void sum_inputs(trm_preparation *self)
{
    if (self->state_dir.found == TRM_STATE_RESUME)
        self->has_sums_to_save = self->submission.has_new_stamps;
    else if (trm_spec_can_resume(self->spec) && !self->spec->queue.dir)
        self->has_sums_to_save = trm_input_sums_take(&self->submission.plan);
}

static trm_status save_sums(trm_preparation *self, trm_fs *fs, trm_err *err)
{
    const trm_submission *submission = &self->submission;
    if (!self->has_sums_to_save)
        return TRM_OK;
    return trm_input_sums_save(&submission->plan, submission->identity.plan_crc, fs, self->spec->state_dir,
                               err);
}

static trm_status begin_launch(trm_preparation *self, trm_err *err)
{
    trm_raft_members members;
    trm_epochs_begun begun;
    char launch[512];
    uint64_t entropy = self->platform->entropy(self->platform->context);
    const trm_registration *own = &self->registry.registration[self->platform->transport->rank];
    snprintf(launch, sizeof launch, "process %" PRIu64 " on host %.256s (launch %016" PRIx64 ")", own->pid,
             own->host_name ? own->host_name : "?", entropy);
    trm_status status = choose_voters(self, &members, err);
    if (status == TRM_OK)
        status = list_patrons(self, err);
    trm_epochs_config config = {.fs = self->batch.real ? &self->batch.fs : self->platform->fs,
                                .state_dir = self->spec->state_dir,
                                .ranks = self->platform->transport->ranks,
                                .voters = &members,
                                .launch = launch,
                                .entropy = entropy,
                                .unsafe_recover = self->spec->unsafe_recover};
    if (self->warnings.len)
        config.warnings = &self->warnings;
    if (status == TRM_OK)
        status = save_sums(self, config.fs, err);
    if (status == TRM_OK && self->reuse)
        status = trm_reuse_launch_save(self->reuse, config.fs, entropy, err);
    if (status == TRM_OK)
        status = trm_epochs_begin(&config, &begun, err);
    if (status == TRM_OK && self->batch.real)
        status = trm_sync_batch_end(&self->batch, err);
    if (status == TRM_OK)
        status = trm_launch_mark_make(&self->begin.mark, self->spec, entropy, self->state_dir.takeovers,
                                      self->platform->fs, err);
    if (status == TRM_ELOST || status == TRM_ECORRUPT) /* the state directory is incomplete or damaged */
        status = TRM_EOUTPUT;
    if (status != TRM_OK)
        return status;
    self->epoch = begun.epoch;
    if (self->reuse)
        trm_reuse_launch_begin(self->reuse);
    trm_reuse_launch_destroy(self->reuse);
    self->reuse = NULL;
    if (self->platform->transport->ranks < 3)
        trm_debug("with fewer than 3 ranks, losing the leader requires a new launch");
    return TRM_OK;
}

static trm_status recall_farm_warnings(trm_preparation *self, trm_err *err)
{
    trm_fs *fs = self->platform->fs == trm_fs_posix() ? trm_fs_retrying() : self->platform->fs;
    return trm_queue_warnings_recall(&self->warnings, fs, self->spec->queue.dir, self->spec->queue.farm, err);
}

static trm_status prepare_all(trm_preparation *self, trm_err *err)
{
    trm_launch_refresh(self->spec, self->platform->fs);
    trm_warnings_capture(&self->warnings);
    trm_status status = submit(self, err);
    if (status == TRM_OK)
        status = look_into_store(self, err);
    trm_warnings_capture(NULL);
    if (status == TRM_OK && self->spec->reuse.adopts)
        return trm_reuse_launch_adopt(self->reuse, err);
    if (status == TRM_OK && self->spec->reuse.is_dry_run)
        return trm_reuse_launch_foretell(self->reuse, err);
    if (status == TRM_OK && self->spec->queue.farm)
        status = recall_farm_warnings(self, err);
    if (status == TRM_OK)
        status = trm_warnings_judge(&self->warnings, &self->spec->warnings, err);
    if (status == TRM_OK)
        status = check_interruption(self, err);
    if (status == TRM_OK) {
        status = trm_state_dir_open_batched(&self->state_dir, self->spec, &self->submission,
                                            self->platform->fs, &self->batch, err);
        self->opened = status == TRM_OK;
        trm_warnings_merge(&self->warnings, self->state_dir.warnings.bytes, self->state_dir.warnings.len);
    }
    if (status == TRM_OK)
        status = trm_warnings_judge(&self->warnings, &self->spec->warnings, err);
    if (status == TRM_ECORRUPT) /* the job's identity or plan is damaged */
        status = TRM_EOUTPUT;
    if (status != TRM_OK || self->state_dir.found == TRM_STATE_DONE) {
        trm_warnings_show(&self->warnings, 0, &self->spec->warnings); /* otherwise the master does */
        return status;
    }
    if (self->state_dir.found == TRM_STATE_FRESH)
        trm_idle_cores_hint(self->spec, &self->submission.plan, self->registry.executors);
    sum_inputs(self);
    return begin_launch(self, err);
}

static void run(trm_work *work)
{
    trm_preparation *self = (trm_preparation *)work;
    if (self->step == TRM_PREPARE_UNDO) {
        if (self->opened)
            trm_state_dir_undo(&self->state_dir);
        self->opened = false;
        return;
    }
    self->status = check_interruption(self, &self->err);
    if (self->status == TRM_OK)
        self->status =
            self->step == TRM_PREPARE_ALL ? prepare_all(self, &self->err) : begin_launch(self, &self->err);
}

static void destroy(trm_work *work)
{
    trm_preparation *self = (trm_preparation *)work;
    trm_registry_close(&self->registry);
    trm_sync_batch_close(&self->batch);
    trm_writer_close(&self->patrons);
    trm_reuse_launch_destroy(self->reuse);
    if (self->opened)
        trm_state_dir_close(&self->state_dir);
    if (self->submitted)
        trm_submission_close(&self->submission);
    free(self);
}

trm_status trm_preparation_create(trm_preparation **out, const trm_spec *spec, const trm_platform *platform,
                                  trm_registry *registry, trm_err *err)
{
    trm_preparation *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to begin the job");
    self->work = (trm_work){.run = run, .destroy = destroy};
    self->spec = spec;
    self->platform = platform;
    self->registry = *registry;
    *registry = (trm_registry){0};
    *out = self;
    return TRM_OK;
}

void trm_preparation_begin(trm_preparation *self, trm_preparation_step step)
{
    self->step = step;
    trm_background_submit(self->platform->background, &self->work);
}

void trm_preparation_destroy(trm_preparation *self)
{
    if (self)
        trm_work_detach(&self->work);
}
