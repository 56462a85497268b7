#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/ask.h"

#include "runtime/os/child.h"

#include <unistd.h>

static int be_asked(int out_fd, const void *context)
{
    char *const *argv = context;
    if (trm_child_isolate() && dup2(out_fd, STDOUT_FILENO) >= 0)
        execvp(argv[0], argv);
    return 127;
}

bool trm_ask(char *const argv[], uint64_t wait_ms, char *out, size_t out_bytes)
{
    trm_child asked;
    size_t len = 0;
    ssize_t got;
    out[0] = 0;
    if (!trm_child_start(&asked, be_asked, argv))
        return false;
    while ((got = trm_child_read(&asked, out + len, out_bytes - 1 - len, &wait_ms)) >
           0) /* 0 when `out` is full */
        len += (size_t)got;
    out[len] = 0;
    trm_child_end(&asked, 0);
    return got == 0;
}
