/* What a queue costs at sizes that no test machine has: real dealers in virtual time (dealer_rig.h), and real
 * submissions in TMPDIR, without lists and syncs. Prints Markdown. With the argument `dealing` or
 * `submitting`, only that table. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/queue_submit.h"
#include "runtime/base/clock.h"
#include "tests/support/dealer_rig.h"
#include "tests/support/fs_client.h"

#include <stdio.h>
#include <stdlib.h>

#define CORES 128
#define SECONDS 60
#define FIRST 1000u
#define LAST 10000u /* enough to include several snapshots */

/* The measurement includes the start, when all commands end in waves. */
static void deal(uint32_t allocations, uint32_t hosts, uint64_t least_ms, uint64_t most_ms)
{
    trm_dealer_rig rig = {
        .allocations = allocations,
        .hosts = hosts,
        .cores = CORES,
        .idle_ms = UINT64_MAX,
        .until_ms = SECONDS * 1000ull,
        .submission = {
            {.count = TRM_QUEUE_COMMANDS_MAX, .cores = 1, .least_ms = least_ms, .most_ms = most_ms}}};
    trm_dealer_rig_run(&rig);
    printf("| %u | %u | %u | %g to %g s | %.0f | %.1f%% |\n", allocations, hosts, hosts * CORES,
           (double)least_ms / 1000, (double)most_ms / 1000, (double)rig.calls / SECONDS,
           100.0 * (double)rig.busy_core_ms / (double)(rig.until_ms * hosts * CORES));
}

static void measure_dealing(void)
{
    puts("| allocations | hosts | cores | a command | file calls on the log per second | cores "
         "in use |");
    puts("| ---: | ---: | ---: | --- | ---: | ---: |");
    deal(4, 10, 5000, 15000);
    deal(4, 1000, 5000, 15000);
    deal(4, 1000, 9000, 11000);
    deal(4, 100, 5000, 15000);
    deal(4, 100, 10000, 10000);
    deal(1, 100, 5000, 15000);
}

/* ---- Submissions ---- */

static uint64_t calls;
static trm_err err;

static void expect(trm_status status, trm_status wanted)
{
    if (status == wanted)
        return;
    fprintf(stderr, "bench_dealer: status %d instead of %d: %s\n", status, wanted, err.text);
    exit(1);
}

static trm_status count_call(void *context, trm_fs_call call, const char *path)
{
    calls++;
    return TRM_OK;
}

static trm_status submit(const trm_queue_dir *dir, const trm_queue_request *request)
{
    uint64_t id;
    trm_status status = trm_queue_submit_check(dir, request->after, &err);
    return status == TRM_OK ? trm_queue_submit(dir, request, trm_clock_wall_ms(), &id, &err) : status;
}

static void measure(const trm_queue_dir *dir, const trm_queue_request *request, const char *title,
                    uint32_t count, trm_status wanted)
{
    uint64_t cpu_ns = trm_clock_cpu_ns();
    calls = 0;
    for (uint32_t i = 0; i < count; i++)
        expect(submit(dir, request), wanted);
    printf("| %s | %s | %.0f | %.2f ms |\n", title,
           trm_reader_left(&request->groups) ? "unfinished" : "finished", (double)calls / count,
           (double)(trm_clock_cpu_ns() - cpu_ns) / TRM_NS_PER_MS / count);
}

/* Leaves the same files as submitting would, but sooner. */
static void skip_ahead(const trm_queue_dir *dir, const trm_queue_request *request)
{
    trm_writer entry = {0};
    trm_queue_entry_encode(&(trm_queue_entry){.wall_ms = trm_clock_wall_ms(), .request = *request}, &entry);
    for (uint64_t id = FIRST + 1; id <= TRM_QUEUE_UNFINISHED_MAX - LAST; id++)
        expect(id % dir->span ? trm_queue_log_append(dir, &entry, &id, NULL, NULL, &err)
                              : submit(dir, request),
               TRM_OK);
    trm_writer_close(&entry);
}

static void fill(bool finishes)
{
    trm_fs_client client = {.server = trm_fs_posix(), .before = count_call, .skips_syncs = true};
    trm_queue_dir dir;
    trm_queue_path path;
    const char *temporary = getenv("TMPDIR");
    snprintf(path, sizeof path, "%s/bench_dealer-%x", temporary ? temporary : "/tmp",
             (unsigned)trm_clock_entropy());
    expect(trm_queue_dir_create(&dir, trm_fs_client_init(&client), path, TRM_QUEUE_SPAN, &err), TRM_OK);
    trm_writer groups = {0};
    if (!finishes) /* one without commands ends at once */
        trm_queue_group_encode(&(trm_queue_group){1, {.cores = 1}}, &groups);
    trm_queue_request request = {.terms.list = 1, .groups = trm_queue_bytes(&groups), .text = "./sim 1"};
    measure(&dir, &request, "1 to 1,000", FIRST, TRM_OK);
    skip_ahead(&dir, &request);
    measure(&dir, &request, "90,001 to 100,000", LAST, TRM_OK);
    if (!finishes)
        measure(&dir, &request, "100,001, refused", 1, TRM_EOUTPUT);
    trm_writer_close(&groups);
    expect(trm_fs_remove_tree(client.server, path, &err), TRM_OK);
}

int main(int argc, char **argv)
{
    if (argc < 2 || strcmp(argv[1], "dealing") == 0)
        measure_dealing();
    if (argc < 2 || strcmp(argv[1], "submitting") == 0) {
        puts("\n| submissions | earlier ones | file calls on the log, each | CPU, each |\n| --- | --- | ---: "
             "| ---: |");
        fill(true);
        fill(false);
    }
    return 0;
}
