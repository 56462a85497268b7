# shellcheck shell=sh disable=SC2154
# What the cases of --reuse share. Sourced after cases.sh.

# build [CC-OPTION…]: k.so notes each call of map in `calls`, and runs the script `hook`, whose status 1 fails the task.
build() {
    ${CC:-cc} -fPIC -shared -I"$srcdir/jobs" -x c - -x none -o k.so "$@" <<'END'
#include <stdio.h>
#include <stdlib.h>
#include <trireme.h>
#include <unistd.h>
#ifndef VALUE
#define VALUE 0
#endif
extern int value;
TRM_PARAM(const char *, model, "", "a file");
TRM_PARAM(uint64_t, steps, 1, "a number");
static int map(trm_task *task, const trm_record *line)
{
    char command[128];
    FILE *calls = fopen("calls", "a");
    fprintf(calls, "%s\n", line->data);
    fclose(calls);
    snprintf(command, sizeof command, "sh hook %s", line->data);
    if (access("hook", F_OK) == 0 && system(command))
        return trm_fail(task, "the hook refuses");
    int noise = getenv("NOISE") ? atoi(getenv("NOISE")) : 0;
    trm_emitf(task, line->data, line->len, "%jx", (uintmax_t)(trm_seed(task) + steps + VALUE + noise));
    trm_add(task, 0, atoi(line->data));
#ifdef READS_PLACE
    if (task->index >= task->count)
        return 1;
#endif
    return 0;
}
TRM_JOB(k, .in = {{.map = map, .task_records = 1}}, .totals = {"sum"});
END
}

# What a fresh run and one with stored results must agree in.
result_of() {
    parts "$1"
    jq -c '[.warnings[]?.name], (.counters | del(.map_tasks_reused, .map_tasks_adopted, .map_records_out, .map_bytes_out))' "$1/_SUCCESS"
}

job() { rm -f calls && trireme run ./k.so in --executors 2 --reuse kept --unwatched=hook -o out "$@"; }
calls_are() { [ "$(cat calls 2>/dev/null | wc -l)" = "$1" ] || wrong "map was not called $1 times, but for: $(xargs <calls)"; }

# is_fresh [OPTION…]: `out` is as from an empty store.
is_fresh() {
    rm -rf fresh
    exits 0 trireme run ./k.so in --executors 2 --unwatched=hook -o fresh "$@"
    result_of fresh >wanted
    result_of out | cmp -s - wanted || wrong "not as in a fresh run: $(result_of out | diff - wanted | head -c 900)"
    [ ! -e fresh/_files ] || diff -r fresh/_files out/_files
}

# until_true COMMAND…
until_true() {
    for _ in $(seq $((JOB_SECONDS * 20))); do
        ! "$@" || return 0
        sleep 0.05
    done
    wrong "never: $*"
}
was_called() { grep -qsx "$1" calls; }
has_stored() { trireme status out 2>/dev/null | grep -q "^campaign: $1 of"; }
