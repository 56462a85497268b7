/* See campaign_member.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/campaign_member.h"

#include "cli/run/under_mpirun.h"
#include "jobs/model/exit_code.h"
#include "jobs/reuse/launch_list.h"
#include "runtime/base/clock.h"
#include "runtime/base/signals.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/shared_files.h"
#include "runtime/os/watchdog.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define UNLISTED UINT32_MAX /* the number of a launch that the store had no room for */
#define LOOK_MS 250
#define UNKNOWN_LOOKS_MAX 12u /* for an earlier launch that has a number, and has not said more yet */
#define OUTPUT_WAIT_MS 60000u
#define DELIVERED_PATH "outputs/%016" PRIx64
#define DELIVERED_MAGIC 0x444d5254u /* "TRMD" */

typedef struct member {
    const trm_options *options;
    int argc;
    char **argv;
    const char *command;
    trm_job_runner *run;
    trm_reuse_dir dir;
    uint64_t output, began_ns;
    trm_launch_about about;
    trm_int_map over;
    trm_launch_about owner; /* of the last look; number 0: there is none */
    bool is_any_unknown;
} member;

/* ---- The list of launches ---- */

/* A launch that has not decided may well become the owner. */
static void note_launch(void *context, const trm_listed_launch *launch)
{
    member *self = context;
    const trm_launch_about *about = &launch->about;
    if (about->number >= self->about.number)
        return;
    self->is_any_unknown |= !about->wall_ms && about->number + 1 == self->about.number;
    if (launch->is_live && about->output == self->output && about->role != TRM_ROLE_HELPER)
        self->owner = *about;
}

static bool has_owner(member *self)
{
    self->owner.number = 0;
    self->is_any_unknown = false;
    trm_launch_list_visit(&self->dir, &self->over, note_launch, self, NULL);
    return self->owner.number;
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
    for (unsigned looks = 0; !has_owner(self) && self->is_any_unknown && looks < UNKNOWN_LOOKS_MAX; looks++)
        poll(NULL, 0, LOOK_MS);
    tell(self, self->owner.number && !self->options->spec.stdin_path ? TRM_ROLE_HELPER : TRM_ROLE_OWNER);
}

/* ---- An output that is a single file ---- */

static bool has_single_file(const trm_spec *spec)
{
    return spec->result && !trm_spec_is_passed_on(spec);
}

/* Such a file has no state that says who made it, so the store remembers its stamp. */
static bool is_own_file(const member *self)
{
    char path[PATH_BYTES];
    struct stat about;
    uint8_t *bytes;
    trm_reader in;
    if (trm_shared_stat(self->options->spec.result, true, &about) != 0)
        return false;
    trm_file_stamp now = trm_file_stamp_of(&about);
    trm_shared_refresh(self->dir.fs, trm_reuse_path(path, &self->dir, DELIVERED_PATH, self->output));
    bool is_own = trm_reuse_file_read(self->dir.fs, path, DELIVERED_MAGIC, &bytes, &in, NULL) == TRM_OK;
    is_own = is_own && trm_get_u64(&in) == now.bytes && trm_get_u64(&in) == now.mtime_ns;
    free(bytes);
    return is_own;
}

static void note_own_file(const member *self)
{
    char path[PATH_BYTES];
    struct stat about;
    trm_writer content = {0};
    if (trm_shared_stat(self->options->spec.result, true, &about) != 0)
        return;
    trm_fs_make_dirs(self->dir.fs, trm_reuse_path(path, &self->dir, "outputs"), TRM_FS_SHARED, NULL);
    trm_reuse_file_begin(&content, DELIVERED_MAGIC);
    trm_put_u64(&content, trm_file_stamp_of(&about).bytes);
    trm_put_u64(&content, trm_file_stamp_of(&about).mtime_ns);
    trm_reuse_file_write(self->dir.fs, trm_reuse_path(path, &self->dir, DELIVERED_PATH, self->output),
                         &content, NULL);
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
    trm_run_line_put(line, "--campaign-as=%u", self->about.number);
    if (self->about.role == TRM_ROLE_HELPER)
        trm_run_line_put(line, "--campaign-helps");
    else if (has_single_file(&self->options->spec) && is_own_file(self))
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
    if (!helps && code == TRM_EXIT_DONE && has_single_file(&self->options->spec))
        note_own_file(self);
    self->about.has_ended = true;
    tell(self, self->about.role);
    return code;
}

/* ---- After helping ---- */

static int stop(const char *why)
{
    trm_error("every map task is stored, but %s; if no other launch publishes the output, run the same "
              "command again",
              why);
    return TRM_EXIT_INTERRUPTED;
}

/* Another helper may be quicker to become the owner, and then this one waits for that. */
static int publish(member *self)
{
    for (uint64_t until_ns = trm_clock_now_ns() + OUTPUT_WAIT_MS * TRM_NS_PER_MS;; poll(NULL, 0, LOOK_MS)) {
        if (trm_stop_is_pending())
            return stop("this launch was interrupted");
        if (left_ms(self) < TRM_TIME_LEFT_MS_MIN / 2)
            return stop("the time limit is near");
        if (trm_clock_now_ns() >= until_ns)
            return stop("the launch that holds the output has not finished within a minute");
        self->about.number = UNLISTED; /* so that all launches count as earlier */
        if (has_owner(self))
            continue;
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
    trm_status status = trm_reuse_dir_open(&self->dir, true, &err);
    if (status != TRM_OK && status != TRM_ENOSPACE) {
        trm_error("%s", err.text);
        return (int)trm_exit_code_of(status);
    }
    join(self);
    if (self->about.role == TRM_ROLE_OWNER)
        return launch(self, true);
    trm_info("another launch (%s) holds the output, so this one helps it", self->owner.label);
    int code = launch(self, true);
    return code == TRM_EXIT_DONE ? publish(self) : code;
}

int trm_campaign_member_run(const trm_options *options, int argc, char **argv, const char *command,
                            trm_job_runner *run)
{
    const trm_spec *spec = &options->spec;
    member self = {.options = options,
                   .argc = argc,
                   .argv = argv,
                   .command = command,
                   .run = run,
                   .dir = {.fs = trm_fs_posix(), .path = spec->reuse.dir},
                   .output = trm_hash_text((trm_hash){0}, spec->output_dir).low,
                   .began_ns = trm_clock_now_ns()};
    int code;
    if (trm_under_mpirun_divide(options, spec->reuse.dir, TRM_DIGEST_JOB, &code))
        return code;
    trm_diag_configure(trm_spec_diag_level(spec), -1);
    guard_calls(&self);
    code = take_part(&self);
    trm_watchdog_stop();
    trm_int_map_close(&self.over);
    return code;
}
