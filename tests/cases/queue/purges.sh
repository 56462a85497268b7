#!/bin/sh
# A queue of which a site has removed old files.
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"

fill_to() { while [ "$(trireme submit true)" -lt "$1" ]; do :; done; }

case_old_packs_cost_only_history() {
    fill_to 256
    id=$(trireme submit echo pending)
    rm q/log/1 q/log/129
    exits 0 trireme queue
    submit --after 1 echo later
    serve
    prints 'pending\n' trireme wait --print "$id"
    exits 3 trireme wait --print
    holds "$work/stdout" 'pending\nlater\n'
    says 'output lacks their submissions'
    exits 0 trireme wait 1 2
    trireme queue --all | grep -q 'echo pending'
    exits 0 trireme status --json q
    exits 0 trireme explain q
    exits 0 trireme cancel "$(trireme submit true)"
    fill_to 385
    [ ! -e q/log/258 ] # packing goes on
    rm q/snapshot
    exits 3 submit true
}

# The sizes put these commands into the list in another order than their values.
case_explain_names_commands_without_their_list() {
    submit --colsep , --cores '{1}' '{2} a' ::: 2,true 1,true 2,false 2,gate 1,true 1,true
    for attempt in 1 2; do
        start trireme serve -j 6
        eventually has_lines a.began $attempt
        eventually sh -c 'trireme status -c 1.3 | grep -q failed'
        kill "$job"
        ends 4 "$job"
    done
    rm q/lists/*
    exits 0 trireme explain
    tells "failed: 1.3 '[?]'"
    tells "Command 1.4, '[?]', was interrupted"
}

case_work_behind_a_gap_is_refused() {
    fill_to 20
    rm q/log/3
    exits 3 submit true
    says "log/3' is damaged or missing"
}

case_overwrite_gives_up_a_damaged_farm() {
    exits 0 trireme each -o out echo ::: a
    rm out/.each/log/1
    exits 3 trireme each -o out echo ::: b
    exits 0 trireme each -o out --overwrite echo ::: b
    holds out/part-00000 'b\n'
}

run_cases
