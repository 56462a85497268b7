/* What /proc says of one process. */
#ifndef TRM_RUNTIME_OS_PROCESS_STAT_H
#define TRM_RUNTIME_OS_PROCESS_STAT_H

#include <stdint.h>
#include <sys/types.h>

typedef struct trm_process_stat {
    pid_t pid, parent, group;
    uint64_t began_ticks; /* since the host booted */
    uint64_t cpu_ticks;   /* with those of the children that it has reaped */
    uint64_t own_ticks;   /* without those */
    uint64_t resident_kib;
    char name[16];
    bool has_terminal;
    char state; /* of its main thread: the letter of proc(5) */
} trm_process_stat;

/* Returns false, and leaves `out` unchanged, if the process is gone. */
bool trm_process_stat_read(trm_process_stat *out, pid_t pid);
/* The same for a thread of this process. */
bool trm_thread_stat_read(trm_process_stat *out, pid_t thread);
/* Returns only the state, or 0 if the process is gone. */
char trm_process_state(pid_t pid);
/* Whether a child of the process traces it, as the address sanitizer's leak check does. */
bool trm_process_traces_itself(pid_t pid);

/* Returns the proportional set size, which divides each shared page among its users. A kernel that does not
 * tell it gives the resident size, and a process that is gone gives 0. It walks the page tables. */
uint64_t trm_process_proportional_kib(pid_t pid);

#endif
