/* Output and state directories over many commands, with calls that fail, crashes and losses of power. */
#include "runtime/base/diag.h"
#include "scheduler/state/state_clear.h"
#include "scheduler/state/saved_identity.h"
#include "scheduler/state/state_dir.h"
#include "scheduler/state/state_look.h"
#include "scheduler/state/state_replace.h"
#include "tests/support/draw.h"
#include "tests/support/one_job.h"
#include "tests/support/one_failure.h"

#include <ctype.h>

#define OUT "/t/a/out"
#define INSIDE OUT "/.trireme"
#define ELSEWHERE "/t/state"
#define COMMITTED "bindings" /* a file of the state that stands for the log here */
#define HISTORIES 800u

static trm_fs *fs;
static trm_spec spec;
static trm_metadata metadata = {
    .name = "t", .sources_count = 1, .source = {{.form = {.form = TRM_FORM_NONE}}}, .outputs_count = 1};
static trm_state_dir dir;
static trm_err err;
static unsigned computed; /* times that a job has run its tasks */

static const char *in_state(const char *name)
{
    static char path[256];
    snprintf(path, sizeof path, "%s/%s", spec.state_dir, name);
    return path;
}

/* The jobs are 'a', 'b' and 'c'. A capital letter adds --overwrite. */
static trm_status open_job(int job)
{
    static trm_submission submission;
    spec.overwrite = isupper(job);
    spec.partitions = (uint32_t)tolower(job);
    err.text[0] = 0;
    trm_status status = trm_submission_init(&submission, &spec, one_job(&metadata),
                                            &(trm_capacity){1, 2, 64u << 20, NULL}, &err);
    if (status != TRM_OK)
        return status;
    status = trm_state_dir_open(&dir, &spec, &submission, fs, &err);
    trm_submission_close(&submission);
    return status;
}

/* Writes part 0, a part that only this job has, and the manifest: each holds the job's letter. */
static trm_status run_step(int job, int step)
{
    char letter[2] = {(char)tolower(job)}, own[] = OUT "/part-00001";
    const char *from[] = {INSIDE "/attempts/0", INSIDE "/attempts/1"}, *to[] = {OUT "/part-00000", own};
    trm_status status = TRM_OK;
    own[sizeof own - 2] = (char)('1' + letter[0] - 'a');
    if (step == 1 && !path_exists(fs, in_state(COMMITTED))) {
        computed++;
        for (unsigned i = 0; i < 2 && status == TRM_OK; i++)
            status = trm_fs_write_whole(fs, from[i], letter, 1, 0, &err);
        if (status == TRM_OK)
            status = trm_fs_write_whole(fs, in_state(COMMITTED), letter, 1, 0, &err);
    } else if (step == 2) {
        if ((status = fs->ops->sync_dir(fs, spec.state_dir, &err)) == TRM_OK)
            status = trm_replace_make_room(fs, OUT, &metadata, NULL, &err);
    } else if (step == 3) {
        for (unsigned i = 0; i < 2 && status == TRM_OK; i++)
            if (path_exists(fs, from[i]))
                status = fs->ops->rename(fs, from[i], to[i], &err);
        if (status == TRM_OK && (status = fs->ops->sync_dir(fs, OUT, &err)) == TRM_OK)
            status = trm_fs_write_whole(fs, OUT "/_SUCCESS", letter, 1, 0, &err);
    } else if (step == 4) {
        trm_state_dir_remove_attempts(&spec, fs);
    }
    return status;
}

/* The launch dies after `steps`. 0: it has begun; 1: committed; 2: made room; 3: published; 4: cleaned up. */
static trm_status launch(int job, int steps)
{
    trm_status status = open_job(job);
    if (status != TRM_OK)
        return status;
    for (int step = 1; step <= steps && status == TRM_OK && dir.found != TRM_STATE_DONE; step++)
        status = run_step(job, step);
    trm_state_dir_close(&dir);
    return status;
}

/* Makes a new disk, and launches on it: "a4B1" is job a to its end, then b with --overwrite to its commit. */
static void after(const char *history, bool elsewhere)
{
    static uint64_t seed;
    if (fs)
        trm_fs_mem_destroy(fs);
    fs = may_fail(trm_fs_mem_create(++seed));
    spec = (trm_spec){.output_dir = OUT, .state_dir = elsewhere ? ELSEWHERE : INSIDE, .tasks = 3};
    assert_int_equal(trm_fs_make_dirs(fs, "/t", 0, &err), TRM_OK);
    for (; *history; history += 2)
        if (launch(history[0], history[1] - '0') != TRM_OK)
            fail_msg("%s: %s", history, err.text);
}

/* The job whose _SUCCESS is visible, which must have exactly its own parts beside it; 0: none. */
static int visible_result(void)
{
    int job = text_of(fs, OUT "/_SUCCESS")[0];
    if (job == '{') /* only job a is ever given a real manifest */
        job = 'a';
    char path[] = OUT "/part-00000";
    for (int i = 0; job && i < 4; i++, path[sizeof path - 2]++)
        if (text_of(fs, path)[0] != (i == 0 || i == 1 + job - 'a' ? job : 0))
            fail_msg("%s is wrong for job %c: %s", path, job, tree_of(fs, "/t"));
    return job;
}

static void assert_finishes(int job)
{
    if (launch(job, 4) != TRM_OK || visible_result() != tolower(job))
        fail_msg("job %c: '%s': %s", job, err.text, tree_of(fs, "/t"));
    const char *tree = tree_of(fs, "/t");
    if (strstr(tree, "old") || strstr(tree, "replaced") || strstr(tree, "attempts") || strstr(tree, ".new"))
        fail_msg("job %c leaves %s", job, tree);
}

static void assert_refused(int job, trm_status status, const char *words)
{
    char before[TREE_BYTES];
    strcpy(before, tree_of(fs, "/t"));
    assert_int_equal(launch(job, 0), status);
    assert_says(err.text, words);
    assert_string_equal(tree_of(fs, "/t"), before);
}

/* ---- Faults ---- */

static void a_failed_call_changes_no_decision(void **state)
{
    static const struct {
        const char *history;
        char job;
        trm_state_found found; /* 0: refused */
        bool restores;         /* a failure may leave a part of the way back done */
    } cases[] = {{"", 'a', TRM_STATE_FRESH, false},      {"a1", 'A', TRM_STATE_FRESH, false},
                 {"A1", 'A', TRM_STATE_RESUME, false},   {"a1", 'b', 0, false},
                 {"a1", 'B', TRM_STATE_FRESH, false},    {"a4", 'a', TRM_STATE_DONE, false},
                 {"a4", 'A', TRM_STATE_FRESH, false},    {"a4B1", 'B', TRM_STATE_RESUME, false},
                 {"a4B2", 'B', TRM_STATE_RESUME, false}, {"a4B1", 'a', TRM_STATE_DONE, true},
                 {"a4B1", 'C', TRM_STATE_FRESH, true}};
    for (unsigned i = 0; i < 2 * sizeof cases / sizeof cases[0]; i++) {
        char before[TREE_BYTES], wanted[TREE_BYTES];
        __typeof__(cases[0]) of = cases[i / 2];
        for (long call = -1;; call++) {
            after(of.history, i % 2);
            strcpy(before, tree_of(fs, "/t"));
            int result = visible_result();
            fail_call(call);
            trm_status status = launch(of.job, 0);
            if (call < 0)
                strcpy(wanted, tree_of(fs, "/t"));
            else if (!has_failed())
                break;
            assert_int_equal(visible_result(), result);
            if (status == TRM_OK) {
                assert_int_equal(dir.found, of.found);
                assert_false(failed_in("lock") || failed_in("check_own"));
                assert_string_equal(tree_of(fs, "/t"), wanted);
                continue;
            }
            /* Where a directory may be inside another one, or may be of another job, the launch is refused.
             */
            if (of.found && !of.restores && !(failed_in("same") && strstr(err.text, "inside")))
                assert_reported(status, &err);
            if (!of.restores && (of.history[0] || !failed_in("sync_dir")))
                assert_string_equal(tree_of(fs, "/t"), before);
            if (of.restores)
                assert_finishes('a');
        }
    }
}

static void a_lasting_error_is_the_outputs_and_a_full_disk_is_not(void **state)
{
    failure.spares_memory = true;
    for (unsigned i = 0; i < 4; i++) {
        long call = 0;
        failure.number = i & 1 ? ENOSPC : EACCES;
        do {
            after(i & 2 ? "a4" : "", true);
            fail_call(call++);
            trm_status status = launch('B', 0);
            if (status != TRM_OK && !strstr(err.text, "inside"))
                assert_int_equal(status, i & 1 ? TRM_ENOSPACE : TRM_EOUTPUT);
        } while (has_failed());
    }
}

static void a_failure_to_make_room_puts_the_old_result_back(void **state)
{
    for (long call = 0;; call++) {
        uint64_t moved = 0;
        after("a4B1", false);
        fail_call(call);
        trm_status status = trm_replace_make_room(fs, OUT, &metadata, &moved, &err);
        if (!has_failed()) {
            assert_int_equal(moved, 2 + 3); /* checked, moved */
            break;
        }
        if (status != TRM_OK || !failed_in("sync_dir"))
            assert_reported(status, &err);
        assert_true(visible_result() == 'a' || path_exists(fs, INSIDE "/replaced"));
        assert_finishes('b');
    }
}

static void the_old_result_is_removed_last(void **state)
{
    after("a4B2", true);
    trm_replace_end(fs, &spec);
    assert_string_equal(text_of(fs, INSIDE "/replaced/output/part-00000"), "a");
    long call = 0;
    for (bool more = true; more; call++) { /* the old state must never come back beside the new result */
        after("a4B3", true);
        fail_call(call / 16);
        trm_replace_end(fs, &spec);
        more = has_failed() || call % 16 < 15;
        assert_int_equal(fs->ops->sync_dir(fs, INSIDE, &err), TRM_OK);
        trm_fs_mem_crash(fs);
        assert_finishes('b');
    }
}

static void a_replacement_is_replaced_at_every_step(void **state)
{
    for (unsigned i = 0; i < 20; i++) {
        char history[] = "a4B?C1";
        history[3] = (char)('0' + i % 5);
        after(history, i % 2);
        computed = 0;
        assert_finishes(i < 10 ? 'c' : i % 5 < 2 ? 'a' : 'b');
        assert_int_equal(computed, 0);
    }
}

/* Once there has been a result, there is always one: visible, or ready to be published. */
static void one_result_survives_any_history(void **state)
{
    for (unsigned seed = 0; seed < HISTORIES; seed++) {
        trm_draw random = trm_draw_from(seed + 1);
        after("a4", seed % 2);
        for (unsigned i = 0; i <= seed % 5; i++) {
            bool stops = trm_draw_often(&random, 700);
            if (stops)
                trm_fs_mem_stop_after(fs, trm_draw_below(&random, 90));
            else
                fail_call((long)trm_draw_below(&random, 200));
            launch("abcBCBC"[trm_draw_below(&random, 7)], 4);
            has_failed();
            (stops && seed % 4 < 2 ? trm_fs_mem_crash : trm_fs_mem_kill)(fs);
            visible_result();
        }
        int job = visible_result();
        if (job)
            assert_finishes(job);
        for (job = 'a'; !visible_result(); job++) {
            assert_true(job <= 'c');
            launch(job, 4);
        }
        assert_finishes('A');
    }
}

static void a_job_that_is_being_discarded_is_whole_or_gone(void **state)
{
    for (uint64_t changes = 0; changes < 40; changes++) {
        after("a4B1", true);
        trm_fs_mem_stop_after(fs, changes);
        launch('a', 0);
        trm_fs_mem_kill(fs);
        assert_finishes('B');
    }
}

static void an_unfinished_job_outlives_two_replacements(void **state)
{
    for (unsigned elsewhere = 0; elsewhere < 2; elsewhere++) {
        after("a1B0", elsewhere);
        put_text(fs, in_state("status.json"),
                 "{\"state\":\"failed\",\"tasks\":{\"map\":{\"done\":0},\"reduce\":{\"done\":0}}}");
        assert_int_equal(open_job('C'), TRM_OK);
        assert_true(dir.replaces);
        trm_state_dir_undo(&dir);
        computed = 0;
        assert_finishes('a');
        assert_int_equal(computed, 0);
    }
}

static int run_another_job(const char *call, const char *path)
{
    if (strcmp(path, INSIDE) != 0)
        return 0;
    failure.hook = NULL;
    put_text(fs, OUT "/part-00000", "x");
    return 0;
}

static void the_directory_is_judged_under_the_lock(void **state)
{
    after("", false);
    failure.hook = run_another_job;
    assert_int_equal(launch('a', 0), TRM_EOUTPUT);
    assert_string_equal(tree_of(fs, OUT), "(part-00000)");
}

static trm_file *rival;

static int lock_first(const char *call, const char *path)
{
    if (strcmp(call, "lock") == 0) {
        failure.hook = NULL;
        assert_int_equal(trm_state_dir_hold(&rival, &spec, fs, &err), TRM_OK);
    }
    return 0;
}

static void the_loser_of_a_race_leaves_the_lock_of_the_winner(void **state)
{
    after("", false);
    failure.hook = lock_first;
    assert_int_equal(launch('a', 0), TRM_EFENCED);
    assert_true(trm_state_in_use(OUT, fs));
    fs->ops->close(rival);
}

/* ---- Decisions ---- */

static void a_foreign_state_directory_is_not_touched(void **state)
{
    static const char *const names[] = {"notes",     "plan",          "identity",
                                        "old/notes", "old.new/notes", ".trireme/plan"};
    for (unsigned i = 0; i < 12; i++) {
        after(i % 2 ? "a4" : "", false);
        spec.state_dir = ELSEWHERE;
        put_text(fs, in_state(names[i / 2]), "mine");
        assert_refused('B', TRM_EOUTPUT, "'/t/state' is not empty");
    }
    after("a4B1", true);
    spec.output_dir = "/t/copy";
    assert_refused('B', TRM_EOUTPUT, "belongs to the output '" OUT "'");
    put_text(fs, "/t/copy/.trireme/elsewhere", ELSEWHERE);
    put_text(fs, "/t/copy/.trireme/lock", "");
    assert_refused('b', TRM_EOUTPUT, "belongs to the output '" OUT "'");
    assert_refused('B', TRM_EOUTPUT, "belongs to the output '" OUT "'");
}

static void the_state_is_not_kept_among_the_parts(void **state)
{
    after("", false);
    spec.state_dir = OUT "/state";
    assert_refused('a', TRM_EOUTPUT, "is inside the output directory");
    spec.state_dir = OUT;
    assert_refused('a', TRM_EOUTPUT, "is inside the output directory");
    spec.state_dir = OUT "-state";
    assert_finishes('a');
}

static void another_state_option_discards_no_work(void **state)
{
    for (unsigned i = 0; i < 4; i++) {
        after(i & 2 ? "a4" : "a1", i & 1);
        char *own = spec.state_dir, before[TREE_BYTES];
        strcpy(before, tree_of(fs, "/t"));
        spec.state_dir = i & 1 ? INSIDE : ELSEWHERE;
        assert_refused('a', TRM_EOUTPUT, "specify that directory with --state");
        assert_says(err.text, own);
        assert_int_equal(open_job('B'), TRM_OK);
        trm_state_dir_undo(&dir);
        assert_string_equal(tree_of(fs, "/t"), before);
        assert_finishes('B');
    }
}

static void a_removed_output_starts_again(void **state)
{
    for (unsigned i = 0; i < 2; i++) {
        after(i ? "a4B1" : "b4", true);
        assert_int_equal(trm_fs_remove_tree(fs, OUT, &err), TRM_OK);
        assert_int_equal(launch('b', 0), TRM_OK);
        assert_finishes('b');
    }
}

static void a_living_job_keeps_its_state(void **state)
{
    for (unsigned removed = 0; removed < 2; removed++) {
        trm_file *lock;
        after("a4B1", true);
        put_text(fs, ELSEWHERE "/log/e1.r0/segment", "");
        put_text(fs, ELSEWHERE "/log/e1.r1/lock", "process 17");
        assert_int_equal(fs->ops->open(fs, ELSEWHERE "/log/e1.r1/lock", TRM_FS_WRITE, &lock, &err), TRM_OK);
        assert_int_equal(fs->ops->lock(lock, &err), TRM_OK);
        if (removed)
            assert_true(trm_fs_remove_tree(fs, OUT, &err) == TRM_OK &&
                        trm_fs_remove_tree(fs, ELSEWHERE "/old", &err) == TRM_OK);
        assert_refused('a', removed ? TRM_EFENCED : TRM_EOUTPUT, "another");
        fs->ops->close(lock);
    }
}

static void only_a_job_that_ended_with_nothing_done_gives_way(void **state)
{
#define STATUS(state, map, reduce)                                                                           \
    "{\"state\":\"" state "\",\"tasks\":{\"map\":{" map "},\"reduce\":{" reduce "}}}"
#define NONE "\"done\":0"
    static const char *const records[] = {STATUS("failed", NONE, NONE),
                                          STATUS("interrupted", NONE, NONE),
                                          STATUS("running", NONE, NONE),
                                          STATUS("stopped", NONE, NONE),
                                          STATUS("failed", "\"done\":1", NONE),
                                          STATUS("failed", NONE, "\"done\":1"),
                                          STATUS("failed", "", NONE),
                                          STATUS("failed", NONE, ""),
                                          "{",
                                          ""};
    for (unsigned i = 0; i < sizeof records / sizeof records[0]; i++) {
        after("a0", i % 2);
        put_text(fs, in_state("status.json"), records[i]);
        if (i >= 2)
            assert_refused('b', TRM_EOUTPUT, "belongs to another job");
        else
            assert_true(launch('b', 0) == TRM_OK && !dir.replaces &&
                        !path_exists(fs, in_state("status.json")));
    }
    put_text(fs, in_state("status.json"), records[0]);
    put_text(fs, OUT "/notes", "mine");
    assert_refused('b', TRM_EOUTPUT, "belongs to another job");
    assert_true(fs->ops->remove(fs, OUT "/notes", &err) == TRM_OK &&
                fs->ops->remove(fs, in_state("plan"), &err) == TRM_OK);
    assert_refused('a', TRM_ECORRUPT, "cannot be read");
}

static void a_result_that_is_not_delivered_is_not_computed_again(void **state)
{
    after("a4", false);
    spec.result = "/t/file";
    assert_true(launch('A', 0) == TRM_OK && dir.found == TRM_STATE_DONE);
}

static int deny_manifest(const char *call, const char *path)
{
    return strcmp(call, "check_owner") == 0 && strcmp(path, OUT "/_SUCCESS") == 0 ? EPERM : 0;
}

static void a_result_of_another_user_is_refused_at_once(void **state)
{
    after("a4", false);
    failure.hook = deny_manifest;
    assert_refused('B', TRM_EOUTPUT, "_SUCCESS");
}

static const char *odd_name;
static int odd_errno; /* 0: it vanishes */

static int resist_move(const char *call, const char *path)
{
    if (strcmp(call, "check_owner") != 0 || strcmp(path, odd_name) != 0)
        return 0;
    if (!odd_errno)
        failure.disk->remove(fs, path, NULL);
    return odd_errno;
}

static void only_names_that_are_in_the_way_must_move(void **state)
{
    static const trm_metadata outputs = {.outputs_count = 2, .output = {"", "second"}};
    static const char *const names[] = {OUT "/second", OUT "/part-00007", OUT "/notes", OUT "/part-00007"};
    for (unsigned i = 0; i < 4; i++) {
        after("a4B1", false);
        put_text(fs, odd_name = names[i], "");
        odd_errno = i < 3 ? EPERM : 0;
        failure.hook = resist_move;
        assert_int_equal(trm_replace_make_room(fs, OUT, &outputs, NULL, &err), i < 2 ? TRM_EIO : TRM_OK);
        assert_int_equal(visible_result(), i < 2 ? 'a' : 0);
        failure.hook = NULL;
    }
}

static void what_only_looks_like_the_result_is_in_the_way(void **state)
{
    static const trm_metadata outputs = {.outputs_count = 2, .output = {"", "log"}};
    static const char *const names[] = {OUT "/part-00002/thesis", OUT "/part-00003.gz", OUT "/log/part-00000",
                                        OUT "/log/_SUCCESS", OUT "/part-00002.gz"};
    char before[TREE_BYTES];
    for (unsigned i = 0; i < 5; i++) {
        after("a4B1", false);
        put_text(fs, OUT "/_SUCCESS", "{\"version\":1,\"job\":\"t\",\"partitions\":3}");
        put_text(fs, names[i], "");
        strcpy(before, tree_of(fs, OUT));
        assert_int_equal(trm_replace_make_room(fs, OUT, &outputs, NULL, &err), i < 4 ? TRM_EOUTPUT : TRM_OK);
        if (i < 4)
            assert_string_equal(tree_of(fs, OUT), before);
    }
}

/* The old result has the outputs "gone", "mixed" and "empty". The switch is cut short at every change. */
static void only_the_result_is_replaced(void **state)
{
    static const char *const names[] = {OUT "/notes",
                                        OUT "/part-00000.bak",
                                        OUT "/copy/part-00000",
                                        OUT "/copy/_SUCCESS",
                                        OUT "/gone/part-00000.gz",
                                        OUT "/gone/_SUCCESS",
                                        OUT "/mixed/part-00000",
                                        OUT "/mixed/notes"};
    char before[TREE_BYTES];
    for (unsigned run = 0; run < 4 * 50; run++) {
        after("a4", false);
        for (unsigned i = 0; i < sizeof names / sizeof names[0]; i++)
            put_text(fs, names[i], "");
        put_text(fs, OUT "/empty/_SUCCESS", "{\"version\":1,\"job\":\"t\",\"files\":[]}");
        put_text(fs, OUT "/_SUCCESS",
                 "{\"version\":1,\"job\":\"t\",\"files\":[{\"name\":\"gone/part-00000.gz\"},"
                 "{\"name\":\"mixed/part-00000\"},{\"na");
        strcpy(before, tree_of(fs, OUT));
        assert_int_equal(launch('B', 1), TRM_OK);
        trm_fs_mem_stop_after(fs, run / 4);
        trm_replace_make_room(fs, OUT, &metadata, NULL, &err);
        (run & 1 ? trm_fs_mem_crash : trm_fs_mem_kill)(fs);
        assert_true(path_exists(fs, names[4]) || !path_exists(fs, names[5]));
        bool pending = trm_replace_pending(fs, OUT), back = pending && run & 2;
        assert_finishes(back ? 'a' : 'b');
        if (!pending) { /* a crash may leave empty directories */
            fs->ops->remove(fs, OUT "/gone", NULL);
            fs->ops->remove(fs, OUT "/empty", NULL);
        }
        assert_string_equal(strstr(tree_of(fs, OUT), "_SUCCESS"),
                            back ? strstr(before, "_SUCCESS")
                                 : "_SUCCESS copy(_SUCCESS part-00000) mixed(notes) notes part-00000 "
                                   "part-00000.bak part-00002)");
    }
    assert_int_equal(launch('C', 1), TRM_OK);
    static const trm_metadata clashes = {.outputs_count = 1, .output = {"notes"}};
    assert_int_equal(trm_replace_make_room(fs, OUT, &clashes, NULL, &err), TRM_EOUTPUT);
    assert_true(visible_result() == 'b' && path_exists(fs, OUT "/notes"));
}

static void a_stale_state_does_not_claim_a_directory(void **state)
{
    after("a4", true);
    assert_int_equal(trm_fs_remove_tree(fs, OUT, &err), TRM_OK);
    put_text(fs, OUT "/part-00000", "mine");
    assert_refused('B', TRM_EOUTPUT, "there is no job in it");
}

static void a_half_moved_result_is_visible_again_while_a_third_job_runs(void **state)
{
    after("a4B2", false);
    assert_int_equal(fs->ops->rename(fs, INSIDE "/replaced", INSIDE "/old", &err), TRM_OK);
    assert_int_equal(launch('C', 1), TRM_OK);
    assert_int_equal(visible_result(), 'a');
    assert_refused('b', TRM_EOUTPUT, "belongs to another job");
}

static void an_empty_state_directory_is_used_and_stays(void **state)
{
    after("a0", false);
    put_text(fs, in_state("status.json"), STATUS("failed", NONE, NONE));
    assert_int_equal(trm_fs_make_dirs(fs, spec.state_dir = ELSEWHERE, 0, &err), TRM_OK);
    assert_int_equal(open_job('b'), TRM_OK);
    trm_state_dir_undo(&dir);
    assert_string_equal(tree_of(fs, "/t"), "(a(out()) state())");
}

static void a_refusal_names_a_file_that_no_job_wrote(void **state)
{
    static const char *const names[] = {OUT "/part-00000",   OUT "/part-000001.gz", OUT "/_SUCCESS",
                                        OUT "/_SUCCESS.new", OUT "/part-1234",      OUT "/part-12345x"};
    for (unsigned i = 0; i < 6; i++) {
        after("", false);
        put_text(fs, names[i], "");
        assert_refused('A', TRM_EOUTPUT, i < 4 ? "is not empty, and there is no job" : names[i] + sizeof OUT);
    }
}

static void oversized_files_are_damage(void **state)
{
    static char large[TRM_SAVED_IDENTITY_BYTES_MAX + 2];
    static trm_state_look look;
    after("a1", true);
    put_text(fs, in_state("identity"), memset(large, 'x', sizeof large - 1));
    assert_refused('a', TRM_ECORRUPT, "identity");
    assert_int_equal(trm_state_look_at(&look, ELSEWHERE, fs, &err), TRM_ECORRUPT);
    put_text(fs, INSIDE "/elsewhere", large);
    assert_refused('a', TRM_EOUTPUT, "elsewhere");
    assert_int_equal(trm_state_look_at(&look, OUT, fs, &err), TRM_ECORRUPT);
}

static void only_leftovers_are_removed(void **state)
{
    static const char *const names[] = {"side-3",
                                        "side-4.77.new",
                                        "side-notes",
                                        "skipped/map-00001.record-2",
                                        "skipped/map-00001.record-3.new",
                                        "skipped/notes.new",
                                        "identity.new",
                                        "status.json.new",
                                        "bindings.new",
                                        "trireme.crash-a-1"};
    after("a1", true);
    for (unsigned i = 0; i < sizeof names / sizeof names[0]; i++)
        put_text(fs, in_state(names[i]), "");
    put_text(fs, INSIDE "/elsewhere.new", "");
    put_text(fs, OUT "/_SUCCESS.new", "");
    assert_int_equal(launch('a', 0), TRM_OK);
    assert_string_equal(tree_of(fs, OUT), "(.trireme(attempts(0 1) elsewhere lock))");
    assert_true(path_exists(fs, in_state("side-3")) && !path_exists(fs, in_state("side-4.77.new")));
    assert_int_equal(launch('a', 4), TRM_OK);
    assert_string_equal(tree_of(fs, ELSEWHERE),
                        "(bindings identity plan side-notes skipped(map-00001.record-2 notes.new) "
                        "stderr() trireme.crash-a-1)");
    assert_finishes('B');
    assert_string_equal(tree_of(fs, ELSEWHERE), "(bindings identity plan side-notes stderr())");
    assert_false(trm_state_is_own_name("data-12") || trm_state_is_own_name("measurements-20240101"));
    assert_false(trm_state_is_own_name("split-points-1234567") ||
                 trm_state_is_own_name("split-points-123456789"));
}

static void clearing_is_durable_or_fails(void **state)
{
    for (long call = 0; call < 50; call++) {
        after("a1", false);
        put_text(fs, INSIDE "/side-1", "");
        fail_call(call);
        trm_status status = trm_state_clear(fs, INSIDE, &err);
        assert_int_equal(status, has_failed() ? TRM_EIO : TRM_OK);
        trm_fs_mem_crash(fs);
        if (status == TRM_OK)
            assert_string_equal(tree_of(fs, INSIDE), "(lock)");
    }
    assert_false(has_failed());
    assert_int_equal(trm_state_clear(fs, "/missing", &err), TRM_OK);
}

/* ---- Reading the state ---- */

static void the_next_leader_reads_the_job(void **state)
{
    static trm_submission found;
    for (unsigned replaces = 0; replaces < 2; replaces++) {
        after(replaces ? "a4B1" : "b1", replaces);
        for (long call = 0; call == 0 || has_failed(); call++) {
            fail_call(call);
            trm_status status = trm_state_dir_submission(&found, &spec, &metadata, fs, &err);
            if (status != TRM_OK) {
                assert_reported(status, &err);
                continue;
            }
            assert_true(found.identity.partitions == 'b' && trm_stages_tasks(&found.stages) == 3 + 'b');
            assert_true(found.replaces == replaces || (failure.call && found.replaces));
            trm_submission_close(&found);
        }
    }
}

static void a_look_is_right_or_fails(void **state)
{
    static trm_state_look look;
    static const char *const histories[] = {"a1", "a4", "a4B1"};
    for (unsigned i = 0; i < 6; i++) {
        after(histories[i / 2], true);
        for (long call = 0; call == 0 || has_failed(); call++) {
            fail_call(call);
            trm_status status = trm_state_look_at(&look, i % 2 ? OUT : ELSEWHERE, fs, &err);
            if (failure.call || status != TRM_OK)
                assert_reported(status, &err);
        }
        assert_true(look.done == (i / 2 == 1) && look.is_old == (i / 2 == 2) && !look.in_use);
    }
    put_text(fs, "/t/file", "");
    assert_int_equal(trm_state_look_at(&look, "/t/file", fs, &err), TRM_EINPUT);
    assert_says(err.text, "it is a file");
    put_text(fs, "/t/.file.trireme/.trireme/lock", "");
    assert_int_equal(trm_state_look_at(&look, "/t/file", fs, &err), TRM_OK);
    assert_string_equal(look.state_dir, "/t/.file.trireme/.trireme");
    assert_int_equal(trm_state_look_at(&look, "/t/.file.trireme", fs, &err), TRM_OK); /* it is starting */
    static const char *const signs[] = {"identity", "elsewhere", "plan", "lock"};
    for (unsigned i = 0; i < 4; i++) {
        after("", false);
        put_text(fs, in_state(signs[i]), "");
        assert_int_equal(trm_state_shows_job(OUT, fs), i < 3);
        assert_int_equal(trm_state_look_at(&look, OUT, fs, &err), i == 2 ? TRM_EINPUT : TRM_OK);
    }
}

static int remove_disk(void **state)
{
    trm_fs_mem_destroy(fs);
    fs = NULL;
    return check_leaks(state);
}

#define ON_DISK(test) cmocka_unit_test_setup_teardown(test, reset_failure, remove_disk)

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_DISK(a_failed_call_changes_no_decision),
        ON_DISK(a_lasting_error_is_the_outputs_and_a_full_disk_is_not),
        ON_DISK(what_only_looks_like_the_result_is_in_the_way),
        ON_DISK(a_failure_to_make_room_puts_the_old_result_back),
        ON_DISK(the_old_result_is_removed_last),
        ON_DISK(a_replacement_is_replaced_at_every_step),
        ON_DISK(one_result_survives_any_history),
        ON_DISK(an_unfinished_job_outlives_two_replacements),
        ON_DISK(the_directory_is_judged_under_the_lock),
        ON_DISK(the_loser_of_a_race_leaves_the_lock_of_the_winner),
        ON_DISK(a_foreign_state_directory_is_not_touched),
        ON_DISK(the_state_is_not_kept_among_the_parts),
        ON_DISK(another_state_option_discards_no_work),
        ON_DISK(a_removed_output_starts_again),
        ON_DISK(a_living_job_keeps_its_state),
        ON_DISK(only_a_job_that_ended_with_nothing_done_gives_way),
        ON_DISK(a_result_that_is_not_delivered_is_not_computed_again),
        ON_DISK(a_result_of_another_user_is_refused_at_once),
        ON_DISK(only_leftovers_are_removed),
        ON_DISK(clearing_is_durable_or_fails),
        ON_DISK(the_next_leader_reads_the_job),
        ON_DISK(a_look_is_right_or_fails),
        ON_DISK(a_job_that_is_being_discarded_is_whole_or_gone),
        ON_DISK(only_names_that_are_in_the_way_must_move),
        ON_DISK(only_the_result_is_replaced),
        ON_DISK(a_stale_state_does_not_claim_a_directory),
        ON_DISK(a_half_moved_result_is_visible_again_while_a_third_job_runs),
        ON_DISK(an_empty_state_directory_is_used_and_stays),
        ON_DISK(a_refusal_names_a_file_that_no_job_wrote),
        ON_DISK(oversized_files_are_damage),
    };
    trm_diag_configure(TRM_DIAG_SILENT, -1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
