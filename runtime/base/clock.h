/* The only module that reads the clock.
 *
 * The control loop reads the clock once per turn and passes `now_ns` down, so the simulator can substitute
 * its own time. All decisions use the monotonic clock; the wall clock is only for display.
 */
#ifndef TRM_RUNTIME_BASE_CLOCK_H
#define TRM_RUNTIME_BASE_CLOCK_H

#include <stdint.h>

#define TRM_NS_PER_MS 1000000ull
#define TRM_NS_PER_S 1000000000ull

/* Monotonic nanoseconds, comparable among the processes of one host. */
uint64_t trm_clock_now_ns(void);
/* Nanoseconds since the boot, on the clock by which /proc dates processes. */
uint64_t trm_clock_boot_ns(void);
/* CPU time used by this process and its exited children. */
uint64_t trm_clock_cpu_ns(void);
/* Time that this process has waited for a CPU; 0 if the system does not report it. */
uint64_t trm_clock_queued_ns(void);
/* Wall-clock milliseconds since 1970, for records that people read. */
uint64_t trm_clock_wall_ms(void);
/* The same in microseconds, to tell whether two tasks on any hosts have overlapped. */
uint64_t trm_clock_wall_us(void);
/* 64 bits from the system's generator: seeds, and names nobody can guess. */
uint64_t trm_clock_entropy(void);

/* The CPU time of all threads of any process, without its children; 0 if it is gone. */
uint64_t trm_clock_process_cpu_ns(int pid);

#endif
