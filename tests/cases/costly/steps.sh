#!/bin/sh
# Programs of several jobs: the pairs of a data set as cases, and a store for the cases of each job.
# shellcheck source=tests/cases/cases.sh disable=SC2016
. "${srcdir:-.}/tests/cases/cases.sh"
# shellcheck source=tests/cases/costly/reuse_lib.sh
. "${srcdir:-.}/tests/cases/costly/reuse_lib.sh"

# funnel [CC-OPTION…]: `cheap` scores numbers, the lowest go on, as many as the file `cut` says, and `costly` squares
# them. Both run the script `hook` if it exists.
funnel() {
    ${CC:-cc} -fPIC -shared -I"$srcdir/jobs" -x c - -x none -o k.so "$@" <<'END'
#include <stdio.h>
#include <stdlib.h>
#include <trireme.h>
#include <unistd.h>
#ifndef PAIRS
#define PAIRS 1
#endif
#ifndef MORE
#define MORE
#endif
#ifndef FIRST
#define FIRST .task_records = 1
#endif
static int calls_here;
static int note(const char *step, const char *name)
{
    char command[128];
    FILE *calls = fopen("calls", "a");
    fprintf(calls, "%s %s\n", step, name);
    fclose(calls);
    snprintf(command, sizeof command, "sh hook %s %s", step, name);
    return access("hook", F_OK) == 0 && system(command);
}
static int cheap(trm_task *task, const trm_record *line)
{
    struct { double score; char name[32]; } scored = {atof(line->data)};
    if (note("cheap", line->data))
        return trm_fail(task, "the hook refuses");
    trm_emit(task, "", 0, &scored, sizeof(double) + (size_t)sprintf(scored.name, "%s", line->data));
    return 0;
}
static int choose(trm_task *task, const void *key, size_t len, trm_records *lowest)
{
    const trm_record *next;
    int best = 0;
    FILE *cut = fopen("cut", "r");
    fscanf(cut, "%d", &best);
    fclose(cut);
    calls_here += 100;
    while (best-- > 0 && (next = trm_next(lowest)))
        trm_emit(task, next->data + sizeof(double), next->len - sizeof(double), next->data, sizeof(double));
    return 0;
}
static int costly(trm_task *task, const trm_record *pair)
{
    double score = *(double *)pair->value, extra = 0;
    char name[64];
    if (note("costly", pair->key))
        return trm_fail(task, "the hook refuses");
    snprintf(name, sizeof name, "pose-%s", (char *)pair->key);
    FILE *pose = fopen(name, "r");
    if (pose)
        fscanf(pose, "%lf", &extra);
#ifdef EXTRA
    extra = EXTRA;
#endif
#ifdef RANDOM
    extra = rand() % 1000 + (double)(trm_seed(task) % 1000);
#endif
    trm_emitf(task, pair->key, pair->key_len, "%g %d", score * score + extra, ++calls_here);
    return 0;
}
TRM_JOB(screen, .in = {{.map = cheap, FIRST, .value = "<fs"}}, .key = "", .reduce = choose,
        .out = {{.to = "chosen", .key = "s", .value = "f"}});
TRM_JOB(rescore, .in = {{.from = "chosen", .map = costly, .task_records = PAIRS}}, MORE);
#ifdef DRIVER
static int both(trm_driver *driver)
{
    trm_run(driver, &screen);
    trm_run(driver, &rescore);
    return 0;
}
TRM_DRIVER(both, "");
#endif
END
    [ -e in ] || seq 3 8 >in
    [ -e cut ] || echo 2 >./cut
}
options='--executors 2 --unwatched=calls --unwatched=hook -o out'
# shellcheck disable=SC2086
run() { rm -f calls && trireme run ./k.so in $options "$@"; }
has_parts() { parts out | sort >got && holds got "$1"; }
has_called() { sort calls >got && holds got "$1"; }

case_a_wider_cut_computes_only_the_new_cases_of_both_steps() {
    funnel
    exits 0 run
    has_parts '3\t9 1\n4\t16 1\n'
    calls_are 8
    exits 0 run
    says 'done already'
    echo 1 >>in
    echo 4 >./cut
    exits 0 run
    says "reusing 2 of 4 map tasks of job 'rescore'"
    has_called 'cheap 1\ncostly 1\ncostly 5\n'
    has_parts '1\t1 1\n3\t9 1\n4\t16 1\n5\t25 1\n'
}

case_a_data_set_may_be_empty_or_have_several_pairs_per_task() {
    funnel -DPAIRS=2
    echo 0 >./cut
    exits 0 run
    has_parts ''
    echo 3 >./cut
    exits 0 run --partitions 1
    has_parts '3\t9 1\n4\t16 2\n5\t25 1\n'
}

case_seeds_are_the_same_with_and_without_a_store() {
    funnel -DRANDOM
    exits 0 run
    parts out | sort >stored
    prints_sorted "$(cat stored)\n" trireme run -q ./k.so in --partitions 3 -o -
    trireme test -q ./k.so in | cut -d ' ' -f 1 | sort >tested
    cut -d ' ' -f 1 stored | cmp - tested
    [ "$(cut -f 2 stored | uniq | wc -l)" = 2 ]
}

case_a_driver_may_run_such_a_job() {
    funnel -DDRIVER
    exits 0 run
    parts out | cut -d ' ' -f 1 | sort >got
    holds got '3\t9\n4\t16\n'
}

case_the_second_step_is_stored_if_the_first_is_cut_by_size() {
    funnel -DFIRST=.lines=1
    exits 0 run
    echo 3 >./cut
    exits 0 run
    [ "$(grep costly calls)" = 'costly 5' ] || wrong "$(cat calls)"
}

case_the_first_step_is_stored_if_the_second_is_cheap() {
    funnel -DPAIRS=0
    exits 0 run
    echo 1 >>in
    exits 0 run
    has_called 'cheap 1\ncostly 1\ncostly 3\n'
}

case_a_failed_case_of_the_second_step_is_listed_mended_and_repeated() {
    funnel
    echo 3 >./cut
    echo '[ "$*" != "costly 4" ]' >hook
    exits 1 run
    says "record '4': the hook refuses"
    prints 'chosen 4\n' sh -c 'trireme cases out --failed --json | jq -r "[.file, .record] | join(\" \")"'
    prints_sorted '3\t9 1\n5\t25 1\n' run -q --finished
    rm hook
    funnel -DMORE='.help="mended"'
    exits 3 run
    exits 0 run --adopt
    says 'adopted the results of 8 of 9'
    exits 0 run
    grep -qx 'costly 4' calls
    calls_are 3
    exits 0 trireme clean out
    exits 0 run --redo 5
    has_called 'cheap 5\ncostly 5\n'
}

case_each_step_is_checked_and_a_failed_one_alone_is_computed_again() {
    funnel
    exits 0 run
    funnel -DEXTRA=100
    exits 3 run
    says 'with --redo job:NAME for a job whose results do not'
    exits 0 run --adopt
    for _ in 1 2; do
        exits 3 run
        says 'its result differs.* --adopt --redo job:rescore'
        never_says 'same command does the rest'
    done
    exits 3 run --redo 3
    exits 0 run --adopt --redo job:rescore
    calls_are 0
    exits 0 run
    has_called 'costly 3\ncostly 4\n'
    has_parts '3\t109 1\n4\t116 1\n'
}

# 5 has left the data set when the kernel changes, and then returns.
case_an_adoption_can_leave_out_one_job() {
    echo 3 >./cut
    funnel
    exits 0 run
    echo 2 >./cut
    exits 0 run --redo 8
    funnel -DEXTRA=100
    exits 3 run --adopt --redo job:typo
    exits 3 run
    exits 0 run --adopt --redo job:rescore
    says '6 of 8 map tasks now have a result.*remaining 2'
    echo 3 >./cut
    exits 0 run
    has_parts '3\t109 1\n4\t116 1\n5\t125 1\n'
    [ "$(grep -c cheap calls)" = 1 ] || wrong 'more than the check has run'
    exits 0 run --redo job:screen
    has_called 'cheap 3\ncheap 4\ncheap 5\ncheap 6\ncheap 7\ncheap 8\n'
}

case_a_case_of_the_second_step_goes_on_from_its_saved_state() {
    compile_kernel k <<'END'
static int pass(trm_task *task, const trm_record *line)
{
    trm_emit(task, line->data, line->len, "", 0);
    return 0;
}
static int costly(trm_task *task, const trm_record *pair)
{
    const char *saved = trm_saved(task, NULL);
    if (!saved) {
        trm_save(task, pair->key, pair->key_len);
        return trm_fail(task, "interrupted");
    }
    trm_emitf(task, pair->key, pair->key_len, "%c", *saved);
    return 0;
}
TRM_JOB(one, .in = {{.map = pass, .task_records = 1}}, .out = {{.to = "passed"}});
TRM_JOB(two, .in = {{.from = "passed", .map = costly, .task_records = 1}});
END
    printf 'a\nb\nc\n' >in
    exits 1 run
    printf 'c\nb\n' >in
    exits 0 run
    has_parts 'b\tb\nc\tc\n'
    exits 1 trireme test ./k.so in
    says interrupted
}

case_a_file_of_the_first_step_is_an_input_of_the_second() {
    funnel
    echo '[ $1 = costly ] || cat model-$2 >pose-$2 2>/dev/null || echo 0 >pose-$2' >hook
    exits 0 run
    has_parts '3\t9 1\n4\t16 1\n'
    echo 100 >model-4
    exits 0 run
    has_called 'cheap 4\ncostly 4\n'
    has_parts '3\t9 1\n4\t116 1\n'
}

case_the_second_step_may_not_read_a_file_that_all_of_the_first_have_replaced() {
    funnel
    echo 'if [ $1 = cheap ]; then echo $2 >pose; echo $2 >>all; else cat $(cat reads) >/dev/null; fi' >hook
    echo pose >reads
    for _ in 1 2; do
        exits 2 run
        says "has read 'pose', which one case has overwritten for another"
    done
    echo all >reads
    exits 0 run --overwrite
}

case_a_log_that_the_second_step_reads_is_a_file_like_any_other() {
    funnel
    echo 'if [ $1 = cheap ]; then echo $2 >run.log; else cat run.log || :; fi' >hook
    exits 2 run
    says "has read 'run.log', which one case has overwritten for another"
    exits 2 run --private-dir --overwrite
    says "wants 'run.log'"
    echo 'if [ $1 = cheap ]; then echo 1 >$2.log; else cat $2.log; fi; : >$2.err' >hook
    rm -r out
    exits 0 run
    rm 5.log ./*.err
    echo 3 >./cut
    exits 0 run
    has_called 'cheap 5\ncostly 5\n'
}

case_a_step_that_is_the_first_to_miss_a_log_publishes_nothing() {
    funnel
    echo 'if [ $1 = cheap ]; then echo 1 >$2.log; else cp $2.log pose-$2 || :; fi' >hook
    echo 0 >./cut
    exits 0 run
    rm 3.log
    echo 2 >./cut
    exits 3 run
    says "'3.log' has changed"
    exits 0 run
    has_parts '3\t10 1\n4\t17 1\n'
}

case_cases_that_remove_each_others_files_are_in_conflict() {
    funnel
    echo '[ $1 = costly ] || { rm -f pose-*; echo 1 >pose-$2; }' >hook
    exits 2 run -n 1 --executors 1
    says "in each other's way through the file 'pose-[34]'"
    echo '[ $1 = costly ] || echo 1 >pose-$2' >hook
    exits 0 run --redo job:screen
    has_parts '3\t10 1\n4\t17 1\n'
    rm pose-5
    echo 3 >./cut
    run 2>log || exits 0 run # only the miss may show that it is gone
    has_parts '3\t10 1\n4\t17 1\n5\t26 1\n'
}

case_one_missing_file_leaves_the_other_cases_to_an_adoption() {
    funnel
    echo 1 >common
    echo 'cat common; [ $1 = costly ] || echo 1 >pose-$2' >hook
    exits 0 run
    echo 2 >common
    rm pose-8
    exits 0 run --adopt
    says 'adopted the results of 7 of 8'
}

case_no_adoption_stands_for_the_files_of_the_first_step() {
    funnel
    echo '[ $1 = costly ] || echo 1 >pose-$2' >hook
    exits 0 run
    rm pose-*
    for option in -q --adopt; do
        exits 3 run $option
        says 'restore the files .* or make them again with --redo job:screen'
    done
    exits 0 run --redo job:screen
    has_called 'cheap 3\ncheap 4\ncheap 5\ncheap 6\ncheap 7\ncheap 8\n'
    echo 3 >in
    exits 0 run --overwrite
    rm pose-3
    funnel -DMORE='.help="mended"'
    exits 0 run --adopt
    exits 0 run
    has_parts '3\t10 1\n'
    [ -e pose-3 ] || wrong 'the file was not made again'
}

case_a_private_step_may_not_read_an_old_log_that_it_has_extended_or_moved() {
    funnel
    echo 'if [ $1 = cheap ]; then echo 1 >$2.log; else sh second $2.log; fi' >hook
    for second in 'echo 2 >>$1; cat $1' 'echo 2 >>$1; cat $1' 'mv $1 aside; cat aside'; do
        echo "$second" >second
        exits 2 run --private-dir
        says "wants '[34].log'"
        echo 0 | tee 3.log >4.log
    done
}

case_other_logs_may_be_shared_and_tidied_away() {
    funnel
    echo 'echo 1 >run.log; echo 1 >>all.log; echo 1 >$1-$2.log; cat $1-$2.log' >hook
    exits 0 run
    rm ./*-*.log
    echo 9 >>in
    exits 0 run
    has_called 'cheap 9\n'
    touch -d '1 hour' all.log
    echo '[ $1 = costly ] || : >all.log; echo 1 >>all.log' >hook
    exits 0 run --private-dir --overwrite
    exits 0 run --private-dir
    calls_are 0
}

case_so_it_is_if_they_run_together_or_in_two_launches() {
    funnel
    printf '3\n4\n' >in
    echo 'if [ $1 = costly ]; then cat pose; exit; fi; echo $2 >pose; touch has-$2
          until [ -e has-3 ] && [ -e has-4 ]; do sleep 0.02; done' >hook
    exits 2 run -n 1 --unwatched=has-3 --unwatched=has-4
    says "has read 'pose'"
    echo 3 >in
    exits 0 run --overwrite
    echo 4 >>in
    exits 2 run
    says "has read 'pose'"
}

case_two_records_for_one_file_cost_only_themselves() {
    funnel
    options="$options -n 1 --executors 1"
    echo '[ $1 = costly ] || echo ${#2} >pose-${2%.*}' >hook
    printf '3\n3\n4\n' >in
    exits 0 run
    printf '3\n4\n3.0\n' >in
    exits 2 run
    printf '3\n4\n' >in
    exits 2 run
    exits 0 run --redo 3
    has_parts '3\t10 1\n4\t17 1\n'
    ! grep -q 'cheap 4' calls || wrong 'another case was repeated'
}

case_the_second_step_stops_if_its_file_is_in_a_private_directory() {
    funnel
    echo 'cat restart 2>/dev/null; echo >restart; [ $1 = costly ] || echo 1 >$(cat folder)pose-$2' >hook
    : >folder
    for _ in missing old; do
        exits 2 run --private-dir --overwrite
        says "wants 'pose-[34]', which an earlier case has left in its private directory"
        echo 7 | tee pose-3 >pose-4
    done
    echo "$PWD/" >folder
    exits 0 run --private-dir --overwrite
    has_parts '3\t10 1\n4\t17 1\n'
}

case_so_does_a_reduce_and_a_launch_that_only_reuses_such_cases() {
    funnel
    echo '[ $1 = costly ] || { echo 1 >pose-$2; [ $2 != 3 ] || echo 2 >./cut; }' >hook
    exits 2 run --private-dir
    says "wants 'cut'"
    echo 'if [ $1 = cheap ]; then echo 1 >model-$2; else [ -e model-$2 ] || :; fi' >hook
    exits 2 run --private-dir --overwrite
    exits 2 run
    says "wants 'model-[34]'"
}

case_so_does_one_that_looks_for_a_folder_until_the_first_step_is_mended() {
    funnel
    echo 'if [ $1 = costly ]; then [ -d run-$2 ] || :; exit; fi
          mkdir run-$2 && echo 1 >run-$2/pose && if [ -e copies ]; then cp -r run-$2 '"$PWD"'; fi' >hook
    exits 2 run --private-dir --unwatched=copies
    says "wants 'run-[34]'"
    touch copies
    exits 0 run --private-dir --unwatched=copies --redo job:screen
}

case_a_stored_second_step_does_not_outlast_a_file_that_is_now_private() {
    funnel
    echo '[ $1 = costly ] || cat model-$2 >pose-$2 2>/dev/null || :' >hook
    exits 0 run
    echo 100 >model-4
    exits 2 run --private-dir
    says "wants 'pose-4'"
    exits 0 run --redo 4
    has_parts '3\t9 1\n4\t116 1\n'
}

case_nor_does_one_that_has_missed_it() {
    funnel
    echo '[ $1 = costly ] || [ ! -e model-$2 ] || cat model-$2 >pose-$2' >hook
    exits 0 run --private-dir
    echo 100 >model-4
    exits 2 run --private-dir
    says "wants 'pose-4'"
    rm -r out
    echo 'if [ $1 = cheap ]; then [ ! -e makes ] || echo 1 | tee best >probed; else [ -e probed ]; cat best || :; fi' >hook
    exits 0 run --private-dir
    touch makes
    exits 2 run --private-dir
    says "wants 'best'"
    exits 0 run --private-dir --unwatched=best
}

case_a_file_that_the_second_step_no_longer_wants_may_be_removed() {
    funnel
    options="$options -n 1 --executors 1"
    echo 'if [ $1 = cheap ]; then rm -f q-*; echo 1 >q-$2; else sh second $2; fi' >hook
    echo 'cat q-$1 || :' >second
    exits 2 run
    : >second
    for record in 9 10; do
        echo $record >>in
        exits 0 run
    done
}

case_so_does_the_only_case_that_has_had_a_private_directory() {
    funnel
    echo 'if [ $1 = cheap ]; then echo 1 >model-$2; else [ -e model-$2 ] || :; fi' >hook
    exits 0 run
    echo 1 >>in
    exits 2 run --private-dir
    says "wants 'model-1'"
}

case_so_does_one_that_opens_a_name_of_all_cases_and_makes_none() {
    funnel
    echo 'if [ $1 = cheap ]; then echo 1 >best; else cat best; [ ! -e fails ]; fi' >hook
    for list in '3\n' '3\n4\n'; do
        printf %b "$list" >in
        exits 2 run --private-dir --overwrite
        says "wants 'best'.*--unwatched"
    done
    touch fails
    exits 1 run --private-dir --max-attempts 1
    rm fails
    exits 0 run --private-dir --unwatched=best
}

# `fortran` opens a file without emptying it, and then does what its letters say.
case_so_does_one_that_reads_an_old_file_which_fortran_has_replaced() {
    funnel
    ${CC:-cc} -w -x c - -o fortran <<'END'
#include <fcntl.h>
#include <unistd.h>
int main(int count, char **word)
{
    char byte;
    int fd = open("best", (count > 2 ? O_WRONLY : O_RDWR) | O_CREAT, 0666);
    for (const char *at = word[1]; *at; at++)
        *at == 'r' ? pread(fd, &byte, 1, 0) : *at == 'w' ? pwrite(fd, "2", 1, 0) :
        *at == 'a' ? write(fd, "2", lseek(fd, 0, SEEK_END) > 0) : *at == 'W' ? write(fd, "2", 1) :
        *at == 'd' ? pwrite(fd, "2", 1, 9) : unlink("best");
    return close(fd);
}
END
    echo 1 >best
    echo 'if [ $1 = cheap ]; then ./fortran w; else sh second; fi' >hook
    for second in 'cat best' './fortran r' './fortran rw' './fortran ar' './fortran dr'; do
        echo "$second" >second
        exits 2 run --private-dir --overwrite
        says "wants 'best'"
    done
    for second in './fortran wr' './fortran W' './fortran x' './fortran w only'; do
        echo "$second" >second
        exits 0 run --private-dir --overwrite
        exits 0 run --private-dir
        calls_are 0
    done
    echo './fortran r' >second
    echo 'if [ $1 = cheap ]; then ./fortran $(cat first); else sh second; fi' >hook
    echo rw >first
    exits 0 run --private-dir --overwrite
    for first in w dw; do
        echo $first >first
        exits 2 run --private-dir --redo job:screen
        says "wants 'best'"
        echo rw >first
        exits 0 run --private-dir --overwrite
    done
}

case_an_old_file_stays_an_input_of_a_step_that_makes_its_own_from_it() {
    funnel
    for first in 'echo 5 >model' 'cat $old >model'; do
        for second in 'cat $old >model' 'rm model; cp $old .'; do
            echo 1 >model
            echo "old=\"$PWD/model\"; if [ \$1 = cheap ]; then $first; else $second; cp model pose-\$2; fi" >hook
            exits 0 run --private-dir --overwrite
            exits 0 run --private-dir
            calls_are 0
            echo 2 >model
            run --private-dir 2>log || exits 0 run --private-dir --overwrite # all results may be out of date
            has_parts '3\t11 1\n4\t18 1\n'
        done
    done
}

case_a_case_that_makes_its_own_excuses_none_that_has_read_the_old_file() {
    funnel
    options="$options -n 1 --executors 1 --private-dir"
    echo 1 >model
    echo 'case "$*" in "cheap "[19] | "costly 1") echo 5 >model; cmp -s model "'"$PWD"'/model" || : ;; costly*) cat model ;; esac' >hook
    exits 0 run
    printf '1\n9\n' >>in
    for _ in 1 2; do
        exits 2 run
        says "wants 'model'"
    done
}

case_nor_does_a_case_excuse_itself_by_editing_a_former_template() {
    funnel
    echo 1 | tee model >template
    echo 'if [ $1 = cheap ] && [ ! -e template ]; then echo 5 >model; else sed -i s/1/2/ model; fi' >hook
    exits 0 run --private-dir
    rm template
    exits 2 run --private-dir
    says "wants 'model'"
}

case_a_case_may_wait_for_a_file_of_another() {
    funnel
    printf '3\n4\n' >in
    cat >hook <<END
await() { until [ -e "$PWD/\$1" ]; do sleep 0.02; done; }
case "\$*" in
'cheap 3') : >"$PWD/first" && await has-looked && : >"$PWD/second" ;;
'cheap 4') until ls "$PWD" | grep -qx first; do sleep 0.02; done
    [ ! -e "$PWD/second" ] && [ ! -e first ] && : >"$PWD/has-looked" && await second && [ -e second ] ;;
esac
END
    exits 0 run -n 1 --private-dir --max-attempts 1 --unwatched=has-looked
}

case_a_private_directory_lacks_what_this_launch_has_copied_out() {
    funnel
    options="$options -n 1 --executors 1 --private-dir --max-attempts 1"
    echo '[ $1 = costly ] || { mkdir -p all && echo 1 >all/$2 && [ "$(ls all)" = $2 ] && cp -r all "'"$PWD"'" &&
          echo 1 >"'"$PWD"'/own-$2" && cat own-$2; }' >hook
    exits 0 run
    prints '3\n4\n5\n6\n7\n8\n' ls all
    rm all/*
    echo 9 >>in
    exits 0 run --overwrite
    mkdir mine
    sed -i s/all/mine/g hook
    exits 0 run --overwrite
    prints '3\n4\n5\n6\n7\n8\n9\n' ls mine
}

case_it_has_what_the_case_has_named_by_an_absolute_path() {
    funnel
    mkdir real
    ln -s real link
    cat >hook <<END
[ \$1 = cheap ] || exit 0
ls -lR "$PWD/real" && [ -z "\$(ls link)" ] && [ ! -e new/\$2 ] && mkdir -p "$PWD/new" && echo 1 >"$PWD/new/\$2" && echo 1 >"$PWD/link/\$2" &&
    [ "\$(ls link)" = \$2 ] && cat new/\$2 link/\$2 && [ "\$(ls new)" = \$2 ]
END
    exits 0 run -n 1 --executors 1 --private-dir --max-attempts 1
}

case_a_folder_is_handed_on_although_some_cases_keep_theirs() {
    funnel
    echo 'if [ $1 = costly ]; then cat all/$2; exit; fi
          mkdir -p all && echo 1 >all/$2 && { [ $2 -gt 4 ] || cp -r all "'"$PWD"'"; }' >hook
    exits 0 run -n 1 --executors 1 --private-dir --max-attempts 1
}

case_a_leftover_that_the_user_has_replaced_stays_an_input() {
    funnel
    echo 3 >in
    echo 'echo 1 >made; echo 1 >>appended' >hook
    exits 0 run
    touch -d '-2 hours' out/.trireme/store/created.*
    touch -d '-1 hour' made
    echo 'echo 1 >>appended' >hook
    echo 4 >>in
    exits 0 run
    echo '[ $1 = costly ] || { [ -e made ] && [ ! -e appended ]; }' >hook
    echo 5 >>in
    exits 0 run --private-dir --max-attempts 1
}

# Each round runs the script `hook` for two jobs.
rounds() {
    compile_kernel k <<'END'
TRM_PARAM(uint64_t, turn, 0, "the round");
TRM_PARAM(uint64_t, half, 0, "of it");
static int step(trm_task *task, const trm_record *line)
{
    char command[128];
    snprintf(command, sizeof command, "sh hook %d %d %s", (int)turn, (int)half, line->data);
    trm_add(task, 0, 1);
    return system(command) ? trm_fail(task, "the hook refuses") : 0;
}
TRM_JOB(one, .in = {{.map = step, .task_records = 1}}, .out = {{.to = "x"}}, .totals = {"cases"}, .private_dir = true);
TRM_JOB(two, .in = {{.map = step, .task_records = 1}}, .out = {{.to = "y"}}, .totals = {"cases"}, .private_dir = true);
static int loop(trm_driver *driver)
{
    for (turn = 1; turn <= 3; turn++)
        for (half = 1; half <= 2; half++) {
            trm_run(driver, half == 1 ? &one : &two);
            printf("%g\n", trm_total(driver, half == 1 ? &one : &two, 0));
        }
    return 0;
}
TRM_DRIVER(loop, "");
END
    printf 'a\nb\n' >in
}

case_a_private_round_of_a_driver_finds_the_files_of_earlier_rounds() {
    rounds
    echo 'if [ $2 = 1 ]; then [ ! -e model-$(($1 - 1)) ] || echo edit >>model-$(($1 - 1)); exit; fi
          { cat $3-$(($1 - 1)); echo $1; } >"'"$PWD"'/$3-$1"
          [ $3 = a ] || { cat model-$(($1 - 1)); echo $1; } >"'"$PWD"'/model-$1"' >hook
    exits 0 run
    prints '1\n2\n3\n1\n2\n3\n1\n2\n3\n' cat a-3 b-3 model-3
}

case_and_stops_if_it_wants_their_private_ones() {
    rounds
    echo '[ $2 = 1 ] || { cat $3-$(($1 - 1)); echo 1 >$3-$1; }' >hook
    exits 2 run
    says "wants '[ab]-1'"
}

case_a_second_step_may_restore_a_name_that_the_first_has_hidden() {
    for is_private in true false; do
        compile_kernel k <<END
static int simulate(trm_task *task, const char *name, bool is_last)
{
    bool goes_on = trm_saved(task, NULL);
    FILE *file = fopen(name, goes_on ? "r" : "w");
    if (!file || fclose(file))
        return trm_fail(task, "no file");
    if (is_last && !goes_on) {
        trm_save(task, "", 1);
        return trm_fail(task, "interrupted");
    }
    trm_emitf(task, name, strlen(name), "done");
    return 0;
}
static int first(trm_task *task, const trm_record *line) { return simulate(task, line->data, false); }
static int second(trm_task *task, const trm_record *pair) { return simulate(task, pair->key, true); }
TRM_JOB(one, .in = {{.map = first, .task_records = 1}}, .out = {{.to = "passed"}}, .private_dir = true);
TRM_JOB(two, .in = {{.from = "passed", .map = second, .task_records = 1}}, .private_dir = $is_private);
END
        rm -rf out
        printf 'a\nb\n' >in
        exits 1 run
        exits 0 run
        has_parts 'a\tdone\nb\tdone\n'
    done
}

case_or_make_it_only_after_it_has_gone_on_from_a_saved_state() {
    compile_kernel k <<'END'
static int simulate(trm_task *task, const char *name, bool saves)
{
    if (fopen("restart", "r"))
        return trm_fail(task, "an old file");
    if (saves && !trm_saved(task, NULL)) {
        trm_save(task, "", 1);
        return trm_fail(task, "interrupted");
    }
    trm_emitf(task, name, strlen(name), "done");
    return fclose(fopen("restart", "w"));
}
static int first(trm_task *task, const trm_record *line) { return simulate(task, line->data, false); }
static int second(trm_task *task, const trm_record *pair) { return simulate(task, pair->key, true); }
TRM_JOB(one, .in = {{.map = first, .task_records = 1}}, .out = {{.to = "passed"}});
TRM_JOB(two, .in = {{.from = "passed", .map = second, .task_records = 1}});
END
    printf 'a\nb\n' >in
    exits 1 run --private-dir
    exits 0 run --private-dir
    has_parts 'a\tdone\nb\tdone\n'
}

case_a_folder_is_handed_on_with_its_files() {
    funnel
    echo 'if [ $1 = costly ]; then cat all/$2; exit; fi
          mkdir -p all "'"$PWD"'/all" && : >all/notes && echo 1 >"'"$PWD"'/all/$2"' >hook
    exits 0 run --private-dir --max-attempts 1
    exits 0 run --private-dir --max-attempts 1 --overwrite
}

case_a_case_that_has_failed_hides_nothing() {
    funnel
    echo '[ $1 = costly ] || { echo 1 >pose-$2 && [ ! -e bad-$2 ] && cp pose-$2 '"$PWD"'; }' >hook
    touch bad-3
    exits 1 run --private-dir --max-attempts 1
    rm bad-3
    exits 0 run --private-dir
    has_parts '3\t10 1\n4\t17 1\n'
    [ -z "$(find out/.trireme/store -name 'created.hidden.*')" ] || wrong 'a failed case has hidden its file'
}

case_both_steps_may_make_their_own_files_of_one_name() {
    funnel
    echo 1 >template
    echo 'cp template $2.inp && cat $2.inp && { [ $1 = costly ] || sed -i s/1/2/ template; } &&
          echo 5 >pose-$2 && { [ $1 = costly ] || cp pose-$2 '"$PWD"'; }' >hook
    exits 0 run --private-dir
    has_parts '3\t14 1\n4\t21 1\n'
}

case_a_private_second_step_does_not_get_what_a_conflict_has_left() {
    funnel
    echo 'cat restart >old; echo 1 >restart; [ $1 = cheap ] || [ ! -s old ]' >hook
    exits 2 run
    says 'give --private-dir'
    exits 0 run --private-dir --max-attempts 1
}

# The records 3, 3.0 and 3.00 stand for three versions of one ligand.
case_a_first_step_runs_again_if_its_file_for_the_second_is_replaced_or_gone() {
    funnel
    echo '[ $1 = costly ] || echo ${#2} | tee pose-${2%.*} pose-${2%.*}.0 >pose-${2%.*}.00' >hook
    for record in 3 3.0 3.00 3; do
        printf '%s\n4\n' $record >in
        exits 0 run
    done
    has_parts '3\t10 1\n4\t17 1\n'
    has_called 'cheap 3\n'
    exits 0 run
    says 'done already'
    rm pose-4
    echo 9 >>in
    exits 0 run
    has_called 'cheap 4\ncheap 9\n'
    has_parts '3\t10 1\n4\t17 1\n'
}

case_an_edit_that_has_failed_leaves_no_file_for_the_second_step() {
    funnel
    echo '[ $1 = costly ] || { echo ${#2} >pose-${2%.*}; echo $2 >>all; [ $2 != 3.0 ]; }' >hook
    echo 3 >in
    exits 0 run
    echo 3.0 >in
    exits 1 run
    printf '3\n4\n' >in
    exits 3 run
    says "'pose-3' has changed"
    exits 0 run --redo job:screen
    touch pose-3
    echo 5 >>in
    exits 0 run
    has_called 'cheap 5\n'
    echo 7 >pose-4
    echo 6 >>in
    exits 0 run
    has_called 'cheap 4\ncheap 6\n'
    has_parts '3\t10 1\n4\t17 1\n'
}

case_redo_finds_a_case_that_comes_back_into_the_second_step() {
    funnel
    for best in 3 2; do
        echo $best >./cut
        exits 0 run
    done
    echo 3 >./cut
    exits 0 run --redo 5
    has_called 'cheap 5\ncostly 5\n'
}

case_pairs_get_private_directories() {
    funnel -DMORE=.private_dir=true
    echo '[ $1 = cheap ] || echo $2 >log' >hook
    exits 0 run --private-dir --max-attempts 1
    prints '3\n4\n' sh -c 'cat out/_files/3-*/log out/_files/4-*/log'
}

case_a_private_second_step_finds_the_files_of_the_first() {
    funnel -DMORE=.private_dir=true
    echo 'if [ $1 = cheap ]; then mkdir -p d; echo 1 | tee pose-$2 >d/$2; else cat d/$2; fi' >hook
    exits 0 run
    echo 3 >./cut
    exits 0 run
    has_parts '3\t10 1\n4\t17 1\n5\t26 1\n'
}

case_a_new_leader_and_a_helper_go_on_in_the_second_step() {
    funnel
    echo 6 >./cut
    echo '[ $1 = cheap ] || until [ -e go ]; do sleep 0.05; done' >hook
    options='--executors 1 --unwatched=calls --unwatched=hook --unwatched=go -o out'
    # shellcheck disable=SC2086
    trireme run -n 3 ./k.so in $options 2>owner &
    owner=$!
    until_true sh -c '[ "$(grep -sc costly calls)" = 3 ]'
    # shellcheck disable=SC2086
    trireme run -n 1 ./k.so in $options 2>helper &
    until_true sh -c '[ "$(grep -c costly calls)" = 4 ]'
    kill -9 "$(jq .leader_pid out/.trireme/status.json)"
    until_true grep -q 'takes over' owner
    touch go
    wait $owner
    wait $!
    has_parts '3\t9 1\n4\t16 1\n5\t25 1\n6\t36 1\n7\t49 1\n8\t64 1\n'
    # Until the new leader has claimed them again, the helper may take the three cases that were running.
    [ "$(grep -c cheap calls)" = 6 ] && [ "$(grep -c costly calls)" -le 9 ] || wrong "$(cat calls owner helper)"
}

run_cases
