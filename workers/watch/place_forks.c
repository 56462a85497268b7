/* See place_forks.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/watch/place_forks.h"

#include "runtime/base/own_calls.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define PRESENT_OR_SWAPPED (3ull << 62) /* in /proc/PID/pagemap */

trm_place_use trm_place_look(pid_t pid, uintptr_t page)
{
    char path[64];
    uint64_t bits = 0;
    snprintf(path, sizeof path, pid ? "/proc/%d/pagemap" : "/proc/self/pagemap", pid);
    int fd = openat(TRM_OWN_AT, path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return TRM_PLACE_IN_DOUBT;
    off_t at = (off_t)(page / (size_t)getpagesize() * sizeof bits);
    bool is_known = pread(fd, &bits, sizeof bits, at) == sizeof bits;
    close(fd);
    if (!is_known)
        return TRM_PLACE_IN_DOUBT;
    return bits & PRESENT_OR_SWAPPED ? TRM_PLACE_READ : TRM_PLACE_UNREAD;
}

void trm_place_forks_expect(trm_place_forks *self)
{
    __atomic_fetch_add(&self->in_doubt, 1, __ATOMIC_SEQ_CST);
}

void trm_place_forks_enter(trm_place_forks *self)
{
    pid_t own = getpid();
    for (unsigned i = 0; i < TRM_PLACE_FORKS_MAX; i++)
        if (__atomic_compare_exchange_n(&self->at[i].pid, &(pid_t){}, own, false, __ATOMIC_SEQ_CST,
                                        __ATOMIC_SEQ_CST))
            return;
}

void trm_place_forks_look(trm_place_forks *self, pid_t pid)
{
    for (unsigned i = 0; i < TRM_PLACE_FORKS_MAX; i++)
        if (self->at[i].pid == pid)
            self->at[i].is_unread = trm_place_look(pid, self->page) == TRM_PLACE_UNREAD;
}

void trm_place_forks_leave(trm_place_forks *self, pid_t pid)
{
    for (unsigned i = 0; i < TRM_PLACE_FORKS_MAX; i++) {
        if (self->at[i].pid != pid)
            continue;
        __atomic_fetch_sub(&self->in_doubt, self->at[i].is_unread, __ATOMIC_SEQ_CST);
        self->at[i].is_unread = false;
        __atomic_store_n(&self->at[i].pid, 0, __ATOMIC_SEQ_CST);
    }
}
