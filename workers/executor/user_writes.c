/* See user_writes.h. A write is explained before it is made, and the counters are read before the
 * explanations, so a write in between gives no surplus. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/user_writes.h"

#include "jobs/model/names.h"
#include "runtime/os/process_activity.h"
#include "workers/runs/run_store.h"

#include <assert.h>
#include <fnmatch.h>
#include <ftw.h>
#include <limits.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define WALK_ENTRIES_MAX 256u /* in the task's directories; further files explain nothing */
#define WALK_DESCRIPTORS 4

/* ---- Trireme's own writes ---- */

static struct {
    const trm_fs_ops *inner;
    trm_board *board;
} exempt;

static trm_status write_exempt(trm_file *file, uint64_t offset, const void *bytes, size_t len, trm_err *err)
{
    __atomic_add_fetch(&exempt.board->exempt_bytes, len, __ATOMIC_SEQ_CST);
    trm_status status = exempt.inner->write_at(file, offset, bytes, len, err);
    if (status != TRM_OK) /* or it would hide as many of the user's */
        __atomic_sub_fetch(&exempt.board->exempt_bytes, len, __ATOMIC_SEQ_CST);
    return status;
}

trm_fs *trm_user_writes_exempt_fs(trm_fs *inner, trm_board *board)
{
    static trm_fs_ops ops;
    static trm_fs fs = {&ops};
    assert(inner != &fs);
    exempt.inner = inner->ops;
    exempt.board = board;
    ops = *inner->ops;
    ops.write_at = write_exempt;
    return &fs;
}

/* ---- Closed files ---- */

/* Only the difference of two results has a meaning. */
static uint64_t count_unexplained(const trm_channel *channel, const trm_process_tree *tree)
{
    trm_process_writes all = {0};
    for (unsigned i = 0; i < tree->count; i++) { /* parents first, so a reaped child never counts twice */
        trm_process_writes one = trm_process_writes_read(tree->pid[i]);
        all.passed_bytes += one.passed_bytes;
        all.dirtied_bytes += one.dirtied_bytes;
    }
    if (__atomic_load_n(&channel->board.is_bundled, __ATOMIC_RELAXED))
        return all.dirtied_bytes - trm_process_writes_of_main_thread(tree->pid[0]).dirtied_bytes;
    return all.passed_bytes - __atomic_load_n(&channel->board.exempt_bytes, __ATOMIC_SEQ_CST) -
           __atomic_load_n(&channel->words_end, __ATOMIC_RELAXED);
}

void trm_user_writes_set_baseline(trm_channel *channel)
{
    trm_process_tree tree;
    trm_process_tree_list(&tree, getpid(), 0);
    __atomic_store_n(&channel->writes_baseline, count_unexplained(channel, &tree), __ATOMIC_RELAXED);
}

static struct {
    int64_t bytes;
    unsigned entries;
} walk; /* nftw passes no context */

static int add_size(const char *path, const struct stat *about, int kind, struct FTW *place)
{
    bool has_holes = about->st_size > about->st_blocks * S_BLKSIZE;
    if (kind == FTW_F && !has_holes && about->st_nlink == 1) /* the task has written no hole and no link */
        walk.bytes += about->st_size;
    return ++walk.entries == WALK_ENTRIES_MAX;
}

static int64_t measure_task_dirs(const trm_user_writes *self)
{
    char path[PATH_MAX];
    if (!self->is_scratch_local)
        return 0;
    walk.bytes = walk.entries = 0;
    if (trm_task_dirs_name(self->scratch->runs, self->executor, path, sizeof path) == TRM_OK)
        nftw(path, add_size, WALK_DESCRIPTORS, FTW_PHYS);
    return walk.bytes;
}

static bool has_surplus(const trm_user_writes *self, const trm_process_tree *tree, bool is_bundled)
{
    uint64_t baseline = __atomic_load_n(&self->channel->writes_baseline, __ATOMIC_RELAXED);
    int64_t bytes = (int64_t)(count_unexplained(self->channel, tree) - baseline);
    if (bytes <= 0)
        return false;
    if (is_bundled)
        return true;
    int unread = 0;
    ioctl(*self->output_fd, FIONREAD, &unread);
    return bytes - unread > measure_task_dirs(self);
}

/* ---- Open files ---- */

/* Goes by names, because resolving the links in Trireme's own paths could hang. */
static bool is_users(const char *path, const void *scratch_name)
{
    static const char *const others[] = {
        "/dev/*",
        "/proc/*",
        "/sys/*",
        "* (deleted)",
        ("*/" TRM_STATE_DIR_NAME "/*"),
        ("*/" TRM_TASK_STATES_NAME "/*"),
        "*/results.????????????????", /* of --reuse */
        "*/ompi.*.[0-9]*/*",          /* the sessions of Open MPI */
        "*/prte.*.[0-9]*/*",
    };
    if (strstr(path, scratch_name))
        return false;
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        if (fnmatch(others[i], path, 0) == 0)
            return false;
    return true;
}

bool trm_user_writes_are_found(const trm_user_writes *self, const trm_process_tree *tree)
{
    const trm_board *board = &self->channel->board;
    const char *scratch_name = strrchr(self->scratch->path, '/'); /* which is random */
    assert(scratch_name && tree->count > 0);
    bool is_bundled = __atomic_load_n(&board->is_bundled, __ATOMIC_RELAXED);
    bool runs_program =
        tree->count > 1 && __atomic_load_n(&board->kind, __ATOMIC_RELAXED) != TRM_STAGE_DRIVER;
    if (is_bundled && !runs_program)
        return false;
    for (unsigned i = is_bundled; i < tree->count; i++)
        if (trm_process_writes_to(tree->pid[i], is_users, scratch_name))
            return true;
    return has_surplus(self, tree, is_bundled);
}
