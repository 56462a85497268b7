#!/bin/sh
# The rules for shared files (runtime/os/shared_files.h), against the mock of an NFS client's caches and of Lustre's whole
# seconds. tests/machines has the same with real NFS.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# with SETTING: the rest of the case has this variable of tests/support/hostile_cache.h.
with() {
    [ "$sanitized" = 0 ] || skip_case 'a sanitizer must be loaded first'
    export LD_PRELOAD="$hostile_fs ${LD_PRELOAD:-}" TRM_HOSTILE_UNDER="$PWD" TRM_HOSTILE_MS=0 "TRM_HOSTILE_$1"
}

has_words() { [ "$(cat out/part-* | wc -l)" = "$1" ] || wrong "the result has not $1 words"; }
sums_of() { find "$1" -type f | sort | xargs cksum; }

case_an_input_is_read_beyond_its_cached_size() {
    seq 2000 >in
    with "SIZE=$PWD/in=3893"
    exits 0 trireme run --strict wordcount in -o out
    has_words 2000
}

case_a_replaced_directory_of_inputs_is_read() {
    mkdir -p data/new data/old
    seq 100 >data/old/in
    seq 200 >data/new/in
    with "MOVED=$PWD/data/new=$PWD/data/old"
    exits 0 trireme run --max-attempts 1 wordcount data/new/in -o out
    has_words 200
}

case_a_running_job_that_was_moved_away_leaves_the_next_alone() {
    echo x >in
    # shellcheck disable=SC2016
    echo 'touch "began-$1"; until [ -e "go-$1" ]; do sleep 0.05; done; echo "$1"' >map.sh
    trap 'touch go-old go-new' EXIT
    trireme run --map 'sh map.sh old' --reduce cat in -o out 2>old.err &
    old=$! job=$!
    await "a map" test -e began-old
    mv out kept
    trireme run --map 'sh map.sh new' --reduce cat in -o out 2>"$work/err" &
    await "a map" test -e began-new
    touch go-old
    exits 5 wait $old
    touch go-new
    wait $!
    prints 'new\n' parts out
}

keep_a_result() {
    seq 300 >in
    exits 0 trireme run -n 3 --tasks 6 wordcount in -o out
    mv out kept
    before=$(sums_of kept)
}

case_a_result_that_was_moved_away_is_not_resumed() {
    keep_a_result
    with "MOVED=$PWD/out=$PWD/kept"
    exits 0 trireme run -n 3 --tasks 6 wordcount in -o out
    never_says 'mounted|done already'
    has_words 300
    [ "$(sums_of kept)" = "$before" ] || wrong 'the kept result has changed'
}

case_a_rank_that_sees_another_directory_leaves_it_alone() {
    keep_a_result
    with "MOUNT=$PWD/out=$PWD/kept"
    exits 0 trireme run -n 3 --tasks 6 wordcount in -o out
    says 'is another directory there'
    has_words 300
    [ "$(sums_of kept)" = "$before" ] || wrong 'the kept result has changed'
}

case_the_launcher_finds_a_result_that_it_has_missed_before() {
    echo 'b a b' >in
    with MISSING=1
    prints_sorted 'a\t1\nb\t2\n' trireme run wordcount in -o -
    exits 0 trireme run --partitions 1 wordcount in --single -o file
    holds file 'a\t1\nb\t2\n'
}

case_a_query_finds_a_job_that_this_host_has_missed() {
    echo a >in
    exits 0 trireme run wordcount in -o out
    with "MOVED=$PWD/out=$PWD/none"
    exits 0 trireme status out
}

write_script() {
    printf '#!/bin/sh\necho case %s\n' "$1" >job.sh
    chmod +x job.sh
}

case_a_cached_size_is_no_change_of_a_script() {
    write_script 1
    exits 0 trireme submit --queue q --strict ./job.sh
    with "SIZE=$PWD/job.sh=5"
    exits 0 trireme serve --queue q --idle 0
    prints 'case 1\n' trireme wait --queue q --print
}

case_a_script_that_is_rewritten_within_a_second_has_changed() {
    with SECOND=1700000000
    write_script 1
    first=$(trireme submit --queue q --strict ./job.sh)
    write_script 2
    last=$(trireme submit --queue q --strict ./job.sh)
    trireme serve --queue q --idle 0 2>/dev/null
    exits 3 trireme wait --queue q "$first"
    prints 'case 2\n' trireme wait --queue q --print "$last"
}

case_a_farm_notices_a_script_that_is_rewritten_within_a_second() {
    with SECOND=1700000000
    write_script 1
    exits 0 trireme each -o out ./job.sh ::: a
    exits 0 trireme each --strict -o out ./job.sh ::: a
    write_script 2
    exits 0 trireme each --redo-changed -o out ./job.sh ::: a
    holds out/part-00000 'case 2\n'
}

case_an_input_that_is_rewritten_within_a_second_has_changed() {
    with SECOND=1700000000
    echo a >in
    exits 0 trireme run wordcount in -o out
    exits 0 trireme run wordcount in -o out
    echo b >in
    exits 3 trireme run wordcount in -o out
    says 'has changed'
}

run_cases
