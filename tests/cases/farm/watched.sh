#!/bin/sh
# What the watcher sees of a farm's commands: changed inputs, lost products, conflicts and private directories.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/farm/farm.sh
. "${srcdir:-.}/tests/cases/farm/farm.sh"

# LeakSanitizer needs ptrace for itself.
export ASAN_OPTIONS="${ASAN_OPTIONS:+$ASAN_OPTIONS:}detect_leaks=0"

# `model NAME` opens files that the command line does not name.
cat >"$work/bin/model" <<'END'
#!/bin/sh
echo "$1" >>ran
cat "$1.in" >"$1.txt"
cat "$1.txt"
END
# `restart VALUE` goes on from a file with a fixed name.
cat >"$work/bin/restart" <<'END'
#!/bin/sh
[ ! -e RESTART ] || cat RESTART
echo "$1" | tee RESTART
END
chmod +x "$work/bin/model" "$work/bin/restart"

make_inputs() { for name in a b c; do echo "old $name" >$name.in; done; }

case_a_file_that_a_program_opens_by_itself_counts() {
    make_inputs
    exits 0 farm model ::: a b c
    rm ran
    echo new >b.in
    touch -d 2001-01-01 a.in
    exits 0 farm model ::: a b c
    says "'b.in' changed.*, so 1 of"
    holds out/part-00000 'old a\nnew\nold c\n'
    holds ran 'b\n'
}

case_an_input_that_is_gone_stops_the_farm_unless_it_is_the_value() {
    make_inputs
    set -- 'cat {} {}.option 2>/dev/null || :' ::: a.in ./b.in "$PWD/c.in"
    echo option >a.in.option
    exits 0 farm "$@"
    rm b.in c.in
    exits 0 farm "$@"
    says 'done already'
    rm a.in.option
    exits 3 farm "$@"
    says "'a.in.option' is gone"
    exits 0 farm --redo-changed "$@"
    holds out/part-00000 'old a\nold b\nold c\n'
}

case_a_value_has_one_folder_whatever_its_command() {
    exits 3 farm --private-dir 'echo {#} >f' ::: a b a
    says "two commands have the value 'a'"
    exits 0 farm --private-dir 'echo old {} >f' ::: a
    exits 0 farm --private-dir --overwrite 'echo new {} >f' ::: a
    prints 'new a\n' cat out/_files/*/f
    rm -r out
    for list in 'a b' 'b a' 'a b'; do
        # shellcheck disable=SC2086
        exits 0 farm --private-dir 'echo {#} >f; echo {}' ::: $list
    done
    prints '1\n2\n' cat out/_files/*/f
}

case_a_command_runs_again_if_what_it_made_is_gone() {
    make_inputs
    set -- 'model {}; cp {}.in {}.log; cp {}.in {}.tmp; rm {}.tmp; cp {}.in "$TMPDIR/{}"; mkdir d; mv d {}.d' ::: a b c
    TMPDIR=$(mktemp -d "$work/tmp.XXXXXX")
    export TMPDIR
    exits 0 farm -j1 "$@"
    rm -r ran a.txt b.d c.log "$TMPDIR/c" a.d
    exits 0 farm -j1 "$@"
    holds ran 'a\nb\n'
    holds a.txt 'old a\n'
}

case_a_changed_directory_argument_counts() {
    mkdir one two
    touch one/a two/a
    exits 0 farm ls ::: one two
    touch two/b
    exits 0 farm ls ::: one two
    says "the list of files in 'two'.* changed.*, so 1 of"
    holds out/part-00000 'a\na\nb\n'
}

case_what_the_farm_and_its_commands_write_changes_no_listing() {
    set -- --results each 'ls . out >/dev/null; echo {} >out/{}.txt; cp out/{}.txt {}.txt; echo {} >>ran' ::: a b c
    exits 0 farm "$@"
    exits 0 farm "$@"
    says 'done already'
}

case_a_file_that_all_read_stops_the_farm_unless_it_is_exempt() {
    echo 1 >table
    echo 'cat table' >script
    exits 0 farm sh script ::: a b
    echo 2 >table
    exits 3 farm sh script ::: a b
    says "'table' changed.*--redo-changed"
    exits 0 farm --unwatched=table sh script ::: a b
    holds out/part-00000 '1\n1\n'
    exits 0 farm --redo-changed sh script ::: a b
    holds out/part-00000 '2\n2\n'
}

case_a_variable_that_a_script_reads_counts() {
    echo 'echo $DOSE' >script
    export DOSE=1
    exits 0 farm sh script ::: a b
    DOSE=2
    exits 3 farm sh script ::: a b
    says '\$DOSE had another value'
    exits 0 farm --unwatched=DOSE sh script ::: a b
    exits 0 farm --redo-changed sh script ::: a b
    holds out/part-00000 '2\n2\n'
}

case_no_variable_that_the_launch_sets_counts() {
    exits 0 trireme each 'env | cut -d = -f 1 | sed "s/^/: \$/" >script; : {}' ::: a
    exits 0 farm sh script ::: a
    exits 0 farm sh script ::: a
    says 'done already'
}

case_an_input_that_changes_while_the_farm_runs_stops_it() {
    make_inputs
    start farm -j1 'model {}; [ {} = a ] || gate go' ::: a b
    eventually has_lines go.began 1
    echo new >a.in
    touch go
    ends 3 "$job"
    says "'a.in' changed while the farm ran"
    [ ! -e out/_SUCCESS ]
    exits 0 farm -j1 --unwatched=go.began 'model {}; [ {} = a ] || gate go' ::: a b
    holds out/part-00000 'new\nold b\n'
    holds ran 'a\nb\na\n'
}

case_a_command_may_update_its_own_file_over_retries() {
    echo 0 | tee a >b
    set -- --retries 3 'echo {} >>ran; n=$(cat {}); echo $((n + 1)) >{}; [ $n = 1 ]' ::: a b
    exits 0 farm "$@"
    exits 0 farm "$@"
    says 'done already'
    prints 'a\na\nb\nb\n' sort ran
}

case_identical_commands_are_done_once_each() {
    exits 0 farm -j1 'echo {} >>{}.txt' ::: a a
    exits 0 farm -j1 'echo {} >>{}.txt' ::: a a
    holds a.txt 'a\na\n'
}

case_a_conflict_stops_the_farm_and_a_private_directory_ends_it() {
    exits 1 farm -j1 restart ::: a b c
    says "each other's way through the file 'RESTART'.*--private-dir"
    [ ! -e out/_SUCCESS ]
    exits 0 farm -j1 --private-dir restart ::: a b c
    holds out/part-00000 'a\nb\nc\n'
    prints 'b\nc\n' cat out/_files/*/RESTART
}

case_a_conflict_with_an_earlier_launch_is_never_published() {
    exits 0 farm restart ::: a
    exits 1 farm restart ::: b
    says "through the file 'RESTART'"
    holds out/part-00000 'a\n'
    exits 0 farm --private-dir restart ::: a b
    holds out/part-00000 'a\nb\n'
}

case_a_private_directory_repeats_what_a_killed_command_has_spoilt() {
    set -- -j1 --unwatched=go.began 'restart {}; [ {} != a ] || gate go'
    start trireme each -o out "$@" ::: a
    eventually has_lines go.began 1
    kill "$job"
    ends 4 "$job"
    exits 0 farm "$@" ::: b
    exits 0 farm --private-dir "$@" ::: b
    holds out/part-00000 'b\n'
}

case_a_conflict_stops_a_farm_without_an_output_unless_it_is_meant() {
    exits 1 trireme each -j1 restart ::: a b
    says "through the file 'RESTART'"
    for option in --unwatched --unwatched=RESTART; do
        rm RESTART
        prints 'a\na\nb\n' trireme each -j1 $option restart ::: a b
    done
}

case_a_private_directory_has_the_inputs_and_keeps_what_is_left() {
    make_inputs
    set -- --private-dir 'mkdir sub; cp {}.in sub/fixed; chmod 750 sub/fixed; cat sub/fixed' ::: a b c
    exits 0 farm "$@"
    [ ! -e sub ]
    prints '750\n' stat -c %a out/_files/a-*/sub/fixed
    echo new >b.in
    rm -r out/_files/c-*
    exits 0 farm "$@"
    says 'so 2 of'
    prints 'old a\nnew\nold c\n' cat out/_files/*/sub/fixed
    holds out/part-00000 'old a\nnew\nold c\n'
    exits 0 trireme run grep -p pattern=new -o found out
    prints 'new\n' cat found/part-*
}

case_a_private_directory_is_refused_where_it_cannot_work() {
    exits 2 trireme each --private-dir true ::: a
    says 'add -o DIR'
    exits 2 farm --private-dir --unwatched true ::: a
    exits 2 farm --private-dir --restartable true ::: a
    command -v strace >/dev/null || return 0
    exits 1 farm --private-dir strace -o /dev/null true ::: a
    says 'needs the watcher'
}

case_a_debugger_costs_no_attempt() {
    strace -o /dev/null true 2>/dev/null || skip_case 'strace cannot run'
    set -- -j1 --max-attempts 1 'mkdir {}.$TRIREME_ATTEMPT && strace -o /dev/null cat {}.in' ::: a b c
    make_inputs
    exits 0 farm "$@"
    says 'cannot be watched'
    holds out/part-00000 'old a\nold b\nold c\n'
    echo new >b.in
    rm -r b.[0-9]
    exits 0 farm "$@"
    holds out/part-00000 'old a\nnew\nold c\n'
}

case_a_setuid_program_keeps_its_right_and_its_retries() {
    cp "$(command -v id)" id
    chown nobody id 2>/dev/null && chmod u+s id && [ "$(./id -un)" = nobody ] || skip_case 'it cannot make one'
    exits 0 farm --retries 2 './id -un; echo {} >>ran; [ $(wc -l <ran) = 2 ]' ::: a
    holds out/part-00000 'nobody\n'
}

case_a_container_is_not_interrupted() {
    unshare -Urm mount -t tmpfs none . 2>/dev/null || skip_case 'there are no user namespaces'
    mkdir inside
    set -- 'echo {} >>ran; unshare -Urm sh -c "mount -t tmpfs none inside; echo {} >inside/f; cat inside/f"' ::: a b c
    exits 0 farm "$@"
    holds out/part-00000 'a\nb\nc\n'
    exits 0 farm "$@"
    prints 'a\nb\nc\n' sort ran
}

case_the_files_of_mpi_are_no_conflict() {
    echo '#include <mpi.h>
int main(void) { MPI_Init(0, 0); MPI_Barrier(MPI_COMM_WORLD); return MPI_Finalize(); }' >barrier.c
    ${MPICC:-mpicc} -o barrier barrier.c || skip_case 'there is no mpicc'
    export OMPI_MCA_rmaps_base_oversubscribe=1 PRTE_MCA_rmaps_default_mapping_policy=:oversubscribe
    set -- -j2 --retries 2 'mpirun -n 2 ./barrier && echo {}' ::: a b c d
    exits 0 farm "$@"
    never_says 'cannot be watched'
    exits 0 farm "$@"
    says 'done already'
}

case_all_allocations_are_watched() {
    make_inputs
    set -- trireme each -o out -j1 'model {}; gate {}' ::: a b
    start "$@"
    first=$job
    eventually has_lines ran 1
    start "$@"
    eventually has_lines ran 2
    touch a b
    ends 0 "$first"
    ends 0 "$job"
    rm a.txt
    echo new >b.in
    exits 0 "$@"
    holds out/part-00000 'old a\nnew\n'
    prints 'a\na\nb\nb\n' sort ran
}

case_long_lists_do_not_count_against_the_memory_of_commands() {
    [ "$sanitized" = 0 ] || skip_case 'a sanitizer has no memory limit'
    long=$(printf '%0200d' 0)
    exits 0 farm --memory 16M "for i in \$(seq 6000); do [ ! -e $long/$long/$long/$long/$long/$long/$long/$long/{}.\$i ]; done" ::: 1 2 3 4 5 6
}

case_a_command_whose_list_is_lost_runs_again() {
    make_inputs
    exits 0 farm model ::: a
    rm -r out/.each/output/*
    echo new >a.in
    exits 0 farm model ::: a
    holds out/part-00000 'new\n'
}

case_the_advice_after_a_mended_script_keeps_other_changes_in_sight() {
    echo 'cat $1; echo $1 >>ran' >script
    echo old | tee a b >/dev/null
    exits 0 trireme each -o out sh script ::: a b
    echo : >>script
    echo new >b
    exits 3 trireme each -o out sh script ::: a b
    says "'script' changed after all 2 .*--unwatched='script' from now on"
    rm ran
    exits 0 trireme each -o out --unwatched=script sh script ::: a b
    holds out/part-00000 'old\nnew\n'
    holds ran 'b\n'
}

case_a_listed_directory_is_not_advised_to_be_unwatched() {
    mkdir data
    exits 0 trireme each -o out 'ls data #' ::: a b
    touch data/new
    exits 3 trireme each -o out 'ls data #' ::: a b
    says 'the list of files in .*--redo-changed runs them again$'
}

run_cases
