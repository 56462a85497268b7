#!/bin/sh
# Looking at single cases and repeating them: `trireme cases`, --redo, --dry-run, skipped records and `trireme clean`.
# shellcheck source=tests/cases/cases.sh disable=SC2016
. "${srcdir:-.}/tests/cases/cases.sh"
# shellcheck source=tests/cases/costly/reuse_lib.sh
. "${srcdir:-.}/tests/cases/costly/reuse_lib.sh"

# screen [FIELDS]: each record names a file, whose first word is the result. The words crash, hang, refuse and wait
# do that instead. `calls` notes each call.
screen() {
    compile_kernel k <<END
#include <signal.h>
#include <unistd.h>
static int map(trm_task *task, const trm_record *name)
{
    char word[64] = "refuse";
    FILE *calls = fopen("$PWD/calls", "a"), *in = fopen(name->data, "r");
    fprintf(calls, "%s\n", name->data);
    fclose(calls);
    if (in)
        fscanf(in, "%63s", word);
    if (access("$PWD/leaves", F_OK) == 0) {
        FILE *log = fopen("log", "w");
        fprintf(log, "log of %s\n", name->data);
        fclose(log);
    }
    printf("a banner\nthe word is %s\n", word);
    if (!strcmp(word, "crash"))
        raise(SIGSEGV);
    while (!strcmp(word, "hang") || (!strcmp(word, "wait") && access("$PWD/go", F_OK)))
        usleep(10000);
    if (!strcmp(word, "refuse"))
        return trm_fail(task, "it does not bind");
    trm_emitf(task, name->data, name->len, "%s", word);
    return 0;
}
TRM_JOB(k, .in = {{.map = map, .task_records = 1}}, ${1:-});
END
    printf 'a\n\nb\nc\n' >in
    for name in a b c; do echo 1 >$name; done
}
run() { rm -f calls && trireme run ./k.so in --executors 2 --unwatched=calls --unwatched=go -o out "$@"; }
# listed FILTER [OPTION]: one line for each case.
listed() { trireme cases out --json ${2:-} | jq -r "[$1] | join(\" \")"; }
has_state() { listed .record,.state 2>/dev/null | grep -qx "$1"; }
has_parts() { parts out >got && holds got "$1"; }

case_cases_lists_each_record_with_its_fate() {
    screen
    echo refuse >b
    exits 1 run
    says "record 'b': .*line 3: it does not bind"
    says 'trireme cases --failed'
    prints 'a in 1 done 1\nb in 3 failed 1\nc in 4 done 1\n' listed .record,.file,.line,.state,.attempts
    prints 'b true true\n' listed '.record, (.reason | test("does not bind$")), (.printed | test("word is refuse"))' --failed
    prints "$(hostname)\n$(hostname)\n$(hostname)\n" listed .host
    exits 0 trireme cases out
    says '2 done, 1 failed'
    grep -Eq '^failed +1 +[0-9.]+ .* 3  b$' "$work/stdout" || wrong "$(cat "$work/stdout")"
    echo 2 >b
    exits 0 run
    prints 'a done 1\nb done 2\nc done 1\n' listed .record,.state,.attempts
    prints '' listed .record --failed
}

case_cases_shows_a_running_job() {
    screen
    echo d >>in
    echo 1 >d
    exits 0 run
    echo wait >a
    echo wait >b
    echo 2 >c
    run -q &
    until_true has_state 'a running'
    until_true has_state 'b running'
    prints 'running\nrunning\nwaiting\ndone\n' listed .state
    exits 3 trireme clean out
    says 'a launch is using'
    touch go
    wait $!
    prints 'done 1\ndone 1\ndone 1\ndone 1\n' listed .state,.attempts
}

case_redo_holds_for_an_earlier_kernel_and_takes_a_record_as_it_is_shown() {
    screen
    printf 'caf\351\n' >>in
    echo 1 >"$(tail -n 1 in)"
    exits 0 run
    mv k.so first.so
    cp in whole
    screen '.help = "mended"'
    mv whole in
    exits 0 run --adopt
    exits 0 run --redo 'caf?' --redo "$(listed .record | tail -n 1)"
    mv first.so k.so
    exits 0 run
    tail -n 1 in | cmp - calls
}

case_clean_spares_the_results_of_another_output() {
    screen
    exits 0 run
    echo a >other
    exits 0 trireme run ./k.so other --unwatched=calls --unwatched=go --reuse out/.trireme/store -o second
    exits 3 trireme clean out
    says 'other outputs have used'
}

case_cases_names_files_indexes_and_every_record_of_a_task() {
    screen
    exits 0 run --task-records 2
    prints 'a 1\nb 3\nc 4\n' listed .record,.line
    exits 0 trireme run --map cat --records path a c -o paths
    prints 'a\nc\n' sh -c 'trireme cases paths --json | jq -r .record'
    exits 0 trireme run wordcount in -o words
    exits 3 trireme cases words
    says 'stores no cases'
}

case_a_crash_is_named_by_its_record_and_leaves_its_directory() {
    screen '.private_dir = true'
    touch leaves
    for word in crash refuse hang; do
        echo $word >b
        exits 1 run --max-attempts 1 --task-timeout 3s --overwrite
        says "record 'b': "
        holds "$(listed .folder --failed)/log" 'log of b\n'
        rm -r out
    done
    echo 1 >b
    exits 0 run
    holds "$(listed .folder | tail -n 1)" 'log of c\n'
}

case_a_lone_crash_waits_for_no_outage() {
    screen
    echo crash >c
    exits 1 run
    never_says 'waits up to'
    says "record 'c': .*SIGSEGV"
}

case_the_summary_has_the_commonest_printed_line() {
    screen
    echo 2 >c
    exits 0 run
    says '3 cases have printed something.*from 3, is: a banner$'
}

case_redo_computes_the_named_cases_once() {
    screen
    exits 0 run --unwatched=a --unwatched=b --unwatched=c
    echo 2 | tee a b c >/dev/null
    exits 0 run --unwatched=a --unwatched=b --unwatched=c --redo b
    holds calls 'b\n'
    has_parts 'a\t1\nb\t2\nc\t1\n'
    exits 0 run --unwatched=a --unwatched=b --unwatched=c
    says 'done already'
    echo 3 >b
    printf '\357\273\277c \r\n\r\nb' >again
    exits 0 run --unwatched=a --unwatched=b --unwatched=c --redo @again
    calls_are 2
    has_parts 'a\t1\nb\t3\nc\t2\n'
}

case_a_voided_result_never_comes_back() {
    screen
    exits 0 run --unwatched=b
    echo refuse >b
    exits 1 run --unwatched=b --redo b
    exits 1 run --unwatched=b
    exits 0 trireme clean out
    screen '.help = "mended"'
    echo 2 >b
    exits 0 run --unwatched=b --adopt
    exits 0 run --unwatched=b
    has_parts 'a\t1\nb\t2\nc\t1\n'
}

case_redo_refuses_an_unknown_record_and_changes_nothing() {
    screen
    exits 3 run --redo a
    [ ! -e out ]
    exits 0 run
    exits 3 run --redo a --redo x
    says "no case has the record 'x'"
    exits 3 run --redo @missing
    exits 2 run --dry-run --adopt
    exits 0 run
    says 'done already'
}

case_a_dry_run_says_what_would_be_computed() {
    screen
    new='it is new, changed or unfinished'
    prints "a\t$new\nb\t$new\nc\t$new\n" run --dry-run
    [ ! -e out ] && calls_are 0
    exits 0 run
    echo 2 >b
    echo d >>in
    find out -type f -exec cksum {} + | sort >before
    prints "a\t--redo\nb\t'b' has changed\nd\t$new\n" run --dry-run --redo a
    says '3 of 4 cases would be computed'
    prints 'a\t--overwrite\nb\t--overwrite\nc\t--overwrite\nd\t--overwrite\n' run --dry-run --overwrite
    find out -type f -exec cksum {} + | sort | cmp - before
    screen '.help = "mended"'
    exits 3 run --dry-run
    says 'the kernel has changed'
}

case_a_skipped_record_is_tried_again_without_the_option() {
    screen
    echo refuse >b
    exits 0 run --unwatched=b --skip-bad-records
    prints 'b skipped true\n' listed '.record, .state, (.reason | test("does not bind"))' --failed
    echo 2 >b
    exits 0 run --unwatched=b --skip-bad-records
    says 'done already'
    exits 0 run --unwatched=b
    holds calls 'b\n'
    has_parts 'a\t1\nb\t2\nc\t1\n'
}

case_a_skipped_record_is_tried_again_when_its_input_changes() {
    screen
    rm b
    exits 0 run --skip-bad-records
    exits 0 run --skip-bad-records
    says 'done already'
    echo 2 >b
    exits 0 run --skip-bad-records
    holds calls 'b\n'
    has_parts 'a\t1\nb\t2\nc\t1\n'
}

case_a_record_that_lacks_a_licence_is_not_bad() {
    compile_kernel k <<'END'
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>
static int map(trm_task *task, const trm_record *line)
{
    if (flock(open("licence", O_RDONLY), LOCK_EX | LOCK_NB))
        return trm_fail(task, "no licence");
    usleep(200000);
    trm_emitf(task, "k", 1, "1");
    return 0;
}
TRM_JOB(k, .in = {{.map = map, .task_records = 1}});
END
    seq 3 >in
    touch licence
    exits 0 trireme run -n 1 --executors 2 ./k.so in --skip-bad-records -o out
    has_parts 'k\t1\nk\t1\nk\t1\n'
}

case_a_repeated_kept_name_fails_one_task() {
    compile_kernel k <<'END'
static int map(trm_task *task, const trm_record *line)
{
    trm_enter_dir(task);
    fclose(fopen("pose", "w"));
    trm_keep_file(task, "pose", strchr(line->data, ' ') + 1);
    return 0;
}
TRM_JOB(k, .in = {{.map = map, .task_records = 1}});
END
    (printf 'CC a\nCCN a\n' && seq -f 'C n%g' 20) >in
    exits 1 trireme run -n 1 --executors 1 ./k.so in -o out
    says "both use the name '_files/a'"
    prints 'CCN a\n' listed .record --failed
    [ "$(listed .state | grep -c 'done')" = 21 ] || wrong "$(listed .record,.state)"
}

case_adopting_a_mended_kernel_asks_about_a_changed_file_of_all_cases() {
    screen
    printf '%s\n' a ./a >in
    exits 0 run
    screen '.help = "mended"'
    printf '%s\n' a ./a >in
    echo 2 >a
    exits 3 run --adopt
    says "nothing is adopted, because 'a' has changed too.*--allow changed-file"
    exits 3 run
    says 'of another version'
    exits 0 run --adopt --allow changed-file --redo ./a
    says '1 of 2 map tasks now have a result'
}

case_a_farm_is_pointed_to_its_own_lists() {
    exits 1 trireme each -o out false ::: 1
    exits 3 trireme cases out --failed
    says "is a farm: its folder 'failed'"
}

case_clean_frees_what_the_list_and_the_version_do_not_use() {
    screen '.private_dir = true'
    touch leaves
    exits 0 run
    screen '.private_dir = true, .help = "mended"'
    exits 0 run --adopt
    exits 0 trireme clean out
    grep -q '0 unused results and 0 earlier versions' "$work/stdout"
    exits 0 run
    printf 'a\nc\n' >in
    exits 0 run
    exits 0 trireme clean out
    grep -Eq '^freed [1-9].*B, with 1 unused result and 1 earlier version$' "$work/stdout" || wrong "$(cat "$work/stdout")"
    if grep -rq 'log of b' out; then wrong 'a file of b is left'; fi
    printf 'c\nb\na\n' >in
    exits 0 run
    holds calls 'b\n'
    has_parts 'c\t1\nb\t1\na\t1\n'
    [ "$(cat out/_files/*/log | wc -l)" = 3 ]
}

case_clean_spares_a_store_of_several_outputs() {
    screen
    exits 0 run --reuse kept
    exits 0 trireme clean out
    exits 0 run --reuse kept -o other
    exits 3 trireme clean out
    says 'other outputs have used'
}

run_cases
