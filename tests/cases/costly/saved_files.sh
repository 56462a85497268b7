#!/bin/sh
# A task that saves itself goes on with its kept files as they were at that save.
# shellcheck disable=SC2016,SC2086
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# Each of 40 steps appends a frame of 50 kB, counts it in the file's header, and rewrites a restart file. The task
# saves after every fifth step. It lingers after each step N for which a file `wait.N` exists.
cd "$work" || exit
compile_kernel frames <<'END'
#include <sys/stat.h>
#include <unistd.h>
TRM_PARAM(const char *, fault, "", "");
TRM_PARAM(uint64_t, restart, 10, "bytes of the restart file");
static void linger(const char *left, int step)
{
    char path[4096], mark[4096];
    snprintf(path, sizeof path, "%s/wait.%d", left, step);
    snprintf(mark, sizeof mark, "%s/at.%d", left, step);
    for (fclose(fopen(mark, "a")); !access(path, F_OK);)
        usleep(10000);
}
static int map(trm_task *task, const trm_record *none)
{
    const int *saved = trm_saved(task, NULL);
    const char *left = strcmp(fault, "outside") ? trm_enter_dir(task) : ".";
    mkdir("sub", 0777);
    if (strcmp(fault, "late"))
        trm_keep_file(task, "frames", "frames");
    if (!saved)
        trm_keep_file(task, "sub/restart", "restart"), trm_keep_file(task, "last", "last");
    fclose(fopen("frames", "a"));
    FILE *frames = fopen("frames", "r+");
    for (int step = saved ? *saved + 1 : 1; step <= 40; step++) {
        fseek(frames, 0, SEEK_SET);
        fprintf(frames, "%9d\n", step);
        fseek(frames, 0, SEEK_END);
        fprintf(frames, "%*d\n", 49999, step);
        FILE *file = fopen("sub/restart", "w");
        for (uint64_t i = 0; i < restart - (uint64_t)step % 2; i++)
            putc(step, file);
        fclose(file);
        if (step % 5 == 0)
            trm_save(task, &step, sizeof step);
        linger(left, step);
    }
    fclose(fopen("last", "w"));
    fclose(fopen("new", "w"));
    trm_keep_file(task, "new", "new");
    trm_keep_file(task, "frames", "frames");
    return fclose(frames);
}
static const char *configure(trm_job *job)
{
    job->new_process = !strcmp(fault, "forks");
    return NULL;
}
TRM_JOB(frames, .in = {{.input = TRM_NONE, .map = map}}, .configure = configure);
END
cd "$OLDPWD" || exit
frames="trireme run $work/frames.so --same-process --unwatched=wait.7 --unwatched=wait.13 --tasks 1 --speculate off --relaunch 0 --scratch scratch"
states=out/.trireme/trireme.tasks

start_until() { # STEP OPTION…
    step=$1
    shift
    rm -f at.* wait.*
    : >"wait.$step"
    $frames -o out "$@" 2>"$work/err" &
    job=$!
    await "step $step" test -e "at.$step" || wrong "$why"
}

die_at() {
    start_until "$@"
    # shellcheck disable=SC2046
    kill -9 "$job" $(own_processes | awk '{ print $1 }') 2>/dev/null || :
    exits 137 wait "$job"
    no_process_left || wrong "$why"
    rm -rf scratch wait.* at.*
}

equals_an_undisturbed_run() {
    $frames "$@" -o whole 2>/dev/null
    [ "$(wc -c <whole/_files/frames)" = 2000010 ] || wrong 'the undisturbed run is wrong'
    diff -r whole/_files out/_files >/dev/null || wrong 'the files differ'
    [ ! -e $states ] || wrong 'states are left'
}

stored_kb() { cat $states/*.files | wc -c | awk '{ print int($1 / 1000) }'; }

case_each_frame_is_there_once_after_two_deaths() {
    for fault in none forks; do
        rm -rf out whole
        die_at 13 -p fault=$fault
        die_at 27 -p fault=$fault
        [ "$(find $states -name '*.files' | wc -l)" = 1 ] || wrong 'the first store is left'
        exits 0 $frames --strict -p fault=$fault -o out
        [ ! -e at.25 ] || wrong 'it has not gone on from its state'
        equals_an_undisturbed_run -p fault=$fault
    done
}

# Eight whole copies would be 9000 kB.
case_a_growing_file_is_not_copied_whole() {
    die_at 40
    [ "$(stored_kb)" -lt 3000 ] || wrong "it has stored $(stored_kb) kB of 2000"
}

case_a_file_that_is_rewritten_does_not_pile_up() {
    die_at 40 -p restart=8M
    [ "$(stored_kb)" -lt 36000 ] || wrong "it has stored $(stored_kb) kB of 10000"
    exits 0 $frames -p restart=8M -o out
    equals_an_undisturbed_run -p restart=8M
}

case_a_store_that_another_attempt_has_removed_is_written_again() {
    start_until 7
    rm $states/*.files
    : >wait.13
    rm wait.7
    await 'step 13' test -e at.13 || wrong "$why"
    kill "$job"
    exits 4 wait "$job"
    rm at.* wait.*
    exits 0 $frames -o out
    [ ! -e at.10 ] || wrong 'it has not gone on from its state'
    equals_an_undisturbed_run
}

# The first attempt might still be running, and about to save.
case_the_store_of_another_attempt_of_the_launch_stays() {
    start_until 7 --executors 1 -n 1
    first=$(ls $states/*.files)
    : >wait.13
    for pid in $(own_processes | awk '{ print $1 }'); do
        [ "$(cat "/proc/$pid/comm" 2>/dev/null)" != trireme-x0 ] || kill -9 "$pid"
    done
    rm wait.7
    await 'step 13' test -e at.13 || wrong "$why"
    [ "$(find $states -name '*.files' | wc -l)" = 2 ] && [ -e "$first" ] || wrong 'it has been removed'
    rm wait.13
    exits 0 wait "$job"
    equals_an_undisturbed_run
}

# Each attempt makes one step and dies. A step replaces the restart file, and needs the mode and time of the last.
case_a_directory_with_modes_and_times_outlives_each_attempt() {
    compile_kernel steps <<'END'
#include <unistd.h>
static int map(trm_task *task, const trm_record *none)
{
    char command[8192];
    const int *saved = trm_saved(task, NULL);
    int step = saved ? *saved + 1 : 1;
    const char *left = trm_enter_dir(task);
    if (!saved)
        trm_keep_file(task, "run", "run");
    snprintf(command, sizeof command,
             "set -e; n=%d; mkdir -p run; cd run; [ $n = 1 ] || stat -c '%%n %%a %%Y' rst.* >>log; rm -f rst.*;"
             "echo >rst.$n; chmod 750 rst.$n; touch -d @$n rst.$n; find '%s/out' -name '*.files' | wc -l >'%s/stores'",
             step, left, left);
    if (system(command) || step == 6)
        return step != 6;
    trm_save(task, &step, sizeof step);
    _exit(1);
}
TRM_JOB(steps, .in = {{.input = TRM_NONE, .map = map}});
END
    exits 0 trireme run ./steps.so --unwatched --tasks 1 --scratch scratch -o out
    prints 'log\nrst.6\n' ls out/_files/run
    holds out/_files/run/log 'rst.1 750 1\nrst.2 750 2\nrst.3 750 3\nrst.4 750 4\nrst.5 750 5\n'
    holds stores '2\n'
}

# A listing fills a private directory with empty stand-ins, which are not the task's files.
case_folders_links_and_inputs_are_as_they_were_before_the_save() {
    compile_kernel halves <<'END'
#include <unistd.h>
TRM_PARAM(const char *, keep, "", "");
static int map(trm_task *task, const trm_record *none)
{
    bool is_second = trm_saved(task, NULL);
    if (*keep)
        trm_keep_file(task, keep, "0");
    if (is_second)
        return system("cat input >>last && echo b >dump/b && echo c >link/c");
    if (system("ls >/dev/null && mkdir dump && echo a >a && ln -s a last && ln -s dump link"))
        return 1;
    trm_save(task, "", 1);
    _exit(1);
}
TRM_JOB(halves, .in = {{.input = TRM_NONE, .map = map}});
END
    echo read >input
    for keep in '' .; do
        exits 0 trireme run ./halves.so --private-dir --tasks 1 -p keep="$keep" -o "out$keep-"
        (cd "out$keep-/_files/0" && find . -type f | sort | xargs grep '') >found
        holds found './a:a\n./a:read\n./dump/b:b\n./dump/c:c\n'
    done
}

# compile_scripts [STATEMENT]: each attempt runs one script, saves and dies.
compile_scripts() {
    compile_kernel scripts <<END
#include <unistd.h>
static int map(trm_task *task, const trm_record *none)
{
    char command[32];
    const int *saved = trm_saved(task, NULL);
    int step = saved ? *saved + 1 : 1;
    ${1:-}
    snprintf(command, sizeof command, "sh -e step.%d", step);
    if (system(command) || step == 3)
        return step != 3;
    trm_save(task, &step, sizeof step);
    _exit(1);
}
TRM_JOB(scripts, .in = {{.input = TRM_NONE, .map = map}});
END
}

case_an_input_that_the_task_has_removed_stays_away() {
    compile_scripts
    mkdir -p in/removed in/moved in/emptied in/linked elsewhere
    for name in flag edited stays removed/a moved/b emptied/c linked/d; do echo input >in/$name; done
    echo other >elsewhere/d
    echo "cd in; rm -r flag removed emptied linked; mkdir emptied; mv moved new; echo >>edited; ln -s '$PWD/elsewhere' linked" >step.1
    echo 'rm in/edited' >step.2
    echo '{ find in | LC_ALL=C sort; cat in/linked/d; } >found' >step.3
    exits 0 trireme run ./scripts.so --private-dir --tasks 1 -o out
    holds out/_files/0/found 'in\nin/emptied\nin/linked\nin/new\nin/new/b\nin/stays\nother\n'
    prints 'input\ninput\nother\n' cat in/flag in/linked/d elsewhere/d
}

case_only_inputs_that_are_gone_count_as_removed() {
    mkdir project shared
    cd project || exit
    compile_scripts
    ln -s ../shared data
    echo input | tee data/stays data/leaves ../above >/dev/null
    head -c 2000000 /dev/zero >big
    echo 'cat big data/stays >/dev/null; ! ln -s x big; ! ln -sT x data; rm data/leaves ../above' >step.1
    echo : >step.2
    echo '{ wc -c <big; ls data/; [ ! -e ../above ]; } >found' >step.3
    exits 0 trireme run ./scripts.so --private-dir --tasks 1 -o out
    holds out/_files/0/found '2000000\nstays\n'
    prints 'input\ninput\n' cat data/leaves ../above
}

case_an_input_that_a_link_or_its_twin_has_replaced_is_restored_so() {
    compile_scripts
    for name in linked target replaced twin; do echo $name | cut -c 1-4 >$name; done
    touch -r twin replaced
    echo 'ln -sf target linked; mv twin replaced' >step.1
    echo : >step.2
    echo 'cat linked replaced >found' >step.3
    exits 0 trireme run ./scripts.so --private-dir --tasks 1 -o out
    holds out/_files/0/found 'targ\ntwin\n'
}

case_an_input_returns_if_what_became_of_it_is_not_kept() {
    compile_scripts 'trm_keep_file(task, "result", "result");'
    echo input | gzip >table.gz
    for step in 1 2 3; do echo 'gunzip table.gz; cat table >>result' >step.$step; done
    exits 0 trireme run ./scripts.so --private-dir --tasks 1 -o out
    holds out/_files/result 'input\ninput\ninput\n'
}

case_a_cleaner_cannot_take_a_restored_file_unnoticed() {
    compile_scripts
    echo 'echo 1 >track' >step.1
    echo "echo >>'$PWD/waits'; until [ -e '$PWD/go' ]; do sleep 0.05; done; echo 2 >>track" >step.2
    echo 'echo 3 >>track' >step.3
    trireme run ./scripts.so --private-dir --tasks 1 --scratch scratch --unwatched=go --unwatched=waits -o out 2>"$work/err" &
    job=$!
    await 'the second step' test -e waits || wrong "$why"
    find scratch -name track -delete
    touch go
    wait "$job"
    holds out/_files/0/track '1\n2\n3\n'
}

case_a_damaged_or_missing_store_costs_a_warning_and_the_steps() {
    for harm in 'printf x | dd of=$0 bs=1 seek=70000 conv=notrunc' 'truncate -s 70000 $0' 'rm $0'; do
        rm -rf out whole
        die_at 7
        sh -c "$harm" $states/*.files 2>/dev/null
        exits 0 $frames --strict -o out
        says 'starts again without its saved state: .*files is damaged or missing'
        equals_an_undisturbed_run
    done
}

case_a_file_that_is_kept_too_late_gets_a_warning() {
    exits 0 $frames --strict -p fault=late -o undisturbed
    die_at 13 -p fault=late
    exits 3 $frames --strict -p fault=late -o out
    says "'frames' lacks what was written before .*unsaved-file"
}

case_a_file_outside_the_directory_cannot_be_saved() {
    exits 1 $frames -p fault=outside --skip-bad-records -o out
    says 'trm_save cannot store the kept file .*call trm_enter_dir once'
}

case_the_test_compares_the_files_after_interruptions() {
    for fault in none forks; do
        exits 0 trireme test "$work/frames.so" -p fault=$fault
        never_says 'changes when'
    done
    exits 0 trireme test "$work/frames.so" -p fault=late --allow unsaved-file
    says '_files/frames changes when its task goes on from a saved state'
}

run_cases
