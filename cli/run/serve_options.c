#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/serve_options.h"

#include "cli/args/farm_options.h"
#include "cli/args/options.h"
#include "jobs/model/options/params.h"

#include <assert.h>
#include <inttypes.h>

#define ROWS_MAX 160u /* of both tables */

static_assert(offsetof(trm_serve_options, given) == 0, "the rows of both tables get one target");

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
    const trm_syntax *run = trm_options_syntax(), *own = trm_queue_options_syntax();
    trm_option rows[ROWS_MAX];
    trm_syntax syntax = {.options = rows,
                         .count = own->count + run->count,
                         .take_operand = refuse_operand,
                         .command = TRM_IN_SERVE};
    assert(syntax.count <= ROWS_MAX);
    memcpy(rows, own->options, own->count * sizeof *rows);
    memcpy(rows + own->count, run->options, run->count * sizeof *rows);
    for (size_t i = own->count; i < syntax.count; i++)
        rows[i].read = pass_on;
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
    if (status == TRM_OK && self->given.idle && !trm_parse_duration_ms(self->given.idle, &idle_ms))
        return trm_err_set(err, TRM_EUSAGE, "--idle '%.40s': write a time such as 0, 90s or 5m",
                           self->given.idle);
    if (status == TRM_OK && self->given.jobs)
        status = trm_farm_jobs_read(&jobs, self->given.jobs, trm_farm_processors(), err);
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
    trm_queue_arguments_close(&self->given);
    trm_options_close(&self->run);
    trm_run_line_cut(&self->line, 0);
}
