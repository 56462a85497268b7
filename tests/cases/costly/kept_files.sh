#!/bin/sh
# A task has a directory of its own, and the files that it keeps are published once.
# shellcheck disable=SC2016,SC2086
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# A record is the name to keep. The command makes fort.7, and sees the record and the old directory as $1 and $2.
cd "$work" || exit
compile_kernel wrap <<'END'
#include <unistd.h>
TRM_PARAM(const char *, command, "[ -z \"$(ls -A)\" ] && echo $1 >fort.7", "");
TRM_PARAM(const char *, fault, "", "");
static int set_up(trm_task *task) { return !strcmp(fault, "one-dir") && !trm_enter_dir(task); }
static int map(trm_task *task, const trm_record *line)
{
    char text[8192], here[4096];
    if (!strcmp(fault, "returns") && access("in", F_OK))
        return trm_fail(task, "an earlier task has left it elsewhere");
    const char *left = !strcmp(fault, "one-dir") ? "" : !strcmp(fault, "shared") ? "." : trm_enter_dir(task);
    if (strcmp(fault, "shared"))
        trm_keep_file(task, "./fort.7", line->data), trm_keep_file(task, "fort.7", line->data);
    snprintf(text, sizeof text, "set -- '%s' '%s'; %s", line->data, left, command);
    if (system(text))
        return trm_fail(task, "the command has failed");
    if (!strcmp(line->data, "crashes"))
        abort();
    FILE *file = fopen("fort.7", "r");
    if (file && strcmp(fault, "silent") && fgets(here, sizeof here, file))
        trm_emit(task, "", 0, here, strcspn(here, "\n"));
    return file && fclose(file);
}
TRM_JOB(wrap, .key = "", .in = {{.setup = set_up, .map = map, .task_records = 1}});
END
cd "$OLDPWD" || exit
wrap="trireme run $work/wrap.so in --scratch scratch"
wrap_once="$wrap --max-attempts 1" # a retry would wait for the end of an outage

start() {
    "$@" 2>"$work/err" &
    job=$!
}
eventually() { await "$1" sh -c "$1" 2>/dev/null || wrong "$why"; }

# Each file of out/_files has its own name, and the manifest lists just these.
has_each_file_once() {
    (cd out/_files && find . -type f | sed 's|^\./||' | sort | xargs cat) >found
    sort in | cmp -s - found || wrong "the files hold $(cat found)"
    jq -r '.kept_files[] | "\(.name) \(.bytes)"' out/_SUCCESS | sort >listed
    (cd out && find _files -type f -printf '%p %s\n' | sort) | cmp -s - listed || wrong "the manifest lists $(cat listed)"
    [ ! -e out/.trireme/attempts ] || wrong 'copies are left'
}

case_tasks_write_the_same_name_side_by_side() {
    { seq 100 && seq -f 'a/b%g/c' 100; } >in
    exits 0 $wrap --strict -n 3 --executors 2 -o out
    cmp -s in out/part-00000 || wrong 'the results are mixed up'
    has_each_file_once
    [ ! -e fort.7 ] || wrong 'a task has used the shared directory'
}

case_each_record_of_a_task_gets_an_empty_directory() {
    seq 5 >in
    echo 7 >model
    exits 0 $wrap --task-records 5 -p 'command=[ -z "$(ls -A)" ] && [ "$(cat "$2/model")" = 7 ] && echo $1 >fort.7' -o out
    has_each_file_once
}

case_the_directory_is_left_and_removed_however_the_attempt_ends() {
    printf '1\ncrashes\n2\nfails\n3\n' >in
    exits 0 $wrap --executors 1 --skip-bad-records -p fault=returns -o out \
        -p 'command=[ "$(ls -F .. | grep -c /)" = 1 ] && mkdir d && touch d/f && chmod 500 d && [ $1 != fails ] && echo $1 >fort.7'
    prints '1\n2\n3\n' ls out/_files
    never_says 'new one'
}

case_no_directory_stays_in_scratch_that_is_kept() {
    seq 2 >in
    start $wrap --executors 1 --relaunch 0 -o out -p 'command=seq 99999 | tr -d "\n" >fort.7; [ $1 = 1 ] || { : >"$2/runs"; sleep 600; }'
    eventually '[ -e runs ] && trireme status out | grep -q "1 of 2"'
    kill -9 "$(jq .leader_pid out/.trireme/status.json)"
    wait "$job" || :
    no_process_left || wrong "$why"
    [ -n "$(ls scratch)" ] || wrong 'no scratch was kept'
    [ -z "$(find scratch -name fort.7)" ] || wrong 'the directory is left'
}

case_files_outlive_a_leader_and_a_launch_with_its_scratch() {
    seq 30 >in
    set -- -n 3 --executors 1 --speculate off -o out \
        -p 'command=echo $1 >>"$2/runs"; until [ $1 -lt 20 ] || [ -e "$2/open" ]; do sleep 0.1; done; echo $1 >fort.7'
    start $wrap "$@"
    eventually 'trireme status out | grep -q "19 of 30"'
    leader=$(jq .leader_rank out/.trireme/status.json)
    kill -9 "$(jq .leader_pid out/.trireme/status.json)"
    eventually "grep -q 'was elected leader' '$work/err'"
    kill "$job"
    exits 4 wait "$job"
    no_process_left || wrong "$why"
    [ ! -e out/_files ] || wrong 'files are published before the end'
    # The stop may come before another rank has taken over the leader's results, and then no checkpoint has those.
    jq "select(.event == \"task\" and .rank != $leader) | .task + 1" out/.trireme/events.jsonl >safe
    rm -rf scratch
    : >open
    exits 0 $wrap "$@"
    has_each_file_once
    ! sort runs | uniq -d | grep -xFf safe || wrong 'a finished task has run again'
}

# The first attempt of the first task hangs with half of its file. A later task could be charged with the writes of
# short ones before it, and get no second attempt.
case_only_the_attempt_that_counts_is_published() {
    seq 6 >in
    exits 0 $wrap --executors 2 --unwatched=first -o out -p 'command=if [ $1 = 1 ] && mkdir "$2/first"; then echo half >fort.7; sleep 600; fi; echo $1 >fort.7'
    has_each_file_once
}

# The result is too long for the log, so it is lost with scratch.
case_a_repeated_map_brings_its_own_file() {
    seq 2 >in
    set -- --same-process --executors 1 --checkpoints off -o out \
        -p 'command=until [ $1 = 1 ] || [ -e "$2/open" ]; do sleep 0.1; done; od -An -N1300 -tx1 /dev/urandom | tr -d "\n" >fort.7'
    start $wrap "$@"
    eventually 'trireme status out | grep -q "1 of 2"'
    kill "$job"
    exits 4 wait "$job"
    no_process_left || wrong "$why"
    cp out/.trireme/attempts/kept-* first
    rm -rf scratch
    : >open
    exits 0 $wrap "$@"
    if cmp -s first out/_files/1; then wrong 'the task has not run again'; fi
    [ "$(head -n 1 out/part-00000)" = "$(cat out/_files/1)" ] || wrong 'the file is not that of the result'
}

case_overwrite_replaces_the_kept_files_and_no_others() {
    seq 3 >in
    exits 0 $wrap -o out
    seq 2 4 >in
    exits 0 $wrap -o out --overwrite
    has_each_file_once
    exits 0 trireme run wordcount in -o out --overwrite
    [ ! -e out/_files ] || wrong 'the old files are left'
    mkdir out/_files
    echo mine >out/_files/2
    exits 3 $wrap -o out --overwrite
    says "_files' is in the way"
    mv out/_files mine
    holds mine/2 'mine\n'
    exits 0 $wrap -o out --overwrite
    has_each_file_once
}

case_overwrite_removes_no_file_of_the_user() {
    printf 'a/"1"\nb/é\n' >in
    exits 0 $wrap -o out
    echo mine >out/_files/b/plot.png
    exits 3 $wrap -o out --overwrite
    says "_files/b/plot.png' is not a file of the old result"
    holds 'out/_files/a/"1"' 'a/"1"\n'
    [ -e out/_SUCCESS ] || wrong 'the old result is not whole'
    mv out/_files/b/plot.png .
    exits 0 $wrap -o out --overwrite
    says ' done in '
}

case_a_name_that_is_not_UTF_8_is_found_again() {
    printf 'caf\351\n' >in
    exits 0 $wrap -o out
    exits 0 $wrap -o out
    says 'done already'
    exits 0 $wrap -o out --overwrite
    rm out/_files/caf*
    exits 3 $wrap -o out
    says "'_files/caf.*' is missing"
}

case_a_manifest_is_read_in_any_spelling() {
    printf 'a\nb/é\n' >in
    exits 0 $wrap -o out
    python3 - <<'END'
import json
old = json.load(open("out/_SUCCESS"))
old["counters"]["total"] = 2**64 - 1
keys = ["job", "version", "warnings", "counters", "kept_files", "files", "partitions"]
json.dump({key: old[key] for key in keys}, open("out/_SUCCESS", "w"), indent=1)
END
    exits 0 $wrap -o out --strict
    says 'done already'
    mv out/_files/b/é out/_files/b/mine
    exits 3 $wrap -o out
    says "'_files/b/é' is missing"
    exits 3 $wrap -o out --overwrite
    says "_files/b/mine' is not a file of the old result"
}

case_a_result_that_lacks_a_kept_file_is_not_done() {
    printf 'a/"1"\nb/é\n' >in
    exits 0 $wrap -o out
    exits 0 $wrap -o out
    says 'done already'
    rm out/_files/b/é
    exits 3 $wrap -o out
    says "'_files/b/é' is missing.*--overwrite"
    rm -r out/_files
    exits 3 $wrap -o out
    exits 0 $wrap -o out --overwrite
    holds out/_files/b/é 'b/é\n'
}

case_the_variable_PWD_follows_the_directory() {
    compile_kernel where <<'END'
#include <unistd.h>
static int is_true(void) { return !strcmp(getenv("PWD"), getcwd((char[4096]){0}, 4096)); }
static int map(trm_task *task, const trm_record *line)
{
    int was_true = is_true();
    trm_enter_dir(task);
    trm_emitf(task, "", 0, "%d %d", was_true, is_true());
    return 0;
}
TRM_JOB(where, .key = "", .in = {{.map = map, .task_records = 1}});
END
    seq 2 >in
    prints '1 1\n1 1\n' trireme run -n 1 --executors 1 ./where.so in -o -
}

# The parameter lists the steps of each task.
compile_steps() {
    compile_kernel steps <<'END'
TRM_PARAM(const char *, steps, "", "");
static int map(trm_task *task, const trm_record *line)
{
    static int tasks;
    FILE *file = NULL;
    for (const char *step = steps; *step; step++)
        switch (*step) {
        case 'e': trm_enter_dir(task); break;
        case 'k': trm_keep_file(task, "log", line->data); break;
        case 'w': fputs("text", file = fopen("log", "w")); break;
        case 'n': fprintf(file, "%d", tasks++); break;
        case 'c': fclose(file); break;
        case 'o': if (tasks++) return 1;
        }
    return 0;
}
TRM_JOB(stepper, .in = {{.map = map, .task_records = 1}});
END
    seq 2 >in
}

case_the_names_of_former_warnings_may_be_allowed() {
    compile_steps
    echo stale >log
    exits 1 trireme run ./steps.so in -p steps=kewc --skip-bad-records -o out
    says 'call trm_enter_dir before it'
    exits 0 trireme run ./steps.so in -p steps=ekwc --strict --allow shared-file,rewritten-file -o own
}

case_a_kept_file_that_is_still_open_stops_the_job() {
    compile_steps
    exits 3 trireme run ./steps.so in -p steps=ekw --same-process -o open
    says "'log' was still open.*close it.*open-file"
    exits 0 trireme run ./steps.so in -p steps=ekw --same-process -o open --allow open-file
    holds open/_files/2 text
    exits 0 trireme run ./steps.so in -p steps=ekwc -o closed
    never_says warning
}

case_the_test_notices_what_earlier_tasks_have_left() {
    compile_steps
    exits 0 trireme test ./steps.so in -p steps=ekwnc --same-process
    says '_files/1 differs between two runs.*task_records'
    exits 0 trireme test ./steps.so in -p steps=ekwc
    never_says warning
    exits 1 trireme test ./steps.so in -p steps=o --same-process
    exits 0 trireme test ./steps.so in -p steps=o
}

case_a_launch_that_died_before_its_manifest_is_completed() {
    seq 3 >in
    exits 0 $wrap -o out
    rm out/_SUCCESS
    exits 0 $wrap -o out
    has_each_file_once
}

case_reading_the_result_passes_over_the_kept_files() {
    seq 2 >in
    exits 0 $wrap -o out
    for input in out 'out/*' "$(echo out/*)" out/_files; do
        set -f
        prints_sorted '1\t1\n2\t1\n' trireme run --strict wordcount $input -o -
        set +f
        never_says 'warning|skipped'
    done
    mkdir -p data/_files
    seq 2 | tee data/1 >data/_files/2
    exits 3 trireme run --strict wordcount data -o -
}

case_bad_names_are_refused() {
    for name in '../x has .[.][.].' '/tmp/x begins with' 'a//b empty part' 'a\r carriage return' 'a\tb control character'; do
        printf '%b\n' "${name%% *}" >in
        exits 1 $wrap -o out --rule binary-input=bytes
        says "trm_keep_file: the name .*${name#* }"
    done
}

case_a_name_that_two_tasks_use_fails_one_and_the_others_go_on() {
    for names in 'a\na' 'a\na/b' 'a/b\na'; do
        printf '%b\nlater\n' "$names" >in
        rm -rf out
        for _ in first resumed; do
            exits 1 $wrap --executors 1 -p 'command=echo $1 >fort.7' -o out
            says "map task [01] and map task [01] both use the name '_files/a'"
            prints 'done\n' sh -c 'trireme cases out --json | jq -r .state | tail -n 1'
        done
        exits 1 trireme test "$work/wrap.so" in
        says "both use the name '_files/a'"
    done
}

# The command removes files of its own too, also through a link and with their directory.
case_a_file_that_a_cleaner_has_taken_fails_the_attempt() {
    echo a >in
    cat >program <<END
mkdir d && ln -s d e && : >d/x && : >d/y && : >z && rm e/x && mv d moved && mv z renamed
[ ! -e d/x ] && [ ! -e d/y ] && [ ! -e z ] || exit 1
echo 1 >>track && [ -e track ] && echo >>"$PWD/waits"
until [ -e "$PWD/go" ]; do sleep 0.05; done
[ \$1 = leaves ] || echo 2 >>track
END
    for way in leaves appends; do
        rm -f waits go
        start trireme run --task-records 1 --private-dir --scratch scratch --unwatched=go --unwatched=waits \
            --map "sh program $way" in -o $way
        eventually '[ -e waits ]'
        find scratch -name track -delete
        touch go
        wait "$job"
        prints '2\n' sh -c 'wc -l <waits'
    done
    prints '1\n1\n2\n' sh -c 'cat leaves/_files/*/track appends/_files/*/track'
}

case_one_file_under_two_names_is_refused() {
    seq 2 >in
    exits 1 $wrap --task-records 2 -p fault=one-dir -p 'command=echo $1 >fort.7' -o out
    says "'fort.7' is kept as both '1' and '2'.*trm_enter_dir for each record"
}

case_too_many_files_are_refused() {
    seq 1001 >in
    exits 1 $wrap --task-records 1001 -p 'command=: >fort.7' -o out
    says 'up to 1000 files'
}

case_a_missing_file_fails_its_record() {
    seq 3 >in
    set -- -p 'command=[ $1 = 2 ] || echo $1 >fort.7' -o out
    exits 1 $wrap_once "$@"
    says "left no file 'fort.7' to keep as '2'"
    exits 0 $wrap "$@" --skip-bad-records
    prints '1\n3\n' ls out/_files
    exits 1 $wrap_once -p fault=silent -p 'command=mkdir fort.7; ln -s .. fort.7/up' -o folder
    says 'no regular file'
}

case_a_directory_is_kept_with_modes_and_times() {
    echo one >in
    exits 0 $wrap -p fault=silent -o out \
        -p 'command=mkdir -p fort.7/a fort.7/empty; echo 1 >fort.7/run; echo 2 >fort.7/a/b; chmod 750 fort.7/run; touch -d @1000 fort.7/a/b'
    prints '_files/one/a/b\n_files/one/run\n' jq -r '.kept_files[].name' out/_SUCCESS
    prints '1\n2\n' cat out/_files/one/run out/_files/one/a/b
    prints '750\n' stat -c %a out/_files/one/run
    prints '1000\n' stat -c %Y out/_files/one/a/b
    exits 0 $wrap -p fault=silent -p 'command=mkdir fort.7' -o empty
    [ ! -e empty/_files ] || wrong 'an empty directory has files'
}

case_a_directory_with_the_output_is_not_kept() {
    compile_kernel all <<'END'
static int map(trm_task *task, const trm_record *none) { trm_keep_file(task, ".", "all"); return 0; }
TRM_JOB(all, .in = {{.input = TRM_NONE, .map = map}});
END
    exits 1 trireme run ./all.so --tasks 1 -o out
    says 'is the output of a job'
}

case_the_test_finds_the_inputs_of_a_private_directory() {
    compile_kernel reads <<'END'
static int map(trm_task *task, const trm_record *line) { trm_emitf(task, "", 0, "%d", !!fopen(line->data, "r")); return 0; }
TRM_JOB(reads, .key = "", .in = {{.map = map, .task_records = 1}}, .private_dir = true);
END
    printf 'in\nabsent\n' >in
    prints '1\n0\n' trireme test ./reads.so in
}

# Each way ends with a file `track` that has one line.
case_a_cleaner_cannot_take_a_renamed_or_fetched_file_unnoticed() {
    echo a >in
    cat >program <<END
case \$1 in
renames) echo 1 >new && mv new track ;;
renames_folder) mkdir new && echo 1 >new/track && mv new folder && cd folder ;;
moves_beside) echo 1 >track && : >new && mkdir folder && : >folder/old && mv folder/old . ;;
extends) : >>track ;;
reads) cat track >/dev/null ;;
esac
echo >>"$PWD/waits"
until [ -e "$PWD/go" ]; do sleep 0.05; done
echo 2 >>track && cat track
END
    for way in renames renames_folder moves_beside extends reads; do
        rm -f waits go
        [ $way != extends ] || echo 1 >track
        start trireme run --task-records 1 --private-dir --scratch scratch --unwatched=go --unwatched=waits \
            --map "sh program $way" in -o $way
        eventually '[ -e waits ]'
        find scratch -name track -delete
        touch go
        wait "$job"
        holds $way/part-00000 '1\n2\n'
    done
    prints '1\n' sh -c 'wc -l <waits' # an input is only fetched again
}

case_a_listing_has_the_inputs_that_a_cleaner_has_taken() {
    echo a >in
    mkdir -p data/empty data/full other
    ln -s ../other data/link
    echo 1 | tee data/read data/listed data/removed data/other data/third >data/full/deep
    cat >program <<END
find data >/dev/null && cat data/read data/link/../data/read >/dev/null && rm data/removed /proc/self/cwd/data/other /dev/fd/5/third 5<data
touch "$PWD/waits"
until [ -e "$PWD/go" ]; do sleep 0.05; done
find data -mindepth 1 | LC_ALL=C sort | xargs
END
    start trireme run --task-records 1 --private-dir --scratch scratch --unwatched=go --unwatched=waits \
        --map 'sh program' in -o out
    eventually '[ -e waits ]'
    find scratch -path '*/data/*' -delete
    touch go
    wait "$job"
    holds out/part-00000 'data/empty data/full data/full/deep data/link data/listed data/read\n'
}

case_an_input_may_be_exchanged() {
    compile_kernel exchange <<'END'
#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>
static int swap(const char *a, const char *b) { return syscall(SYS_renameat2, AT_FDCWD, a, AT_FDCWD, b, 2); }
static int map(trm_task *task, const trm_record *none)
{
    return system("mkdir own && echo 1 >mine") || swap("own", "folder") || swap("mine", "file") ||
           system("cat mine own/a >both");
}
TRM_JOB(exchange, .in = {{.input = TRM_NONE, .map = map}});
END
    mkdir folder
    echo 2 >file
    echo 3 >folder/a
    exits 0 trireme run ./exchange.so --private-dir --tasks 1 -o out
    prints '2\n3\n' sh -c 'find out/_files -name both | xargs cat'
}

case_two_directories_may_be_exchanged() {
    compile_kernel exchange <<'END'
#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>
static int map(trm_task *task, const trm_record *none)
{
    return system("mkdir old new && echo 1 >old/a && echo 2 >new/b && ls old") ||
           syscall(SYS_renameat2, AT_FDCWD, "new", AT_FDCWD, "old", 2 /* RENAME_EXCHANGE */);
}
TRM_JOB(exchange, .in = {{.input = TRM_NONE, .map = map}});
END
    exits 0 trireme run ./exchange.so --private-dir --tasks 1 -o out
    prints '1\n2\n' cat out/_files/0/new/a out/_files/0/old/b
}

case_one_output_of_a_store_needs_no_copies() {
    for count in 1 2 3; do
        seq $count >in
        exits 0 $wrap --reuse kept -o out
        prints '2\n' stat -c %h out/_files/1
    done
}

case_two_outputs_of_a_store_share_no_file() {
    set -- --reuse kept -p 'command=echo $1 >fort.7; chmod 740 fort.7; touch -d @1000 fort.7'
    seq 2 >in
    exits 0 $wrap "$@" -o first
    seq 3 >in
    exits 0 $wrap "$@" -o second
    says 'reusing 2 of 3'
    prints '740 1000\n' stat -c '%a %Y' second/_files/1
    echo note >>second/_files/1
    prints '1\n' cat first/_files/1
}

case_the_store_of_an_output_shares_no_file_with_another_output() {
    seq 2 >in
    exits 0 $wrap -o first
    exits 0 $wrap --reuse first/.trireme/store -o second
    says 'reusing 2 of 2'
    echo note >>second/_files/1
    prints '1\n' cat first/_files/1
}

case_a_reused_file_takes_the_group_of_its_output() {
    seq 2 >in
    mkdir project
    chgrp 4321 project 2>/dev/null || skip_case 'cannot give away a directory'
    chmod g+s project
    exits 0 $wrap --reuse kept -o trial
    rm -r trial
    exits 0 $wrap --reuse kept -o project/out
    says 'reusing 2 of 2'
    prints '4321\n4321\n' stat -c %g project/out/_files/1 project/out/_files/2
}

case_a_result_without_a_directory_is_refused() {
    seq 2 >in
    for output in '-o -' '--single -o one'; do
        exits 1 $wrap --skip-bad-records $output
        says 'trm_keep_file needs an output directory'
    done
}

case_a_full_disk_is_named() {
    seq 1 >in
    mkdir out scratch
    mount -t tmpfs -o size=24M,mode=755 tmpfs out 2>/dev/null || skip_case 'cannot mount a tmpfs'
    set -- -p fault=silent -p 'command=head -c 30M /dev/zero >fort.7; :' -o out
    exits 5 $wrap_once "$@"
    says "cannot keep '1'.*No space"
    [ -z "$(ls out/.trireme/attempts)" ] || wrong 'a part of the copy is left'
    mount -o remount,size=99M out
    mount -t tmpfs -o size=24M,mode=755 tmpfs scratch
    exits 5 $wrap_once "$@"
    says 'has run full, so the task.s files may be cut off'
    umount scratch
    exits 0 $wrap "$@"
    [ "$(wc -c <out/_files/1)" = $((30 << 20)) ] || wrong 'the file is cut off'
}

# The first task's file is cut off. It ends only when the second has failed, and so has made room.
case_scratch_that_was_full_for_a_moment_fails_each_attempt() {
    seq 2 >in
    mkdir scratch
    mount -t tmpfs -o size=24M,mode=755 tmpfs scratch 2>/dev/null || skip_case 'cannot mount a tmpfs'
    cat >steps.sh <<'END'
await() { until eval "$1"; do sleep 0.02; done; }
if [ -e "$2/again.$1" ]; then echo whole >fort.7; exit; fi
touch "$2/again.$1"
if [ "$1" = 2 ]; then
    await "[ -e $2/again.1 ]"
    head -c 30M /dev/zero >fort.7
    pwd >"$2/second"
    await "[ -e $2/cut ]"
else
    await "[ -s $2/second ]"
    echo whole >fort.7
    touch "$2/cut"
    await "[ ! -e $(cat "$2/second") ]"
fi
END
    set -- -n 1 --executors 2 --speculate off -p fault=silent -p 'command=sh "$2/steps.sh" "$@"' -o out
    $wrap "$@" 2>"$work/err" || exits 0 $wrap "$@"
    umount scratch
    prints 'whole\nwhole\n' cat out/_files/1 out/_files/2
}

case_scratch_that_the_task_has_filled_and_freed_at_once_fails_the_attempt() {
    echo 1 >in
    mkdir scratch
    mount -t tmpfs -o size=24M,mode=755 tmpfs scratch 2>/dev/null || skip_case 'cannot mount a tmpfs'
    cat >steps.sh <<'END'
if [ -e "$2/again" ]; then echo whole >fort.7; exit; fi
touch "$2/again"
head -c 30M /dev/zero >filler
echo whole >fort.7
rm filler
END
    set -- -n 1 --executors 1 --unwatched=again -p fault=silent -p 'command=sh "$2/steps.sh" "$@"' -o out
    $wrap "$@" 2>"$work/err" || exits 0 $wrap "$@"
    umount scratch
    holds out/_files/1 'whole\n'
}

case_scratch_that_another_program_has_filled_for_a_while_fails_the_attempt() {
    echo 1 >in
    mkdir scratch
    mount -t tmpfs -o size=24M,mode=755 tmpfs scratch 2>/dev/null || skip_case 'cannot mount a tmpfs'
    cat >steps.sh <<'END'
if [ -e "$2/again" ]; then echo whole >fort.7; exit; fi
touch "$2/again"
head -c 30M /dev/zero >filler
echo whole >fort.7
until [ -n "$(find "$TRIREME_SCRATCH" -name was-full)" ]; do sleep 0.02; done
rm filler
END
    set -- -n 1 --executors 1 --unwatched -p fault=silent -p 'command=sh "$2/steps.sh" "$@"' -o out
    $wrap "$@" 2>"$work/err" || exits 0 $wrap "$@"
    umount scratch
    holds out/_files/1 'whole\n'
}

case_a_long_list_of_kept_files_hides_no_missing_part() {
    seq 2 >in
    exits 0 $wrap -o out
    python3 - <<'END'
text = open("out/_SUCCESS").read()
more = "".join('{"name":"_files/1","bytes":2,"crc32c":"0"},' for _ in range(300000))
open("out/_SUCCESS", "w").write(text.replace('"kept_files":[', '"kept_files":[' + more))
END
    exits 0 $wrap -o out
    rm out/part-00000
    exits 3 $wrap -o out
    says "'part-00000' is missing"
}

case_the_test_lists_kept_files_and_notices_the_shared_directory() {
    seq 2 >in
    prints '1\n2\n' trireme test "$work/wrap.so" in -p 'command=echo $1 >fort.7; cat "$2/in"'
    says '^_files/2.2 bytes'
    never_says 'working directory'
    for _ in new again; do
        prints '1\n2\n' trireme test "$work/wrap.so" in -p fault=shared -p 'command=echo $1 >fort.7'
        says "'fort.7' was written in the working directory.*trm_enter_dir"
    done
    trireme test "$work/wrap.so" in -p 'command=echo $1 | tee fort.7' >log 2>&1
    if grep -q 'working directory' log; then wrong 'its own messages count'; fi
}

run_cases
