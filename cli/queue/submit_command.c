/* `trireme submit`: adds commands to a queue.
 *
 *     read the commands ─▶ store the list and the variables ─▶ append the request ─▶ print the ID, or wait
 *
 * The append commits the submission. After an earlier failure nothing is submitted. If the append itself
 * fails, the outcome is unknown, and the message says so. Interrupting --wait leaves the submission in
 * the queue. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/queue/queue_commands.h"

#include "cli/args/help.h"
#include "cli/queue/queue_arguments.h"
#include "cli/queue/queue_wait.h"
#include "cli/queue/submit_again.h"
#include "cli/queue/submit_doubts.h"
#include "cli/queue/submit_list.h"
#include "cli/queue/submit_sizes.h"
#include "jobs/model/exit_code.h"
#include "jobs/model/options/params.h"
#include "jobs/queue/queue_environment.h"
#include "jobs/queue/queue_submit.h"
#include "jobs/queue/queue_warnings.h"
#include "runtime/base/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define PRIORITY_MAX 1000000

typedef struct submission {
    trm_queue_arguments given;
    trm_submit_again again;
    trm_submit_sizes sizes;
    trm_submit_list list;
    trm_queue_settings settings;
    trm_queue_request request;
    trm_queue_annex annex;
} submission;

/* ---- Options ---- */

static trm_status read_options(submission *self, int argc, char **argv, trm_err *err)
{
    trm_farm_options *options = &self->list.options;
    trm_syntax syntax = trm_syntax_for(trm_queue_options_syntax(), TRM_IN_SUBMIT);
    trm_status status = trm_farm_options_read_with(options, &syntax, argc, argv, err);
    const char *counterpart = options->unknown ? trm_submit_counterpart(options->unknown) : NULL;
    if (counterpart)
        return trm_err_set(err, status, "the option %.60s is not supported: use %s", options->unknown,
                           counterpart);
    if (status != TRM_OK)
        return status;
    status = trm_syntax_parse_words(&syntax, &self->given, options->run, options->run_count, err);
    self->sizes.text[TRM_SIZE_CORES] = self->given.cores;
    self->sizes.text[TRM_SIZE_MEMORY] = self->given.memory;
    self->sizes.text[TRM_SIZE_GPUS] = self->given.gpus;
    return status;
}

static trm_status read_terms(submission *self, trm_err *err)
{
    const trm_farm_options *options = &self->list.options;
    int64_t priority = self->request.terms.priority;
    uint64_t takes_ms = self->request.terms.takes_s * 1000ull;
    if (self->given.priority && (!trm_parse_int(self->given.priority, &priority) || priority > PRIORITY_MAX ||
                                 priority < -PRIORITY_MAX))
        return trm_err_set(err, TRM_EUSAGE, "--priority '%.40s': write a number from -%d to %d",
                           self->given.priority, PRIORITY_MAX, PRIORITY_MAX);
    if (self->given.takes &&
        (!trm_parse_duration_ms(self->given.takes, &takes_ms) || takes_ms / 1000 > INT32_MAX))
        return trm_err_set(err, TRM_EUSAGE, "--takes '%.40s': write a time such as 90s, 20m or 1d12h",
                           self->given.takes);
    int64_t restarts = (int64_t)self->request.terms.starts_max - 1;
    if (self->given.restarts && (!trm_parse_int(self->given.restarts, &restarts) || restarts < 0 ||
                                 restarts > TRM_QUEUE_RESTARTS_MAX))
        return trm_err_set(err, TRM_EUSAGE, "--restarts '%.40s': write a number from 0 to %u",
                           self->given.restarts, TRM_QUEUE_RESTARTS_MAX);
    self->request.terms.starts_max = (uint32_t)(restarts + 1);
    if (self->given.environment && strcmp(self->given.environment, "submit") != 0 &&
        strcmp(self->given.environment, "serve") != 0 && strcmp(self->given.environment, "both") != 0)
        return trm_err_set(err, TRM_EUSAGE,
                           "--env '%.40s': write submit, serve or both, and export your own variables",
                           self->given.environment);
    if (self->given.name && (!self->given.name[0] || strlen(self->given.name) >= sizeof self->request.text))
        return trm_err_set(err, TRM_EUSAGE, "--name needs 1 to %zu bytes", sizeof self->request.text - 1);
    if (self->given.name)
        snprintf(self->request.text, sizeof self->request.text, "%s", self->given.name);
    if (self->given.once && !self->given.once[0])
        return trm_err_set(err, TRM_EUSAGE, "--once needs a key that is not empty");
    if (self->given.once)
        trm_queue_key_add(&self->request.once, self->given.once, strlen(self->given.once));
    self->request.terms.priority = (int32_t)priority;
    self->request.terms.takes_s = (uint32_t)((takes_ms + 999) / 1000);
    self->request.after = trm_queue_bytes(&self->given.after);
    if (options->tries)
        self->settings.retries = options->tries - 1;
    return options->timeout ? trm_farm_timeout_read(&self->settings.timeout_ms, options->timeout, err)
                            : TRM_OK;
}

/* A repeat keeps its original's limits, unless the option is given. */
static trm_status read_limits(submission *self, trm_err *err)
{
    const char *rule = self->given.limits;
    if (!rule && self->given.again_id)
        return TRM_OK;
    if (trm_queue_limits_capture(&self->annex.limits, rule))
        return TRM_OK;
    return trm_err_set(err, TRM_EUSAGE, "--limits '%.40s': write submit, serve or higher", rule);
}

static trm_status read_commands(submission *self, int argc, char **argv, trm_err *err)
{
    trm_submit_list *list = &self->list;
    trm_status status = trm_submit_list_read(list, argc, argv, self->given.is_literal,
                                             trm_submit_sizes_have_column(&self->sizes), err);
    if (status == TRM_OK)
        status = trm_submit_sizes_read(&self->sizes, &list->values, err);
    if (status != TRM_OK)
        return status;
    if (!self->given.is_literal)
        trm_submit_warn_of_words(list, argv);
    if (self->given.waits)
        trm_submit_warn_of_input(list);
    if (!getcwd(self->settings.directory, sizeof self->settings.directory))
        return trm_err_errno(err, TRM_EINPUT, errno, "cannot find the working directory");
    self->settings.umask = umask(0);
    umask(self->settings.umask);
    self->settings.commands = (uint32_t)list->values.commands;
    self->settings.bash = list->template.shell.needed && !list->options.shell;
    self->request.groups = trm_queue_bytes(&self->sizes.groups);
    if (!self->given.name)
        snprintf(self->request.text, sizeof self->request.text, "%s", (const char *)list->text.data);
    return trm_farm_halt_read(&self->request.terms.halt, list->options.halt, list->values.commands, err);
}

/* Takes the old submission's settings, which the options then change. */
static trm_status read_again(submission *self, trm_queue_dir *dir, trm_err *err)
{
    const trm_farm_options *options = &self->list.options;
    if (options->words || options->names_list || options->shell || options->tag || options->dry_run ||
        trm_submit_sizes_have_column(&self->sizes))
        return trm_err_set(err, TRM_EUSAGE,
                           "--again repeats the commands as they were: it takes no command, values, column, "
                           "--shell, --tag or --dry-run. To correct a command or a value, submit it anew");
    trm_status status = trm_queue_arguments_open(&self->given, false, dir, err);
    if (status == TRM_OK)
        status = trm_submit_again_read(&self->again, dir, self->given.again_id, &self->sizes, err);
    if (status != TRM_OK || self->again.existing)
        return status;
    status = trm_queue_annex_read(&self->annex, &self->again.repeat.scan.list, err);
    if (status != TRM_OK)
        return status;
    self->settings = self->again.repeat.settings;
    self->request = self->again.repeat.request;
    if (!self->given.after.len)
        trm_put_bytes(&self->given.after, self->request.after.at, trm_reader_left(&self->request.after));
    if (!trm_writer_ok(&self->given.after))
        return trm_queue_no_memory(err);
    return options->halt
               ? trm_farm_halt_read(&self->request.terms.halt, options->halt, self->settings.commands, err)
               : TRM_OK;
}

/* The options add to the policy of a submission that is repeated. */
static trm_status judge_warnings(submission *self, trm_err *err)
{
    trm_warning_policy *policy = &self->annex.policy, given = self->given.warnings;
    trm_status status = TRM_OK;
    policy->is_strict |= given.is_strict;
    if (given.allowed[0]) {
        given.allowed[strlen(given.allowed) - 1] = 0; /* its last comma */
        status = trm_warning_policy_allow(policy, given.allowed, err);
    }
    if (status == TRM_OK)
        status = trm_warnings_judge(&self->annex.warnings, policy, err);
    if (status == TRM_OK)
        trm_warnings_show(&self->annex.warnings, 0, policy);
    return status;
}

/* ---- Submitting ---- */

static trm_status command_at(void *context, uint32_t position, trm_queue_command *out, trm_err *err)
{
    submission *self = context;
    if (self->given.again_id)
        return trm_queue_repeat_get(&self->again.repeat, position, out, err);
    return trm_submit_list_get(&self->list, trm_submit_sizes_number(&self->sizes, position), out, err);
}

/* A dependency is expected to write the files that are this submission's arguments. */
static trm_status write_list(submission *self, const trm_queue_dir *dir, trm_err *err)
{
    trm_queue_settings settings = self->settings;
    trm_writer stamps = {0}, annex = {0};
    trm_status status =
        trm_submit_stamp_files(&stamps, &settings, self->given.after.len > 0, command_at, self, err);
    self->annex.stamps = trm_queue_bytes(&stamps);
    trm_queue_annex_encode(&self->annex, &annex);
    self->annex.stamps = (trm_reader){0};
    settings.annex = trm_queue_bytes(&annex);
    if (!trm_writer_ok(&annex))
        status = trm_queue_no_memory(err);
    if (status == TRM_OK)
        status = trm_queue_list_write(dir, &settings, command_at, self, &self->request.terms.list, err);
    trm_writer_close(&stamps);
    trm_writer_close(&annex);
    return status;
}

/* The submission exists already, so a failure must not hide its ID. */
static void post_warnings(const submission *self, const trm_queue_dir *dir, uint64_t id)
{
    trm_err err = {0};
    if (trm_queue_notice_write(dir, id, TRM_NOTICE_SUBMIT, &self->annex, &err) != TRM_OK)
        trm_warn("%s, so `trireme status` will not show this submission's warnings", err.text);
}

static trm_status write_files(submission *self, const trm_queue_dir *dir, trm_err *err)
{
    trm_writer variables = {0};
    bool stores_variables =
        self->given.environment ? strcmp(self->given.environment, "serve") != 0 : !self->given.again_id;
    if (self->given.environment)
        self->settings.environment = (trm_queue_key){{0}};
    if (!stores_variables)
        return write_list(self, dir, err);
    bool takes_rest = !self->given.environment || strcmp(self->given.environment, "both") == 0;
    trm_status status =
        trm_queue_environment_pack(&variables, &self->settings.environment, environ, takes_rest, err);
    if (status == TRM_OK)
        status = write_list(self, dir, err);
    if (status == TRM_OK) {
        status = trm_queue_environment_store(dir, &variables, self->settings.environment, err);
        if (status != TRM_OK)
            trm_queue_list_remove(dir, self->request.terms.list);
    }
    trm_writer_close(&variables);
    return status;
}

static trm_status append(submission *self, const trm_queue_dir *dir, uint64_t *id, trm_err *err)
{
    if (self->given.again_id)
        return trm_queue_submit_repeat(&self->again.queue, &self->request, trm_clock_wall_ms(), id, err);
    if (self->given.once && self->given.after.len)
        self->request.parent = trm_queue_own_id(dir);
    return trm_queue_submit(dir, &self->request, trm_clock_wall_ms(), id, err);
}

static trm_status submit(submission *self, const trm_queue_dir *dir, uint64_t *id, trm_err *err)
{
    trm_status status = trm_queue_submit_check(dir, self->request.after, err);
    if (status == TRM_OK)
        status = write_files(self, dir, err);
    if (status == TRM_EIO || status == TRM_ENOSPACE)
        trm_err_wrap(err, "nothing is submitted");
    if (status != TRM_OK)
        return status;
    status = append(self, dir, id, err);
    if (status == TRM_EIO || status == TRM_ENOSPACE)
        trm_err_wrap(err, "see with `trireme queue` whether this was submitted");
    if (status == TRM_OK && self->annex.warnings.len)
        post_warnings(self, dir, *id);
    if (status == TRM_OK && !self->given.waits)
        trm_submit_warn_of_dependencies(dir, *id, self->request.after);
    if (status != TRM_AGAIN && status != TRM_EFENCED)
        return status;
    trm_queue_list_remove(dir, self->request.terms.list);
    if (status == TRM_EFENCED)
        return TRM_EINPUT;
    if (self->given.once)
        trm_info("--once: %" PRIu64 " has this key already, so nothing is submitted", *id);
    else
        self->again.existing = *id;
    return TRM_OK;
}

/* The work that its commands have submitted with --once cannot come back by itself, because the keys are
 * taken. */
static trm_status submit_again(submission *self, const trm_queue_dir *dir, uint64_t *id, trm_err *err)
{
    *id = self->again.existing;
    trm_status status = *id ? TRM_OK : submit(self, dir, id, err);
    if (status != TRM_OK)
        return status;
    if (self->again.existing)
        trm_info("%" PRIu64 " repeats %" PRIu64 " already, so nothing is submitted or changed", *id,
                 self->given.again_id);
    return trm_repair_aloud(&self->again.queue, &(trm_repair_counts){0}, id, 1, true, err);
}

static char farewell[128];

static void on_interrupt(int number)
{
    while (write(STDERR_FILENO, farewell, strlen(farewell)) < 0 && errno == EINTR)
        continue;
    raise(number);
}

/* Whoever waits has not been given the ID. */
static trm_status await(const trm_queue_dir *dir, int *code, uint64_t id, trm_err *err)
{
    struct sigaction before;
    snprintf(farewell, sizeof farewell,
             "trireme: the submission stays in the queue: `trireme cancel %" PRIu64 "` stops it\n", id);
    if (sigaction(SIGINT, NULL, &before) == 0 && before.sa_handler != SIG_IGN)
        sigaction(SIGINT, &(struct sigaction){.sa_handler = on_interrupt, .sa_flags = (int)SA_RESETHAND},
                  NULL);
    return trm_queue_wait(dir, code, id, true, true, err);
}

/* Only --wait changes *code. */
static trm_status carry_out(submission *self, int *code, int argc, char **argv, trm_err *err)
{
    trm_queue_dir dir;
    uint64_t id = 0;
    if (fcntl(STDOUT_FILENO, F_GETFD) < 0) /* the next file opened would take its place */
        return trm_err_set(err, TRM_EOUTPUT, "standard output is closed");
    trm_status status = read_options(self, argc, argv, err);
    if (status == TRM_OK && self->given.help) {
        trm_help_print("submit", strcmp(argv[1], "-h") == 0);
        return TRM_OK;
    }
    if (status == TRM_OK && self->given.again_id)
        status = read_again(self, &dir, err);
    if (status == TRM_OK)
        status = read_terms(self, err);
    if (status == TRM_OK)
        status = read_limits(self, err);
    trm_warnings_capture(&self->annex.warnings);
    if (status == TRM_OK && !self->given.again_id)
        status = read_commands(self, argc, argv, err);
    trm_warnings_capture(NULL);
    if (status == TRM_OK)
        status = judge_warnings(self, err);
    if (status == TRM_OK && self->list.options.dry_run)
        return trm_submit_list_print(&self->list, err);
    if (status == TRM_OK)
        status = trm_queue_arguments_open(&self->given, true, &dir, err);
    if (status == TRM_OK && self->given.again_id)
        status = submit_again(self, &dir, &id, err);
    else if (status == TRM_OK)
        status = submit(self, &dir, &id, err);
    if (status != TRM_OK)
        return status;
    if (self->given.waits)
        return await(&dir, code, id, err);
    printf("%" PRIu64 "\n", id);
    return TRM_OK;
}

int trm_submit_command(int argc, char **argv)
{
    submission self = {0};
    trm_err err = {0};
    int code = TRM_EXIT_DONE;
    trm_status status = carry_out(&self, &code, argc, argv, &err);
    trm_submit_list_close(&self.list);
    trm_submit_again_close(&self.again);
    trm_submit_sizes_close(&self.sizes);
    return trm_queue_arguments_end(&self.given, status, code, &err);
}
