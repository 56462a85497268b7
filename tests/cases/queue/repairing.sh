#!/bin/sh
# `trireme repair`, and the repeats of `submit --again`.
# shellcheck source=tests/cases/queue/queue.sh disable=SC2016
. "${srcdir:-.}/tests/cases/queue/queue.sh"

# `step NAME` notes each run, and fails while NAME.bad exists.
printf '#!/bin/sh\necho "$1" >>ran\n[ ! -e "$1.bad" ] || { echo broken; exit 7; }\necho "$1"\n' >"$work/bin/step"
chmod +x "$work/bin/step"

repairs() {
    count=$1
    shift
    exits 0 trireme repair "$@"
    [ "$(wc -l <"$work/stdout")" = "$count" ] || wrong "not $count repeats: $(cat "$work/err")"
}

case_old_ids_stand_for_a_repaired_pipeline() {
    touch b.bad c.bad
    printf 'a,200\nb,300\nc,200\nd,300\n' | submit --colsep , --memory '{2}M' step '{1}'
    submit --after 1 step second
    submit --after 2 --once key step third
    serve
    rm b.bad
    repairs 3
    repairs 0
    prints 'running\n' trireme queue --word 3
    serve
    exits 1 trireme wait --print 1
    holds "$work/stdout" 'a\nb\nbroken\nd\n'
    rm c.bad
    repairs 3 1
    submit --after "$(trireme submit --once key step third 2>/dev/null)" step fourth
    serve
    prints 'a\nb\nc\nd\nsecond\nthird\nfourth\n' trireme wait --print
    prints 'success\nsuccess\n' trireme queue --word 1 3
    exits 0 trireme status q
    trireme explain q >explained
    exits 1 grep 'of the commands failed' explained
    shows 'repeated as'
    repairs 0
    prints_sorted 'a\nb\nb\nc\nc\nc\nd\nfourth\nsecond\nthird\n' cat ran
}

case_a_step_that_has_missed_the_repeat_is_named() {
    touch a.bad
    submit step a
    submit --after-any 1 step summary
    serve
    rm a.bad
    exits 1 trireme repair
    says '2 has not waited for the repeat .*--after-any 1$'
    submit --after-any 1 step summary
    repairs 0
    serve
    holds ran 'a\nsummary\na\nsummary\n'
}

case_an_id_repairs_only_its_dependents() {
    submit step a
    submit step b
    submit --after 1 step c
    submit --after 1,2 step d
    trireme cancel 1 2
    exits 2 trireme repair 1 99
    exits 1 trireme repair
    holds "$work/stdout" ''
    exits 1 trireme repair 1
    says '4 is not repeated, because 2 did not succeed'
    prints 'running\nfailed\nrunning\nfailed\n' trireme queue --word 1 2 3 4
    repairs 2 2
    trireme cancel 1
    prints 'failed\nrunning\nfailed\nfailed\n' trireme queue --word 1 2 3 4
}

case_racing_repairs_finish_a_partial_one() {
    submit true
    for id in $(seq 9); do submit --after "$id" true; done
    trireme cancel 1
    submit --again 1
    submit --again 2
    for _ in 1 2 3 4; do start trireme repair 1 >>ids; done
    for job in $started; do ends 0 "$job"; done
    prints '8 ids\n' wc -l ids
    [ "$(find q/lists -type f | wc -l)" = 20 ]
}

case_a_repeat_keeps_its_settings() {
    mkdir there
    printf '#!/bin/sh\nexit 1\n' >there/script
    chmod +x there/script
    # shellcheck disable=SC3045
    (cd there && ulimit -Sn 200 && MARK=kept submit --queue ../q --cores 2 --limits submit ./script)
    serve -j2
    echo 'echo $MARK $TRIREME_CORES ${PWD##*/} $(ulimit -n)' >there/script
    repairs 1
    serve -j2
    prints 'kept 2 there 200\n' trireme wait --print 1
}

case_again_brings_back_follow_up_work() {
    touch b.bad
    submit 'trireme submit --once refine-{} --after "$TRIREME_ID" "echo {} >>refined"; step {}' ::: a b c
    submit --once mine --after 1 'echo mine >>refined'
    serve
    rm b.bad
    again=$(trireme submit --again 1 2>/dev/null)
    serve
    exits 0 trireme wait "$again"
    prints_sorted 'a\nb\nc\n' cat refined
}

case_again_never_repeats_a_success() {
    touch a.bad b.bad
    submit step ::: a b
    for name in a b; do
        serve
        rm $name.bad
        again=$(trireme submit --again 1)
    done
    serve
    prints "$again\n" trireme submit --again 1
    serve
    exits 0 trireme wait
    exits 1 trireme wait 1
    prints_sorted 'a\na\nb\nb\nb\n' cat ran
}

case_a_lost_list_costs_only_its_own_repair() {
    submit true
    rm q/lists/*
    submit true
    trireme cancel --all
    exits 1 trireme repair 1 2
    says '1 cannot be repeated'
    prints 'failed\nrunning\n' trireme queue --word 1 2
}

# The table remembers the last 100 ends, and after a purge no replay can find the others.
case_steps_that_were_cancelled_at_once_outlast_a_purge() {
    for _ in $(seq 128); do submit true; done
    first=$(trireme submit true)
    trireme cancel "$first"
    second=$(trireme submit --after "$first" true 2>/dev/null)
    third=$(trireme submit --after "$first" true 2>/dev/null)
    trireme cancel --all
    rm -f q/log/1 "q/ended/$third"
    prints 'failed\n' trireme queue --word "$second"
    exits 1 trireme repair "$first"
    says "$third cannot be repeated"
    prints 'running\n' trireme queue --word "$second"
}

run_cases
