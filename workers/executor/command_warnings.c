#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/command_warnings.h"

#include "jobs/commands/child_program.h"
#include "jobs/model/exit_code.h"
#include "runtime/os/file_calls.h"

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

trm_status trm_command_warnings_open(trm_command_warnings *self, trm_queue_list *list, trm_err *err)
{
    if (self->list == list->token)
        return TRM_OK;
    self->list = 0;
    if (trm_spec_serves(self->spec)) {
        trm_status status = trm_queue_annex_read(&self->notice, list, err);
        if (status != TRM_OK)
            return status;
        if (!trm_submitted_files_load(&self->files, self->notice.stamps))
            return trm_queue_no_memory(err);
        self->notice.stamps = (trm_reader){0};
    } else {
        self->notice.policy = self->spec->warnings;
    }
    self->list = list->token;
    return TRM_OK;
}

static bool enter_directory(const char *path)
{
    TRM_FILE_CALL("enter", path);
    return chdir(path) == 0;
}

bool trm_command_warnings_begin(trm_command_warnings *self, const trm_queue_command *command,
                                const trm_queue_settings *settings)
{
    const trm_warning_policy *policy = &self->notice.policy;
    self->reported.len = 0;
    self->changed = NULL;
    if (self->files.states.count && enter_directory(settings->directory))
        self->changed = trm_submitted_files_before(&self->files, command);
    return !self->changed || !trm_warning_stops(policy, "changed-file");
}

/* Passes on the one warning in `notice`. */
static trm_status give(trm_command_warnings *self, trm_queue_result *result, trm_notice_source source,
                       trm_err *err)
{
    const trm_queue_annex *notice = &self->notice;
    trm_named_warning one;
    char line[sizeof one + 64];
    trm_warnings_next(&notice->warnings, &(uint32_t){0}, &one);
    if (!trm_spec_serves(self->spec)) { /* the farm's job judges it */
        trm_warnings_add(&self->reported, &one);
        return TRM_OK;
    }
    trm_err why = {0};
    bool stops = trm_warnings_judge(&notice->warnings, &notice->policy, &why) != TRM_OK;
    snprintf(line, sizeof line, "trireme: %s: %.1000s\n", stops ? "error" : "note",
             stops ? why.text : one.text);
    trm_status status = TRM_OK;
    if (!trm_warning_is_allowed(&notice->policy, one.name))
        status = trm_queue_recorder_print(self->recorder, 1, line, strlen(line), err);
    if (status != TRM_OK)
        return status;
    if (stops && trm_queue_succeeded(result))
        result->status = TRM_EXIT_REFUSED;
    return trm_queue_notice_write(self->recorder->dir, trm_queue_ref_id(result->ref), source, notice, err);
}

/* A stack that overflows shows only as SIGSEGV. */
static trm_status explain_crash(trm_command_warnings *self, const trm_queue_result *result, trm_err *err)
{
    static const char line[] = "trireme: this command had a smaller stack (ulimit -s) than its submitter: "
                               "if it needs more, submit it with --limits higher\n";
    bool has_crashed = result->signal == SIGSEGV || result->status == 128 + SIGSEGV;
    if (!has_crashed || !self->limits.lacks_stack)
        return TRM_OK;
    return trm_queue_recorder_print(self->recorder, 1, line, sizeof line - 1, err);
}

trm_status trm_command_warnings_end(trm_command_warnings *self, trm_queue_result *result,
                                    const trm_queue_command *command, trm_err *err)
{
    trm_warnings *list = &self->notice.warnings;
    trm_status status = explain_crash(self, result, err);
    if (!self->changed && trm_queue_succeeded(result))
        self->changed = trm_submitted_files_after(&self->files);
    if (status == TRM_OK && trm_queue_killed_rest(result)) {
        list->len = 0;
        trm_warnings_addf(list, "'%.100s': " PROGRAM_HELPERS_KILLED " [background-killed]", command->text);
        status = give(self, result, TRM_NOTICE_BACKGROUND, err);
    }
    if (status == TRM_OK && self->limits.shortfall[0]) {
        list->len = 0;
        trm_warnings_addf(list,
                          "the submitter had %s: raise that hard limit, or submit with --limits serve [note]",
                          self->limits.shortfall);
        status = give(self, result, TRM_NOTICE_LIMITS, err);
    }
    if (status != TRM_OK || !self->changed)
        return status;
    list->len = 0;
    trm_warnings_addf(list,
                      "'%.300s' changed after '%.100s' was submitted, and the queue keeps no copy: "
                      "`trireme repair` runs it with the new file [changed-file]",
                      self->changed, command->text);
    return give(self, result, TRM_NOTICE_FILES, err);
}
