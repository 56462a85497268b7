#include "config.h" /* memfd_create, before any header of the system */

#include "workers/task/stages/printed_result.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

static trm_status copy_lines(trm_attempt *self, trm_part_writer *part, int printed)
{
    char bytes[BUFSIZ];
    for (off_t at = 0;;) {
        ssize_t len = pread(printed, bytes, sizeof bytes, at);
        if (len < 0)
            return trm_err_errno(&self->err, TRM_EIO, errno, "cannot read the driver's output");
        if (len == 0 && at == 0)
            return trm_err_set(&self->err, TRM_EREFUSED,
                               "the driver has returned without running a job that writes files, and has "
                               "printed no result: do one of the two");
        if (len == 0)
            return TRM_OK;
        trm_status status = trm_part_writer_put_record(part, bytes, (size_t)len, "", 0, &self->err);
        if (status != TRM_OK)
            return status;
        for (ssize_t i = 0; i < len; i++)
            if (bytes[i] == '\n')
                trm_part_writer_count(part, 0);
        at += len;
    }
}

static trm_status write_part(trm_attempt *self, int printed, trm_report *report)
{
    static const trm_row bytes = {.text = true};
    const trm_executor_env *env = self->env;
    char path[PATH_MAX];
    trm_part_writer *part = NULL;
    trm_part_totals totals;
    if (trm_part_attempt_name(env->spec->output_dir, 0, 0, env->epoch, self->order.attempt, path,
                              sizeof path) != TRM_OK)
        return trm_err_set(&self->err, TRM_EOUTPUT, "the path of the output directory is too long: %s",
                           env->spec->output_dir);
    trm_status status =
        trm_part_writer_create(&part, env->fs, TRM_RAW, &bytes, &bytes, env->spec->pack, &self->err);
    if (status == TRM_OK)
        status = trm_part_writer_open(part, path, &self->err);
    if (status == TRM_OK)
        status = copy_lines(self, part, printed);
    if (status == TRM_OK)
        status = trm_part_writer_finish(part, &totals, &self->err);
    trm_part_writer_destroy(part);
    if (status != TRM_OK)
        return status;
    report->output[0] =
        (trm_output_file){.bytes = totals.file_bytes, .records = totals.records, .crc = totals.crc};
    self->counters.value[TRM_COUNTER_OUTPUT_RECORDS] = totals.records;
    self->counters.value[TRM_COUNTER_OUTPUT_BYTES] = totals.file_bytes;
    return TRM_OK;
}

trm_status trm_printed_result_write(trm_attempt *self, trm_status (*replay)(trm_attempt *self, void *context),
                                    void *context, trm_report *report)
{
    fflush(stdout);
    clearerr(stdout);
    int printed = memfd_create("printed", MFD_CLOEXEC);
    if (printed < 0)
        return trm_err_errno(&self->err, TRM_ENOMEM, errno, "cannot capture the driver's output");
    dup2(printed, STDOUT_FILENO);
    trm_status status = trm_attempt_guard(self, replay, context);
    bool whole = fflush(stdout) == 0 && !ferror(stdout);
    if (status == TRM_OK && !whole)
        status = trm_err_set(&self->err, TRM_ENOMEM,
                             "no memory for the driver's output: let a job write a large result");
    if (status == TRM_OK)
        status = write_part(self, printed, report);
    close(printed);
    return status;
}
