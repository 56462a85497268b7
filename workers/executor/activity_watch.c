/* See activity_watch.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/activity_watch.h"

#include "runtime/base/clock.h"
#include "runtime/base/crc32c.h"
#include "runtime/os/process_stat.h"

#include <assert.h>
#include <string.h>
#include <unistd.h>

#define YOUNG_MS 2000u /* an older attempt that shows life gets a look only after each REST_MS */
#define REST_MS 900u
#define GAP_MS_MAX 2000u  /* between looks; in a longer one, the whole job may have been suspended */
#define POLLING_SHARE 50u /* polling for a child takes far less than this fraction of the time */

bool trm_activity_watch_is_due(const trm_activity_watch *self, uint64_t now_ns)
{
    uint64_t began_ns = __atomic_load_n(&self->channel->board.began_ns, __ATOMIC_ACQUIRE);
    if (!began_ns || now_ns < began_ns + TRM_ACTIVITY_TICK_MS * TRM_NS_PER_MS)
        return false;
    if (now_ns < began_ns + YOUNG_MS * TRM_NS_PER_MS || self->found.idle_ms)
        return true;
    return now_ns >= self->looked_ns + REST_MS * TRM_NS_PER_MS;
}

static void list_processes(trm_process_tree *out, pid_t executor, const trm_process_tree *orphans)
{
    trm_process_tree_begin(out, executor);
    for (unsigned i = 0; i < orphans->count && out->count < TRM_PROCESS_LIST_MAX; i++)
        if (getpgid(orphans->pid[i]) == executor)
            out->pid[out->count++] = orphans->pid[i];
    for (unsigned i = 0; i < out->count; i++)
        trm_process_tree_add_children(out, out->pid[i], true);
}

/* Such an executor runs no user code itself, and wakes regularly to see whether its child has ended. */
static bool polls_for_child(const trm_board *board, const trm_process_tree *tree)
{
    bool is_bundled = __atomic_load_n(&board->is_bundled, __ATOMIC_RELAXED);
    bool is_driver = __atomic_load_n(&board->kind, __ATOMIC_RELAXED) == TRM_STAGE_DRIVER;
    return tree->count > 1 && (is_bundled || is_driver);
}

/* Open MPI starts one for a kernel that calls MPI_Init. It wakes every two seconds, even if the kernel hangs.
 */
static bool is_daemon(pid_t pid)
{
    trm_process_stat about = {0};
    trm_process_stat_read(&about, pid);
    return strcmp(about.name, "orted") == 0;
}

/* A child that has come and gone since the last look has cost its parent CPU time. */
static bool has_rested(trm_activity_watch *self, const trm_process_tree *tree, uint64_t gap_ns)
{
    const trm_board *board = &self->channel->board;
    uint64_t cpu_ns = trm_clock_process_cpu_ns(self->pid), done_bytes = trm_board_bytes_done(board);
    uint32_t digest = trm_crc32c(0, &done_bytes, sizeof done_bytes);
    bool is_known = cpu_ns && tree->count < TRM_PROCESS_LIST_MAX;
    for (unsigned i = 1; i < tree->count; i++) {
        if (is_daemon(tree->pid[i]))
            continue;
        const uint64_t facts[] = {(uint64_t)tree->pid[i], trm_clock_process_cpu_ns(tree->pid[i])};
        digest = trm_crc32c(digest, facts, sizeof facts);
    }
    uint64_t allowed_ns = polls_for_child(board, tree) ? gap_ns / POLLING_SHARE : 0;
    bool is_same = digest == self->digest && cpu_ns - self->cpu_ns <= allowed_ns;
    self->cpu_ns = cpu_ns;
    self->digest = digest;
    return is_known && is_same;
}

static void publish(trm_activity *shared, const trm_activity *found)
{
    __atomic_store_n(&shared->idle_ms, found->idle_ms, __ATOMIC_RELAXED);
    __atomic_store_n(&shared->began_ns, found->began_ns, __ATOMIC_RELEASE);
}

void trm_activity_watch_look(trm_activity_watch *self, const trm_process_tree *orphans, uint64_t now_ns)
{
    assert(self->pid > 0 && now_ns >= self->looked_ns);
    uint64_t began_ns = __atomic_load_n(&self->channel->board.began_ns, __ATOMIC_ACQUIRE);
    uint64_t gap_ns = now_ns - self->looked_ns;
    if (gap_ns > GAP_MS_MAX * TRM_NS_PER_MS)
        gap_ns = GAP_MS_MAX * TRM_NS_PER_MS;
    self->looked_ns = now_ns;
    trm_process_tree tree;
    list_processes(&tree, self->pid, orphans);
    bool is_idle = has_rested(self, &tree, gap_ns);
    if (began_ns != self->found.began_ns)
        self->found = (trm_activity){.began_ns = began_ns};
    else if (!is_idle)
        self->found.idle_ms = 0;
    else if (self->found.idle_ms < UINT32_MAX - GAP_MS_MAX)
        self->found.idle_ms += (uint32_t)(gap_ns / TRM_NS_PER_MS);
    publish(&self->channel->activity, &self->found);
}

uint32_t trm_activity_idle_ms(const trm_activity *self, uint64_t began_ns)
{
    if (__atomic_load_n(&self->began_ns, __ATOMIC_ACQUIRE) != began_ns)
        return 0;
    return __atomic_load_n(&self->idle_ms, __ATOMIC_RELAXED);
}
