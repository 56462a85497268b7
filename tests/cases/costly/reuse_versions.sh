#!/bin/sh
# --reuse gives nothing stale: another version is refused until --adopt.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"
# shellcheck source=tests/cases/costly/reuse_lib.sh
. "$srcdir/tests/cases/costly/reuse_lib.sh"

# refused_until_adopted MESSAGE OPTION…
refused_until_adopted() {
    difference=$1
    shift
    parts out >before
    exits 3 job "$@"
    says "$difference.*--adopt"
    exits 0 job --adopt "$@"
    says "$difference"
    says 'adopted the results of 6 of 6'
    calls_are 0
    parts out | cmp - before
    exits 0 job "$@"
    calls_are 1
    says 'map_tasks_adopted +5'
}

case_a_changed_kernel_file_or_parameter_is_named() {
    build
    seq 6 >in
    mkdir m && echo 1 >m/weights
    echo 'read -r _ <m/weights' >hook
    exits 0 job
    build -O1
    refused_until_adopted 'the kernel has changed'
    touch m/weights
    exits 0 job
    says 'done already'
    echo 2 >m/weights
    refused_until_adopted "'m/weights' has changed"
    refused_until_adopted '-p steps' -p steps=2 --allow changed-result
    seq 5 >in
    exits 3 job -p steps=2
    says 'its result differs'
}

library() { echo "int value = $1;" | ${CC:-cc} -shared -fPIC -x c - -o "${2:-.}/libvalue.so"; }

case_a_preloaded_library_makes_no_new_version() {
    [ "$sanitized" = 0 ] || skip_case 'a sanitizer must be loaded first'
    library 1
    build -DVALUE=value -L. -lvalue "-Wl,-rpath,$PWD"
    echo 'int nothing;' | ${CC:-cc} -shared -fPIC -x c - -o allocator.so -Wl,--no-as-needed -L. -lvalue "-Wl,-rpath,$PWD"
    seq 3 >in
    (LD_PRELOAD=$PWD/allocator.so && export LD_PRELOAD && exits 0 job)
    seq 4 >in
    exits 0 job
    calls_are 1
    library 2
    (LD_PRELOAD=$PWD/allocator.so && export LD_PRELOAD && exits 3 job)
    says "libvalue.so' has changed"
}

case_a_changed_library_is_named_and_its_results_are_not_stored() {
    library 1
    build -DVALUE=value -L. -lvalue "-Wl,-rpath,$PWD"
    seq 6 >in
    exits 0 job
    library 2
    refused_until_adopted "libvalue.so' has changed" --allow changed-result
    rm -r kept out
    mkdir new && library 3 new
    echo '[ $1 != 3 ] || [ ! -e new/libvalue.so ] || { mv new/libvalue.so . && kill -9 $(ps -o ppid= -p $(ps -o ppid= -p $PPID)); }' >hook
    exits 0 job --executors 1 --allow changed-library --unwatched=new
    grep -q changed-library out/_SUCCESS || wrong 'the mixture is not recorded'
    library 2
    rm -r out
    exits 0 job
    says 'reusing 2 of 6'
    is_fresh
}

case_a_changed_side_input_is_named() {
    compile_kernel k <<'END'
static int map(trm_task *task, const trm_record *line)
{
    trm_emitf(task, line->data, line->len, "%s", trm_next(trm_side(task, "site"))->data);
    return 0;
}
TRM_JOB(k, .in = {{.map = map, .task_records = 1}}, .side = {"site"});
END
    seq 3 >in
    echo a >pocket
    exits 0 job site=pocket
    echo b >pocket
    exits 3 job site=pocket
    says "the side input 'site' has changed"
    echo a >pocket
    exits 0 job site=pocket
    prints '1\ta\n2\ta\n3\ta\n' parts out
    mv pocket renamed
    exits 3 job site=renamed
}

case_a_file_that_changes_during_the_job_costs_its_earlier_readers() {
    build
    seq 6 >in
    echo 1 >m
    echo 'read -r _ <m; [ $1 != 2 ] || until [ -e open ]; do sleep 0.05; done' >hook
    (until_true has_stored 1 && echo 2 >>m && touch open) &
    exits 3 job --executors 1 --unwatched=open
    wait
    says "'m' has changed while the job ran"
    exits 0 job --unwatched=open
    says 'reusing [45] of 6'
    is_fresh
}

case_a_file_that_the_job_writes_is_no_part_of_the_version() {
    build
    seq 6 >in
    exits 0 job -p model=calls --strict
    seq 7 >in
    exits 0 trireme run ./k.so in -p model=calls --reuse kept -o out --strict
    says 'reusing 6 of 7'
}

case_a_file_that_the_job_adds_to_a_directory_leaves_the_others_in_the_version() {
    build
    seq 6 >in
    mkdir m
    echo 1 >m/weights
    echo 'ls m >/dev/null; read -r _ <m/weights; echo $1 >>m/index' >hook
    exits 0 job -p model=m --strict
    seq 7 >in
    exits 0 job -p model=m --strict
    says 'reusing 6 of 7'
    echo 2 >m/weights
    exits 3 job -p model=m
    says "because 'm/weights' has changed:"
}

case_adopting_another_version_does_not_excuse_other_places() {
    build -DREADS_PLACE
    seq 6 >in
    exits 0 job
    build -DREADS_PLACE -O1
    seq 2 6 >some
    exits 0 trireme run ./k.so some --reuse kept --adopt
    exits 3 trireme run ./k.so some --reuse kept -o out
    says 'may have read their index'
    exits 0 job
    says 'reusing 5 of 6'
}

case_the_check_accepts_pairs_in_another_order() {
    compile_kernel k <<'END'
static int map(trm_task *task, const trm_record *line)
{
    for (int i = 0; i < 3; i++)
        trm_emit_u64(task, &"abcabc"[i + !getenv("TURN")], 1, 1);
    return 0;
}
TRM_JOB(k, .in = {{.map = map, .task_records = 1, .value = "u", .fold = trm_sum}}, .by_content = true);
END
    seq 3 >in
    exits 0 job
    export TURN=1
    exits 0 job --adopt
    exits 0 job --strict
    says 'again, as a check'
}

case_adopting_takes_only_the_given_records() {
    build
    seq 6 >in
    exits 0 job
    build -O1
    seq 4 >some
    exits 0 trireme run ./k.so some --reuse kept --adopt
    exits 0 job
    says 'reusing 4 of 6'
    is_fresh
}

case_other_rows_are_not_adopted() {
    seq 2 >in
    for row in u i; do
        compile_kernel k <<END
static int map(trm_task *task, const trm_record *line) { trm_emit(task, "", 0, &(int64_t){-1}, 8); return 0; }
TRM_JOB(k, .in = {{.map = map, .task_records = 1, .value = "$row"}});
END
        [ $row = i ] || exits 0 job
    done
    exits 3 job --adopt
    says 'other rows or totals'
    exits 3 job
}

# MPI_Init forks to start a program.
case_a_fork_that_starts_a_program_is_seen_to_leave_the_place_alone() {
    for row in '0 execlp("true","true",NULL)' '3 (volatile_index=task->index,execlp("true","true",NULL))' '3 execl("absent","absent",NULL)'; do
        compile_kernel k <<END
#include <sys/wait.h>
#include <unistd.h>
static volatile uint64_t volatile_index;
static int map(trm_task *task, const trm_record *line)
{
    if (!fork())
        _exit(${row#* });
    return wait(NULL) < 0;
}
TRM_JOB(k, .in = {{.map = map, .task_records = 1}});
END
        rm -rf kept out
        seq 2 >in
        exits 0 job
        seq 3 >in
        exits "${row%% *}" job
    done
}

case_records_that_have_moved_need_the_users_word() {
    build -DREADS_PLACE
    seq 6 >in
    exits 0 job
    sed -i 's/^2$/7/' in
    exits 0 job
    says 'reusing 5 of 6'
    echo 8 >>in
    exits 3 job
    says 'may have read their index.*--adopt'
    exits 0 job --adopt
    exits 0 job
    says 'reusing 6 of 7'
    is_fresh
}

case_the_check_finds_a_wrong_adoption() {
    build
    seq 6 >in
    exits 0 job
    export NOISE=1
    exits 3 job
    says '\$NOISE has changed'
    exits 0 job --adopt
    exits 3 job
    says 'its result differs'
}

run_cases
