#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/executor_commands.h"

#include "jobs/farm/farm_stamps.h"
#include "jobs/queue/queue_environment.h"
#include "jobs/queue/queue_output.h"
#include "runtime/os/fs_retrying.h"
#include "runtime/os/shared_files.h"
#include "workers/executor/command_child.h"
#include "workers/executor/command_warnings.h"
#include "workers/executor/command_watch.h"
#include "workers/executor/full_disk.h"
#include "workers/executor/output_pace.h"
#include "workers/executor/slots.h"

#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define FRESH_DIRECTORIES_MAX 65536u

static_assert(TRM_QUEUE_RESULT_BYTES_MAX <= TRM_RESULT_BYTES_MAX, "a result fits into a report");

static struct {
    bool is_open;
    trm_queue_dir dir;
    trm_queue_list list;
    trm_queue_recorder recorder;
    trm_full_disk full_disk;
    trm_output_pace pace;
    trm_queue_output output;
    trm_farm_names names;
    trm_int_map fresh; /* the directories that have been refreshed for this submission */
    trm_writer result;
    char host[64];
    uint64_t proven_list; /* of the last command that has succeeded here */
    trm_command_warnings warnings;
    trm_command_watch watch;

    trm_queue_environment own, given; /* the launch's variables; the command's */
    struct rlimit data;               /* the launch's limit */
    trm_command_order entered;        /* what the process is set up for */
} self;

static trm_status open_queue(const trm_spec *spec, uint32_t owner, trm_err *err)
{
    if (self.is_open)
        return TRM_OK;
    trm_status status = trm_queue_dir_open(&self.dir, trm_fs_retrying(), spec->queue.dir, err);
    if (status == TRM_ELOST)
        return trm_err_set(err, TRM_EIO, "'%.700s' is not mounted on this host, or was removed",
                           spec->queue.dir);
    if (status == TRM_OK)
        status = trm_queue_environment_load(&self.own, &self.dir, (trm_queue_key){{0}}, environ, err);
    self.is_open = status == TRM_OK;
    self.recorder =
        (trm_queue_recorder){.dir = &self.dir, .allocation = spec->queue.allocation, .owner = owner};
    self.full_disk = (trm_full_disk){.path = self.dir.path, .timeout_ms = trm_spec_io_timeout_ms(spec)};
    self.recorder.on_full = trm_full_disk_handle;
    self.recorder.context = &self.full_disk;
    self.output.dir = &self.dir;
    self.warnings.spec = spec;
    self.warnings.recorder = &self.recorder;
    gethostname(self.host, sizeof self.host - 1);
    getrlimit(RLIMIT_DATA, &self.data);
    return status;
}

static void limit_memory(int32_t mib)
{
    struct rlimit data = self.data;
    uint64_t bytes = mib ? trm_executor_data_limit_bytes((uint64_t)mib << 20) : 0;
    if (bytes && bytes <= data.rlim_max)
        data.rlim_cur = bytes;
    setrlimit(RLIMIT_DATA, &data);
}

static bool has_entered(const trm_command_order *order)
{
    return order->list == self.entered.list && order->gpus == self.entered.gpus &&
           order->needs.memory_mib == self.entered.needs.memory_mib &&
           memcmp(order->places, self.entered.places, sizeof order->places) == 0;
}

/* Gives this process the cores, limit and variables that the command is to inherit. */
static trm_status enter(const trm_executor_args *args, const trm_command_order *order, trm_err *err)
{
    const trm_queue_settings *settings = &self.list.settings;
    char id[24];
    if (has_entered(order))
        return TRM_OK;
    self.entered.list = 0;
    environ = self.own.variables.at;
    trm_status status =
        trm_queue_environment_load(&self.given, &self.dir, settings->environment, environ, err);
    if (status != TRM_OK)
        return status;
    environ = self.given.variables.at;
    snprintf(id, sizeof id, "%" PRIu64, trm_queue_ref_id(order->ref));
    if (setenv("TRIREME_ID", id, 1) || setenv("TRIREME_QUEUE", self.dir.path, 1))
        return trm_queue_no_memory(err);
    if (!settings->environment.half[0] && settings->directory[0])
        setenv("PWD", settings->directory, 1);
    trm_slots_enter_command(args->slots, args->place.executor, (unsigned)order->needs.cores, order->gpus);
    trm_topology_bind_set(args->topology, args->grain, order->places,
                          TRM_EXECUTORS_MAX); /* the start has warned */
    limit_memory(order->needs.memory_mib);
    trm_queue_limits_grant(&self.warnings.notice.limits, &self.warnings.limits, order->needs.memory_mib > 0);
    trm_program_set_limits(self.warnings.limits.changed, self.warnings.limits.count);
    if (settings->directory[0])
        umask((mode_t)settings->umask & 077);
    trm_int_map_close(&self.fresh);
    self.entered = *order;
    return TRM_OK;
}

/* A retry moves to another host, unless this executor has shown that the submission can succeed here. Only
 * the output of the last try counts. */
static trm_status run_tries(const trm_command_order *order, const trm_queue_command *command,
                            trm_queue_result *result, trm_err *err)
{
    const trm_queue_settings *settings = &self.list.settings;
    trm_status status;
    for (uint32_t failures = order->failures;; failures++, result->attempt++) {
        char number[16];
        snprintf(number, sizeof number, "%" PRIu32, result->attempt);
        if (setenv("TRIREME_ATTEMPT", number, 1))
            return trm_queue_no_memory(err);
        trm_queue_recorder_discard(&self.recorder);
        status = trm_command_child_run(command, settings, &self.recorder, result, err);
        if (status != TRM_OK || trm_queue_succeeded(result) || failures >= settings->retries)
            break;
        if (order->may_move && self.proven_list != order->list) {
            result->cause = TRM_CAUSE_FAILED;
            return TRM_OK;
        }
    }
    if (status == TRM_OK && trm_queue_succeeded(result))
        self.proven_list = order->list;
    return status;
}

static trm_status run_watched(const trm_command_order *order, const trm_queue_command *command,
                              trm_queue_result *result, trm_err *err)
{
    bool is_saved = self.list.settings.stamps_files;
    if (is_saved)
        trm_farm_stamps_begin(&self.names, result, command);
    trm_status status = trm_command_watch_begin(&self.watch, result, err);
    if (status == TRM_OK)
        status = run_tries(order, command, result, err);
    if (status == TRM_OK && !result->cause)
        status = trm_command_watch_keep(&self.watch, command, err);
    trm_command_watch_end(&self.watch, is_saved ? &self.warnings.reported : NULL);
    if (is_saved)
        trm_farm_stamps_end(&self.names, result);
    return status;
}

/* An earlier step may have written these files on another host. */
static void refresh_names(const trm_queue_command *command, const char *directory)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    if (self.fresh.count > FRESH_DIRECTORIES_MAX)
        trm_int_map_close(&self.fresh);
    trm_fs_path(path, "%s/", directory);
    trm_shared_refresh_above(&self.fresh, path);
    trm_farm_names_find(&self.names, command);
    for (unsigned i = 0; i < self.names.count; i++) {
        const char *name = trm_farm_names_path(&self.names, &self.names.name[i]);
        trm_fs_path(path, "%s/%s", directory, name);
        trm_shared_refresh_above(&self.fresh, name[0] == '/' ? name : path);
    }
}

static trm_status run(const trm_command_order *order, const trm_queue_command *command,
                      trm_queue_result *result, trm_err *err)
{
    trm_status status = TRM_OK;
    if (self.list.settings.directory[0])
        refresh_names(command, self.list.settings.directory);
    if (trm_command_warnings_begin(&self.warnings, command, &self.list.settings))
        status = run_watched(order, command, result, err);
    else
        trm_queue_recorder_discard(&self.recorder);
    if (status == TRM_OK && !result->cause)
        status = trm_command_warnings_end(&self.warnings, result, command, err);
    if (status == TRM_OK && self.list.settings.stamps_files)
        status = trm_queue_recorder_put_uses(&self.recorder, &self.watch.list, err);
    if (status == TRM_OK)
        status = trm_queue_recorder_finish(&self.recorder, result, err);
    if (status == TRM_OK)
        status = trm_queue_recorder_note(&self.recorder, result, err);
    if (status == TRM_OK)
        return TRM_OK;
    trm_queue_recorder_close(&self.recorder);
    trm_err_wrap(err, "cannot save finished results");
    return status;
}

/* A command that has nowhere else to go fails when it starts. */
static trm_status check_directory(const trm_command_order *order, trm_err *err)
{
    const char *directory = self.list.settings.directory;
    if (!order->may_move || !directory[0] || chdir(directory) == 0)
        return TRM_OK;
    trm_shared_refresh(trm_fs_posix(), directory);
    if (chdir(directory) == 0)
        return TRM_OK;
    return trm_err_set(err, TRM_AGAIN,
                       "%s cannot enter '%.700s', so it leaves submission %" PRIu64 " to other hosts",
                       self.host, directory, trm_queue_ref_id(order->ref));
}

/* A farm without -o is the only one that stamps no files. */
static bool frees_output(const trm_spec *spec, const trm_queue_command *command)
{
    return !trm_spec_serves(spec) && !self.list.settings.stamps_files && !command->results[0];
}

/* Returns `status`, unless memory runs out. */
static trm_status put_result(const trm_queue_result *result, trm_status status, trm_report *report,
                             trm_err *err)
{
    trm_writer_reset(&self.result);
    trm_queue_result_encode(result, &self.result);
    if (!trm_writer_ok(&self.result))
        return trm_queue_no_memory(err);
    report->result = self.result.data;
    report->result_len = (uint32_t)self.result.len;
    return status;
}

trm_status trm_executor_run_command(const trm_executor_args *args, const trm_pool_setup_msg *setup,
                                    const trm_command_order *order, trm_report *report, trm_err *err)
{
    trm_queue_command command;
    trm_status status = open_queue(args->place.spec, trm_queue_file_owner(setup->epoch, order->rank), err);
    if (status == TRM_OK)
        status = trm_queue_list_open(&self.list, &self.dir, order->list, err);
    if (status == TRM_OK)
        status = trm_command_warnings_open(&self.warnings, &self.list, err);
    if (status == TRM_OK)
        status = trm_queue_list_get(&self.list, trm_queue_ref_position(order->ref), &command, err);
    if (status == TRM_OK && trm_spec_serves(args->place.spec))
        status = enter(args, order, err);
    if (status == TRM_EINPUT && trm_spec_serves(args->place.spec))
        trm_err_wrap(err, "submission %" PRIu64 " blocks the queue until you cancel it",
                     trm_queue_ref_id(order->ref));
    if (status == TRM_OK && !trm_spec_serves(args->place.spec))
        status = trm_command_watch_open(&self.watch, &args->place, &self.dir, setup->host_store, err);
    if (status == TRM_OK)
        status = check_directory(order, err);
    if (status != TRM_OK)
        return put_result(
            &(trm_queue_result){.ref = order->ref, .attempt = order->attempt, .cause = TRM_CAUSE_UNFIT},
            status, report, err);
    trm_queue_result result = {.ref = order->ref,
                               .attempt = order->attempt,
                               .number = command.number,
                               .key = trm_queue_command_key(&command, ""),
                               .flags = self.list.settings.bash ? TRM_RESULT_BY_BASH : 0};
    memcpy(result.host, self.host, sizeof result.host);
    if (frees_output(args->place.spec, &command))
        trm_output_pace_wait(&self.pace, &self.dir);
    status = run(order, &command, &result, err);
    self.pace.last = result.output;
    if (status != TRM_OK)
        return status;
    if (result.cause)
        return put_result(&result, TRM_AGAIN, report, err);
    trm_queue_output_copy(&self.output, &command, &result, NULL); /* the farm's tasks report a failure */
    report->warnings = self.warnings.reported.bytes;
    report->warnings_len = self.warnings.reported.len;
    return put_result(&result, TRM_OK, report, err);
}
