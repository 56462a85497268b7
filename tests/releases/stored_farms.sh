#!/bin/sh
# The import of farms that earlier releases have left (make-stored-farms).
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"
# shellcheck source=tests/releases/list.sh
. "$srcdir/tests/releases/list.sh"
# shellcheck source=tests/releases/place.sh
. "$srcdir/tests/releases/place.sh"
releases=$(releases_since 8e393cf)

unpack() {
    rm -rf ./*
    tar -xpJ --no-same-owner -f "$srcdir/tests/releases/$1-farms.tar.xz"
}

# farm OUTPUT WORD ARGUMENT…
farm() {
    output=$1 word=$2
    shift 2
    trireme each "sh step $word {}" -j1 -o "$output" "$@"
}

# while_locked FILE COMMAND…
while_locked() {
    python3 -c 'import fcntl, subprocess, sys
lock = open(sys.argv[1], "w")
fcntl.lockf(lock, fcntl.LOCK_EX)
sys.exit(subprocess.call(sys.argv[2:]))' "$@"
}

case_a_job_array_imports_once_and_retries_the_failure() {
    for release in $releases; do
        unpack "$release"
        started=
        for _ in 1 2 3; do start farm failed a ::: 1 2 3 1; done
        for job in $started; do ends 0 "$job"; done
        holds failed/part-00000 'a-1-old\na-2-new\na-3-old\na-1-new\n'
        holds failed/stderr/part-00000 'said-1\nsaid-2\nsaid-3\nsaid-1\n'
        prints '1\n2\n' sort ran
        prints '' find . -name failed.each -o -path './failed/.each/[0-9]*'
    done
}

case_an_interrupted_overwrite_goes_on() {
    for release in $releases; do
        unpack "$release"
        prints 'b-4-old\nb-5-old\n' trireme each --finished -o replacing
        exits 3 farm replacing c ::: 4 5 6
        says 'different command'
        prints 'b-4-old\nb-5-old\n' trireme each --finished -o replacing
        exits 0 farm replacing b --overwrite ::: 4 5 6
        holds replacing/part-00000 'b-4-old\nb-5-old\nb-6-new\n'
        exits 1 grep -r a-1-old replacing/.each
        prints 'b-4-old\nb-5-old\nb-6-new\n' trireme each --finished -o replacing
    done
}

case_an_interrupted_overwrite_can_be_given_up() {
    for release in $releases; do
        unpack "$release"
        exits 0 farm replacing a ::: 1 2 3
        holds replacing/part-00000 'a-1-old\na-2-new\na-3-old\n'
    done
}

case_overwritten_results_do_not_come_back() {
    unpack 9ba0ea7
    exits 0 farm redoing a ::: 1 6 3
    holds redoing/part-00000 'a-1-later\na-6-new\na-3-new\n'
}

case_all_passes_count_and_no_line_gets_two_tags() {
    unpack 9ba0ea7
    exits 0 farm grown a ::: 5 1 1
    says 'done already: '
    prints 'a-5-later\na-1-old\na-1-later\n' trireme each --finished -o grown
    exits 0 farm grown a --format csv ::: 5 1 1
    grep -q '^Seq,' grown/log/part-00000
    exits 0 farm grown a --tag ::: 1 1 3 4
    holds grown/part-00000 '1\ta-1-old\n1\ta-1-later\n3\ta-3-old\n4\ta-4-old\n'
    holds ran ''
}

case_a_running_release_is_left_alone() {
    command -v python3 >/dev/null || skip_case 'no python3'
    for lock in 8e393cf:failed.each/.trireme-each 9ba0ea7:failed/.each/lock; do
        unpack "${lock%:*}"
        exits 5 while_locked "${lock#*:}" trireme each -o failed 'sh step a {}' ::: 1 2 3
        says 'earlier release'
        prints 'a-1-old\na-2-old\na-3-old\n' while_locked "${lock#*:}" trireme each --finished -o failed
    done
}

# Without its last entry, and with the old files, the queue is as a kill before the note leaves it.
case_an_import_that_was_cut_short_is_repeated() {
    unpack 9ba0ea7
    cp -a failed/.each before
    exits 3 farm failed c ::: 1
    rm failed/.each/log/3
    cp before/* failed/.each
    exits 0 farm failed a ::: 1 1 3
    prints 'a-1-old\na-1-new\na-3-old\n' trireme each --finished -o failed
    [ "$(grep -rl a-1-old failed/.each | wc -l)" = 1 ]
}

case_damage_costs_only_what_is_damaged() {
    unpack 9ba0ea7
    truncate -s 30 failed/.each/passes
    exits 3 farm failed a ::: 1 3
    says 'is damaged'
    rm failed/.each/passes
    truncate -s 3 failed/.each/1.2.0.out
    exits 0 farm failed a ::: 1 3
    holds failed/part-00000 'a-1-old\na-3-new\n'
}

# 0.2.0 refuses version 2, but still removes the directory unless it reads a published pass.
case_a_new_farm_is_fenced() {
    exits 0 trireme each -o out true ::: 1
    [ "$(od -An -tu1 -j4 -N1 out/.each/passes)" -eq 2 ]
    [ "$(od -An -tu1 -j38 -N1 out/.each/passes)" -eq 1 ]
}

run_cases
