#!/bin/sh
# A farm that an earlier release read by other rules (make-stored-farms) goes on only where today's agree.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"
# shellcheck source=tests/releases/readings.sh
. "$srcdir/tests/releases/readings.sh"
releases='9ba0ea7 0.6.0'

unpack() {
    rm -rf ./*
    tar -xpJ --no-same-owner -f "$srcdir/tests/releases/$1-readings.tar.xz"
}

results() { find "$1" -name .each -prune -o -type f -exec cksum {} + | sort; }

# refused FARM COMMAND…
refused() {
    before=$(results "$1") output=$1
    shift
    exits 3 "$@"
    says 'use --overwrite'
    [ "$before" = "$(results "$output")" ]
}

case_other_commands_are_refused() {
    for release in $releases; do
        unpack "$release"
        for farm in words header colsep delimiter; do
            refused $farm reading $farm -o $farm
            says 'rules of an earlier release.*other commands'
            exits 0 trireme each --finished -o $farm
            cmp "$work/stdout" $farm/part-00000
        done
        exits 0 reading words -o words --overwrite
        holds words/part-00000 '--ids=a --ids=b\n--ids=c --ids=d\n'
    done
}

case_the_same_commands_stay_finished() {
    for release in $releases; do
        unpack "$release"
        for _ in 1 2; do
            exits 0 reading count -o count
            says 'done already: '
        done
        rm -r count/.each
        exits 0 reading count -o count
        says 'done already: '
    done
}

case_purged_results_do_not_cost_a_whole_output() {
    unpack 9ba0ea7
    rm ./*/.each/*.out words/.each/*.log
    exits 0 reading count -o count
    says 'done already: '
    refused words reading words -o words
    rm -r words/.each
    refused words reading words -o words
}

case_a_longer_list_goes_on() {
    for release in $releases; do
        unpack "$release"
        refused count trireme each -o count 'grep -cE {}{3,} genome' ::: A
        exits 0 trireme each -o count 'grep -cE {}{3,} genome' ::: A C AA
        says '2 of 3 commands are done already'
        exits 0 trireme each -o count 'grep -cE {}{3,} genome' ::: A
        holds count/part-00000 '2\n'
    done
}

case_an_unfinished_farm_mixes_no_readings() {
    for release in $releases; do
        unpack "$release"
        touch mended
        set -- -o unfinished -N 2 'echo x{}; test {#} = 1 -o -e mended' ::: a b c d
        refused unfinished trireme each "$@"
        exits 0 trireme each --overwrite "$@"
        holds unfinished/part-00000 'xa xb\nxc xd\n'
    done
}

case_an_unfinished_farm_mixes_no_shells() {
    [ "$(basename "$(readlink -f /bin/sh)")" != bash ] || skip_case '/bin/sh is bash'
    unpack 0.6.0
    touch mended
    refused unfinished-braces trireme each -o unfinished-braces 'echo {}_{1,2}; test {} = a -o -e mended' ::: a b
    says 'go on with --shell /bin/sh'
    exits 0 trireme each -o unfinished-braces 'echo {}_{1,2}; test {} = a -o -e mended' ::: a
    refused unfinished-braces trireme each -o unfinished-braces 'echo {}_{1,2}; test {} = a -o -e mended' ::: a b
    exits 0 trireme each --shell /bin/sh -o unfinished-braces 'echo {}_{1,2}; test {} = a -o -e mended' ::: a b
    says '1 of 2 commands are done already'
    holds unfinished-braces/part-00000 'a_{1,2}\nb_{1,2}\n'
}

case_an_edited_part_is_kept() {
    unpack 9ba0ea7
    echo mine >count/part-00000
    exits 0 reading count -o count
    holds count/part-00000 '2\n1\n'
    holds count/_edited-* 'mine\n'
}

case_a_repeat_count_is_no_list() {
    prints '2\n1\n' reading count
    prints 'a_1 a_2\n' reading braces
}

run_cases
