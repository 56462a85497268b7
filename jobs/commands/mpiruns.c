/* See mpiruns.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/commands/mpiruns.h"

#include "runtime/base/clock.h"
#include "runtime/os/process_tree.h"

#include <assert.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#define PATH_BYTES 48u
#define PIECE_BYTES 4096u
#define LOOK_MS 2

typedef enum role { ROLE_ENDED, ROLE_RANK, ROLE_OTHER } role;

/* Reads the variables that the process began with. One that has ended has none. */
static role role_of(pid_t pid)
{
    static const char mark[] = "\0OMPI_COMM_WORLD_RANK=";
    char path[PATH_BYTES], piece[PIECE_BYTES];
    snprintf(path, sizeof path, "/proc/%ld/environ", (long)pid);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return ROLE_ENDED;
    role found = ROLE_ENDED;
    size_t matched = 1; /* the first variable has no NUL before it */
    ssize_t len;
    while (found != ROLE_RANK && (len = read(fd, piece, sizeof piece)) > 0) {
        found = ROLE_OTHER;
        for (ssize_t i = 0; i < len && found != ROLE_RANK; i++) {
            if (piece[i] == mark[matched])
                matched++;
            else
                matched = piece[i] == mark[0];
            if (matched == sizeof mark - 1)
                found = ROLE_RANK;
        }
    }
    close(fd);
    return found;
}

/* The children follow the process itself. */
static void list_children(trm_process_tree *out, pid_t pid)
{
    trm_process_tree_begin(out, pid);
    trm_process_tree_add_children(out, pid, true);
}

static bool has_only_ranks(pid_t pid)
{
    trm_process_tree family;
    bool has_rank = false;
    list_children(&family, pid);
    for (unsigned i = 1; i < family.count; i++) {
        role child = role_of(family.pid[i]);
        if (child == ROLE_OTHER)
            return false;
        has_rank |= child == ROLE_RANK;
    }
    return has_rank;
}

/* This also guards against a number that another process has taken since. */
static bool is_in_group(pid_t pid)
{
    return getpgid(pid) == getpgrp();
}

static bool is_listed(const trm_mpiruns *self, pid_t pid)
{
    for (unsigned i = 0; i < self->count; i++)
        if (self->pid[i] == pid)
            return true;
    return false;
}

void trm_mpiruns_find(trm_mpiruns *out)
{
    trm_process_tree tree;
    out->count = 0;
    trm_process_tree_list(&tree, getpid(), 0);
    for (unsigned i = 1; i < tree.count && out->count < TRM_MPIRUNS_MAX; i++) {
        pid_t pid = tree.pid[i];
        if (is_in_group(pid) && has_only_ranks(pid) && role_of(pid) == ROLE_OTHER)
            out->pid[out->count++] = pid;
    }
}

void trm_mpiruns_signal_group(const trm_mpiruns *self, int number)
{
    trm_process_tree tree;
    trm_process_tree_list(&tree, getpid(), 0);
    for (unsigned i = 1; i < tree.count; i++)
        if (is_in_group(tree.pid[i]) && !is_listed(self, tree.pid[i]))
            kill(tree.pid[i], number);
}

void trm_mpiruns_signal_ranks(const trm_mpiruns *self, int number)
{
    assert(self->count <= TRM_MPIRUNS_MAX);
    for (unsigned i = 0; i < self->count; i++) {
        trm_process_tree family;
        if (!is_in_group(self->pid[i]))
            continue;
        list_children(&family, self->pid[i]);
        for (unsigned child = 1; child < family.count; child++)
            kill(-family.pid[child], number);
    }
}

void trm_mpiruns_suspend(const trm_mpiruns *self)
{
    for (unsigned i = 0; i < self->count; i++)
        kill(self->pid[i], SIGSTOP);
}

/* mpirun pauses even if no rank is left to wait for, but any signal that it handles ends a pause. */
void trm_mpiruns_release(const trm_mpiruns *self)
{
    for (unsigned i = 0; i < self->count; i++) {
        if (!is_in_group(self->pid[i]) || has_only_ranks(self->pid[i]))
            continue;
        kill(self->pid[i], SIGCONT);
        kill(self->pid[i], SIGCHLD);
    }
}

static bool is_any_running(const trm_mpiruns *self)
{
    for (unsigned i = 0; i < self->count; i++)
        if (is_in_group(self->pid[i]) && role_of(self->pid[i]) != ROLE_ENDED)
            return true;
    return false;
}

void trm_mpiruns_end(trm_mpiruns *self)
{
    uint64_t until_ns = trm_clock_now_ns() + TRM_MPIRUNS_CLEAN_MS * TRM_NS_PER_MS;
    trm_mpiruns_signal_ranks(self, SIGKILL);
    while (is_any_running(self) && trm_clock_now_ns() < until_ns) {
        trm_mpiruns_release(self);
        poll(NULL, 0, LOOK_MS);
    }
    self->count = 0;
}
