#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/command_guard.h"

#include "jobs/protocol/wire.h"
#include "runtime/base/clock.h"
#include "runtime/os/process_stat.h"
#include "runtime/os/process_tree.h"

#include <signal.h>
#include <unistd.h>

#define MS TRM_NS_PER_MS
#define AGAIN_MS 250u
#define STOPPING_MS_MAX 500u /* of waiting for parents, in one pass over all commands */
#define STOPPING_LOOK_US 50u
#define WAKINGS 20u

bool trm_command_guard_covers(const trm_channel *channel)
{
    uint64_t task = __atomic_load_n(&channel->board.task, __ATOMIC_RELAXED);
    return task >= TRM_COMMAND_TASKS_FIRST && task != TRM_IDLE;
}

/* A shell with job control goes on to its next line when it sees its child stop. So a parent stops before its
 * children, and continues after them. The executor goes on, so that it can save what has finished. */
static void pause_descendants(pid_t executor, uint64_t hurry_ns)
{
    trm_process_tree tree;
    trm_process_tree_begin(&tree, executor);
    trm_process_tree_add_children(&tree, executor, true);
    for (unsigned first = 1, end = tree.count; first < end; first = end, end = tree.count) {
        for (unsigned i = first; i < end; i++)
            kill(tree.pid[i], SIGSTOP);
        for (unsigned i = first; i < end; i++) {
            while (trm_clock_now_ns() < hurry_ns && trm_process_state(tree.pid[i]) == 'R')
                usleep(STOPPING_LOOK_US);
            trm_process_tree_add_children(&tree, tree.pid[i], true);
        }
    }
}

/* Returns whether there was any command. */
static bool pause_commands(const trm_channels *channels, uint64_t now_ns)
{
    bool any = false;
    for (const trm_channel *one = channels->channel; one < channels->channel + channels->count; one++) {
        if (!one->pid || !trm_command_guard_covers(one) || !trm_process_tree_is_visible())
            continue;
        pause_descendants((pid_t)one->pid, now_ns + STOPPING_MS_MAX * MS);
        any = true;
    }
    return any;
}

static void continue_commands(const trm_channels *channels, bool only_stopped)
{
    trm_process_tree tree;
    for (const trm_channel *one = channels->channel; one < channels->channel + channels->count; one++) {
        if (!one->pid)
            continue;
        trm_process_tree_list(&tree, (pid_t)one->pid, 0);
        for (unsigned i = tree.count - 1; i > 0; i--)
            if (!only_stopped || trm_process_state(tree.pid[i]) == 'T')
                kill(tree.pid[i], SIGCONT);
    }
}

/* Both signals are repeated. A batch system may continue paused processes, and an executor may start a retry.
 * A program such as `script` stops itself when it learns that its child was stopped. */
uint64_t trm_command_guard_step(trm_command_guard *self, const trm_channels *channels, uint64_t now_ns)
{
    bool has_lease = now_ns < self->lease_ns;
    bool is_paused = self->wakings == WAKINGS;
    if (has_lease && !self->wakings)
        return self->lease_ns;
    if (now_ns < self->due_ns && !(has_lease && is_paused))
        return self->due_ns;
    if (has_lease) {
        continue_commands(channels, !is_paused);
        self->wakings--;
    } else if (pause_commands(channels, now_ns)) {
        self->wakings = WAKINGS;
    }
    self->due_ns = now_ns + AGAIN_MS * MS;
    return self->due_ns;
}

/* Children go first: a stopped group that loses its parent gets SIGHUP and SIGCONT, and so would clean up. */
void trm_command_guard_kill(pid_t root)
{
    trm_process_tree tree;
    kill(root, SIGSTOP);
    trm_process_tree_list(&tree, root, SIGSTOP);
    while (tree.count)
        kill(tree.pid[--tree.count], SIGKILL);
}
