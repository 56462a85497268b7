/* See reuse_member.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/reuse_member.h"

#include "cli/run/campaign_election.h"
#include "cli/run/reuse_output.h"
#include "cli/run/under_mpirun.h"
#include "jobs/model/exit_code.h"
#include "jobs/reuse/launch_list.h"
#include "runtime/base/clock.h"
#include "runtime/base/signals.h"
#include "runtime/os/watchdog.h"
#include "scheduler/state/state_look.h"
#include "scheduler/state/takeover.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define UNLISTED UINT32_MAX /* the number of a launch that the store had no room for */
#define LOOK_MS 250
#define UNKNOWN_LOOKS_MAX 12u /* for an earlier launch that has a number, and has not said more yet */
#define OUTPUT_WAIT_MS 60000u

typedef struct member {
    const trm_options *options;
    int argc;
    char **argv;
    const char *command;
    trm_job_runner *run;
    trm_reuse_dir dir;
    uint64_t output, began_ns, token;
    trm_launch_about about;
    trm_int_map over;
    trm_campaign_election election;
    bool is_any_unknown;
    uint64_t helped_job;
    trm_wanted_job wanted;
    uint32_t last_owner;
    uint64_t published_job; /* by that one, or 0 */
} member;

/* ---- The list of launches ---- */

static void note_launch(void *context, const trm_listed_launch *launch)
{
    member *self = context;
    const trm_launch_about *about = &launch->about;
    trm_wanted_job_note(&self->wanted, launch);
    trm_campaign_election_note(&self->election, launch);
    if (about->number == self->election.helped_as)
        self->helped_job = launch->claims.job;
    if (about->number >= self->about.number)
        return;
    self->is_any_unknown |= !about->wall_ms && about->number + 1 == self->about.number;
    if (about->output == self->output && about->role == TRM_ROLE_OWNER && about->number >= self->last_owner) {
        self->last_owner = about->number;
        self->published_job = about->has_published ? launch->claims.job : 0;
    }
}

static bool has_owner(member *self)
{
    const trm_spec *spec = &self->options->spec;
    trm_campaign_election *election = &self->election;
    self->is_any_unknown = false;
    trm_campaign_election_begin(election, self->about.number);
    trm_launch_list_visit(&self->dir, &self->over, note_launch, self, NULL);
    bool is_locked = trm_state_in_use(spec->output_dir, self->dir.fs);
    if (!trm_campaign_election_end(election, is_locked, trm_clock_now_ns() / TRM_NS_PER_MS))
        return false;
    return !election->is_silent ||
           !spec->overwrite; /* the user's word that a silent launch is not to be helped */
}

static void tell(member *self, trm_launch_role role)
{
    self->about.role = role;
    self->about.output = self->output;
    if (self->about.number != UNLISTED)
        trm_launch_list_tell(&self->dir, &self->about, NULL);
}

/* A pipe can be read only once, so its command cannot help first. */
static void join(member *self)
{
    trm_err why = {0};
    if (!self->dir.id || trm_launch_list_join(&self->dir, &self->about, &why) != TRM_OK) {
        trm_debug("other launches will not know of this one: %s", why.text);
        self->about = (trm_launch_about){.number = UNLISTED, .role = TRM_ROLE_OWNER};
        return;
    }
    tell(self, TRM_ROLE_OPEN);
    bool helps = has_owner(self);
    for (unsigned looks = 0; !helps && self->is_any_unknown && looks < UNKNOWN_LOOKS_MAX; looks++) {
        poll(NULL, 0, LOOK_MS);
        helps = has_owner(self);
    }
    tell(self, helps && !self->options->spec.stdin_path ? TRM_ROLE_HELPER : TRM_ROLE_OWNER);
}

/* ---- A launch ---- */

static void guard_calls(const member *self)
{
    trm_watchdog_start(trm_spec_io_timeout_ms(&self->options->spec), TRM_EXIT_LAUNCH, TRM_EXIT_INTERRUPTED,
                       STDERR_FILENO, TRM_IO_TIMEOUT_HINT);
}

/* Of --time-left; UINT64_MAX without it. */
static uint64_t left_ms(const member *self)
{
    uint64_t given_ms = self->options->time_left_ms,
             gone_ms = (trm_clock_now_ns() - self->began_ns) / TRM_NS_PER_MS;
    if (!given_ms)
        return UINT64_MAX;
    return given_ms > gone_ms ? given_ms - gone_ms : 0;
}

/* The added options follow the user's, because the last --time-left counts. */
static void compose(const member *self, trm_run_line *line, bool is_first)
{
    int at = 0;
    for (; at < self->argc && strcmp(self->argv[at], "--") != 0; at++)
        trm_run_line_put(line, "%s", self->argv[at]);
    trm_run_line_put(line, TRM_FIRST_ADDED_WORD "%u", self->about.number);
    if (self->options->spec.reuse.redo)
        trm_run_line_put(line, "--reuse-token=%" PRIu64, self->token);
    if (self->options->spec.reuse.is_default)
        trm_run_line_put(line, "--reuse-default");
    if (self->about.role == TRM_ROLE_HELPER)
        trm_run_line_put(line, "--reuse-helps");
    else if (trm_reuse_output_is_own(&self->options->spec, &self->dir))
        trm_run_line_put(line, "--overwrite");
    uint64_t ms = left_ms(self);
    if (ms != UINT64_MAX && !is_first)
        trm_run_line_put(line, "--time-left=%" PRIu64 "ms",
                         ms > TRM_TIME_LEFT_MS_MIN ? ms : TRM_TIME_LEFT_MS_MIN);
    for (; at < self->argc; at++)
        trm_run_line_put(line, "%s", self->argv[at]);
}

/* A helper that has failed keeps its logs. */
static int launch(member *self, bool is_first)
{
    char path[PATH_BYTES];
    trm_run_line line = {0};
    bool helps = self->about.role == TRM_ROLE_HELPER;
    compose(self, &line, is_first);
    trm_watchdog_stop(); /* the launcher has its own */
    int code = trm_run_line_run(&line, self->run, self->command, self->options->spec.own_program);
    guard_calls(self);
    trm_run_line_cut(&line, 0);
    if (helps && code != TRM_EXIT_FAILED)
        trm_fs_remove_tree(self->dir.fs,
                           trm_reuse_path(path, &self->dir, TRM_LAUNCH_OUTPUT, self->about.number), NULL);
    self->about.has_published = !helps && code == TRM_EXIT_DONE;
    if (self->about.has_published)
        trm_reuse_output_note(&self->options->spec, &self->dir);
    self->about.has_ended = true;
    tell(self, self->about.role);
    return code;
}

/* ---- After helping ---- */

static int stop(const char *why)
{
    trm_error("the map tasks of this launch are stored, but %s; if no other launch publishes the output, run "
              "the same "
              "command again",
              why);
    return TRM_EXIT_INTERRUPTED;
}

static bool is_out_of_time(const member *self)
{
    return left_ms(self) < TRM_TIME_LEFT_MS_MIN / 2;
}

static bool must_stop(const void *context)
{
    return trm_stop_is_pending() || is_out_of_time(context);
}

/* NFS 3 keeps a dead host's lock until that host boots. A silent owner may also be only suspended, so it is
 * not ended before its helpers have run out of tasks. Returns whether the lock is gone. */
static bool frees_output(const member *self)
{
    const trm_spec *spec = &self->options->spec;
    if (!self->election.is_silent)
        return false;
    trm_status status = trm_takeover_output_unless(must_stop, self, spec, self->dir.fs, NULL);
    return status == TRM_OK && !trm_state_in_use(spec->output_dir, self->dir.fs);
}

/* Another helper may be quicker to become the owner, and then this one waits for that. */
static int publish(member *self)
{
    for (uint64_t until_ns = trm_clock_now_ns() + OUTPUT_WAIT_MS * TRM_NS_PER_MS;; poll(NULL, 0, LOOK_MS)) {
        if (trm_stop_is_pending())
            return stop("this launch was interrupted");
        if (is_out_of_time(self))
            return stop("the time limit is near");
        if (trm_clock_now_ns() >= until_ns && self->election.verdict == TRM_OWNER_HOLDS)
            return stop("the launch that holds the output has not finished within a minute");
        self->about.number = UNLISTED; /* so that all launches count as earlier */
        bool is_held = has_owner(self);
        if (self->helped_job && self->wanted.job != self->helped_job)
            return stop("a later launch has other records, options or another version for the output");
        if (is_held && frees_output(self))
            until_ns = trm_clock_now_ns() + OUTPUT_WAIT_MS * TRM_NS_PER_MS;
        if (is_held)
            continue;
        if (self->helped_job && self->published_job == self->helped_job) {
            trm_info("another launch has published the output");
            return TRM_EXIT_DONE;
        }
        join(self);
        if (self->about.role == TRM_ROLE_OWNER)
            return launch(self, false);
        self->about.has_ended = true;
        tell(self, TRM_ROLE_HELPER);
    }
}

static int take_part(member *self)
{
    trm_err err = {0};
    trm_status status = trm_reuse_dir_open(&self->dir, !self->options->spec.reuse.redo, &err);
    status = status == TRM_ELOST ? TRM_EOUTPUT : status;
    if (status != TRM_OK && status != TRM_ENOSPACE) {
        trm_error("%s", err.text);
        return (int)trm_exit_code_of(status);
    }
    join(self);
    if (self->about.role == TRM_ROLE_OWNER)
        return launch(self, true);
    trm_info("another launch (%s) holds the output, so this one helps it", self->election.owner.about.label);
    int code = launch(self, true);
    self->election.helped_as = self->about.number;
    return code == TRM_EXIT_DONE ? publish(self) : code;
}

int trm_reuse_member_run(const trm_options *options, int argc, char **argv, const char *command,
                         trm_job_runner *run)
{
    const trm_spec *spec = &options->spec;
    member self = {.options = options,
                   .argc = argc,
                   .argv = argv,
                   .command = command,
                   .run = run,
                   .dir = {.fs = trm_fs_posix(), .path = spec->reuse.dir},
                   .began_ns = trm_clock_now_ns(),
                   .token = trm_clock_entropy() >> 1 | 1};
    int code;
    if (trm_under_mpirun_divide(options, spec->reuse.dir, TRM_DIGEST_JOB, &code))
        return code;
    trm_diag_configure(trm_spec_diag_level(spec), -1);
    guard_calls(&self);
    self.output = self.wanted.output = self.election.output = trm_launch_output_hash(spec->output_dir);
    code = take_part(&self);
    trm_watchdog_stop();
    trm_int_map_close(&self.over);
    trm_campaign_election_close(&self.election);
    return code;
}
