/* The files that tasks have kept (jobs/model/results/kept_files.h), apart from the tasks' rows: a row forgets
 * its attempt when the run is lost or its round is over, and the files outlive both. */
#include "jobs/table/table_self.h"

#include <stdlib.h>

static trm_kept_list *list_at(uint64_t address)
{
    return (trm_kept_list *)(uintptr_t)address;
}

const trm_kept_list *trm_table_kept(const trm_table_job *job, uint32_t task)
{
    return list_at(trm_int_map_get(&job->kept, task + 1ull));
}

const trm_kept_list *trm_table_next_kept(const trm_table_job *job, size_t *at)
{
    trm_int_pair pair;
    return trm_int_map_next(&job->kept, at, &pair) ? list_at(pair.value) : NULL;
}

static void drop(trm_table_job *job, uint32_t task)
{
    free(list_at(trm_int_map_get(&job->kept, task + 1ull)));
    trm_int_map_remove(&job->kept, task + 1ull);
}

static bool add(trm_table_job *job, const trm_kept_list *list)
{
    trm_kept_list *copy = malloc(sizeof *copy + list->len);
    if (!copy)
        return false;
    *copy = *list;
    copy->bytes = memcpy(copy + 1, list->bytes, list->len);
    if (trm_int_map_put(&job->kept, list->task + 1ull, (uintptr_t)copy))
        return true;
    free(copy);
    return false;
}

bool trm_table_keep(trm_table_job *job, const trm_commit *commit, uint64_t epoch)
{
    drop(job, commit->task);
    if (!commit->kept_len)
        return true;
    return add(job, &(trm_kept_list){.task = commit->task,
                                     .epoch = (uint32_t)epoch,
                                     .attempt = commit->attempt,
                                     .len = commit->kept_len,
                                     .bytes = commit->kept});
}

void trm_table_kept_encode(const trm_table_job *job, trm_writer *out)
{
    trm_put_varint(out, job->kept.count);
    if (!job->kept.count)
        return;
    trm_int_pair *sorted = trm_int_map_sorted(&job->kept);
    if (!sorted) {
        out->failed = true;
        return;
    }
    for (size_t i = 0; i < job->kept.count; i++)
        trm_kept_list_encode(list_at(sorted[i].value), out);
    free(sorted);
}

trm_status trm_table_kept_decode(trm_table_job *job, trm_reader *in)
{
    uint64_t count = trm_get_varint_max(in, job->tasks);
    for (uint32_t first = 0; count > 0; count--) {
        trm_kept_list list;
        trm_kept_list_decode(&list, in);
        if (!trm_reader_ok(in) || list.task < first || list.task >= job->tasks)
            return TRM_ECORRUPT;
        if (!add(job, &list))
            return TRM_ENOMEM;
        first = list.task + 1;
    }
    return TRM_OK;
}

void trm_table_kept_close(trm_table_job *job)
{
    trm_int_pair pair;
    for (size_t at = 0; trm_int_map_next(&job->kept, &at, &pair);)
        free(list_at(pair.value));
    trm_int_map_close(&job->kept);
}
