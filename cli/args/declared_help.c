#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/declared_help.h"

#include "cli/args/arguments.h"
#include "cli/args/options.h"
#include "jobs/model/options/params.h"
#include "jobs/model/shape.h"

#include <stdio.h>
#include <string.h>

static bool is_data_set(const trm_declared *declared, const char *name)
{
    bool any = false;
    for (uint32_t i = 0; i < declared->jobs && i < TRM_JOBS_MAX; i++)
        any |= trm_job_writes(declared->all[i], name);
    return any;
}

/* Whether one of the first `jobs` jobs reads the input `name`. */
static bool is_read(const trm_declared *declared, uint32_t jobs, const char *name)
{
    bool any = false;
    for (uint32_t i = 0; i < jobs * TRM_SOURCES_MAX; i++) {
        const char *from = declared->all[i / TRM_SOURCES_MAX]->in[i % TRM_SOURCES_MAX].from;
        any |= from && strcmp(from, name) == 0;
    }
    return any;
}

static void print_inputs(const trm_declared *declared, uint32_t number)
{
    const trm_job *job = declared->all[number];
    for (unsigned i = 0; i < TRM_SOURCES_MAX; i++)
        if (job->in[i].from && !is_data_set(declared, job->in[i].from) &&
            !is_read(declared, number, job->in[i].from))
            printf("    %s=INPUT\n", job->in[i].from);
    for (unsigned i = 0; i < TRM_SIDES_MAX && job->side[i]; i++)
        printf("    %s=INPUT  read whole by every task\n", job->side[i]);
}

void trm_declared_print(const trm_declared *declared)
{
    char name[TRM_PARAM_NAME_BYTES], value[256];
    if (declared->driver) {
        printf("    its driver '%s' runs the jobs", declared->driver_name);
        for (uint32_t i = 0; i < declared->jobs && i < TRM_JOBS_MAX; i++)
            printf("%s %s", i ? "," : "", declared->all[i]->name);
        printf("\n");
    }
    for (uint32_t i = 0; i < declared->jobs && i < TRM_JOBS_MAX; i++)
        print_inputs(declared, i);
    for (uint32_t i = 0; i < declared->params_count; i++) {
        const trm_declared_param *param = &declared->param[i];
        trm_param_name(param, name);
        trm_param_text(param, value, sizeof value);
        bool missing =
            param->required || (param->type == TRM_DECLARE_STRING && !*(const char *const *)param->variable);
        printf("    -p %s=…  %s%s%s", name, param->help ? param->help : "", param->help ? "; " : "",
               trm_param_kind(param));
        printf(missing ? " (required)\n" : " [%s]\n", value);
    }
}

void trm_options_print_own_help(const char *program, const trm_declared *own, bool brief)
{
    printf("Usage: %s [OPTION]... [INPUT]... -o DIR\n", program);
    if (trm_declared_help(own)[0])
        printf("%s: %s\n", trm_declared_name(own), trm_declared_help(own));
    printf("\nInputs and parameters:\n");
    trm_declared_print(own);
    trm_syntax_print(trm_options_syntax(), 1, brief ? TRM_HELP_COMMON : TRM_HELP_LINES);
    printf("\n`trireme run --help` has the details.\n");
}
