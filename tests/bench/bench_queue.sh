# shellcheck shell=sh disable=SC2154,SC2016,SC2030,SC2031
# The section `queue` of bench.sh, which sources this.

samples=20
short_commands=5000
step='sleep 0.2; : >'

# The clock starts before `trireme submit` does. The pauses differ, so that the polls fall anywhere.
queue_latency() {
    : >"$dir/times/latency"
    "$trireme" serve -q --queue "$dir/idle-queue" --idle 2s &
    server=$!
    "$trireme" submit --queue "$dir/idle-queue" --wait true
    for pause in $(seq 101 141); do
        sleep "0.$pause"
        begin=$(now)
        end=$("$trireme" submit --queue "$dir/idle-queue" --wait date +%s.%N)
        calc "$end - $begin" '%.4f\n' >>"$dir/times/latency"
    done
    wait $server || die "serve failed"
}

clean_make() {
    clean "$dir/steps"
    mkdir "$dir/steps"
}
clean_steps() { clean_make; }
clean_served() { clean_make; }

run_make() {
    printf '.SECONDARY:\n%%.1:\n\t%s\n%%.2: %%.1\n\t%s\n%%.3: %%.2\n\t%s\nall: %s\n' "$step \$@" "$step \$@" "$step \$@" \
        "$(seq -s ' ' -f %g.3 $samples)" | MAKEFLAGS='' make -s -C "$dir/steps" -f - -j"$(nproc)"
}

submit_steps() {
    for sample in $(seq $samples); do
        id=$("$trireme" submit "$step $sample.1")
        id=$("$trireme" submit --after "$id" "[ -e $sample.1 ] || exit; $step $sample.2")
        "$trireme" submit --after "$id" "[ -e $sample.2 ] || exit; $step $sample.3"
    done
}

run_steps() (
    cd "$dir/steps" || exit
    export TRIREME_QUEUE=q
    submit_steps
    "$trireme" serve -q -j"$(nproc)" --idle 0 && "$trireme" wait
)

run_served() (
    cd "$dir/steps" || exit
    export TRIREME_QUEUE=q
    "$trireme" serve -q -j"$(nproc)" &
    submit_steps
    "$trireme" wait || exit
    kill $!
    wait
)

# Each line is the time at which it was printed.
live_delay() (
    export TRIREME_QUEUE="$dir/live-queue"
    id=$("$trireme" submit 'for _ in $(seq 30); do date +%s.%N; sleep 0.33; done')
    "$trireme" serve -q --idle 0 &
    "$trireme" logs -c "$id" --follow | while read -r begin; do calc "$(now) - $begin" '%.2f\n'; done >"$dir/times/live"
    wait $!
)

clean_short_xargs() { clean_make; }
clean_short_each() { clean_make; }
clean_short_served() { clean_make; }
run_short_xargs() { seq $short_commands | xargs -P "$(nproc)" -I {} expr {} + 1 >"$dir/steps/out"; }
run_short_each() { seq $short_commands | "$trireme" each -q -j"$(nproc)" -o "$dir/steps/out" expr {} + 1; }
run_short_served() (
    export TRIREME_QUEUE="$dir/steps/q"
    seq $short_commands | "$trireme" submit expr {} + 1
    "$trireme" serve -q -j"$(nproc)" --idle 0 && "$trireme" wait --print >"$dir/steps/out"
)

beside_xargs() {
    in_turn short_xargs short_each short_served
    printf '## Short commands\n\n| workload | Trireme s | fastest peer | s | ratio |\n| --- | --- | --- | --- | --- |\n'
    for way in 'each in a farm' 'served in a queue'; do
        name=short_${way%% *}
        echo "| $short_commands short commands ${way#* } | $(median "$name") | xargs | $(median short_xargs) | **$(ratio short_xargs "$name")** |"
    done
    echo
    "$source/tests/bench/watched_farm.py" "$trireme" "$dir/watched-farm" "$runs" || die "the watched farm failed"
    echo
}

# Each submission has its own variables and key, which is the most files that one can have.
queue_old_age() (
    export TRIREME_QUEUE="$dir/old-queue"
    for number in $(seq "$1"); do
        NUMBER=$number "$trireme" submit --once "$number" echo "$number" >/dev/null || exit
    done
    "$trireme" serve -q --idle 0 && "$trireme" wait || exit
    before=$(find "$TRIREME_QUEUE" | wc -l)
    begin=$(now)
    "$trireme" clean >/dev/null || exit
    took=$(calc "$(now) - $begin" '%.1f')
    echo "- After $1 submissions, a queue has $before files and folders. \`trireme clean\` takes $took s," \
        "and leaves $(find "$TRIREME_QUEUE" | wc -l) of them, which take $(du -sk "$TRIREME_QUEUE" | cut -f1) KiB."
)

section_queue() {
    live_delay || die "serve failed"
    queue_latency
    in_turn make steps served
    beside_xargs
    echo "## A queue"
    echo
    echo "- On idle cores, a submitted command starts after $(median latency) s ($(spread latency))."
    echo "- Three dependent steps of 0.2 s for each of $samples samples, submitted and then served: $(median steps) s," \
        "$(ratio make steps) of the time of \`make -j\`. With \`serve\` started first: $(median served) s, $(ratio make served)."
    echo "- A running command's output appears on its host after $(median live) s, and at most $(sort -n "$dir/times/live" | tail -n 1) s."
    queue_old_age 10000 || die "the old queue failed"
    printf '\n## Queues, simulated\n\n'
    TMPDIR=/dev/shm "$builddir/tests/bench/bench_dealer" || die "bench_dealer failed"
    echo
}
