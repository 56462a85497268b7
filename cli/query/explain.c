#include "config.h" /* system extensions, before any header of the system */

#include "cli/query/explain.h"

#include "jobs/model/exit_code.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "cli/query/command_choice.h"
#include "inspect/findings/findings.h"
#include "runtime/os/terminal.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define COLUMNS_MAX 100u

static void print(const trm_findings *findings, const trm_history *history)
{
    trm_terminal_size size;
    unsigned columns =
        trm_terminal_look(STDOUT_FILENO, &size) && size.columns < COLUMNS_MAX ? size.columns : COLUMNS_MAX;
    trm_terminal_wrap(stdout, "", findings->summary, columns);
    for (uint32_t i = 0; i < findings->count; i++) {
        putchar('\n');
        trm_terminal_wrap(stdout, "  - ", findings->at[i].what, columns);
        if (findings->at[i].help[0])
            trm_terminal_wrap(stdout, "    ", findings->at[i].help, columns);
    }
    if (!findings->count && !history->queue)
        printf("\nNothing stands out: no task, host or disk kept the others waiting for long.\n");
    if (history->damaged)
        printf("\n(%llu damaged lines of the job's record were left out.)\n",
               (unsigned long long)history->damaged);
}

int trm_explain_command(int argc, char **argv)
{
    const char *dir;
    if (!trm_query_parse(&(trm_syntax){0}, NULL, &dir, argc, argv))
        return TRM_EXIT_USAGE;
    static trm_history history;
    static trm_findings findings;
    trm_err err = {0};
    trm_status status = trm_history_read(&history, dir, &err);
    if (status == TRM_OK)
        status = trm_findings_make(&findings, &history, trm_clock_wall_ms(), &err);
    if (status == TRM_OK)
        print(&findings, &history);
    else
        trm_error("%s", err.text);
    trm_history_close(&history);
    return status == TRM_OK ? TRM_EXIT_DONE : TRM_EXIT_REFUSED;
}
