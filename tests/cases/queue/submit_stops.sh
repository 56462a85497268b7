#!/bin/sh
# The doubts that stop a submission or its commands, and --allow.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"

lists() { trireme status --json q | prints "$1" jq -r '.warnings[] | "\(.id) \(.name) \(.allowed)"'; }

case_a_doubt_is_refused_before_submitting() {
    exits 3 submit sh -c 'echo {}' ::: 1
    says 'quote the whole command'
    [ ! -e q ]
    exits 0 submit --strict --allow lost-quotes sh -c 'echo {}' ::: 1
    never_says .
    lists '1 lost-quotes true\n'
}

case_a_rewritten_script_does_not_run_until_it_is_repaired() {
    for word in 1 22; do
        echo "echo $word" >job
        submit sh job
    done
    touch -d 2001-01-01 job
    serve
    exits 3 trireme wait --print
    holds "$work/stdout" '22\n'
    says "'job' changed.*trireme repair"
    lists '1 changed-file false\n'
    trireme explain q | grep -q 'changed-file'
    exits 0 trireme repair
    serve
    exits 0 trireme wait
}

case_a_rewritten_argument_fails_a_command_that_does_not_write_it() {
    echo 'echo >>"$1"' >job
    for word in 1 22; do
        echo $word | tee log >settings
        submit sh job log
        submit cat settings
    done
    serve -j1
    prints 'success\nfailed\nsuccess\nsuccess\n' trireme queue --word 1 2 3 4
}

case_an_earlier_step_may_write_the_input_and_build_the_program() {
    echo old >data
    cp /bin/true program
    echo : >job
    submit 'echo new >data; cp /bin/cat program'
    submit --after 1 './program <data'
    submit --after 1 sh job
    echo 'touch ran' >job
    serve
    prints 'new\n' trireme wait --print 2
    [ ! -e ran ]
}

case_a_late_doubt_fails_its_command() {
    echo : >job.sh
    submit sh job.sh
    submit 'sleep 600 >/dev/null 2>&1 & echo a'
    submit --after 2 touch ran
    echo 'touch ran' >job.sh
    serve
    [ ! -e ran ]
    prints 'failed\nfailed\n' trireme queue --word 1 2
    exits 3 trireme wait 1 2
    says 'allow background-killed'
    exits 3 trireme wait
    set -- "$(trireme submit --again 1)" "$(trireme submit --again 2 --allow background-killed)"
    serve
    prints 'a\n' trireme wait --print "$@"
    never_says killed
    [ -e ran ]
}

case_the_variables_of_a_site_arrive_unless_the_submitter_has_them() {
    OWN=1 submit 'echo "$SITE_DISK $OWN"'
    JOB_ID=own submit --env submit 'echo "$NCPUS $JOB_ID ${SITE_DISK:-none}"'
    env SITE_DISK=/local NCPUS=2 JOB_ID=7 OWN=2 trireme serve --idle 0 2>"$work/err"
    prints '/local 1\n2 own none\n' trireme wait --print
}

run_cases
