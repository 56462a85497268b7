/* A task that does nothing but what its parameters ask for. */
#include <stdio.h>
#include <trireme.h>

TRM_PARAM(bool, forks, false, "sets .new_process");
TRM_PARAM(bool, keeps, false, "enters a directory, and keeps one small file");

static int map(trm_task *task, const trm_record *line)
{
    trm_emit(task, line->data, line->len, "", 0);
    if (!keeps)
        return 0;
    trm_enter_dir(task);
    trm_keep_file(task, "fort.7", line->data);
    FILE *file = fopen("fort.7", "w");
    if (!file)
        return 1;
    fputs(line->data, file);
    return fclose(file);
}

static const char *configure(trm_job *job)
{
    job->new_process = forks;
    return NULL;
}

TRM_JOB(wrapping, .in = {{.map = map, .value = "", .task_records = 1}}, .configure = configure);
