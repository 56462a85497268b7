# shellcheck shell=bash disable=SC2154,SC2016
# A campaign on NFS, in several allocations at once.

screen='./dock.so ligands --strict -o out'

# A record takes a second, and notes its call in a file of its host. Without MENDED, the record `odd` crashes.
build_screen() {
    local made
    made=$(mktemp)
    cc -fPIC -shared -I"$top/jobs" "$@" -x c - -o "$made" <<'END'
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <trireme.h>
#include <unistd.h>
static int map(trm_task *task, const trm_record *line)
{
    char name[80] = "calls.";
#ifndef MENDED
    if (strcmp(line->data, "odd") == 0)
        abort();
#endif
    if (!getenv("QUICK"))
        sleep(1);
    gethostname(name + 6, 70);
    FILE *calls = fopen(name, "a");
    fprintf(calls, "%s\n", line->data);
    fclose(calls);
    trm_emit_f64(task, line->data, 1, 1 / (double)trm_seed(task));
    return 0;
}
TRM_JOB(dock, .in = {{.map = map, .task_records = 1, .value = "f", .fold = trm_sum}}, .sorted = true);
END
    base64 "$made" | { echo 'base64 -d >new.so <<END' && cat && echo END && echo 'mv new.so dock.so'; } | on head
    rm "$made"
}

submit_array() {
    on head "trireme sbatch -N 1 -t $1 $screen | sbatch --array=1-3 --no-requeue -o log.$2.%a"
}
count_calls() { on_server 'cat calls.* | wc -l'; }
has_calls() { [ "$(count_calls)" -ge "$1" ]; }

case_array_outlasts_limit_power_cut_and_edits() {
    local tasks=400
    start_slurm
    build_screen
    on head "seq $tasks >ligands"
    submit_array 1 limited
    await 'grep -qs "before the time limit" log.limited.*'
    await 'scancel --state=PENDING -u $(id -un); sleep 2; ! squeue -h | grep -q .'
    on_server 'tail log.limited.*; [ ! -e out/_SUCCESS ]; [ $(ls calls.* | wc -l) = 3 ]'
    [ "$(on_server 'cat calls.* | sort | uniq -d | wc -l')" -le 12 ] || wrong "the launches have repeated each other's work"

    local before
    before=$(count_calls)
    submit_array 10 cut
    eventually has_calls $((before + 20))
    on head 'trireme status out | grep -A 3 ^campaign'
    power_off "$(leader_host)"
    await '[ -e out/_SUCCESS ]'
    on head 'scancel -u $(id -un)'
    on_server 'tail log.cut.*'
    has_calls $((tasks * 6 / 5)) && wrong "$(count_calls) calls for $tasks tasks"

    on head 'rm calls.*; sed -i "s/^7$/7a/" ligands; echo odd >>ligands'
    on head "! trireme run $screen; [ ! -e out/_SUCCESS ]"
    build_screen -DMENDED
    on head "trireme run $screen --adopt; trireme run $screen"
    [ "$(count_calls)" = 3 ] || wrong "$(count_calls) calls for two records and the check"
    on head 'QUICK=1 trireme run -q ./dock.so ligands -o fresh; cmp out/part-00000 fresh/part-00000'
}

case_watched_screen_outlasts_a_power_cut_and_sees_an_edit() {
    local run="--task-records 1 --map 'read f; echo \$f >>calls.\$(hostname); sleep 1; cat data/\$f' in -o out"
    on head 'mkdir data; seq 30 >in; for f in $(cat in); do echo $f >data/$f; done'
    start head "trireme run --host n1,n2,n3 $run"
    await '[ $(cat calls.* | wc -l) -ge 9 ]'
    power_off "$(other_than "$(leader_host)")"
    ends_with 0
    on_server 'cat out/part-* | cmp - in; rm calls.*'
    power_on_the_rest
    on n1 'cat data/* >/dev/null'
    on n2 'echo 8 >data/7'
    start n1 "$mpirun run $run"
    ends_with 0
    says "1 task will run again, because 'data/7' has changed"
    on_server '[ "$(cat calls.*)" = 7 ]; sed s/^7/8/ in | cmp - out/part-00000'
}

# Each waiting case reads the library's file, as any program on its host might, and so brings in the new pages.
case_library_overwritten_by_another_host_is_never_mixed_in() {
    local run='./job.so in --unwatched -o out'
    on head <<'END'
mkdir gate; seq 9 >in
for factor in 2 3; do echo "int factor(void) { return $factor; }" | cc -shared -fPIC -O2 -x c - -o model$factor; done
cp model2 libmodel.so
cc -shared -fPIC $(pkg-config --cflags trireme) -include trireme.h -include stdlib.h -x c - -o job.so -L. -lmodel -Wl,-rpath,$PWD <<'KERNEL'
int factor(void);
static int map(trm_task *task, const trm_record *line)
{
    factor();
    if (line->data[0] > '3' && system("until touch gate/waits; ls gate | grep -q open; do sleep 3; done; cat libmodel.so >/dev/null"))
        return 1;
    trm_emitf(task, line->data, 1, "%d", factor());
    return 0;
}
TRM_JOB(job, .in = {{.map = map, .task_records = 1}});
KERNEL
END
    start n1 "$mpirun run $run"
    await_gate
    on head 'cp model3 libmodel.so'
    open_gate
    ends_with 3
    says 'was written to while it was loaded'
    on head 'cp model2 libmodel.so'
    start n1 "$mpirun run $run"
    ends_with 0
    on_server '[ "$(cut -f 2 out/part-* | xargs)" = "2 2 2 2 2 2 2 2 2" ]'
}
