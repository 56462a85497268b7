/* `trireme wait`: waits for submissions in the order of the command line. After a failed submission it
 * waits for the rest, and exits with status 1, or 3 for --strict. An unknown ID, an unreadable queue or a
 * closed output ends it at once. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/queue/queue_commands.h"

#include "cli/queue/queue_arguments.h"
#include "cli/queue/queue_wait.h"
#include "jobs/model/exit_code.h"
#include "jobs/model/warning_policy.h"
#include "jobs/queue/queue_list.h"
#include "jobs/queue/queue_purge.h"
#include "runtime/base/diag.h"

static trm_status wait_for_each(const trm_queue_arguments *self, int *code, const trm_queue_dir *dir,
                                trm_err *err)
{
    const uint64_t *ids = TRM_ITEMS(&self->ids, uint64_t);
    size_t count = TRM_ITEMS_COUNT(&self->ids, uint64_t);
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
    const trm_queue_dir *dir;
    trm_writer *ids;
    bool is_purged; /* so a list may be gone although its entry is not */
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
    const gathering *self = context;
    uint64_t list = entry->request.terms.list;
    if (!list || (self->is_purged && lacks_list(self->dir, list)))
        return TRM_OK;
    trm_put_u64(self->ids, number);
    return trm_writer_ok(self->ids) ? TRM_OK : trm_queue_no_memory(err);
}

static trm_status wait_for_all(trm_queue_arguments *self, int *code, const trm_queue_dir *dir, trm_err *err)
{
    trm_status status = trm_queue_wait_for_all(dir, err);
    if (status != TRM_OK && status != TRM_EFAILED)
        return status;
    if (status == TRM_EFAILED && !self->prints) {
        trm_error("%s", err->text);
        *code = TRM_EXIT_FAILED;
    }
    if (!self->prints)
        return trm_queue_wait_warn(dir, code, 0, false, err);
    uint64_t first = trm_queue_history_start(dir);
    if (first > 1)
        trm_warn_named(
            "old files of the queue are gone, so the output of their submissions is left out [purged]");
    status = trm_queue_entries_read(dir, first, UINT64_MAX, add_if_submitted,
                                    &(gathering){dir, &self->ids, first > 1}, err);
    return status == TRM_OK ? wait_for_each(self, code, dir, err) : status;
}

static trm_status wait_for(trm_queue_arguments *self, int *code, trm_err *err)
{
    const uint64_t *ids = TRM_ITEMS(&self->ids, uint64_t);
    size_t count = TRM_ITEMS_COUNT(&self->ids, uint64_t);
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
    trm_err err = {""};
    trm_status status = trm_queue_arguments_read(&self, TRM_IN_WAIT, argc, argv, &err);
    int code = TRM_EXIT_DONE;
    if (status == TRM_OK)
        status = wait_for(&self, &code, &err);
    return trm_queue_arguments_end(&self, status, code, &err);
}
