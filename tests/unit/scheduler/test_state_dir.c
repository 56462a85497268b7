/* Output and state directories: what is fresh, resumed, done, refused; and that what was refused
 * leaves nothing behind. */
#include "jobs/model/names.h"
#include "runtime/base/crc32c.h"
#include "runtime/base/diag.h"
#include "scheduler/state/state_clear.h"
#include "scheduler/state/state_dir.h"
#include "scheduler/state/state_look.h"
#include "scheduler/state/state_replace.h"
#include "tests/support/fs_mem.h"
#include "tests/support/one_job.h"
#include "tests/support/temp_tree.h"

#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#define MANIFEST "{\"version\":1,\"job\":\"count\",\"partitions\":3}\n"

typedef struct place {
    temp_tree tree;
    char output[600], state[600], other_state[600];
    char *inputs[1];
    trm_spec spec;
    trm_metadata metadata;
    trm_submission submission;
    trm_state_dir dir;
    trm_err err;
    unsigned open_files; /* of this process when the test began */
} place;

static const trm_metadata no_outputs; /* what is in the way are parts and the manifest */

static trm_status count_name(const char *name, void *context)
{
    ++*(unsigned *)context;
    return TRM_OK;
}

static unsigned count_open_files(void)
{
    unsigned count = 0;
    trm_fs *fs = trm_fs_posix();
    assert_int_equal(fs->ops->list(fs, "/proc/self/fd", count_name, &count, NULL), TRM_OK);
    return count;
}

static void place_init(place *self)
{
    memset(self, 0, sizeof *self);
    temp_tree_init(&self->tree);
    snprintf(self->output, sizeof self->output, "%s/out", self->tree.path);
    snprintf(self->state, sizeof self->state, "%s/out/.trireme", self->tree.path);
    snprintf(self->other_state, sizeof self->other_state, "%s/state", self->tree.path);
    self->inputs[0] = strdup(temp_tree_text(&self->tree, "in", "a\nb\nc\n"));
    self->spec = (trm_spec){
        .output_dir = self->output, .state_dir = self->state, .inputs = self->inputs, .inputs_count = 1};
    self->metadata = (trm_metadata){
        .name = "count", .sources_count = 1, .outputs_count = 1, .folds = true, .params_hash = 7};
    self->open_files = count_open_files();
}

/* Whatever was refused has left no file open: some of it is tried again and again. */
static void place_close(place *self)
{
    assert_int_equal(count_open_files(), self->open_files);
    free(self->inputs[0]);
    temp_tree_close(&self->tree);
}

static trm_status open_it(place *self)
{
    trm_status status = trm_submission_init(&self->submission, &self->spec, one_job(&self->metadata),
                                            &(trm_capacity){1, 2, 64u << 20, NULL}, &self->err);
    assert_int_equal(status, TRM_OK);
    self->err.text[0] = '\0';
    status = trm_state_dir_open(&self->dir, &self->spec, &self->submission, trm_fs_posix(), &self->err);
    if (status != TRM_OK)
        trm_submission_close(&self->submission);
    return status;
}

static void close_it(place *self)
{
    trm_state_dir_close(&self->dir);
    trm_submission_close(&self->submission);
}

static bool there(const place *self, const char *name)
{
    struct stat about;
    return lstat(temp_tree_name(&self->tree, "%s", name), &about) == 0;
}

static void run_to_success(place *self)
{
    assert_int_equal(open_it(self), TRM_OK);
    temp_tree_text(&self->tree, "out/part-00000", "x\n");
    temp_tree_text(&self->tree, "out/_SUCCESS", "{}\n");
    close_it(self);
}

static void assert_refused(place *self, trm_status status, const char *words)
{
    assert_int_equal(open_it(self), status);
    if (!strstr(self->err.text, words))
        fail_msg("'%s' does not say '%s'", self->err.text, words);
}

static void a_fresh_place_is_made_and_unmade(void **state)
{
    place self;
    place_init(&self);
    snprintf(self.output, sizeof self.output, "%s/a/b/out", self.tree.path);
    snprintf(self.state, sizeof self.state, "%s/a/b/out/.trireme", self.tree.path);
    assert_int_equal(open_it(&self), TRM_OK);
    assert_int_equal(self.dir.found, TRM_STATE_FRESH);
    struct stat about;
    assert_int_equal(stat(self.state, &about), 0);
    assert_int_equal(about.st_mode & 0777, 0700);
    assert_true(stat(self.output, &about) == 0 && (about.st_mode & 0777) == 0755);
    assert_true(there(&self, "a/b/out/.trireme/attempts") && there(&self, "a/b/out/.trireme/identity"));
    trm_state_dir_undo(&self.dir);
    trm_submission_close(&self.submission);
    assert_false(there(&self, "a"));
    place_close(&self);
}

static void an_input_may_grow_until_the_job_is_done(void **state)
{
    place self;
    place_init(&self);
    assert_int_equal(open_it(&self), TRM_OK);
    close_it(&self);
    temp_tree_text(&self.tree, "in", "a\nb\nc\nd\n");
    assert_refused(&self, TRM_EINPUT, "--allow grown-input");
    strcpy(self.spec.warnings.allowed, "grown-input,");
    run_to_success(&self);
    assert_int_equal(self.dir.found, TRM_STATE_RESUME);
    assert_refused(&self, TRM_EOUTPUT, "in' has changed");
    place_close(&self);
}

static void an_empty_directory_stays_when_it_is_undone(void **state)
{
    place self;
    place_init(&self);
    temp_tree_dir(&self.tree, "out");
    assert_int_equal(open_it(&self), TRM_OK);
    trm_state_dir_undo(&self.dir);
    trm_submission_close(&self.submission);
    assert_true(there(&self, "out"));
    assert_false(there(&self, "out/.trireme"));
    place_close(&self);
}

static void the_same_job_is_resumed_with_its_plan(void **state)
{
    place self;
    place_init(&self);
    self.spec.overwrite = true; /* a run that began with it goes on with it */
    assert_int_equal(open_it(&self), TRM_OK);
    uint32_t partitions = self.submission.plan.partitions;
    close_it(&self);
    temp_tree_text(&self.tree, "out/part-00000", "x\n");
    trm_status status = trm_submission_init(&self.submission, &self.spec, one_job(&self.metadata),
                                            &(trm_capacity){1, 9, 64u << 20, NULL}, &self.err);
    assert_int_equal(status, TRM_OK);
    assert_int_not_equal(self.submission.plan.partitions, partitions);
    status = trm_state_dir_open(&self.dir, &self.spec, &self.submission, trm_fs_posix(), &self.err);
    assert_int_equal(status, TRM_OK);
    assert_int_equal(self.dir.found, TRM_STATE_RESUME);
    assert_int_equal(self.submission.plan.partitions, partitions);
    assert_int_equal(self.submission.identity.partitions, partitions);
    assert_true(there(&self, "out/part-00000"));
    trm_state_dir_undo(&self.dir); /* of a resumed one nothing is unmade */
    trm_submission_close(&self.submission);
    assert_true(there(&self, "out/.trireme/identity"));
    place_close(&self);
}

static void what_is_done_is_done_until_it_is_overwritten(void **state)
{
    place self;
    place_init(&self);
    run_to_success(&self);
    struct stat about;
    assert_true(stat(self.output, &about) == 0 && (about.st_mode & 0777) == 0755);
    temp_tree_text(&self.tree, "out/.trireme/attempts/part-00000.o0.e1.a0", "x"); /* its launch was lost */
    assert_int_equal(open_it(&self), TRM_OK);
    assert_int_equal(self.dir.found, TRM_STATE_DONE);
    assert_false(there(&self, "out/.trireme/attempts"));
    close_it(&self);
    self.spec.overwrite = true;
    temp_tree_text(&self.tree, "out/.trireme/split-points-0badf00d", "x");
    assert_int_equal(open_it(&self), TRM_OK);
    assert_int_equal(self.dir.found, TRM_STATE_FRESH);
    assert_false(there(&self, "out/.trireme/split-points-0badf00d"));
    assert_true(there(&self, "out/part-00000") && there(&self, "out/_SUCCESS")); /* nothing is better yet */
    assert_int_equal(trm_replace_make_room(trm_fs_posix(), self.output, &no_outputs, NULL, &self.err),
                     TRM_OK);
    assert_false(there(&self, "out/part-00000") || there(&self, "out/_SUCCESS"));
    close_it(&self);
    place_close(&self);
}

/* What a job writes into its state directory while it runs (jobs/model/names.h). */
static const char *const written_names[] = {TRM_EVENTS_NAME,      TRM_STATUS_NAME,         TRM_BINDINGS_NAME,
                                            TRM_REPORT_NAME,      "split-points-0badf00d", TRM_LOG_NAME "/x",
                                            TRM_STDERR_NAME "/x", TRM_SKIPPED_NAME "/x"};
#define WRITTEN_NAMES (sizeof written_names / sizeof written_names[0])

static void write_as_a_job(const place *self, const char *dir)
{
    char name[600];
    for (size_t i = 0; i < WRITTEN_NAMES; i++) {
        snprintf(name, sizeof name, "%s/%s", dir, written_names[i]);
        char *slash = strrchr(name, '/');
        *slash = 0;
        if (!there(self, name))
            temp_tree_dir(&self->tree, name);
        *slash = '/';
        temp_tree_text(&self->tree, name, "{}\n");
    }
}

static size_t count_written(const place *self, const char *dir)
{
    char name[600];
    size_t count = 0;
    for (size_t i = 0; i < WRITTEN_NAMES; i++) {
        snprintf(name, sizeof name, "%s/%s", dir, written_names[i]);
        count += there(self, name);
    }
    return count;
}

/* As `trireme status` says. */
static bool is_said_to_be_done(place *self)
{
    static trm_state_look look;
    assert_int_equal(trm_state_look_at(&look, self->output, trm_fs_posix(), &self->err), TRM_OK);
    return look.done;
}

/* Refused after it was looked at, failed, or interrupted for good: the old result never left, and its own
 * command has its state again. */
static void an_old_result_outlives_a_job_that_is_given_up(void **state)
{
    place self;
    place_init(&self);
    for (unsigned run = 0; run < 4; run++) {
        self.spec.state_dir = run & 1 ? self.other_state : self.state;
        const char *dir = run & 1 ? "state" : "out/.trireme";
        run_to_success(&self);
        write_as_a_job(&self, dir);
        self.spec.overwrite = true;
        self.metadata.params_hash = 8;
        assert_int_equal(open_it(&self), TRM_OK);
        assert_int_equal(self.dir.found, TRM_STATE_FRESH);
        assert_int_equal(count_written(&self, dir), 0);
        assert_false(is_said_to_be_done(&self)); /* the new job is not */
        if (run & 2) {
            trm_state_dir_undo(&self.dir);
            trm_submission_close(&self.submission);
            assert_int_equal(count_written(&self, dir), WRITTEN_NAMES);
            assert_false(there(&self, "out/.trireme/old"));
        } else {
            close_it(&self);
            assert_int_equal(open_it(&self), TRM_OK); /* the same command goes on, and is not done */
            assert_int_equal(self.dir.found, TRM_STATE_RESUME);
            close_it(&self);
        }
        self.spec.overwrite = false;
        self.metadata.params_hash = 9;
        assert_refused(&self, TRM_EOUTPUT, "belongs to another job");
        self.metadata.params_hash = 7;
        assert_int_equal(open_it(&self), TRM_OK);
        assert_int_equal(self.dir.found, TRM_STATE_DONE);
        close_it(&self);
        assert_true(is_said_to_be_done(&self));
        assert_int_equal(count_written(&self, dir), WRITTEN_NAMES);
        assert_true(there(&self, "out/part-00000") && there(&self, "out/_SUCCESS"));
        assert_false(there(&self, "out/.trireme/old") || there(&self, "state/old"));
        assert_int_equal(trm_fs_remove_tree(trm_fs_posix(), self.output, &self.err), TRM_OK);
        assert_int_equal(trm_fs_remove_tree(trm_fs_posix(), self.other_state, &self.err), TRM_OK);
    }
    place_close(&self);
}

/* A file server keeps what somebody has open under such a name, and will not let go of it. */
static void what_cannot_be_moved_is_no_part_or_all_stays(void **state)
{
    place self;
    place_init(&self);
    run_to_success(&self);
    temp_tree_text(&self.tree, "out/.nfs0001", "open\n");
    temp_tree_text(&self.tree, "out/foreign", "x\n");
    temp_tree_text(&self.tree, "out/part-00001", "y\n");
    self.spec.overwrite = true;
    assert_int_equal(open_it(&self), TRM_OK);
    if (geteuid() == 0) {
        const char *part = temp_tree_name(&self.tree, "out/part-00001");
        assert_int_equal(chown(temp_tree_name(&self.tree, "out/foreign"), 65534, 65534), 0);
        assert_int_equal(chown(part, 65534, 65534), 0);
        assert_int_equal(trm_replace_make_room(trm_fs_posix(), self.output, &no_outputs, NULL, &self.err),
                         TRM_EIO);
        assert_non_null(strstr(self.err.text, "part-00001 belongs to another user"));
        assert_true(there(&self, "out/part-00000") && there(&self, "out/part-00001"));
        assert_true(there(&self, "out/_SUCCESS") && there(&self, "out/.trireme/old"));
        assert_int_equal(chown(part, 0, 0), 0);
        /* The new job has an output of that name. */
        const trm_metadata writes = {.outputs_count = 2, .output = {"", "foreign"}};
        assert_int_equal(trm_replace_make_room(trm_fs_posix(), self.output, &writes, NULL, &self.err),
                         TRM_EIO);
        assert_non_null(strstr(self.err.text, "foreign belongs to another user"));
        assert_true(there(&self, "out/part-00000") && there(&self, "out/_SUCCESS") &&
                    there(&self, "out/foreign"));
    }
    assert_int_equal(trm_replace_make_room(trm_fs_posix(), self.output, &no_outputs, NULL, &self.err),
                     TRM_OK);
    assert_true(there(&self, "out/.nfs0001"));
    assert_true(there(&self, "out/foreign"));
    assert_false(there(&self, "out/part-00000") || there(&self, "out/part-00001"));
    close_it(&self);
    place_close(&self);
}

static void another_job_is_refused_by_what_differs(void **state)
{
    place self;
    place_init(&self);
    run_to_success(&self);
    self.metadata.params_hash = 8;
    assert_refused(&self, TRM_EOUTPUT, "a file that they name");
    self.metadata.params_hash = 7;
    strcpy(self.metadata.name, "grep");
    assert_refused(&self, TRM_EOUTPUT, "the job was 'count' and is now 'grep'");
    strcpy(self.metadata.name, "count");
    self.spec.partitions = 3;
    assert_refused(&self, TRM_EOUTPUT, "--partitions was not given and is 3 now");
    self.spec.partitions = 0;
    self.spec.split_bytes = 65536;
    assert_refused(&self, TRM_EOUTPUT, "--split-size was not given and is 65536 now");
    self.spec.split_bytes = 0;
    self.spec.pack = true;
    assert_refused(&self, TRM_EOUTPUT, "--gzip");
    self.spec.pack = false;
    temp_tree_text(&self.tree, "in", "other words\n");
    assert_refused(&self, TRM_EOUTPUT, "has changed");
    assert_true(there(&self, "out/part-00000"));
    self.spec.overwrite = true;
    assert_int_equal(open_it(&self), TRM_OK);
    assert_int_equal(self.dir.found, TRM_STATE_FRESH);
    close_it(&self);
    place_close(&self);
}

/* 0 is not what anybody has written. */
static void an_option_that_is_left_out_is_said_in_words(void **state)
{
    place self;
    place_init(&self);
    self.spec.partitions = 2;
    self.spec.split_bytes = 65536;
    assert_int_equal(open_it(&self), TRM_OK);
    close_it(&self);
    self.spec.partitions = 3;
    assert_refused(&self, TRM_EOUTPUT, "--partitions was 2 and is now 3");
    self.spec.partitions = 0;
    assert_refused(&self, TRM_EOUTPUT, "--partitions was 2 and is not given now");
    self.spec.partitions = 2;
    self.spec.split_bytes = 0;
    assert_refused(&self, TRM_EOUTPUT, "--split-size was 65536 and is not given now");
    place_close(&self);
}

static void a_foreign_directory_is_refused_and_left_as_it_was(void **state)
{
    place self;
    place_init(&self);
    temp_tree_dir(&self.tree, "out");
    temp_tree_text(&self.tree, "out/thesis.txt", "words\n");
    assert_refused(&self, TRM_EOUTPUT, "thesis.txt");
    assert_false(there(&self, "out/.trireme"));
    assert_null(strstr(self.err.text, "--overwrite"));
    assert_true(there(&self, "out/thesis.txt"));
    self.spec.overwrite = true;
    assert_refused(&self, TRM_EOUTPUT,
                   "out' is not empty ('thesis.txt' is in it), and there is no job in it");
    assert_non_null(strstr(self.err.text, "remove it yourself"));
    assert_false(there(&self, "out/.trireme"));
    temp_tree_dir(&self.tree, "out/.trireme"); /* a launch that was refused was killed at once */
    temp_tree_text(&self.tree, "out/.trireme/lock", "");
    temp_tree_text(&self.tree, "out/_SUCCESS", ""); /* of another program */
    assert_refused(&self, TRM_EOUTPUT, "there is no job in it");
    temp_tree_text(&self.tree, "out/_SUCCESS", "{\"version\":true,\"job\":\"x\"}");
    assert_refused(&self, TRM_EOUTPUT, "there is no job in it");
    assert_true(there(&self, "out/thesis.txt") && there(&self, "out/_SUCCESS"));
    place_close(&self);
}

static void an_output_is_known_by_its_manifest(void **state)
{
    place self;
    place_init(&self);
    temp_tree_dir(&self.tree, "out");
    temp_tree_text(&self.tree, "out/part-00000", "x\n");
    temp_tree_text(&self.tree, "out/_SUCCESS", MANIFEST);
    assert_refused(&self, TRM_EOUTPUT, "choose another, or use --overwrite");
    self.spec.overwrite = true;
    assert_int_equal(open_it(&self), TRM_OK);
    assert_int_equal(self.dir.found, TRM_STATE_FRESH);
    assert_true(there(&self, "out/part-00000") && there(&self, "out/_SUCCESS"));
    close_it(&self);
    place_close(&self);
}

/* The state is asked for at another place than the output's own: it is found out before the output goes. */
static void nothing_is_cleared_when_the_state_is_of_another_output(void **state)
{
    place self;
    place_init(&self);
    self.spec.state_dir = self.other_state;
    run_to_success(&self);
    snprintf(self.output, sizeof self.output, "%s/second", self.tree.path);
    temp_tree_dir(&self.tree, "second");
    temp_tree_text(&self.tree, "second/part-00000", "x\n");
    temp_tree_text(&self.tree, "second/_SUCCESS", MANIFEST);
    self.spec.overwrite = true;
    assert_refused(&self, TRM_EOUTPUT, "belongs to the output");
    assert_true(there(&self, "second/part-00000") && there(&self, "second/_SUCCESS"));
    assert_true(there(&self, "state/identity") && there(&self, "state/plan"));
    place_close(&self);
}

static void a_home_is_not_cleared(void **state)
{
    place self;
    place_init(&self);
    char *home = getenv("HOME") ? strdup(getenv("HOME")) : NULL;
    run_to_success(&self);
    temp_tree_text(&self.tree, "out/thesis.txt", "words\n");
    setenv("HOME", self.output, 1);
    self.spec.overwrite = true;
    assert_refused(&self, TRM_EOUTPUT, "home");
    assert_true(there(&self, "out/thesis.txt") && there(&self, "out/_SUCCESS"));
    assert_true(there(&self, "out/.trireme/identity"));
    if (home)
        setenv("HOME", home, 1);
    free(home);
    place_close(&self);
}

static void links_and_files_are_refused(void **state)
{
    place self;
    place_init(&self);
    temp_tree_dir(&self.tree, "real");
    assert_int_equal(symlink("real", self.output), 0);
    assert_refused(&self, TRM_EOUTPUT, "symbolic link");
    assert_int_equal(unlink(self.output), 0);
    temp_tree_text(&self.tree, "out", "a file\n");
    assert_refused(&self, TRM_EOUTPUT, "not a directory");
    place_close(&self);
}

/* Somebody has laid it there, or the user himself: what is behind it is not this job's. */
static void nothing_behind_a_link_is_touched(void **state)
{
    place self;
    place_init(&self);
    temp_tree_dir(&self.tree, "mine");
    temp_tree_dir(&self.tree, "mine/log");
    temp_tree_text(&self.tree, "mine/log/ledger", "precious\n");
    temp_tree_text(&self.tree, "mine/plan", "of my life\n");
    temp_tree_dir(&self.tree, "out");
    for (unsigned i = 0; i < 4; i++) {
        char *link = i < 2 ? self.state : self.other_state;
        assert_int_equal(symlink(i < 2 ? "../mine" : "mine", link), 0);
        self.spec.state_dir = link;
        self.spec.overwrite = i & 1;
        assert_refused(&self, TRM_EOUTPUT, "is a symbolic link");
        assert_true(there(&self, "mine/log/ledger") && there(&self, "mine/plan"));
        assert_int_equal(unlink(link), 0);
        assert_false(there(&self, "out/.trireme"));
    }
    place_close(&self);
}

static void what_others_may_write_to_is_not_used(void **state)
{
    place self;
    place_init(&self);
    temp_tree_dir(&self.tree, "out");
    temp_tree_dir(&self.tree, "out/.trireme");
    temp_tree_dir(&self.tree, "out/.trireme/log");
    temp_tree_dir(&self.tree, "state");
    assert_int_equal(chmod(self.state, 0770), 0);
    assert_refused(&self, TRM_EOUTPUT, "other users may write to");
    assert_int_equal(chmod(self.state, 0755), 0);
    if (geteuid() == 0) {
        assert_int_equal(chown(self.state, 65534, 65534), 0);
        assert_refused(&self, TRM_EOUTPUT, "belongs to another user (65534)");
        assert_int_equal(chown(self.state, 0, 0), 0);
        self.spec.state_dir = self.other_state;
        assert_int_equal(chown(self.other_state, 65534, 65534), 0);
        assert_refused(&self, TRM_EOUTPUT, "belongs to another user (65534)");
        self.spec.state_dir = self.state;
    }
    assert_true(there(&self, "out/.trireme/log"));
    assert_int_equal(open_it(&self), TRM_OK);
    close_it(&self);
    place_close(&self);
}

static const char *living_state; /* whose leader writes its status whenever the test waits */

__typeof__(poll) __wrap_poll;
int __wrap_poll(struct pollfd *fds, nfds_t count, int ms)
{
    static unsigned written;
    char path[TRM_FS_PATH_BYTES_MAX], text[64];
    snprintf(path, sizeof path, "%s/status.json", living_state);
    int len = snprintf(text, sizeof text, "{\"written_ms\":%u}", ++written);
    return (int)trm_fs_write_whole(trm_fs_posix(), path, text, (size_t)len, 0, NULL);
}

/* The rank that had the output's lock is dead, and the next leader has not taken it yet: the job lives. */
static void what_a_living_job_has_made_is_not_cleared(void **state)
{
    place self;
    place_init(&self);
    trm_file *log;
    trm_fs *fs = trm_fs_posix();
    for (unsigned i = 0; i < 2; i++) {
        self.spec.state_dir = i ? self.other_state : self.state;
        living_state = self.spec.state_dir;
        const char *path = i ? "state/log/e1.r2/lock" : "out/.trireme/log/e1.r2/lock";
        run_to_success(&self);
        temp_tree_dir(&self.tree, i ? "state/log" : "out/.trireme/log");
        temp_tree_dir(&self.tree, i ? "state/log/e1.r2" : "out/.trireme/log/e1.r2");
        temp_tree_text(&self.tree, path, "process 17 on host a");
        const char *lock = temp_tree_name(&self.tree, "%s", path);
        assert_int_equal(fs->ops->open(fs, lock, TRM_FS_WRITE, &log, &self.err), TRM_OK);
        assert_int_equal(fs->ops->lock(log, &self.err), TRM_OK);
        self.metadata.params_hash = 8;
        self.spec.overwrite = true;
        assert_refused(&self, TRM_EFENCED, "in use by process 17 on host a");
        self.spec.state_dir = i ? self.state : self.other_state; /* also by who looks elsewhere */
        assert_refused(&self, TRM_EFENCED, "in use by process 17 on host a");
        self.spec.state_dir = i ? self.other_state : self.state;
        assert_true(there(&self, "out/part-00000") && there(&self, "out/_SUCCESS") && there(&self, path));
        fs->ops->close(log);
        assert_int_equal(open_it(&self), TRM_OK);
        close_it(&self);
        self.spec.overwrite = false;
        self.metadata.params_hash = 7;
        assert_int_equal(trm_fs_remove_tree(fs, self.output, &self.err), TRM_OK);
    }
    place_close(&self);
}

static void places_are_known_however_they_are_spelled(void **state)
{
    place self;
    place_init(&self);
    self.spec.state_dir = self.other_state;
    run_to_success(&self);
    assert_int_equal(symlink(".", temp_tree_name(&self.tree, "here")), 0);
    snprintf(self.output, sizeof self.output, "%s/here/out", self.tree.path);
    snprintf(self.other_state, sizeof self.other_state, "%s/here/state", self.tree.path);
    assert_int_equal(open_it(&self), TRM_OK);
    assert_int_equal(self.dir.found, TRM_STATE_DONE);
    close_it(&self);
    char *home = getenv("HOME") ? strdup(getenv("HOME")) : NULL;
    char below[700];
    self.spec.state_dir = temp_tree_dir(&self.tree, "out/sub");
    assert_refused(&self, TRM_EOUTPUT, "is inside the output directory");
    self.spec.state_dir = temp_tree_name(&self.tree, "out/new");
    assert_refused(&self, TRM_EOUTPUT, "is inside the output directory");
    self.spec.state_dir = self.other_state;
    snprintf(below, sizeof below, "%s/out/sub", self.tree.path);
    setenv("HOME", below, 1);
    self.spec.overwrite = true;
    assert_refused(&self, TRM_EOUTPUT, "home");
    if (home)
        setenv("HOME", home, 1);
    assert_int_equal(chdir(below), 0);
    assert_refused(&self, TRM_EOUTPUT, "the working directory is inside it");
    assert_true(there(&self, "out/part-00000") && there(&self, "out/_SUCCESS"));
    assert_int_equal(chdir("/"), 0);
    free(home);
    place_close(&self);
}

static void damage_and_other_versions_are_said(void **state)
{
    place self;
    place_init(&self);
    assert_int_equal(open_it(&self), TRM_OK);
    close_it(&self);
    uint8_t *bytes;
    size_t len;
    char *path = temp_tree_name(&self.tree, "out/.trireme/identity");
    assert_int_equal(trm_fs_read_whole(trm_fs_posix(), path, 1u << 20, &bytes, &len, NULL), TRM_OK);
    bytes[len - 9] ^= 1;
    temp_tree_file(&self.tree, "out/.trireme/identity", bytes, len);
    assert_refused(&self, TRM_ECORRUPT, "damaged");
    bytes[len - 9] ^= 1;
    bytes[4]++;
    temp_tree_file(&self.tree, "out/.trireme/identity", bytes, len);
    assert_refused(&self, TRM_ECORRUPT, "its checksum is wrong; use --overwrite");
    bytes[4]--;
    temp_tree_file(&self.tree, "out/.trireme/identity", bytes, len);
    temp_tree_text(&self.tree, "out/.trireme/plan", "no plan");
    assert_refused(&self, TRM_ECORRUPT, "plan");
    self.spec.overwrite = true; /* asked to, it begins anew */
    assert_int_equal(open_it(&self), TRM_OK);
    assert_int_equal(self.dir.found, TRM_STATE_FRESH);
    close_it(&self);
    free(bytes);
    place_close(&self);
}

static void write_identity_of(place *self, uint32_t version, const char *release)
{
    trm_writer file = {0};
    trm_put_bytes(&file, "TRMI", 4);
    trm_put_u32(&file, version);
    trm_put_string(&file, release);
    trm_put_string(&file, self->output);
    trm_identity_encode(&self->submission.identity, &file);
    trm_put_u64(&file, self->submission.identity.params_hash);
    trm_put_u64(&file, 0);
    trm_put_u32(&file, trm_crc32c(0, file.data, file.len));
    temp_tree_file(&self->tree, "out/.trireme/identity", file.data, file.len);
    trm_writer_close(&file);
}

static void a_newer_release_is_refused_by_name(void **state)
{
    place self;
    place_init(&self);
    assert_int_equal(open_it(&self), TRM_OK);
    close_it(&self);
    for (int overwrite = 0; overwrite < 2; overwrite++) {
        self.spec.overwrite = overwrite;
        write_identity_of(&self, 99, "0.2.7");
        assert_refused(&self, TRM_EVERSION, "Trireme 0.2.7 wrote it");
        write_identity_of(&self, 3, "0.100.0");
        assert_refused(&self, TRM_EVERSION, "Trireme 0.100.0 wrote it");
        assert_true(there(&self, "out/.trireme/plan") && !there(&self, "out/.trireme/old"));
    }
    write_identity_of(&self, 3, "0.4.99"); /* mends faults only */
    assert_int_equal(open_it(&self), TRM_OK);
    assert_int_equal(self.dir.found, TRM_STATE_RESUME);
    close_it(&self);
    place_close(&self);
}

static trm_state_found open_with_revision(place *self, uint32_t revision)
{
    self->metadata.kernel_crc = 0xb0d1ed00u + revision;
    assert_int_equal(open_it(self), TRM_OK);
    close_it(self);
    return self->dir.found;
}

static void a_revised_kernel_refuses_only_an_unfinished_job(void **state)
{
    place self;
    place_init(&self);
    assert_int_equal(open_with_revision(&self, 2), TRM_STATE_FRESH);
    temp_tree_text(&self.tree, "out/part-00000", "x\n");
    assert_int_equal(open_with_revision(&self, 2), TRM_STATE_RESUME);
    self.metadata.kernel_crc--;
    assert_refused(&self, TRM_EVERSION, "a newer Trireme began it, with revision 2 of 'count'");
    self.metadata.kernel_crc += 2;
    self.metadata.params_hash++;
    assert_refused(&self, TRM_EOUTPUT, "a file that they name");
    self.metadata.params_hash--;
    self.metadata.folds = false; /* a revision may describe the job differently */
    assert_refused(&self, TRM_EOUTPUT, "the bundled job has been revised since");
    self.spec.overwrite = true;
    assert_int_equal(open_with_revision(&self, 3), TRM_STATE_FRESH);
    self.spec.overwrite = false;
    assert_true(self.dir.replaces && there(&self, "out/part-00000"));
    assert_int_equal(open_with_revision(&self, 3), TRM_STATE_RESUME);
    place_close(&self);

    place_init(&self);
    open_with_revision(&self, 2);
    run_to_success(&self);
    strcpy(self.spec.warnings.allowed, "old-result,");
    assert_int_equal(open_with_revision(&self, 3), TRM_STATE_DONE);
    self.spec.overwrite = true;
    assert_int_equal(open_with_revision(&self, 3), TRM_STATE_FRESH);
    place_close(&self);
}

static void two_launches_do_not_share_an_output(void **state)
{
    place self, other;
    place_init(&self);
    assert_int_equal(open_it(&self), TRM_OK);
    other = self;
    other.spec.overwrite = true;
    assert_refused(&other, TRM_EFENCED, "another launch");
    assert_true(there(&self, "out/.trireme/identity"));
    trm_file *lock;
    assert_int_equal(trm_state_dir_hold(&lock, &other.spec, trm_fs_posix(), &other.err), TRM_AGAIN);
    close_it(&self);
    assert_int_equal(trm_state_dir_hold(&lock, &other.spec, trm_fs_posix(), &other.err), TRM_OK);
    trm_fs_posix()->ops->close(lock);
    place_close(&self);
}

static void a_state_elsewhere_belongs_to_one_output(void **state)
{
    place self;
    place_init(&self);
    self.spec.state_dir = self.other_state;
    run_to_success(&self);
    assert_true(there(&self, "state/identity") && there(&self, "out/.trireme/elsewhere"));
    assert_false(there(&self, "out/.trireme/identity"));
    assert_int_equal(open_it(&self), TRM_OK);
    assert_int_equal(self.dir.found, TRM_STATE_DONE);
    close_it(&self);
    self.spec.state_dir = self.state; /* forgotten to say */
    assert_refused(&self, TRM_EOUTPUT, "--state");
    self.spec.state_dir = self.other_state;
    snprintf(self.output, sizeof self.output, "%s/second", self.tree.path);
    assert_refused(&self, TRM_EOUTPUT, "belongs to the output");
    assert_false(there(&self, "second"));
    assert_true(there(&self, "state/identity"));
    snprintf(self.output, sizeof self.output, "%s/out", self.tree.path);
    assert_int_equal(trm_fs_remove_tree(trm_fs_posix(), self.output, NULL),
                     TRM_OK); /* the user wants it anew */
    assert_int_equal(open_it(&self), TRM_OK);
    assert_int_equal(self.dir.found, TRM_STATE_FRESH);
    close_it(&self);
    place_close(&self);
}

static void overwrite_replaces_a_damaged_external_state(void **state)
{
    place self;
    place_init(&self);
    self.spec.state_dir = self.other_state;
    run_to_success(&self);
    temp_tree_text(&self.tree, "state/identity", "damaged");
    temp_tree_text(&self.tree, "state/notes", "the user's");
    assert_refused(&self, TRM_ECORRUPT, "use --overwrite");
    self.spec.overwrite = true;
    snprintf(self.output, sizeof self.output, "%s/second", self.tree.path);
    assert_refused(&self, TRM_EOUTPUT, "is not empty"); /* this output does not point to it */
    snprintf(self.output, sizeof self.output, "%s/out", self.tree.path);
    assert_int_equal(open_it(&self), TRM_OK);
    assert_int_equal(self.dir.found, TRM_STATE_FRESH);
    assert_true(self.dir.replaces && there(&self, "out/part-00000") && there(&self, "state/notes"));
    close_it(&self);
    assert_int_equal(open_it(&self), TRM_OK);
    assert_int_equal(self.dir.found, TRM_STATE_RESUME);
    close_it(&self);
    place_close(&self);
}

static void what_a_crash_left_before_the_identity_is_cleared(void **state)
{
    place self;
    place_init(&self);
    temp_tree_dir(&self.tree, "out");
    temp_tree_dir(&self.tree, "out/.trireme");
    temp_tree_dir(&self.tree, "out/.trireme/attempts");
    temp_tree_text(&self.tree, "out/.trireme/plan", "half");
    assert_int_equal(open_it(&self), TRM_OK);
    assert_int_equal(self.dir.found, TRM_STATE_FRESH);
    close_it(&self);
    assert_int_equal(open_it(&self), TRM_OK);
    assert_int_equal(self.dir.found, TRM_STATE_RESUME);
    close_it(&self);
    place_close(&self);
}

static trm_status look_at(trm_state_look *look, const char *dir, trm_err *err)
{
    err->text[0] = '\0';
    return trm_state_look_at(look, dir, trm_fs_posix(), err);
}

/* A state directory may hold what is a person's. */
static void what_is_half_written_is_cleared_and_nothing_else(void **state)
{
    place self;
    place_init(&self);
    self.spec.state_dir = self.other_state;
    assert_int_equal(open_it(&self), TRM_OK);
    close_it(&self);
    temp_tree_text(&self.tree, "state/plan.new", "half");
    temp_tree_text(&self.tree, "state/split-points-01234567.new", "half");
    temp_tree_text(&self.tree, "state/notes.new", "mine");
    assert_int_equal(open_it(&self), TRM_OK);
    assert_int_equal(self.dir.found, TRM_STATE_RESUME);
    assert_false(there(&self, "state/plan.new"));
    assert_false(there(&self, "state/split-points-01234567.new"));
    assert_true(there(&self, "state/notes.new"));
    assert_false(trm_state_is_own_name("crash-2024-05") || trm_state_is_own_name("side-effects.txt"));
    close_it(&self);
    place_close(&self);
}

static void who_only_looks_sees_where_and_whether(void **state)
{
    static place self;
    static trm_state_look look;
    for (int elsewhere = 0; elsewhere < 2; elsewhere++) {
        place_init(&self);
        if (elsewhere)
            self.spec.state_dir = self.other_state;
        const char *dirs[] = {self.output, self.spec.state_dir};
        assert_int_equal(look_at(&look, self.output, &self.err), TRM_EINPUT);
        assert_non_null(strstr(self.err.text, "there is no job in"));
        assert_int_equal(open_it(&self), TRM_OK);
        for (size_t i = 0; i < 2; i++) {
            assert_int_equal(look_at(&look, dirs[i], &self.err), TRM_OK);
            assert_string_equal(look.output_dir, self.output);
            assert_string_equal(look.state_dir, self.spec.state_dir);
            assert_true(look.in_use && !look.done);
        }
        assert_true(trm_state_in_use(self.output, trm_fs_posix()));
        temp_tree_text(&self.tree, "out/_SUCCESS", "{}\n");
        close_it(&self);
        assert_false(trm_state_in_use(self.output, trm_fs_posix()));
        assert_int_equal(look_at(&look, dirs[1], &self.err), TRM_OK);
        assert_true(!look.in_use && look.done);
        temp_tree_text(&self.tree, elsewhere ? "state/identity" : "out/.trireme/identity", "who?");
        assert_int_equal(look_at(&look, dirs[1], &self.err), TRM_ECORRUPT);
        assert_non_null(strstr(self.err.text, "identity: not a job identity file"));
        place_close(&self);
    }
}

/* Opens a job without inputs in a file system in memory; the submission is closed. */
static trm_status open_in_memory(trm_state_dir *dir, const trm_spec *spec, trm_fs *fs)
{
    trm_metadata metadata = {.name = "none",
                             .sources_count = 1,
                             .source = {{.form = {.form = TRM_FORM_NONE}}},
                             .outputs_count = 1};
    trm_submission submission;
    trm_err err;
    trm_status status = trm_submission_init(&submission, spec, one_job(&metadata),
                                            &(trm_capacity){1, 2, 64u << 20, NULL}, &err);
    assert_int_equal(status, TRM_OK);
    status = trm_state_dir_open(dir, spec, &submission, fs, &err);
    trm_submission_close(&submission);
    return status;
}

/* Not as a missing file, a launch that has ended, or a job that is done. */
static void an_error_while_looking_is_reported_as_it_is(void **state)
{
    static trm_state_look look;
    char out[] = "/out", inside[] = "/out/.trireme";
    trm_spec spec = {.output_dir = out, .state_dir = inside, .tasks = 3, .partitions = 1};
    trm_fs *fs = trm_fs_mem_create(1);
    trm_state_dir dir;
    trm_err err;
    assert_int_equal(open_in_memory(&dir, &spec, fs), TRM_OK);
    for (unsigned call = 0; call < 10; call++) {
        trm_fs_mem_fail(fs, TRM_FS_MEM_OPEN, call, 1, TRM_EIO);
        trm_status status = trm_state_look_at(&look, out, fs, &err);
        if (call == 0 || status != TRM_OK)
            assert_int_equal(status, TRM_EIO);
        else
            assert_true(look.in_use && !look.done);
    }
    trm_state_dir_close(&dir);
    trm_fs_mem_destroy(fs);
}

/* Also when a process before it died between making a directory and making its name durable: it is
 * stopped after each change. */
static void its_names_outlive_a_loss_of_power(void **state)
{
    char out[] = "/a/out", inside[] = "/a/out/.trireme", elsewhere[] = "/b/state";
    for (unsigned run = 0; run < 200; run++) {
        trm_spec spec = {
            .output_dir = out, .state_dir = run % 2 ? elsewhere : inside, .tasks = 3, .partitions = 1};
        trm_fs *fs = trm_fs_mem_create(run);
        trm_state_dir dir;
        trm_err err;
        assert_int_equal(trm_fs_make_dirs(fs, "/b", 0, &err), TRM_OK);
        trm_fs_mem_stop_after(fs, run / 4);
        trm_status status = open_in_memory(&dir, &spec, fs);
        if (status == TRM_OK)
            trm_state_dir_close(&dir);
        trm_fs_mem_kill(fs);
        assert_int_equal(open_in_memory(&dir, &spec, fs), TRM_OK);
        trm_state_dir_close(&dir);
        trm_fs_mem_crash(fs);
        assert_int_equal(open_in_memory(&dir, &spec, fs), TRM_OK);
        if (dir.found != TRM_STATE_RESUME)
            fail_msg("run %u: the state of the job is gone", run);
        trm_state_dir_close(&dir);
        trm_fs_mem_destroy(fs);
    }
}

/* A file system of its own, in which the job has been begun and given up. */
static trm_fs *begin_in_memory(trm_spec *spec, unsigned run)
{
    trm_fs *fs = trm_fs_mem_create(run);
    trm_state_dir dir;
    assert_int_equal(open_in_memory(&dir, spec, fs), TRM_OK);
    trm_state_dir_close(&dir);
    return fs;
}

/* Its last launch has renamed _SUCCESS, and died before it could sync that. */
static void what_is_said_to_be_done_outlives_a_loss_of_power(void **state)
{
    char out[] = "/out", inside[] = "/out/.trireme";
    trm_spec spec = {.output_dir = out, .state_dir = inside, .tasks = 3, .partitions = 1};
    for (unsigned run = 0; run < 20; run++) { /* a disk may keep a name that was not synced */
        trm_state_dir dir;
        trm_err err;
        trm_file *file;
        trm_fs *fs = begin_in_memory(&spec, run);
        assert_int_equal(fs->ops->open(fs, "/out/_SUCCESS", TRM_FS_WRITE | TRM_FS_CREATE, &file, &err),
                         TRM_OK);
        fs->ops->close(file);
        for (unsigned launch = 0; launch < 2; launch++) {
            assert_int_equal(open_in_memory(&dir, &spec, fs), TRM_OK);
            assert_int_equal(dir.found, TRM_STATE_DONE);
            trm_state_dir_close(&dir);
            trm_fs_mem_crash(fs);
        }
        trm_fs_mem_destroy(fs);
    }
}

static void write_in_memory(trm_fs *fs, const char *path, const char *text)
{
    trm_err err;
    assert_int_equal(trm_fs_write_whole(fs, path, text, strlen(text), 0, &err), TRM_OK);
}

static bool holds(trm_fs *fs, const char *path, const char *text)
{
    uint8_t *bytes;
    size_t len;
    trm_err err;
    if (trm_fs_read_whole(fs, path, 1000, &bytes, &len, &err) != TRM_OK)
        return false;
    bool same = strcmp((const char *)bytes, text) == 0;
    free(bytes);
    return same;
}

#define NEW_MANIFEST "{\"version\":1,\"job\":\"new\",\"partitions\":2}\n"

/* What the job in `spec` does from its begin to its end, or until the machine stops. */
static trm_status replace_in_memory(trm_spec *spec, trm_fs *fs, bool *complete)
{
    static const char *const attempts[] = {"/out/.trireme/attempts/0", "/out/.trireme/attempts/1"};
    trm_state_dir dir;
    trm_err err;
    trm_status status = open_in_memory(&dir, spec, fs);
    if (status != TRM_OK)
        return status;
    if (dir.found != TRM_STATE_DONE) {
        for (unsigned i = 0; i < 2 && status == TRM_OK && !*complete; i++)
            status = trm_fs_write_whole(fs, attempts[i], i ? "new 1" : "new 0", 5, 0, &err);
        *complete |= status == TRM_OK; /* committed */
        if (status == TRM_OK)
            status = trm_replace_make_room(fs, "/out", &no_outputs, NULL, &err);
        for (unsigned i = 0; i < 2 && status == TRM_OK; i++) {
            status = fs->ops->rename(fs, attempts[i], i ? "/out/part-00001" : "/out/part-00000", &err);
            status = status == TRM_ELOST ? TRM_OK : status;
        }
        if (status == TRM_OK)
            status = fs->ops->sync_dir(fs, "/out", &err);
        if (status == TRM_OK)
            status = trm_fs_write_whole(fs, "/out/_SUCCESS", NEW_MANIFEST, sizeof NEW_MANIFEST - 1, 0, &err);
        if (status == TRM_OK)
            trm_state_dir_remove_attempts(spec, fs);
    }
    trm_state_dir_close(&dir);
    return status;
}

static bool old_is_whole(trm_fs *fs)
{
    return holds(fs, "/out/part-00000", "old 0") && holds(fs, "/out/part-00002", "old 2") &&
           holds(fs, "/out/_SUCCESS", MANIFEST);
}

static bool new_is_whole(trm_fs *fs)
{
    trm_file *file;
    trm_err err;
    return holds(fs, "/out/part-00000", "new 0") && holds(fs, "/out/part-00001", "new 1") &&
           holds(fs, "/out/_SUCCESS", NEW_MANIFEST) &&
           fs->ops->open(fs, "/out/part-00002", TRM_FS_READ, &file, &err) == TRM_ELOST;
}

static trm_fs *finish_in_memory(trm_spec *spec, unsigned run, bool with_state)
{
    trm_fs *fs = trm_fs_mem_create(run);
    trm_err err;
    trm_state_dir dir;
    assert_int_equal(with_state ? open_in_memory(&dir, spec, fs) : trm_fs_make_dirs(fs, "/out", 0, &err),
                     TRM_OK);
    if (with_state)
        trm_state_dir_close(&dir);
    write_in_memory(fs, "/out/part-00000", "old 0");
    write_in_memory(fs, "/out/part-00002", "old 2");
    write_in_memory(fs, "/out/_SUCCESS", MANIFEST);
    return fs;
}

/* It is stopped in front of each change, by a crash or a loss of power. Then the old result is whole, or all
 * of the new one is there; the same command ends in the new one, and as long as that was not complete, the
 * old command finds its own again. */
static void an_old_result_is_whole_until_the_new_one_is(void **state)
{
    char out[] = "/out", inside[] = "/out/.trireme", elsewhere[] = "/b";
    bool ended[3] = {false}, returned[2] = {false};
    for (unsigned run = 0; !(ended[0] && ended[1] && ended[2]) || run % 12; run++) {
        unsigned how = run % 3; /* the state within, the state elsewhere, nothing but a manifest */
        trm_spec spec = {
            .output_dir = out, .state_dir = how == 1 ? elsewhere : inside, .tasks = 3, .partitions = 1};
        trm_fs *fs = finish_in_memory(&spec, run, how != 2);
        spec.overwrite = true;
        spec.partitions = 2;
        bool complete = false;
        trm_fs_mem_stop_after(fs, run / 12);
        ended[how] |= replace_in_memory(&spec, fs, &complete) == TRM_OK && !trm_fs_mem_is_stopped(fs);
        if (run / 3 % 2)
            trm_fs_mem_crash(fs);
        else
            trm_fs_mem_kill(fs);
        if (!complete && !old_is_whole(fs))
            fail_msg("run %u: the old result is gone, and there is no new one", run);
        spec.overwrite = false;
        if (run / 6 % 2 && how != 2 && (!complete || trm_replace_pending(fs, out))) {
            trm_state_dir dir;
            spec.partitions = 1;
            if (open_in_memory(&dir, &spec, fs) != TRM_OK || dir.found != TRM_STATE_DONE || !old_is_whole(fs))
                fail_msg("run %u: the old job does not know its result", run);
            trm_state_dir_close(&dir);
            returned[how] = true;
        } else {
            spec.overwrite = !new_is_whole(fs);
            spec.partitions = 2;
            if (replace_in_memory(&spec, fs, &complete) != TRM_OK || !new_is_whole(fs))
                fail_msg("run %u: the same command does not end in the new result", run);
            assert_false(trm_replace_pending(fs, "/out"));
        }
        trm_fs_mem_destroy(fs);
    }
    assert_true(returned[0] && returned[1]);
}

static trm_status pass_over(const char *name, void *context)
{
    return TRM_OK;
}

/* What a job leaves that dies after so many changes while it moves the old result away; NULL: at another
 * time. *ended: it does not die any more. */
static trm_fs *die_moving(trm_spec *spec, unsigned changes, bool *ended)
{
    trm_err err;
    bool complete = false;
    trm_fs *fs = finish_in_memory(spec, changes, true);
    spec->overwrite = true;
    spec->partitions = 2;
    trm_fs_mem_stop_after(fs, changes);
    *ended = replace_in_memory(spec, fs, &complete) == TRM_OK;
    trm_fs_mem_kill(fs);
    spec->overwrite = false;
    spec->partitions = 1;
    if (fs->ops->list(fs, "/out/.trireme/old/output", pass_over, NULL, &err) == TRM_OK)
        return fs;
    trm_fs_mem_destroy(fs);
    return NULL;
}

/* Its command is given again, and stopped in front of each change: _SUCCESS is never beside a part that is
 * missing, and in the end all is as it was. */
static void an_old_result_comes_back_whole(void **state)
{
    char out[] = "/out", inside[] = "/out/.trireme";
    trm_spec spec = {.output_dir = out, .state_dir = inside, .tasks = 3, .partitions = 1};
    unsigned cut_off = 0;
    bool ended = false;
    for (unsigned changes = 0; !ended; changes++) {
        trm_fs *fs;
        bool back = false;
        for (unsigned run = 0; !back && (fs = die_moving(&spec, changes, &ended)); run++) {
            trm_state_dir dir;
            trm_fs_mem_stop_after(fs, run / 2);
            if (open_in_memory(&dir, &spec, fs) == TRM_OK)
                trm_state_dir_close(&dir);
            back = !trm_fs_mem_is_stopped(fs);
            cut_off += !back;
            if (run % 2)
                trm_fs_mem_crash(fs);
            else
                trm_fs_mem_kill(fs);
            if (holds(fs, "/out/_SUCCESS", MANIFEST) && !old_is_whole(fs))
                fail_msg("%u changes, run %u: _SUCCESS is there, and a part is not", changes, run);
            if (open_in_memory(&dir, &spec, fs) != TRM_OK || dir.found != TRM_STATE_DONE || !old_is_whole(fs))
                fail_msg("%u changes, run %u: the old result is gone", changes, run);
            trm_state_dir_close(&dir);
            trm_fs_mem_destroy(fs);
        }
    }
    assert_true(cut_off > 0);
}

/* An unfinished job is put aside like a result: all of it is there when it is asked for again. */
static void an_unfinished_job_outlives_its_replacement(void **state)
{
    char out[] = "/out", inside[] = "/out/.trireme";
    for (unsigned run = 0; run < 600; run++) {
        trm_spec spec = {.output_dir = out, .state_dir = inside, .tasks = 3, .partitions = 1};
        trm_state_dir dir;
        trm_fs *fs = begin_in_memory(&spec, run);
        write_in_memory(fs, "/out/.trireme/events.jsonl", "{}\n");
        write_in_memory(fs, "/out/part-00000", "x\n");
        spec.overwrite = true;
        spec.partitions = 2;
        trm_fs_mem_stop_after(fs, run / 12);
        if (open_in_memory(&dir, &spec, fs) == TRM_OK)
            trm_state_dir_close(&dir);
        trm_fs_mem_crash(fs);
        spec.overwrite = false;
        spec.partitions = 1; /* the job that was there */
        if (open_in_memory(&dir, &spec, fs) != TRM_OK || dir.found != TRM_STATE_RESUME ||
            !holds(fs, "/out/.trireme/events.jsonl", "{}\n") || !holds(fs, "/out/part-00000", "x\n"))
            fail_msg("run %u: the job that was there is not gone on with", run);
        trm_state_dir_close(&dir);
        trm_fs_mem_destroy(fs);
    }
}

/* A file system that cannot say once whether a name is there. */
static struct {
    trm_fs_ops ops;
    trm_fs fs;
    unsigned looks_left; /* the call after so many fails … */
    bool done;           /* … and has done what it was to do: only the answer is lost */
    bool failed;
} unsure;

static bool fails_now(void)
{
    if (unsure.looks_left--)
        return false;
    unsure.failed = true;
    return true;
}

static trm_status unsure_owner(trm_fs *fs, const char *path, trm_err *err)
{
    return fails_now() ? trm_err_set(err, TRM_EIO, "cannot look at %s", path)
                       : trm_fs_posix()->ops->check_owner(fs, path, err);
}

static trm_status unsure_same(trm_fs *fs, const char *a, const char *b, bool *out, trm_err *err)
{
    return fails_now() ? trm_err_set(err, TRM_EIO, "cannot look at %s", a)
                       : trm_fs_posix()->ops->same(fs, a, b, out, err);
}

static trm_status unsure_open(trm_fs *fs, const char *path, int flags, trm_file **out, trm_err *err)
{
    return fails_now() ? trm_err_set(err, TRM_EIO, "cannot open %s", path)
                       : trm_fs_posix()->ops->open(fs, path, flags, out, err);
}

#define UNSURE_PATH(name)                                                                                    \
    static trm_status unsure_##name(trm_fs *fs, const char *path, trm_err *err)                              \
    {                                                                                                        \
        bool fails = fails_now();                                                                            \
        trm_status status = fails && !unsure.done ? TRM_OK : trm_fs_posix()->ops->name(fs, path, err);       \
        return fails ? trm_err_set(err, TRM_EIO, "%s fails: " #name, path) : status;                         \
    }
UNSURE_PATH(remove)
UNSURE_PATH(remove_tree)
UNSURE_PATH(sync_dir)

static trm_status unsure_rename(trm_fs *fs, const char *from, const char *to, trm_err *err)
{
    bool fails = fails_now();
    trm_status status = fails && !unsure.done ? TRM_OK : trm_fs_posix()->ops->rename(fs, from, to, err);
    return fails ? trm_err_set(err, TRM_EIO, "cannot rename %s", from) : status;
}

static trm_status unsure_list(trm_fs *fs, const char *path, trm_fs_list_cb each, void *context, trm_err *err)
{
    return fails_now() ? trm_err_set(err, TRM_EIO, "cannot list %s", path)
                       : trm_fs_posix()->ops->list(fs, path, each, context, err);
}

static trm_status open_unsurely(place *self, unsigned looks)
{
    unsure.ops = *trm_fs_posix()->ops;
    unsure.ops.check_owner = unsure_owner;
    unsure.ops.same = unsure_same;
    unsure.ops.open = unsure_open;
    unsure.ops.remove = unsure_remove;
    unsure.ops.remove_tree = unsure_remove_tree;
    unsure.ops.sync_dir = unsure_sync_dir;
    unsure.ops.rename = unsure_rename;
    unsure.ops.list = unsure_list;
    unsure.fs.ops = &unsure.ops;
    unsure.looks_left = looks;
    unsure.failed = false;
    trm_status status = trm_submission_init(&self->submission, &self->spec, one_job(&self->metadata),
                                            &(trm_capacity){1, 2, 64u << 20, NULL}, &self->err);
    assert_int_equal(status, TRM_OK);
    status = trm_state_dir_open(&self->dir, &self->spec, &self->submission, &unsure.fs, &self->err);
    if (status == TRM_OK)
        close_it(self);
    else
        trm_submission_close(&self->submission);
    return status;
}

/* One look that fails, as on a file server that is busy, costs neither the old result nor what is done of the
 * job that is to replace it. */
static void nothing_is_removed_by_a_look_that_failed(void **state)
{
    bool reached = true;
    for (unsigned run = 0; reached; run++) {
        place self;
        unsigned looks = run / 2;
        unsure.done = run & 1;
        place_init(&self);
        run_to_success(&self);
        self.spec.overwrite = true;
        self.metadata.params_hash = 8;
        trm_status status = open_unsurely(&self, looks); /* it begins to replace the result … */
        reached = unsure.failed;
        if (status == TRM_OK && !trm_replace_pending(trm_fs_posix(), self.output))
            fail_msg("look %u: new parts would take the place of old ones one by one", looks);
        assert_int_equal(open_it(&self), TRM_OK);
        close_it(&self);
        temp_tree_text(&self.tree, "out/.trireme/attempts/part-00000.o0.e1.a0", "new\n");
        open_unsurely(&self, looks); /* … and goes on */
        reached |= unsure.failed;
        if (!there(&self, "out/.trireme/attempts/part-00000.o0.e1.a0"))
            fail_msg("look %u: what was done is gone", looks);
        self.spec.overwrite = false;
        self.metadata.params_hash = 7;
        assert_int_equal(open_it(&self), TRM_OK);
        if (self.dir.found != TRM_STATE_DONE || !there(&self, "out/part-00000"))
            fail_msg("look %u: the old result is gone", looks);
        close_it(&self);
        place_close(&self);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_fresh_place_is_made_and_unmade),
        cmocka_unit_test(an_empty_directory_stays_when_it_is_undone),
        cmocka_unit_test(the_same_job_is_resumed_with_its_plan),
        cmocka_unit_test(what_is_done_is_done_until_it_is_overwritten),
        cmocka_unit_test(another_job_is_refused_by_what_differs),
        cmocka_unit_test(an_option_that_is_left_out_is_said_in_words),
        cmocka_unit_test(a_foreign_directory_is_refused_and_left_as_it_was),
        cmocka_unit_test(an_output_is_known_by_its_manifest),
        cmocka_unit_test(nothing_is_cleared_when_the_state_is_of_another_output),
        cmocka_unit_test(a_home_is_not_cleared),
        cmocka_unit_test(links_and_files_are_refused),
        cmocka_unit_test(nothing_behind_a_link_is_touched),
        cmocka_unit_test(what_others_may_write_to_is_not_used),
        cmocka_unit_test(what_a_living_job_has_made_is_not_cleared),
        cmocka_unit_test(places_are_known_however_they_are_spelled),
        cmocka_unit_test(damage_and_other_versions_are_said),
        cmocka_unit_test(a_newer_release_is_refused_by_name),
        cmocka_unit_test(a_revised_kernel_refuses_only_an_unfinished_job),
        cmocka_unit_test(two_launches_do_not_share_an_output),
        cmocka_unit_test(a_state_elsewhere_belongs_to_one_output),
        cmocka_unit_test(overwrite_replaces_a_damaged_external_state),
        cmocka_unit_test(what_a_crash_left_before_the_identity_is_cleared),
        cmocka_unit_test(its_names_outlive_a_loss_of_power),
        cmocka_unit_test(an_old_result_outlives_a_job_that_is_given_up),
        cmocka_unit_test(what_cannot_be_moved_is_no_part_or_all_stays),
        cmocka_unit_test(nothing_is_removed_by_a_look_that_failed),
        cmocka_unit_test(an_old_result_is_whole_until_the_new_one_is),
        cmocka_unit_test(an_old_result_comes_back_whole),
        cmocka_unit_test(an_unfinished_job_outlives_its_replacement),
        cmocka_unit_test(what_is_said_to_be_done_outlives_a_loss_of_power),
        cmocka_unit_test(what_is_half_written_is_cleared_and_nothing_else),
        cmocka_unit_test(who_only_looks_sees_where_and_whether),
        cmocka_unit_test(an_error_while_looking_is_reported_as_it_is),
        cmocka_unit_test(an_input_may_grow_until_the_job_is_done),
    };
    umask(022);
    trm_diag_configure(TRM_DIAG_ERROR, -1); /* machines that stop are warned of */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
