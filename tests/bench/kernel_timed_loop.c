/* A loop that shuffles all its state in every round, for bench_cluster.py. A task sleeps in proportion to its
 * records, so hosts that share cores behave as if each had its own. The result is one line "KEY TAB VALUE"
 * per key: the value that began at key K has moved on by one key per round, and grown from K by one per
 * round. */
#include <trireme.h>

#include <inttypes.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

TRM_PARAM(uint64_t, keys, 8192, "records in the state");
TRM_PARAM(uint64_t, rounds, 20, "in all");
TRM_PARAM(uint64_t, record_us, 100, "of sleep per record");
TRM_PARAM(const char *, starts, "/dev/null", "a file that gets a line ROUND TASK HOST SECONDS per attempt");
TRM_PARAM(bool, hooks, false, "gives the loop's job a setup, so that a loss cannot divide its tasks");
TRM_PARAM(uint64_t, this_round, 0, "set by the driver");

#define RECORDS_PER_SLEEP 16u

static int note_start(trm_task *task)
{
    char host[256] = "";
    struct timespec now;
    gethostname(host, sizeof host - 1);
    clock_gettime(CLOCK_REALTIME, &now);
    FILE *file = fopen(starts, "a");
    if (!file)
        return -1;
    fprintf(file, "%" PRIu64 " %u %s %lld.%09ld\n", this_round, (unsigned)task->index, host,
            (long long)now.tv_sec, now.tv_nsec);
    return fclose(file);
}

static int first_values(trm_task *task, const trm_record *none)
{
    for (uint64_t key = task->index; key < keys; key += task->count)
        trm_emit_u64(task, &key, sizeof key, key);
    return note_start(task);
}

static int note_start_once(trm_task *task)
{
    static uint64_t noted;
    uint64_t now = this_round * task->count + task->index;
    if (now == noted)
        return 0;
    noted = now;
    return note_start(task);
}

static int move_value(trm_task *task, const void *key, size_t len, trm_records *values)
{
    static uint64_t records;
    uint64_t to = (*(const uint64_t *)key + 1) % keys;
    if (note_start_once(task) != 0)
        return -1;
    for (const trm_record *record; (record = trm_next(values));) {
        trm_emit_u64(task, &to, sizeof to, *(const uint64_t *)record->value + 1);
        trm_add(task, 0, 1);
        if (++records % RECORDS_PER_SLEEP == 0)
            usleep((useconds_t)(RECORDS_PER_SLEEP * record_us));
    }
    return 0;
}

TRM_JOB(fill, .key = "u", .in = {{.input = TRM_NONE, .map = first_values, .value = "u"}},
        .out = {{.to = "values"}});
TRM_JOB(move, .in = {{.from = "values"}}, .reduce = move_value, .out = {{.to = "values", .value = "u"}},
        .totals = {"records"}, .stateless = true);
TRM_JOB(hooked, .in = {{.from = "values"}}, .setup = note_start_once, .reduce = move_value,
        .out = {{.to = "values", .value = "u"}}, .totals = {"records"});
TRM_JOB(print, .in = {{.from = "values"}});

static int rotate(trm_driver *driver)
{
    this_round = 0;
    trm_run(driver, &fill);
    for (this_round = 1; this_round <= rounds; this_round++) {
        trm_run(driver, hooks ? &hooked : &move);
        if (trm_total(driver, hooks ? &hooked : &move, 0) != (double)keys)
            return -1;
    }
    trm_run(driver, &print);
    return 0;
}
TRM_DRIVER(rotate, "moves values from key to key");
