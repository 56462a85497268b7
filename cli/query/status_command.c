#include "config.h" /* system extensions, before any header of the system */

#include "cli/query/status_command.h"

#include "jobs/model/exit_code.h"
#include "runtime/base/diag.h"
#include "cli/query/command_choice.h"
#include "cli/query/command_rows.h"
#include "inspect/status/job_status.h"
#include "cli/args/usage.h"
#include "cli/query/reuse_status.h"
#include "cli/query/queue_status.h"
#include "cli/query/watch.h"

static int show(const char *dir, bool json)
{
    static trm_standing at;
    trm_err err = {0};
    if (trm_standing_read(&at, dir, &err) != TRM_OK) {
        trm_error("%s", err.text);
        return TRM_EXIT_REFUSED;
    }
    int code = trm_standing_exit_status(&at);
    if (!json)
        trm_standing_print(&at, NULL, trm_reuse_status_print, stdout);
    else if (!at.record)
        trm_error("there is no record yet in '%s'", at.look.state_dir);
    else
        fwrite(at.bytes, 1, at.len, stdout);
    trm_standing_close(&at);
    return code;
}

typedef struct status_options {
    bool json, watch;
    const char *command;
} status_options;

int trm_status_command(int argc, char **argv)
{
    static const trm_option options[] = {
        {.name = "json", .read = trm_option_flag, .at = offsetof(status_options, json)},
        {.name = "watch", .read = trm_option_flag, .at = offsetof(status_options, watch)},
        {'c', "command", "ID", .read = trm_option_string, .at = offsetof(status_options, command)},
    };
    static const trm_syntax syntax = {.options = options, .count = sizeof options / sizeof options[0]};
    status_options given = {0};
    const char *dir;
    if (!trm_query_parse(&syntax, &given, &dir, argc, argv))
        return TRM_EXIT_USAGE;
    if ((given.json || given.command) && given.watch) {
        trm_error("--%s and --watch cannot be combined", given.json ? "json" : "command");
        return trm_help_hint("status");
    }
    if (given.command)
        return trm_command_rows_show(dir, given.command, given.json);
    if (trm_is_queue(dir))
        return given.watch ? trm_watch_queue(dir) : trm_queue_status_show(dir, given.json);
    return given.watch ? trm_watch(dir) : show(dir, given.json);
}
