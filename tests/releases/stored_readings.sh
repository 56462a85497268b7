#!/bin/sh
# A farm keeps the reading of its command line with which it began (make-stored-farms).
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"
# shellcheck source=tests/releases/readings.sh
. "$srcdir/tests/releases/readings.sh"

unpack() { tar -xpJ --no-same-owner -f "$srcdir/tests/releases/9ba0ea7-readings.tar.xz"; }

all_are_done() {
    for farm in $readings; do
        exits 0 reading "$farm" -o "$farm"
        says 'done already: '
    done
}

case_finished_farms_stay_finished() {
    unpack
    all_are_done
    all_are_done # now imported
    exits 3 reading words -o words --strict
    says 'allow unrecorded'
    rm -r ./*/.each
    all_are_done
}

case_purged_results_do_not_cost_a_whole_output() {
    unpack
    rm ./*/.each/*.out words/.each/*.log
    all_are_done
}

case_an_unfinished_farm_goes_on_as_it_began() {
    unpack
    set -- -o unfinished -N 2 'echo x{}; test {#} = 1 -o -e mended' ::: a b c d
    touch mended
    exits 0 trireme each "$@"
    says '1 of 2 commands are done already'
    exits 0 trireme each "$@" e f
    holds unfinished/part-00000 'xa b\nxc d\nxe f\n'
    exits 0 trireme each --strict --overwrite "$@"
    holds unfinished/part-00000 'xa xb\nxc xd\n'
}

case_an_edited_part_stays() {
    unpack
    echo mine >words/part-00000
    exits 0 reading words -o words
    says 'edited-output'
    holds words/part-00000 'mine\n'
}

case_new_farms_can_select_the_old_reading() {
    unpack
    for farm in $readings; do
        exits 0 reading "$farm" --defaults 0.2
        cmp "$work/stdout" "$farm/part-00000"
    done
    exits 0 reading words -o new
    export TRIREME_DEFAULTS=0.2
    exits 0 reading words -o old
    exits 0 reading words -o new
    holds new/part-00000 '--ids=a --ids=b\n--ids=c --ids=d\n'
    unset TRIREME_DEFAULTS
    exits 0 reading words -o old
    cmp old/part-00000 words/part-00000
}

case_a_repeat_count_is_no_list() {
    prints '2\n1\n' reading count
    prints 'a_1 a_2\n' reading braces
}

run_cases
