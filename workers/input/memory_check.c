/* See memory_check.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/input/memory_check.h"

#include "runtime/base/clock.h"
#include "runtime/os/process_memory.h"

#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#define INTERVAL_NS 50000u       /* a measurement takes about a hundredth of it */
#define NEAR_BYTES (32ull << 20) /* less can be touched within a tick of the coarse clock */
#define NOISE_BYTES (2ull << 20) /* Linux counts resident pages approximately */

static struct {
    trm_board *board;
    uint64_t limit_bytes;
    uint64_t measured_ns, faults; /* at the last measurement */
    uint64_t shared_bytes;        /* at the last reading of /proc */
    bool is_near;
} self;

void trm_memory_check_enable(trm_board *board, uint64_t limit_bytes)
{
    self.board = board;
    self.limit_bytes = limit_bytes;
}

/* The high-water mark includes files that have been unmapped since. Reading those takes far less than one
 * fault per page, and writing them is slow enough for the supervisor to see. */
static bool peak_was_excessive(const trm_process_memory *now, uint64_t faulted_bytes)
{
    if (now->peak_bytes <= self.limit_bytes + now->shared_bytes)
        return false;
    if (__atomic_load_n(&self.board->shared_bytes_max, __ATOMIC_RELAXED) > now->shared_bytes + NOISE_BYTES)
        return false;
    uint64_t explained_bytes = now->used_bytes + faulted_bytes;
    return explained_bytes > self.limit_bytes &&
           explained_bytes + now->shared_bytes + NOISE_BYTES >= now->peak_bytes;
}

static void measure(bool counts_peak)
{
    struct rusage usage;
    if (getrusage(RUSAGE_SELF, &usage) != 0)
        return;
    uint64_t peak_bytes = (uint64_t)usage.ru_maxrss << 10;
    uint64_t faulted_bytes = ((uint64_t)usage.ru_minflt - self.faults) * (uint64_t)getpagesize();
    self.faults = (uint64_t)usage.ru_minflt;
    self.is_near = peak_bytes + NEAR_BYTES > self.limit_bytes + self.shared_bytes;
    if (!faulted_bytes || (peak_bytes <= self.limit_bytes + self.shared_bytes && faulted_bytes < NOISE_BYTES))
        return;
    trm_process_memory now = trm_process_memory_take_own();
    self.shared_bytes = now.shared_bytes;
    if (now.used_bytes > self.limit_bytes || (counts_peak && peak_was_excessive(&now, faulted_bytes))) {
        __atomic_store_n(&self.board->over_memory, TRM_EXCESS_SEEN, __ATOMIC_RELEASE);
        raise(SIGKILL);
    }
}

static uint64_t now_ns(void)
{
    return self.is_near ? trm_clock_now_ns() : trm_clock_coarse_ns();
}

static void check(bool counts_peak)
{
    if (!self.board)
        return;
    if (__atomic_load_n(&self.board->over_memory, __ATOMIC_RELAXED)) /* the supervisor has seen it */
        raise(SIGKILL);
    if (now_ns() - self.measured_ns < INTERVAL_NS)
        return;
    measure(counts_peak);
    self.measured_ns = now_ns();
}

void trm_memory_check_use(void)
{
    check(false);
}

void trm_memory_check_peak(void)
{
    check(true);
}
