#include "config.h" /* system extensions, before any header of the system */

#include "launcher/outlet.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define ROOM_BYTES (64u * 1024u)

/* O_NONBLOCK belongs to the open file description, which other processes share, so pipes and terminals are
 * reopened. If that fails, writes are limited to PIPE_BUF, which a writable pipe accepts without blocking. */
void trm_outlet_init(trm_outlet *self, int fd)
{
    struct stat stat;
    char path[64];
    self->fd = fd;
    self->len = 0;
    self->owned = self->socket = false;
    if (fstat(fd, &stat) || S_ISREG(stat.st_mode))
        return;
    self->socket = S_ISSOCK(stat.st_mode);
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    int own = self->socket ? -1 : open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC | O_NOCTTY);
    if (own < 0)
        return;
    self->fd = own;
    self->owned = true;
}

void trm_outlet_close(trm_outlet *self)
{
    if (self->owned && self->fd >= 0)
        close(self->fd);
    self->fd = -1;
    self->owned = false;
    self->len = 0;
}

static bool is_writable(const trm_outlet *self)
{
    struct pollfd fd = {.fd = self->fd, .events = POLLOUT};
    return self->owned || self->socket || poll(&fd, 1, 0) > 0;
}

static ssize_t write_some(const trm_outlet *self)
{
    if (self->socket)
        return send(self->fd, self->bytes, self->len, MSG_DONTWAIT | MSG_NOSIGNAL);
    return write(self->fd, self->bytes, self->owned || self->len < PIPE_BUF ? self->len : PIPE_BUF);
}

void trm_outlet_write(trm_outlet *self)
{
    while (self->len && self->fd >= 0 && is_writable(self)) {
        ssize_t wrote = write_some(self);
        if (wrote < 0 && errno == EINTR)
            continue;
        if (wrote < 0 && errno == EAGAIN)
            return;
        if (wrote < 0) { /* the reader has gone */
            trm_outlet_close(self);
            return;
        }
        self->len -= (size_t)wrote;
        memmove(self->bytes, self->bytes + wrote, self->len);
    }
}

void trm_outlet_put(trm_outlet *self, const char *text, size_t len)
{
    if (self->fd < 0 || len > sizeof self->bytes - self->len)
        return;
    memcpy(self->bytes + self->len, text, len);
    self->len += len;
    trm_outlet_write(self);
}

bool trm_outlet_has_room(const trm_outlet *self)
{
    return self->len < sizeof self->bytes - ROOM_BYTES;
}

bool trm_outlet_waits(const trm_outlet *self)
{
    return self->len > 0;
}

int trm_outlet_fd(const trm_outlet *self)
{
    return self->len ? self->fd : -1;
}
