/* See tcp_resets.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/tcp_resets.h"

#include "runtime/base/diag.h"
#include "runtime/os/loaded_object.h"

#include <errno.h>
#include <fcntl.h>
#include <link.h>
#include <netinet/in.h>
#include <pthread.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

static pthread_t calls_mpi;

/* The btl may share its library with other code. Keeps errno. */
static bool is_btl_socket(int fd, int option, int wanted)
{
    int value = 0, error = errno;
    socklen_t len = sizeof value;
    getsockopt(fd, SOL_SOCKET, option, &value, &len);
    errno = error;
    return value == wanted && pthread_equal(pthread_self(), calls_mpi);
}

static bool is_peer_gone(int error)
{
    bool is_unreachable = error == ETIMEDOUT || error == EHOSTUNREACH || error == ENETUNREACH;
    return is_unreachable || error == ECONNRESET || error == ECONNABORTED || error == EPIPE;
}

/* A closed connection is always readable, so libevent would never return. A datagram socket without an
 * address takes its place: that is never readable, and refuses every write. Keeps errno. */
static bool silence(int fd)
{
    if (!is_btl_socket(fd, SO_PROTOCOL, IPPROTO_TCP))
        return false;
    int error = errno, mute = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    bool is_replaced = mute >= 0 && dup3(mute, fd, O_CLOEXEC) == fd;
    if (mute >= 0)
        close(mute);
    errno = error;
    return is_replaced;
}

static ssize_t read_nothing_from_the_dead(int fd, const struct iovec *pieces, int count)
{
    ssize_t len = readv(fd, pieces, count);
    bool has_ended = len == 0 || (len < 0 && is_peer_gone(errno));
    if (!has_ended || !silence(fd))
        return len;
    errno = EAGAIN;
    return -1;
}

static ssize_t write_all_to_the_dead(int fd, const struct iovec *pieces, int count)
{
    ssize_t len = writev(fd, pieces, count);
    if (len >= 0 || errno == EAGAIN)
        return len;
    bool is_silenced = is_peer_gone(errno) ? silence(fd) : is_btl_socket(fd, SO_TYPE, SOCK_DGRAM);
    if (!is_silenced)
        return len;
    for (len = 0; count-- > 0;)
        len += (ssize_t)pieces[count].iov_len;
    return len;
}

static int redirect_btl(struct dl_phdr_info *info, size_t info_bytes, void *unused)
{
    trm_object object;
    trm_reference call;
    if (!trm_object_init(&object, info) || !trm_object_defines(&object, "mca_btl_tcp_component"))
        return 0;
    for (trm_reference_cursor cursor = {0}; trm_object_next_reference(&object, &call, &cursor);) {
        const char *name = trm_reference_name(&call).text;
        bool is_done = true;
        if (strcmp(name, "readv") == 0)
            is_done = trm_reference_redirect(&call, (void (*)(void))read_nothing_from_the_dead);
        else if (strcmp(name, "writev") == 0)
            is_done = trm_reference_redirect(&call, (void (*)(void))write_all_to_the_dead);
        if (!is_done)
            trm_debug("cannot redirect %s of %s", name, object.path);
    }
    return 0;
}

void trm_tcp_resets_hide(void)
{
    calls_mpi = pthread_self();
    dl_iterate_phdr(redirect_btl, NULL);
}
