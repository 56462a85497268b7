#!/bin/sh
# The doubts that stop `trireme each`, and --allow.
# shellcheck source=tests/cases/farm/farm.sh
. "${srcdir:-.}/tests/cases/farm/farm.sh"

carries() {
    prints "$1" jq -j '.warnings[].name' out/_SUCCESS
    trireme status --json out | prints "$1" jq -j '.warnings[].name'
    trireme explain out | grep -q "$1"
}

refuses() {
    warning=$1
    shift
    exits 3 farm -q "$@"
    [ ! -e out ]
    exits 0 farm --dry-run --allow "$warning" "$@"
    never_says .
}

case_a_doubtful_command_line_runs_nothing() {
    refuses lost-quotes sh -c './s.sh {}' ::: 1
    refuses split-quotes --colsep , echo ::: '"a,b",c'
    refuses placeholder 'echo "a{1}" {}' ::: a
    refuses uneven-lists echo ::: a b :::+ 1
}

case_words_that_need_no_quotes_run() {
    echo a >in
    exits 0 trireme each cat {} '|' wc -l '>' '{}.$USER' ::: in
    prints 'a\n' trireme each grep '^[a-z]*$' ::: in
}

case_strict_and_retired_names_are_accepted() {
    prints 'a\nb\n' trireme each --strict --allow shell-choice,value-split -d , echo ::: a,b
    trireme sbatch each --strict -o out echo ::: a b | grep -q -e --strict
}

case_a_result_carries_an_allowed_doubt() {
    for _ in runs is_done; do
        exits 0 farm --allow lost-quotes sh -c 'echo {}' ::: 1
        carries lost-quotes
    done
}

case_a_commands_doubt_stays_until_it_is_redone() {
    set -- "$noted; [ {} != 1 -o -e mended ] || { sleep 600 >/dev/null 2>&1 & }; :"
    exits 3 farm "$1" ::: 1
    [ ! -e out/_SUCCESS ]
    exits 3 farm "$1" ::: 1 2
    exits 0 farm --allow background-killed "$1" ::: 1 2
    never_says killed
    holds ran '1\n2\n'
    carries background-killed
    exits 3 farm "$1" ::: 1 2
    touch mended
    exits 0 farm --redo 1 "$1" ::: 1 2
    carries ''
}

case_a_commands_doubt_survives_its_leader() {
    start trireme each -o out -j1 --allow background-killed ::: 'sleep 600 >/dev/null 2>&1 & echo a' 'gate b'
    eventually has_lines b.began 1
    kill -KILL "$(rank_of b)"
    touch b
    ends 0 "$job"
    carries background-killed
}

case_a_doubt_of_saved_results_goes_with_its_cause() {
    echo : >script
    exits 0 farm sh script ::: 1 2
    echo : >>script
    exits 0 farm --allow changed-file sh script ::: 1 2 3
    carries changed-file
    exits 0 farm --redo-changed sh script ::: 1 2 3
    carries ''
}

run_cases
