# shellcheck shell=bash disable=SC2154,SC2016
# What one host has written, another must see, whatever it has cached and whatever its clock says.

# The default of 3 to 60 seconds would let a cache expire while a job starts in emulation.
mount_options=$mount_options,actimeo=3600

case_input_grown_elsewhere() {
    on head 'seq 1000 >in'
    on n1 'wc -l in'
    on head 'seq 2000 >in'
    on n1 '[ $(stat -c %s in) = 3893 ]; trireme run --strict wordcount in -o out; [ $(cat out/part-* | wc -l) = 2000 ]'
}

case_file_of_a_case_edited_elsewhere() {
    local run="trireme run --task-records 1 --map 'xargs cat' in -o out"
    on head 'echo 1 >a; echo 2 >b; ls a b >in'
    on n1 "$run"
    on head 'echo 3 >b'
    on n1 "$run; cat out/part-* | xargs | grep -x '1 3'"
}

case_input_directory_replaced() {
    on head 'mkdir -p data/a; seq 100 >data/a/in'
    for_each 'n1 n2' on 'wc -l data/a/in'
    on head 'mv data/a data/old; mkdir data/a; seq 2000 >data/a/in'
    start n1 'mpirun --host n1,n2 trireme run --tasks 8 wordcount data/a/in -o out'
    ends_with 0
    never_says warning
    on_server '[ $(cat out/part-* | wc -l) = 2000 ]'
}

case_output_moved_away() {
    local sums='find kept -type f | sort | xargs cksum' before
    on n1 "seq 300 >in1; seq 200 >in2; $mpirun run --tasks 6 wordcount in1 -o out; mv out kept"
    before=$(on_server "$sums")
    on n2 '[ -d out ]'
    start n1 "timeout -k 5 200 $mpirun run --tasks 6 wordcount in2 -o out"
    ends_with 0
    never_says 'cannot|not mounted'
    on_server '[ $(cat out/part-* | wc -l) = 200 ]'
    [ "$(on_server "$sums")" = "$before" ]
}

case_result_on_login_host() {
    on head 'echo to be or not to be >in; trireme run --host n1,n2 wordcount in -o - >got; [ $(wc -l <got) = 4 ]'
}

case_status_on_login_host() {
    on_server 'mkdir jobs; echo a >in'
    on head 'ls jobs; [ ! -e jobs/out ]'
    on n1 'trireme run wordcount in -o jobs/out'
    on head '[ ! -e jobs/out ]'
    on head 'trireme status jobs/out | grep done'
}

# Two commands look for their results, and then write them on two hosts.
case_after_sees_its_input() {
    on n1 'mkdir res met'
    for node in n2 n3; do on $node 'trireme serve -j 1 --queue q --idle 5m' & done
    on n1 <<'END'
export TRIREME_QUEUE=$PWD/q
echo 'touch met/$1; until [ $(ls met | wc -l) = $2 ]; do sleep 1; done' >meet
first=$(trireme submit 'test -e res/1; test -e res/2; sh meet a{} 2; sleep {}; hostname >res/{}' ::: 1 2)
trireme submit --wait --after $first 'sh meet b{} 4; cat res/1 res/2' ::: 1 2
test -e c || trireme submit --wait 'date >c'
cat c
END
}

case_script_edited_before_submit() {
    on n2 'trireme serve --queue q --idle 5m' &
    on n1 <<'END'
for version in 1 22 333; do
    printf '#!/bin/sh\necho %s\n' $version >job.sh
    chmod +x job.sh
    [ "$(trireme submit --queue q --wait --strict ./job.sh)" = $version ]
done
END
}

# NFS keeps a removed file under another name while it is open, and its directory with it.
case_leaves_nothing_behind() {
    on n1 'mkdir scratch; echo a b | trireme run --scratch $PWD/scratch wordcount - -o -'
    within 15 on_server 'find . >&2; [ $(find . | wc -l) = 2 ]'
}

case_clock_ahead() {
    for_each 'n1 n2' set_clock 360
    on head 'echo a b >in; trireme run --host n1,n2 --time-left 5m wordcount in -o out'
}
