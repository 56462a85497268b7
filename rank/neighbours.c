#include "config.h" /* system extensions, before any header of the system */

#include "rank/neighbours.h"

#include "runtime/host/machine.h"

#include "runtime/base/clock.h"

#include <errno.h>
#include <signal.h>
#include <sys/epoll.h>
#include <unistd.h>

#define NO_PIDFD (-1)
#define GONE (-2) /* fd value: the rank died before it could be watched */

static bool is_watched(const trm_neighbours *self, uint32_t rank)
{
    for (uint32_t i = 0; i < self->count; i++)
        if (self->item[i].rank == rank)
            return true;
    return false;
}

/* Returns false if the rank cannot be watched. */
static bool watch(trm_neighbours *self, int fd, uint32_t rank)
{
    struct epoll_event event = {.events = EPOLLIN, .data.u32 = rank};
    if (!self->fd)
        self->fd = epoll_create1(EPOLL_CLOEXEC);
    return self->fd > 0 && epoll_ctl(self->fd, EPOLL_CTL_ADD, fd, &event) == 0;
}

void trm_neighbours_watch(trm_neighbours *self, const trm_begin *begin)
{
    for (uint32_t i = 0; i < begin->neighbours && self->count < TRM_NEIGHBOURS_MAX; i++) {
        uint64_t pid = begin->neighbour[i].pid;
        uint32_t rank = begin->neighbour[i].rank;
        if (pid == 0 || pid > INT32_MAX || is_watched(self, rank))
            continue;
        int fd = trm_machine_pidfd(pid);
        if (fd < 0 && errno == ESRCH)
            fd = GONE;
        if (fd >= 0 && !watch(self, fd, rank)) {
            close(fd);
            fd = NO_PIDFD;
        }
        self->item[self->count].fd = fd;
        self->item[self->count].pid = (pid_t)pid;
        self->item[self->count++].rank = rank;
        self->look_ns = 0;
    }
}

int trm_neighbours_fd(const trm_neighbours *self)
{
    return self->count && self->fd > 0 ? self->fd : -1;
}

void trm_neighbours_woken(trm_neighbours *self)
{
    self->look_ns = 0;
}

static void take_out(trm_neighbours *self, uint32_t i)
{
    if (self->item[i].fd >= 0) { /* close leaves an fd in the epoll set if another process shares it */
        epoll_ctl(self->fd, EPOLL_CTL_DEL, self->item[i].fd, NULL);
        close(self->item[i].fd);
    }
    self->item[i] = self->item[--self->count];
}

/* `event` is that of a pidfd, or NULL. */
static bool is_dead(const trm_neighbours *self, uint32_t i, const struct epoll_event *event, uint64_t now_ns)
{
    if (self->item[i].fd == GONE)
        return true;
    if (self->item[i].fd == NO_PIDFD)
        return now_ns >= self->ask_ns && kill(self->item[i].pid, 0) != 0 && errno == ESRCH;
    return event && event->data.u32 == self->item[i].rank;
}

bool trm_neighbours_next_dead(trm_neighbours *self, uint32_t *rank, uint64_t now_ns)
{
    if (!self->count || now_ns < self->look_ns)
        return false;
    struct epoll_event event;
    bool any = self->fd > 0 && epoll_wait(self->fd, &event, 1, 0) > 0;
    for (uint32_t i = 0; i < self->count; i++) {
        if (!is_dead(self, i, any ? &event : NULL, now_ns))
            continue;
        *rank = self->item[i].rank;
        take_out(self, i);
        return true; /* the next call polls again immediately */
    }
    self->look_ns = now_ns + TRM_NEIGHBOURS_LOOK_MS * TRM_NS_PER_MS;
    if (now_ns >= self->ask_ns)
        self->ask_ns = now_ns + TRM_NEIGHBOURS_ASK_MS * TRM_NS_PER_MS;
    return false;
}

void trm_neighbours_close(trm_neighbours *self)
{
    while (self->count)
        take_out(self, 0);
    if (self->fd > 0)
        close(self->fd);
    self->fd = 0;
}
