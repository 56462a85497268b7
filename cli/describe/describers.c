#include "config.h"

#include "cli/describe/describers.h"

#include "cli/describe/describe_text.h"
#include "cli/describe/describe_typed.h"
#include "cli/describe/description.h"
#include "jobs/plan/inputs.h"
#include "runtime/base/diag.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/* Each file is planned alone, so that files of different formats may be named together. */
static void describe(trm_writer *out, trm_plan_file file, const trm_spec *spec)
{
    trm_plan plan = {.sources_count = 1, .source = {{.files_end = 1}}, .files = &file, .files_count = 1};
    trm_err err = {0};
    trm_status status = trm_plan_lay_files(&plan, &err);
    if (status == TRM_OK)
        status = trm_inputs_look(&plan, spec, 0, 1, false, &err);
    if (status == TRM_OK && file.typed)
        status = trm_describe_typed(out, &plan, spec, &err);
    else if (status == TRM_OK)
        status = trm_describe_text(out, &plan, spec, &err);
    if (!trm_writer_ok(out))
        status = trm_err_set(&err, TRM_ENOMEM, "no memory to describe '%s'", file.path);
    if (status == TRM_OK)
        return;
    trm_writer_reset(out);
    trm_description_say(out, TRM_ENTRY_ERROR, NULL, err.text);
}

[[noreturn]] static void serve(const trm_describers *self, uint32_t first, int fd)
{
    FILE *to = fdopen(fd, "w");
    trm_writer out = {0};
    trm_diag_configure(TRM_DIAG_ERROR, -1); /* the planner's warnings are about a job's whole input */
    dup2(STDERR_FILENO, STDOUT_FILENO);     /* a module may print */
    for (uint32_t i = first; to && i < self->plan->files_count; i += TRM_DESCRIBERS) {
        trm_writer_reset(&out);
        describe(&out, self->plan->files[i], self->spec);
        if (!fwrite(&out.len, sizeof out.len, 1, to) || !fwrite(out.data, out.len, 1, to) || fflush(to) != 0)
            break;
    }
    _exit(0);
}

static void stop(trm_describers *self, unsigned child)
{
    if (self->pid[child] > 0) {
        kill(self->pid[child], SIGKILL);
        TEMP_FAILURE_RETRY(waitpid(self->pid[child], NULL, 0));
    }
    if (self->from[child])
        fclose(self->from[child]);
    self->pid[child] = 0;
    self->from[child] = NULL;
}

static trm_status start(trm_describers *self, uint32_t first, trm_err *err)
{
    unsigned child = first % TRM_DESCRIBERS;
    pid_t parent = getpid();
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        return trm_err_errno(err, TRM_ELAUNCH, errno, "cannot make a pipe");
    self->pid[child] = fork();
    if (self->pid[child] == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        if (getppid() != parent)
            _exit(0);
        serve(self, first, ends[1]);
    }
    if (self->pid[child] > 0)
        self->from[child] = fdopen(ends[0], "r");
    int number = errno;
    close(ends[1]);
    if (self->from[child])
        return TRM_OK;
    close(ends[0]);
    return trm_err_errno(err, TRM_ELAUNCH, number, "cannot start a process");
}

static bool receive(FILE *from, trm_writer *out)
{
    size_t len;
    return fread(&len, sizeof len, 1, from) && trm_writer_extend(out, len) && fread(out->data, len, 1, from);
}

trm_status trm_describers_next(trm_describers *self, trm_writer *out, trm_err *err)
{
    uint32_t file = self->next++;
    assert(file < self->plan->files_count && !out->len);
    for (uint32_t i = file; i < file + TRM_DESCRIBERS && i < self->plan->files_count; i++) {
        trm_status status = self->from[i % TRM_DESCRIBERS] ? TRM_OK : start(self, i, err);
        if (status != TRM_OK)
            return status;
    }
    if (receive(self->from[file % TRM_DESCRIBERS], out))
        return TRM_OK;
    trm_err death;
    stop(self, file % TRM_DESCRIBERS);
    trm_err_set(&death, TRM_EINPUT,
                "the process that read input '%s' died, so the file may be damaged: copy or write it again",
                self->plan->files[file].path);
    trm_writer_reset(out);
    trm_description_say(out, TRM_ENTRY_ERROR, NULL, death.text);
    return TRM_OK;
}

void trm_describers_close(trm_describers *self)
{
    for (unsigned child = 0; child < TRM_DESCRIBERS; child++)
        stop(self, child);
}
