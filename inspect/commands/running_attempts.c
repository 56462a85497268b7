#include "config.h" /* system extensions, before any header of the system */

#include "inspect/commands/running_attempts.h"

#include "jobs/queue/queue_recorder.h"
#include "runtime/base/array.h"

#include <stdlib.h>

#define RECORDS_READ 12u /* an executor goes on before its result is in the log */

trm_status trm_running_attempts_of_executor(const trm_queue_dir *dir, uint64_t allocation, uint64_t file,
                                            trm_began_visitor *visit, void *context, trm_err *err)
{
    uint8_t records[RECORDS_READ][TRM_QUEUE_RECORD_BYTES];
    trm_queue_path path;
    trm_file *journal;
    uint64_t bytes = 0;
    size_t got = 0;
    trm_queue_name(dir, path, TRM_QUEUE_JOURNALS_NAME "/%016" PRIx64, allocation, file);
    trm_status status = trm_queue_file_open(dir, path, TRM_FS_READ, &journal, err);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_OK : status;
    status = dir->fs->ops->size(journal, &bytes, err);
    bytes -= bytes % TRM_QUEUE_RECORD_BYTES;
    uint64_t offset = bytes > sizeof records ? bytes - sizeof records : 0;
    if (status == TRM_OK)
        status = dir->fs->ops->read_at(journal, offset, records, sizeof records, &got, err);
    dir->fs->ops->close(journal);
    for (size_t i = 0; i < got / TRM_QUEUE_RECORD_BYTES && status == TRM_OK; i++) {
        trm_queue_result record;
        trm_reader in;
        if (trm_queue_frame_open(records[i], sizeof records[i], TRM_FRAME_QUEUE_JOURNAL, path, &in, NULL) !=
            TRM_OK)
            continue;
        if (trm_queue_result_next(&record, &in) && record.cause == TRM_CAUSE_RUNNING)
            visit(context, &record);
    }
    return status;
}

static trm_status note_file(const char *name, void *files)
{
    uint64_t file = strtoull(name, NULL, 16);
    if (file)
        TRM_PUSH((trm_u64_vec *)files, file);
    return TRM_OK;
}

trm_status trm_running_attempts_of_allocation(const trm_queue_dir *dir, uint64_t *opened, uint64_t allocation,
                                              trm_began_visitor *visit, void *context, trm_err *err)
{
    trm_queue_path path;
    trm_u64_vec files = {0};
    trm_status status = trm_queue_refresh(dir, trm_queue_name(dir, path, "journals"), err);
    trm_queue_name(dir, path, TRM_QUEUE_JOURNALS_NAME, allocation);
    if (status == TRM_OK)
        status = dir->fs->ops->list(dir->fs, path, note_file, &files, err);
    if (files.failed)
        status = trm_queue_no_memory(err);
    for (size_t i = 0; i < files.count && status == TRM_OK; i++, ++*opened)
        status = trm_running_attempts_of_executor(dir, allocation, files.at[i], visit, context, err);
    TRM_VEC_CLOSE(&files);
    return status == TRM_ELOST ? TRM_OK : status;
}
