/* Counts the records of text with a second reader, so that headers, comments and quoted newlines count
 * exactly as in the tasks. */
#include "workers/task/tables/file_matrix.h"

#include <stdlib.h>

#define RECORDS_PER_WRITE (1u << 16) /* each write shows those who wait that the maker lives */

/* Adds the records of the reader's task to *sum, and writes that at `offset`. */
static trm_status count_task(trm_record_reader *reader, uint64_t *sum, trm_file *out, uint64_t offset,
                             trm_err *err)
{
    trm_status status;
    while ((status = trm_record_reader_next(reader, err)) == TRM_OK) {
        if (++*sum % RECORDS_PER_WRITE == 0)
            status = out->fs->ops->write_at(out, offset, sum, sizeof *sum, err);
        if (status != TRM_OK)
            return status;
    }
    return status == TRM_EOF ? out->fs->ops->write_at(out, offset, sum, sizeof *sum, err) : status;
}

trm_status trm_write_places_of_tasks(trm_file *out, void *context, trm_err *err)
{
    const trm_record_reader *like = context;
    trm_record_reader *reader = malloc(sizeof *reader);
    if (!reader)
        return trm_err_set(err, TRM_ENOMEM, "no memory to count the rows of the input");
    trm_record_reader_init(reader, like->line_bytes_max, like->record_bytes_max, like->room_max);
    memcpy(reader->rules, like->rules, sizeof reader->rules);
    reader->find_starts = like->find_starts;
    reader->starts_context = like->starts_context;
    reader->formats = like->formats;

    uint32_t first = trm_plan_first_task(like->plan, like->source);
    uint32_t end = like->plan->source[like->source].tasks_end;
    trm_status status = TRM_OK;
    uint64_t sum = 0;
    for (uint32_t task = first; task + 1 < end && status == TRM_OK; task++) {
        trm_record_reader_begin(reader, like->plan, task, NULL);
        reader->header = like->header;
        status = count_task(reader, &sum, out, (task - first) * sizeof sum, err);
    }
    trm_record_reader_close(reader);
    free(reader);
    return status;
}
