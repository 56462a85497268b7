#include "config.h" /* system extensions, before any header of the system */

#include "cli/query/report_command.h"

#include "jobs/model/exit_code.h"
#include "jobs/model/names.h"
#include "runtime/base/diag.h"
#include "cli/query/command_choice.h"
#include "inspect/export/report.h"
#include "inspect/export/trace.h"

typedef struct report_options {
    const char *page, *trace;
} report_options;

static trm_status read_file(void *target, const trm_option *option, const char *value, trm_err *err)
{
    const report_options *given = target;
    if (given->page || given->trace)
        return trm_err_set(err, TRM_EUSAGE, "`trireme report` writes one file: give -o or --trace once");
    return trm_option_string(target, option, value, err);
}

int trm_report_command(int argc, char **argv)
{
    static const trm_option options[] = {
        {'o', "output", "FILE", .read = read_file, .at = offsetof(report_options, page)},
        {0, "trace", "FILE", .read = read_file, .at = offsetof(report_options, trace)},
    };
    static const trm_syntax syntax = {.options = options, .count = sizeof options / sizeof options[0]};
    report_options given = {0};
    const char *dir;
    trm_err err = {0};
    if (!trm_query_parse(&syntax, &given, &dir, argc, argv))
        return TRM_EXIT_USAGE;
    bool trace = given.trace != NULL;
    const char *path = trace ? given.trace : given.page ? given.page : TRM_REPORT_NAME;
    if (trm_report_check_path(path, &err) == TRM_OK &&
        (trace ? trm_trace_write : trm_report_write)(dir, path, &err) == TRM_OK) {
        trm_info("The %s is in %s", trace ? "trace" : "report", path);
        return TRM_EXIT_DONE;
    }
    trm_error("%s", err.text);
    return TRM_EXIT_REFUSED;
}
