#include "config.h" /* system extensions, before any header of the system */

#include "tool/status_command.h"

#include "jobs/exit_code.h"
#include "runtime/diag.h"
#include "tool/job_status.h"
#include "tool/usage.h"
#include "tool/watch.h"

#include <string.h>

static int show(const char *dir, bool json)
{
    static trm_standing at;
    trm_err err = {""};
    if (trm_standing_read(&at, dir, &err) != TRM_OK) {
        trm_error("%s", err.text);
        return TRM_EXIT_REFUSED;
    }
    int code = trm_standing_exit_status(&at);
    if (!json)
        trm_standing_print(&at, NULL, NULL, stdout);
    else if (!at.record)
        trm_error("there is no record yet in '%s'", at.look.state_dir);
    else
        fwrite(at.bytes, 1, at.len, stdout);
    trm_standing_close(&at);
    return code;
}

int trm_status_command(int argc, char **argv)
{
    const char *dir = NULL;
    bool json = false, watch = false;
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--json") == 0 && !watch) {
            json = true;
        } else if (strcmp(argv[i], "--watch") == 0 && !json) {
            watch = true;
        } else if (argv[i][0] == '-' || dir) {
            trm_error("`trireme status` does not take '%s'%s", argv[i], json || watch ? " here" : "");
            return trm_help_hint("status");
        } else {
            dir = argv[i];
        }
    }
    if (dir)
        return watch ? trm_watch(dir) : show(dir, json);
    trm_error("missing directory (the output directory of a job, or its state directory)");
    return trm_help_hint("status");
}
