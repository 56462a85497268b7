#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/command_processes.h"

#include "runtime/base/clock.h"
#include "runtime/os/process_stat.h"
#include "runtime/os/process_tree.h"

#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#define RSS_ERROR_KIB 1024u /* the kernel counts resident pages in batches */

typedef struct process_list {
    trm_process_stat at[TRM_PROCESS_LIST_MAX];
    unsigned count;
} process_list;

static bool has_process(const process_list *list, pid_t pid)
{
    for (unsigned i = 0; i < list->count; i++)
        if (list->at[i].pid == pid)
            return true;
    return false;
}

static void list_processes(const trm_command_processes *self, process_list *out)
{
    trm_process_tree tree;
    pid_t executor = getpid();
    out->count = 0;
    if (!trm_process_tree_is_visible())
        return;
    trm_process_tree_list(&tree, executor, 0);
    for (unsigned i = 1; i < tree.count; i++) {
        trm_process_stat one;
        if (!trm_process_stat_read(&one, tree.pid[i]))
            continue;
        bool is_new_child = one.parent == executor && one.began_ticks >= self->began_ticks;
        if (is_new_child || has_process(out, one.parent))
            out->at[out->count++] = one;
    }
}

/* Forked workers share most of their pages, so each counts with its proportional set size. */
static uint64_t sum_proportional_kib(const process_list *list)
{
    uint64_t kib = 0;
    for (unsigned i = 0; i < list->count; i++)
        kib += trm_process_proportional_kib(list->at[i].pid);
    return kib;
}

static uint64_t reaped_cpu_us(void)
{
    struct rusage used;
    getrusage(RUSAGE_CHILDREN, &used);
    return (uint64_t)(used.ru_utime.tv_sec + used.ru_stime.tv_sec) * 1000000 +
           (uint64_t)(used.ru_utime.tv_usec + used.ru_stime.tv_usec);
}

static uint64_t tick_ns(void)
{
    return TRM_NS_PER_S / (uint64_t)sysconf(_SC_CLK_TCK);
}

static void raise_to(uint64_t *most, uint64_t value)
{
    if (value > *most)
        *most = value;
}

void trm_command_processes_begin(trm_command_processes *self)
{
    *self = (trm_command_processes){.began_ticks = trm_clock_boot_ns() / tick_ns(),
                                    .earlier_cpu_us = reaped_cpu_us()};
}

void trm_command_processes_sample(trm_command_processes *self)
{
    process_list list;
    uint64_t cpu_us = reaped_cpu_us() - self->earlier_cpu_us, resident_kib = 0;
    list_processes(self, &list);
    for (unsigned i = 0; i < list.count; i++) {
        cpu_us += list.at[i].cpu_ticks * (tick_ns() / 1000);
        resident_kib += list.at[i].resident_kib;
        raise_to(&self->peak_kib, list.at[i].resident_kib);
    }
    raise_to(&self->cpu_ms, cpu_us / 1000);
    /* That sum walks the page tables, which a shell beside one large program is not worth. */
    if (resident_kib > self->peak_kib + self->peak_kib / 16)
        raise_to(&self->peak_kib, sum_proportional_kib(&list));
}

void trm_command_processes_end(trm_command_processes *self, uint64_t largest_kib)
{
    struct rusage own;
    raise_to(&self->cpu_ms, (reaped_cpu_us() - self->earlier_cpu_us) / 1000);
    getrusage(RUSAGE_SELF, &own);
    if (largest_kib >
        (uint64_t)own.ru_maxrss + RSS_ERROR_KIB) /* a vfork child inherits this process's peak */
        raise_to(&self->peak_kib, largest_kib);
}

bool trm_command_processes_signal(const trm_command_processes *self, int number, pid_t excluded_group)
{
    process_list list;
    bool any = false;
    list_processes(self, &list);
    for (const trm_process_stat *one = list.at; one < list.at + list.count; one++)
        if (one->group != getpgrp() && one->group != excluded_group)
            any |= kill(one->pid, number) == 0 && one->state != 'Z';
    return any;
}
