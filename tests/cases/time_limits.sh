#!/bin/sh
# One launch for each way in which the time limit reaches a job. test_master_deadline and test_dealer have the rules.
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"
tests_a_timer # --time-left 30s: a launch must start within 3 s, and its tasks have 10 s

case_saving_is_progress_at_a_time_limit() {
    compile_kernel saves <<'END'
#include <unistd.h>
static int map(trm_task *task, const trm_record *none)
{
    size_t len;
    const char *saved = trm_saved(task, &len);
    for (; !saved; usleep(10000))
        if (trm_save_due(task))
            trm_save(task, "state", 6);
    return trm_emitf(task, "", 0, "%s", saved), 0;
}
TRM_JOB(saves, .key = "", .in = {{.input = TRM_NONE, .map = map}});
END
    start trireme each --restartable --time-left 30s -o farm sleep ::: 600
    farm=$job
    seq 1 >in
    start trireme run --restartable --time-left 30s --map 'sleep 600' in -o own
    exits 4 trireme run ./saves.so --tasks 1 --time-left 30s -o out
    says 'tasks have saved their states'
    ends 4 "$farm"
    ends 4 "$job"
    exits 0 timeout "$JOB_SECONDS" trireme run ./saves.so --tasks 1 -o out
    prints 'state\n' parts out
}

case_a_handler_that_hangs_near_the_time_limit_does_not_hold_back_the_result() {
    compile_kernel hangs <<'END'
#include <unistd.h>
static void hang(void) { for (;;) pause(); }
static int map(trm_task *task, const trm_record *none) { return trm_emitf(task, "", 0, "result"), atexit(hang); }
TRM_JOB(hangs, .key = "", .in = {{.input = TRM_NONE, .map = map}});
END
    exits 0 trireme run ./hangs.so --same-process --tasks 1 --time-left 30s -o out
    says 'did not end in time'
    prints 'result\n' parts out
}

case_a_batch_job_that_can_start_nothing_is_not_requeued() {
    submit --cores 3 true
    exits 1 trireme serve -j 1 --time-left 30s
    says 'no command could start here'
}

run_cases
