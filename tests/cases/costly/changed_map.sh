#!/bin/sh
# A result that mixes two versions of a repeated map gets a warning, and no other result does.
# shellcheck disable=SC2086
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# Each map puts samples into bins. Until the file `again` exists, the reduces from `stop` on wait.
cd "$work" || exit
compile_kernel bins <<'END'
#include <unistd.h>
TRM_PARAM(const char *, other, "keys", "what differs in a repeat: keys, values, order, or keys by memory");
TRM_PARAM(const char *, sum, "", "the row of a value that is folded");
TRM_PARAM(uint64_t, stop, 2, "reduces of the first launch");
TRM_PARAM(uint64_t, keys, 64, "bins");
TRM_PARAM(uint64_t, samples, 1000, "of a map");
static int map(trm_task *task, const trm_record *none)
{
    char differs = access("again", F_OK) ? 0 : *other;
    if (*other == 'm' && trm_task_spare_bytes(task))
        differs = differs ? 'k' : 0;
    for (uint64_t i = 0; i < samples; i++) {
        uint64_t n = differs ? samples - 1 - i : i, key = 1 + (n + (differs == 'k')) % keys;
        if (*sum == 'f')
            trm_emit_f64(task, &key, 8, 0.1 * n + (differs == 'v'));
        else
            trm_emit_u64(task, &key, 8, 1 + (differs == 'v'));
    }
    return 0;
}
static int reduce(trm_task *task, const void *key, size_t len, trm_records *values)
{
    for (; task->index >= stop && access("again", F_OK); usleep(10000))
        fclose(fopen("waits", "w"));
    return 0;
}
static const char *configure(trm_job *job)
{
    job->in[0].value = *sum ? sum : "u";
    job->in[0].fold = *sum ? trm_sum : NULL;
    return NULL;
}
TRM_JOB(bins, .key = "u", .in = {{.input = TRM_NONE, .map = map}}, .reduce = reduce, .configure = configure);
END
cd "$OLDPWD" || exit

# Stops the job while a reduce waits, and loses all runs. $bins resumes it.
interrupt() {
    rm -rf out again waits
    bins="trireme run $work/bins.so --tasks 4 --partitions 4 --checkpoints off --scratch scratch -o out $*"
    $bins --executors 1 2>"$work/err" &
    job=$!
    await 'a reduce waits' test -e waits || wrong "$why"
    kill "$job"
    wait "$job" || :
    no_process_left || wrong "$why"
    rm -rf scratch
    : >again
}

case_a_mix_of_two_versions_gets_a_warning() {
    for options in '' '-p sum=u -p samples=100000' '-p other=values' '-p other=values -p sum=f'; do
        interrupt $options
        exits 0 $bins
        says 'map task [0-3] emitted other pairs.*seed the generator.*changed-map'
        grep -q changed-map out/_SUCCESS || wrong "_SUCCESS lacks the warning: $options"
    done
}

case_strict_refuses_a_mix_until_it_is_allowed() {
    interrupt --strict
    exits 3 $bins -n 3
    exits 3 $bins
    says 'add --allow changed-map'
    exits 0 $bins --allow changed-map
}

case_the_same_pairs_in_another_order_get_no_warning() {
    for options in '' '-p sum=f' '-p sum=f -p samples=100000'; do
        interrupt --strict -p other=order $options
        exits 0 $bins --executors 2 --memory 128M --compress none
    done
}

case_a_map_that_asks_for_its_memory_gets_no_warning() {
    interrupt --strict -p other=memory
    exits 0 $bins
}

case_reduces_that_all_read_the_repeat_get_no_warning() {
    interrupt --strict -p stop=0
    exits 0 $bins -n 3
}

case_a_map_with_one_reader_gets_no_warning() {
    interrupt --strict -p other=values -p keys=1 -p stop=1
    exits 0 $bins
}

run_cases
