/* `trireme wait`: waits for submissions in the order of the command line. After a failed submission it
 * waits for the rest, and exits with status 1, or 3 for a stop. An unknown ID, an unreadable queue or a
 * closed output ends it at once. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/queue/queue_commands.h"

#include "cli/queue/queue_arguments.h"
#include "cli/queue/queue_wait.h"
#include "jobs/model/exit_code.h"
#include "jobs/queue/queue_list.h"
#include "jobs/queue/queue_purge.h"
#include "runtime/base/diag.h"

static trm_status wait_for_each(const trm_queue_arguments *self, int *code, const trm_queue_dir *dir,
                                trm_err *err)
{
    const uint64_t *ids = self->ids.at;
    size_t count = self->ids.count;
    *code = TRM_EXIT_DONE;
    for (size_t i = 0;
         i < count && (*code == TRM_EXIT_DONE || *code == TRM_EXIT_FAILED || *code == TRM_EXIT_REFUSED);
         i++) {
        int one = TRM_EXIT_DONE;
        trm_status status = trm_queue_wait(dir, &one, ids[i], self->prints, false, err);
        if (status != TRM_OK)
            return status;
        if (one != TRM_EXIT_DONE)
            *code = one;
    }
    return TRM_OK;
}

typedef struct gathering {
    const trm_queue *queue;
    trm_u64_vec *ids;
    trm_int_map merged; /* repairs, whose output is printed with their originals */
    bool is_purged;     /* so a list may be gone although its entry is not */
} gathering;

static bool lacks_list(const trm_queue_dir *dir, uint64_t token)
{
    trm_queue_list list = {0};
    trm_status status = trm_queue_list_open(&list, dir, token, NULL);
    trm_queue_list_close(&list);
    return status == TRM_EINPUT;
}

static trm_status add_if_submitted(void *context, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    gathering *self = context;
    const trm_queue_past *past = &self->queue->table.past;
    uint64_t list = entry->request.terms.list, latest = trm_queue_past_latest(past, number, TRM_LINK_REPAIR);
    if (!list || trm_queue_past_is_removed(past, number) || trm_int_map_get(&self->merged, number))
        return TRM_OK;
    if (self->is_purged && lacks_list(&self->queue->dir, list))
        return TRM_OK;
    for (uint64_t id = number; id != latest; id = trm_queue_past_next(past, id))
        self->ids->failed |= !trm_int_map_put(&self->merged, trm_queue_past_next(past, id), 1);
    TRM_PUSH(self->ids, number);
    return !self->ids->failed ? TRM_OK : trm_queue_no_memory(err);
}

static trm_status print_all(trm_queue_arguments *self, int *code, const trm_queue *queue, trm_err *err)
{
    uint64_t first = trm_queue_history_start(&queue->dir);
    gathering all = {
        .queue = queue, .ids = &self->ids, .is_purged = trm_queue_history_is_purged(&queue->dir, first)};
    trm_status status =
        trm_queue_entries_read(&queue->dir, first, queue->table.applied, add_if_submitted, &all, err);
    trm_int_map_close(&all.merged);
    if (status == TRM_OK)
        status = wait_for_each(self, code, &queue->dir, err);
    if (status != TRM_OK || !all.is_purged)
        return status;
    return trm_err_set(err, TRM_EINPUT,
                       "old files of the queue are gone, so the output lacks their submissions: name the IDs "
                       "that you need");
}

static trm_status wait_for_all(trm_queue_arguments *self, int *code, const trm_queue_dir *dir, trm_err *err)
{
    trm_queue queue;
    trm_status status = trm_queue_wait_for_all(dir, err);
    if (status != TRM_OK && status != TRM_EFAILED)
        return status;
    if (status == TRM_EFAILED && !self->prints) {
        trm_error("%s", err->text);
        *code = TRM_EXIT_FAILED;
    }
    bool has_succeeded = status == TRM_OK;
    status = trm_queue_open(&queue, dir, err);
    if (status == TRM_OK && self->prints)
        status = print_all(self, code, &queue, err);
    has_succeeded &= !queue.table.submissions.count && !queue.table.failures.count; /* any that came since */
    bool is_made_up = has_succeeded && (*code == TRM_EXIT_FAILED || *code == TRM_EXIT_REFUSED);
    if (is_made_up) /* by `submit --again` */
        *code = TRM_EXIT_DONE;
    if (status == TRM_OK && (is_made_up || !self->prints))
        status = trm_queue_wait_warn(dir, &queue.table.past, code, 0, self->prints, err);
    trm_queue_close(&queue);
    return status;
}

static trm_status wait_for(trm_queue_arguments *self, int *code, trm_err *err)
{
    const uint64_t *ids = self->ids.at;
    size_t count = self->ids.count;
    trm_queue_dir dir;
    trm_queue_request request;
    trm_writer bytes = {0};
    trm_status status = trm_queue_arguments_open(self, false, &dir, err);
    for (size_t i = 1; i < count && status == TRM_OK; i++) /* so that a mistyped one is refused at once */
        if (!trm_queue_is_purged(&dir, ids[i]))
            status = trm_queue_request_read(&dir, ids[i], &bytes, &request, err);
    trm_writer_close(&bytes);
    if (status != TRM_OK)
        return status;
    return count ? wait_for_each(self, code, &dir, err) : wait_for_all(self, code, &dir, err);
}

int trm_wait_command(int argc, char **argv)
{
    trm_queue_arguments self = {0};
    trm_err err = {0};
    trm_status status = trm_queue_arguments_read(&self, TRM_IN_WAIT, argc, argv, &err);
    int code = TRM_EXIT_DONE;
    if (status == TRM_OK)
        status = wait_for(&self, &code, &err);
    return trm_queue_arguments_end(&self, status, code, &err);
}
