#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/queue_member.h"

#include "cli/run/run_command.h"
#include "jobs/model/exit_code.h"
#include "jobs/model/spec.h"
#include "jobs/queue/queue_patrol.h"
#include "jobs/queue/queue_recorder.h"
#include "jobs/queue/queue_attempts.h"
#include "runtime/base/clock.h"
#include "runtime/host/allocation.h"
#include "runtime/os/file_calls.h"
#include "runtime/host/machine.h"
#include "runtime/os/watchdog.h"
#include "scheduler/state/state_look.h"

#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#define LEAVE_TRIES_MAX 8u /* a rank may still write while its launch ends */
#define DYING_LOOKS_MAX 300u
#define DYING_LOOK_MS 20
#define LAUNCH_NAME "launches/%016" PRIx64

void trm_queue_guard_calls(uint64_t timeout_ms)
{
    static trm_file_calls calls;
    if (!trm_file_calls_recorded())
        trm_file_calls_record(&calls);
    trm_watchdog_start(timeout_ms, TRM_EXIT_LAUNCH, TRM_EXIT_INTERRUPTED, STDERR_FILENO, TRM_IO_TIMEOUT_HINT);
}

uint64_t trm_queue_member_join(trm_queue_entry *entry, bool writes_output)
{
    entry->wall_ms = trm_clock_wall_ms();
    entry->by = (trm_queue_writer){.allocation = trm_clock_entropy() >> 1 | 1};
    entry->joins = true;
    entry->profile = (trm_queue_profile){.pid = (uint64_t)getpid(), .writes_output = writes_output};
    trm_machine_identity(&entry->profile.boot, &entry->profile.processes);
    trm_allocation_label(entry->profile.label, sizeof entry->profile.label);
    return entry->by.allocation;
}

int trm_queue_member_launch(const trm_queue_dir *dir, uint64_t allocation, bool writes_output,
                            trm_run_line *line, const char *command, uint64_t io_timeout_ms)
{
    trm_run_line_put(line, "--work-on=%s", dir->path);
    trm_run_line_put(line, "--work-as=%" PRIu64, allocation);
    trm_run_line_put(line, "--param=place=%s", dir->path);
    if (writes_output) {
        trm_run_line_put(line, "--work-collects");
    } else {
        trm_run_line_put(line, "--tasks=1");
        trm_run_line_put(line, "--output=%s/" LAUNCH_NAME, dir->path, allocation);
        trm_run_line_put(line, "--state=%s/" LAUNCH_NAME "/" TRM_STATE_DIR_NAME, dir->path, allocation);
    }
    trm_watchdog_stop(); /* the launcher has its own */
    int code = trm_run_line_run(line, trm_run_job, command, false);
    trm_queue_guard_calls(io_timeout_ms);
    return code;
}

trm_status trm_queue_member_leave(trm_queue *queue, uint64_t allocation, trm_err *err)
{
    trm_queue_path path;
    trm_status status = TRM_EFENCED;
    trm_fs_remove_tree(queue->dir.fs, trm_queue_name(&queue->dir, path, LAUNCH_NAME, allocation), NULL);
    for (unsigned tries = 0; tries < LEAVE_TRIES_MAX && (status == TRM_EFENCED || status == TRM_EIO);
         tries++) {
        status = trm_queue_follow(queue, err);
        if (status == TRM_OK)
            status = trm_queue_evict(queue, allocation, trm_clock_wall_ms(), err);
    }
    if (status == TRM_OK)
        trm_fs_remove_tree(queue->dir.fs,
                           trm_queue_name(&queue->dir, path, TRM_QUEUE_JOURNALS_NAME, allocation), NULL);
    return status;
}

/* The ranks outlive their launcher while their commands clean up. */
static trm_status bury(trm_queue *queue, uint64_t allocation, trm_err *err)
{
    trm_queue_path launch;
    trm_queue_name(&queue->dir, launch, LAUNCH_NAME, allocation);
    for (unsigned looks = 0; looks < DYING_LOOKS_MAX && trm_state_in_use(launch, queue->dir.fs); looks++)
        poll(NULL, 0, DYING_LOOK_MS);
    return trm_queue_member_leave(queue, allocation, err);
}

trm_status trm_queue_evict_dead(trm_queue *queue, trm_err *err)
{
    trm_u64_vec ids = {0}; /* an eviction changes the list */
    trm_status status = TRM_OK;
    TRM_FOR_EACH (one, &queue->table.allocations)
        TRM_PUSH(&ids, one->by.allocation);
    for (size_t i = 0; i < ids.count && status == TRM_OK; i++) {
        uint64_t id = ids.at[i];
        const trm_queue_allocation *one = trm_queue_table_allocation(&queue->table, id);
        if (!one || !trm_queue_is_expendable(&queue->table, one, trm_clock_wall_ms()))
            continue;
        if (trm_queue_life_of(&one->profile) == TRM_QUEUE_DEAD)
            status = bury(queue, id, err);
        else
            status = trm_queue_evict(queue, id, trm_clock_wall_ms(), err);
        if (status == TRM_EFENCED)
            status = TRM_OK;
    }
    TRM_VEC_CLOSE(&ids);
    return status;
}
