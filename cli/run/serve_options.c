#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/serve_options.h"

#include "cli/args/farm_options.h"
#include "cli/args/options.h"
#include "jobs/model/params.h"

#include <inttypes.h>

#define AT(field) offsetof(trm_serve_options, field)

static const trm_option own[] = {{0, "queue", "DIR", trm_option_string, AT(queue), 0, 0, NULL},
                                 {0, "idle", "TIME", trm_option_string, AT(idle), 0, 0, NULL},
                                 {'j', "jobs", "N", trm_option_string, AT(jobs), 0, 0, NULL}};
static const char *const of_run[] = {"ranks",
                                     "executors",
                                     "bind",
                                     "memory",
                                     "max-attempts",
                                     "io-timeout",
                                     "scratch",
                                     "election-timeout",
                                     "voters",
                                     "host",
                                     "hostfile",
                                     "relaunch",
                                     "start-timeout",
                                     "time-left",
                                     "network",
                                     "mpirun",
                                     "mpirun-option",
                                     "metrics",
                                     "report-bindings",
                                     "quiet",
                                     "verbose"};
#define OWN (sizeof own / sizeof own[0])
#define OF_RUN (sizeof of_run / sizeof of_run[0])

static trm_status pass_on(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_run_line_put(&((trm_serve_options *)target)->line, "--%s%s%s", option->name, value ? "=" : "",
                     value ? value : "");
    return TRM_OK;
}

static trm_status refuse_operand(void *target, const char *operand, trm_err *err)
{
    return trm_err_set(err, TRM_EUSAGE,
                       "unexpected argument '%.80s': name the queue with --queue, and give it commands with "
                       "`trireme submit`",
                       operand);
}

static trm_status parse(trm_serve_options *self, int argc, char **argv, trm_err *err)
{
    const trm_syntax *run = trm_options_syntax();
    trm_option options[OWN + OF_RUN];
    trm_syntax syntax = {.options = options, .count = OWN, .take_operand = refuse_operand};
    memcpy(options, own, sizeof own);
    for (const trm_option *option = run->options; option < run->options + run->count; option++)
        for (size_t i = 0; i < OF_RUN; i++)
            if (strcmp(option->name, of_run[i]) == 0) {
                options[syntax.count] = *option;
                options[syntax.count++].read = pass_on;
            }
    return trm_syntax_parse(&syntax, self, argc, argv, err);
}

trm_status trm_serve_options_read(trm_serve_options *self, int argc, char **argv, trm_err *err)
{
    static const char *const defaults[] = {"run",         "each",          "--farm=0",       "--partitions=1",
                                           "--transient", "--whole-hosts", "--output=launch"};
    uint64_t idle_ms = INT64_MAX;
    unsigned jobs = 0;
    memset(self, 0, sizeof *self);
    for (size_t i = 0; i < sizeof defaults / sizeof defaults[0]; i++)
        trm_run_line_put(&self->line, "%s", defaults[i]);
    trm_status status = parse(self, argc, argv, err);
    if (status == TRM_OK && self->idle && !trm_parse_duration_ms(self->idle, &idle_ms))
        return trm_err_set(err, TRM_EUSAGE, "--idle '%.40s': write a time such as 0, 90s or 5m", self->idle);
    if (status == TRM_OK && self->jobs)
        status = trm_farm_jobs_read(&jobs, self->jobs, trm_farm_processors(), err);
    if (status != TRM_OK)
        return status;
    if (jobs)
        trm_run_line_put(&self->line, "--executors=%u", jobs);
    trm_run_line_put(&self->line, "--work-idle=%" PRIu64, idle_ms);
    argv = trm_run_line_argv(&self->line, &argc);
    return argv ? trm_options_read(&self->run, argc, argv, false, err) : trm_queue_no_memory(err);
}

void trm_serve_options_close(trm_serve_options *self)
{
    trm_options_close(&self->run);
    trm_run_line_cut(&self->line, 0);
}
