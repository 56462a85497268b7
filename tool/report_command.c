#include "config.h" /* system extensions, before any header of the system */

#include "tool/report_command.h"

#include "jobs/exit_code.h"
#include "jobs/names.h"
#include "runtime/diag.h"
#include "tool/report.h"
#include "tool/trace.h"
#include "tool/usage.h"

#include <string.h>

int trm_report_command(int argc, char **argv)
{
    const char *dir = NULL, *path = NULL;
    bool trace = false;
    trm_err err = {""};
    for (int i = 1; i < argc; i++) {
        bool is_trace = strcmp(argv[i], "--trace") == 0;
        if ((is_trace || strcmp(argv[i], "-o") == 0 || strcmp(argv[i], "--output") == 0) && i + 1 < argc &&
            !path) {
            path = argv[++i];
            trace = is_trace;
        } else if (argv[i][0] == '-' || dir) {
            trm_error("`trireme report` does not take '%s'", argv[i]);
            return trm_help_hint("report");
        } else {
            dir = argv[i];
        }
    }
    if (!dir) {
        trm_error("Which directory? Name the output directory of a job, or its state directory");
        return trm_help_hint("report");
    }
    path = path ? path : TRM_REPORT_NAME;
    if (trm_report_check_path(path, &err) == TRM_OK &&
        (trace ? trm_trace_write : trm_report_write)(dir, path, &err) == TRM_OK) {
        trm_info("The %s is in %s", trace ? "trace" : "report", path);
        return TRM_EXIT_DONE;
    }
    trm_error("%s", err.text);
    return TRM_EXIT_REFUSED;
}
