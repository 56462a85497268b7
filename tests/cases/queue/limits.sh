#!/bin/sh
# The submitter's resource limits.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"

# with_stack SOFT_KIB ARGUMENT…
with_stack() {
    bytes=$(($1 * 1024))
    shift
    prlimit --stack=$bytes: trireme "$@" >id
}

case_the_limits_around_serve_bind_its_commands_by_default() {
    with_stack 20000 submit 'ulimit -s'
    with_stack 4000 submit 'ulimit -s'
    exits 0 prlimit --stack=8192000:10240000 trireme serve -j 1 --idle 0
    prints '8000\n8000\n' trireme wait --print
    never_says limit
}

case_a_crash_with_less_stack_than_the_submitter_had_names_the_option() {
    with_stack 20000 submit 'kill -SEGV $$'
    with_stack 20000 submit 'exit 139'
    with_stack 20000 submit false
    with_stack 9000 submit 'kill -SEGV $$'
    with_stack 9000 serve -q --idle 0
    for id in 1 2; do
        exits 1 trireme wait --print $id
        says 'smaller stack.*--limits higher'
    done
    exits 1 trireme wait --print 3 4
    never_says 'smaller stack'
}

case_a_command_gets_the_limit_that_was_chosen() {
    with_stack 20000 submit --limits higher 'ulimit -s'
    with_stack 4000 submit --limits higher 'ulimit -s'
    with_stack 4000 submit --limits submit 'ulimit -s'
    with_stack 20000 submit --limits serve 'ulimit -s'
    with_stack 9000 serve -q -j 1 --idle 0
    prints '20000\n9000\n4000\n9000\n' trireme wait --print
    never_says 'allows only'
    exits 2 trireme submit --limits mine true
    says 'write submit, serve or higher'
}

case_a_low_limit_binds_the_command_but_not_its_saved_output() {
    prlimit --fsize=200000: trireme submit --limits submit 'seq 100000; seq 100000 >file' >id
    submit --memory 100M 'ulimit -d >data'
    serve -j 1
    exits 1 trireme wait --print 1
    seq 100000 | cmp - "$work/stdout"
    prints '200000\n' stat -c %s file
    [ "$sanitized" != 0 ] || exits 1 grep unlimited data
}

case_a_repeat_keeps_the_limits_of_its_original() {
    with_stack 20000 submit --limits higher 'ulimit -s >>seen; false'
    serve
    with_stack 30000 submit --again 1
    serve
    with_stack 30000 submit --again "$(cat id)" --limits submit
    serve
    holds seen '20000\n20000\n30000\n'
}

case_a_repair_keeps_the_limits_of_its_original() {
    with_stack 20000 submit --limits higher 'ulimit -s >>seen; false'
    serve
    with_stack 30000 repair 1
    serve
    holds seen '20000\n20000\n'
}

case_a_limit_that_cannot_be_given_has_a_note() {
    with_stack 20000 submit --limits higher 'ulimit -s'
    exits 0 prlimit --stack=8192000:10240000 trireme serve --idle 0
    prints '10000\n' trireme wait --print 1
    says 'note: .*ulimit -s 20000, but the allocation allows only 10000'
}

run_cases
