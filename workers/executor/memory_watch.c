/* Measures an executor's memory for the supervisor. See memory_watch.h. */
#include "workers/executor/memory_watch.h"

#include "runtime/base/clock.h"
#include "runtime/base/min_max.h"
#include "runtime/os/process_memory.h"
#include "workers/executor/executor.h"

#include <assert.h>
#include <inttypes.h>
#include <sys/resource.h>

#define GROWTH_BYTES_PER_MS (8ull << 20) /* about the most that one core can touch, with huge pages */
#define TICK_MS 10u                      /* all measurements fall on ticks, so they share wake-ups */
#define TICKS_MAX 25u
#define FORMAT_EXTRA_SHARE 8u /* kernel, arena and reading may take 2/3 + 3/16 + 1/4 of the share */
#define STALL_MS 3000u
#define RESERVATION_BYTES (256ull << 20) /* libraries reserve up to so much at once */

bool trm_memory_watch_applies(const trm_spec *spec)
{
    if (!trm_spec_limits_memory(spec) || trm_spec_runs_commands(spec))
        return false;
    if (spec->no_overcommit || spec->skips_max)
        return false;
    return trm_executor_data_limit_bytes(0) && trm_process_memory_is_visible();
}

static bool has_stalled(trm_memory_watch *self, uint64_t now_ns)
{
    uint64_t began_ns = __atomic_load_n(&self->board->began_ns, __ATOMIC_RELAXED);
    uint64_t progress = began_ns + __atomic_load_n(&self->board->bytes_in, __ATOMIC_RELAXED) +
                        __atomic_load_n(&self->board->place_offset, __ATOMIC_RELAXED);
    if (!began_ns || progress != self->progress) {
        self->progress = progress;
        self->progress_ns = now_ns;
    }
    return now_ns - self->progress_ns > STALL_MS * TRM_NS_PER_MS;
}

static void warn_if_near(int resource, char option, uint64_t reserved_bytes)
{
    static bool has_warned;
    uint64_t limit = trm_process_limit(resource);
    if (has_warned || reserved_bytes + RESERVATION_BYTES < limit)
        return;
    has_warned = true;
    trm_warn("a task has read nothing for %u s, and has reserved %" PRIu64 " of the %" PRIu64
             " MiB that `ulimit -%c` allows; if it hangs, raise that limit: OpenBLAS asks for "
             "128 MiB per thread, and retries for ever",
             STALL_MS / 1000, reserved_bytes >> 20, limit >> 20, option);
}

uint64_t trm_memory_watch_limit_bytes(const trm_board *board, uint64_t share_bytes)
{
    uint64_t bytes = trm_executor_data_limit_bytes(share_bytes);
    if (bytes && __atomic_load_n(&board->reads_formats, __ATOMIC_RELAXED))
        bytes += share_bytes / FORMAT_EXTRA_SHARE;
    return bytes;
}

bool trm_memory_watch_finds_excess(trm_memory_watch *self, uint64_t now_ns)
{
    assert(self->pid > 0 && self->cores > 0);
    if (now_ns < self->due_ns)
        return false;
    trm_process_memory memory = trm_process_memory_of_tree(self->pid);
    memory.used_bytes -= trm_smaller(memory.used_bytes, self->model_bytes);
    self->used_bytes = memory.used_bytes;
    uint64_t limit = trm_memory_watch_limit_bytes(self->board, self->share_bytes);
    uint64_t tick_ns = TICK_MS * TRM_NS_PER_MS, ticks = 1;
    if (memory.used_bytes < limit)
        ticks += (limit - memory.used_bytes) / (GROWTH_BYTES_PER_MS * TICK_MS * self->cores);
    if (ticks > TICKS_MAX)
        ticks = TICKS_MAX;
    self->due_ns = (now_ns / tick_ns + ticks) * tick_ns;
    if (has_stalled(self, now_ns) && !__atomic_load_n(&self->board->is_bundled, __ATOMIC_RELAXED)) {
        warn_if_near(RLIMIT_DATA, 'd', memory.data_bytes);
        warn_if_near(RLIMIT_AS, 'v', memory.address_bytes);
    }
    return memory.used_bytes > limit;
}
