#!/bin/sh
# The named warnings of `trireme submit`, --strict and --allow.
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"

lists() { trireme status --json q | prints "$1" jq -r '.warnings[] | "\(.id) \(.name) \(.allowed)"'; }

case_a_doubt_is_refused_before_submitting() {
    exits 3 submit --strict sh -c 'echo {}' ::: 1
    says 'allow lost-quotes'
    [ ! -e q ]
    exits 0 submit --strict --allow lost-quotes sh -c 'echo {}' ::: 1
    never_says warning
    lists '1 lost-quotes true\n'
}

case_a_rewritten_file_is_named() {
    : >log
    for i in 1 22; do
        printf '#!/bin/sh\necho case %s\necho >>"$1"\n' $i >job.sh
        chmod +x job.sh
        echo $i >settings
        submit ./job.sh log
        submit cat settings
    done
    serve -j1
    says 'changed-file'
    exits 0 trireme wait 1
    says "job.sh' changed.*changed-file"
    lists '2 changed-file false\n1 changed-file false\n'
    trireme explain q | grep -q 'changed-file'
}

case_a_late_warning_fails_a_strict_command() {
    echo : >job.sh
    submit --strict sh job.sh
    submit --strict 'sleep 600 >/dev/null 2>&1 & echo a'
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
    never_says warning
    [ -e ran ]
}

# shellcheck disable=SC2016
case_the_variables_of_a_site_arrive_or_are_missed() {
    JOB_ID=own submit --strict 'echo "$NCPUS $JOB_ID ${SITE_DISK:-none}" >usual'
    OWN=1 submit --strict --env both 'echo "$SITE_DISK $OWN" >both'
    submit 'echo "$SITE_DISK" >warned'
    submit --strict 'SITE_DISK=${SITE_DISK}/run; echo "$SITE_DISK" >refused'
    submit --strict 'for OWN in 1; do SITE_DISK=$OWN; echo "$SITE_DISK"; done'
    submit --strict 'export SITE_PATH=$PWD/lib:$SITE_PATH; echo "$SITE_PATH"'
    submit --strict 'SITE_PATH="${SITE_PATH}:lib" true'
    submit --strict '(export SITE_PATH=lib:$SITE_PATH)&&echo \$SITE_DISK; test -z "${SITE_DISK}"'
    submit --strict 'echo SITE_DISK=1 >vars; . ./vars; echo "$SITE_DISK"'
    env SITE_DISK=/local SITE_PATH=/site NCPUS=2 JOB_ID=7 OWN=2 trireme serve --idle 0 || :
    exits 0 trireme wait 1 2 3 5 6 7 8 9
    holds usual '2 own none\n'
    holds both '/local 1\n'
    says 'SITE_DISK.*--env both \[dropped-variable]'
    [ ! -e refused ]
}

run_cases
