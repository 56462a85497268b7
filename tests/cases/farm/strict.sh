#!/bin/sh
# The named warnings of `trireme each`, --strict and --allow.
# shellcheck source=tests/cases/farm/farm.sh
. "${srcdir:-.}/tests/cases/farm/farm.sh"

says_once() { [ "$(grep -c "\[$1\]" "$work/err")" = 1 ] || wrong "does not say once: $1"; }
carries() {
    prints "$1" jq -j '.warnings[].name' out/_SUCCESS
    trireme status --json out | prints "$1" jq -j '.warnings[].name'
    trireme explain out | grep -q "$1"
}

refuses() {
    warning=$1
    shift
    exits 3 farm -q --strict "$@"
    says "allow $warning\$"
    [ ! -e out ]
    exits 0 farm --dry-run --strict --allow "$warning" "$@"
    never_says .
}

case_a_doubtful_command_line_runs_nothing() {
    refuses lost-quotes sh -c './s.sh {}' ::: 1
    refuses value-split -d , echo ::: a,b
    refuses split-quotes --colsep , echo ::: '"a,b",c'
    refuses empty-list echo ::: a :::
    refuses placeholder 'echo "a{1}"' ::: a
    refuses shell-choice 'echo {}_{1,2}' ::: a
    exits 3 trireme sbatch each --strict -o out -N 2 echo ::: a b
    says 'allow option-meaning'
    trireme sbatch each --strict -o out echo ::: a b | grep -q -e --strict
}

case_a_result_carries_a_doubt() {
    for _ in runs is_done; do
        exits 0 farm sh -c 'echo {}' ::: 1
        says_once lost-quotes
        carries lost-quotes
    done
    exits 0 trireme each sh -c 'echo {}' ::: 1
    says_once lost-quotes
}

case_a_commands_warning_stays_until_it_is_redone() {
    set -- "$noted; [ {} != 1 -o -e mended ] || { sleep 600 >/dev/null 2>&1 & }; :"
    exits 3 farm --strict "$1" ::: 1
    [ ! -e out/_SUCCESS ]
    exits 3 farm --strict "$1" ::: 1 2
    exits 0 farm --strict --allow background-killed "$1" ::: 1 2
    never_says warning
    holds ran '1\n2\n'
    carries background-killed
    exits 0 farm "$1" ::: 1 2
    says_once background-killed
    exits 0 trireme each "$1" ::: 1 1
    says_once background-killed
    touch mended
    exits 0 farm --strict --redo 1 "$1" ::: 1 2
    carries ''
}

case_a_commands_warning_survives_its_leader() {
    start trireme each -o out -j1 ::: 'sleep 600 >/dev/null 2>&1 & echo a' 'gate b'
    eventually has_lines b.began 1
    kill -KILL "$(rank_of b)"
    touch b
    ends 0 "$job"
    carries background-killed
}

case_a_stale_warning_goes_with_its_cause() {
    echo : >script
    exits 0 farm sh script ::: 1
    echo : >>script
    exits 3 farm --strict sh script ::: 1
    exits 0 farm sh script ::: 1 2
    says_once changed-file
    carries changed-file
    exits 0 farm --strict --redo-changed sh script ::: 1 2
    carries ''
}

case_an_edit_during_the_run_is_refused_before_the_output() {
    echo : >script
    echo 'echo : >>script' >edit
    exits 3 farm --strict -j1 sh ::: script edit
    says 'allow changed-file'
    [ ! -e out/_SUCCESS ]
}

run_cases
