#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/sbatch_options.h"

#include "jobs/model/options/params.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static trm_status read_plain(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_sbatch_arguments *self = target;
    if (!value[0] || value[strspn(value, TRM_SBATCH_PLAIN)])
        return trm_err_set(err, TRM_EUSAGE, "--%s takes %s, not '%s'", option->name, option->argument, value);
    self->values[option - trm_sbatch_options] = value;
    return TRM_OK;
}

/* Slurm knows no units, and counts in minutes. */
static trm_status read_time(void *target, const trm_option *option, const char *value, trm_err *err)
{
    enum { MINUTE_MS = 60000 };
    trm_sbatch_arguments *self = target;
    uint64_t ms;
    if (strpbrk(value, "smhd") && trm_parse_duration_ms(value, &ms) && ms) {
        snprintf(self->minutes, sizeof self->minutes, "%" PRIu64, (ms - 1) / MINUTE_MS + 1);
        value = self->minutes;
    }
    return read_plain(target, option, value, err);
}

/* An option has no letter if `trireme run` uses it. */
const trm_option trm_sbatch_options[TRM_SBATCH_OPTIONS_COUNT] = {
    [TRM_SBATCH_NODES] = {'N', "nodes", "N", read_plain, .help = "Number of hosts [1]."},
    [TRM_SBATCH_CPUS] = {'c', "cpus-per-task", "N", read_plain,
                         .help = "Cores per host, or per rank with -n [the whole host, exclusively]."},
    [TRM_SBATCH_TIME] = {'t', "time", "TIME", read_time,
                         .help = "The time limit of one launch, as 1h30m or in Slurm's forms, where a bare "
                                 "number is minutes [the partition's]. The job resumes in the next one."},
    [TRM_SBATCH_MEMORY] = {0, "mem", "SIZE", read_plain,
                           .help =
                               "Memory per host [all of it; with --cpus-per-task, the partition's default]."},
    [TRM_SBATCH_GPUS] = {0, "gpus-per-node", "N", read_plain,
                         .help = "GPUs per host [as many as --gpus gives to one executor]."},
    [TRM_SBATCH_ACCOUNT] = {'A', "account", "NAME", read_plain,
                            .help = "The account to charge [your default]."},
    [TRM_SBATCH_PARTITION] = {0, "partition", "NAME", read_plain,
                              .help = "The Slurm partition [the default one]."},
    [TRM_SBATCH_SUBMIT] = {0, "submit", NULL, trm_option_flag, offsetof(trm_sbatch_arguments, submit),
                           .help = "Submit the script to sbatch instead of printing it."},
};

static trm_status pass_on(void *target, const char *argument, trm_err *err)
{
    trm_sbatch_arguments *self = target;
    self->is_farm = self->argc == 1 && strcmp(argument, "each") == 0;
    self->argv[self->is_farm ? 0 : self->argc++] = (char *)(uintptr_t)argument;
    return self->is_farm ? TRM_AGAIN : TRM_OK; /* its options and its commands may look like ours */
}

static const trm_syntax syntax = {.options = trm_sbatch_options,
                                  .count = TRM_SBATCH_OPTIONS_COUNT,
                                  .take_operand = pass_on,
                                  .passes_unknown = true};

trm_status trm_sbatch_read(trm_sbatch_arguments *self, int argc, char **argv, trm_err *err)
{
    *self = (trm_sbatch_arguments){.argc = 1, .argv = calloc((size_t)argc + 1, sizeof *self->argv)};
    if (!self->argv)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the arguments");
    self->argv[0] = argv[0];
    trm_status status = trm_syntax_parse(&syntax, self, argc, argv, err);
    for (int i = 1; self->is_farm && i < argc; i++)
        if (self->argc > 1 || argv[i - 1] == self->argv[0])
            self->argv[self->argc++] = argv[i];
    return status;
}
