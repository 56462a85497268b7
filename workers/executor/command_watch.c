#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/command_watch.h"

#include "jobs/reuse/job_uses.h"
#include "runtime/base/clock.h"
#include "runtime/base/own_calls.h"
#include "workers/executor/command_leavings.h"

#include <stdio.h>

static trm_status start(trm_command_watch *self, const trm_executor_place *place, const trm_queue_dir *dir,
                        const char *host_store, trm_err *err)
{
    trm_use_world_close(&self->world.of_uses);
    trm_status status = trm_farm_world_open(&self->world, place->spec, dir, err);
    if (status != TRM_OK)
        return status;
    self->place = place;
    self->shared = trm_watch_start(&(trm_watch_config){.spec = &self->world.spec,
                                                       .world = &self->world.of_uses,
                                                       .run_store = place->run_store,
                                                       .board = place->board},
                                   &self->why);
    if (!self->shared)
        return TRM_OK;
    trm_own_calls_pause(true);
    trm_watched_attempt *attempt = &self->shared->attempt;
    attempt->is_command = attempt->has_store = true;
    snprintf(attempt->host_store, sizeof attempt->host_store, "%s", host_store);
    trm_task_dirs_remove(place->run_store, place->executor); /* a predecessor may have been killed */
    return TRM_OK;
}

trm_status trm_command_watch_open(trm_command_watch *self, const trm_executor_place *place,
                                  const trm_queue_dir *dir, const char *host_store, trm_err *err)
{
    trm_status status = self->place ? TRM_OK : start(self, place, dir, host_store, err);
    if (status != TRM_OK || self->shared || !place->spec->private_dir)
        return status;
    return trm_err_set(err, TRM_EUSAGE,
                       "--private-dir needs the watcher, which cannot %s: let each command make and enter a "
                       "directory of its own instead",
                       self->why == TRM_UNWATCHED_PROGRAM ? "follow one of the programs"
                                                          : "run on this host");
}

trm_status trm_command_watch_begin(trm_command_watch *self, const trm_queue_result *result, trm_err *err)
{
    trm_status status = TRM_OK;
    if (!self->shared)
        return TRM_OK;
    trm_watched_attempt *attempt = &self->shared->attempt;
    attempt->task = result->key.half[0] | 1;
    self->shared->is_blind = false;
    self->began_us = trm_clock_wall_us();
    trm_writer_reset(&self->uses);
    if (self->place->spec->private_dir) {
        trm_task_files_expect_dirs(&self->files, self->place->run_store, attempt->host_store);
        status = trm_task_dirs_enter_private(&self->files.dirs, attempt->private_root, self->place->run_store,
                                             self->place->executor, self->world.of_uses.launch_dir, err);
    }
    trm_own_calls_pause(false);
    return status;
}

trm_status trm_command_watch_keep(trm_command_watch *self, const trm_queue_command *command, trm_err *err)
{
    if (!self->shared || !self->place->spec->private_dir)
        return TRM_OK;
    trm_status status = trm_task_files_check_room(&self->files, self->place->run_store,
                                                  self->shared->attempt.host_store, err);
    if (status != TRM_OK)
        return status;
    trm_own_calls_pause(true);
    status = trm_command_leavings_keep(&(trm_command_leavings){&self->world, self->shared, &self->files.dirs},
                                       command, &self->uses, err);
    trm_own_calls_pause(false);
    return status;
}

static void make_list(trm_command_watch *self)
{
    const trm_watch *shared = self->shared;
    trm_watch_ask(TRM_WATCH_END);
    if (shared->is_blind || shared->len > sizeof shared->bytes)
        return;
    trm_put_bytes(&self->uses, shared->bytes, shared->len);
    trm_use_list_encode(&(trm_use_list){.began_us = self->began_us, .ended_us = trm_clock_wall_us()},
                        (trm_hash){.low = shared->attempt.task}, TRM_ENTRY_USES, &self->uses, &self->list);
    if (!trm_writer_ok(&self->list))
        trm_writer_reset(&self->list);
}

void trm_command_watch_end(trm_command_watch *self, trm_warnings *notes)
{
    trm_writer_reset(&self->list);
    if (self->shared) {
        trm_own_calls_pause(true);
        make_list(self);
        self->shared->attempt.private_root[0] = 0;
        trm_task_files_end(&self->files, self->place->run_store, self->place->executor);
    }
    bool is_expected = self->why == TRM_UNWATCHED_ASKED || self->why == TRM_UNWATCHED_LEAK_CHECK;
    if (!notes || self->list.len || is_expected || self->has_said)
        return;
    self->has_said = true;
    trm_warnings_addf(notes, "some commands cannot be watched, so only changes to the files that they name "
                             "are noticed, and no conflicts [note]");
}
