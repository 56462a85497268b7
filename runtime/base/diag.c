#include "runtime/base/diag.h"

#include <errno.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define LINE_BYTES_MAX 4096 /* fits an error with a kernel's last output; atomic on a pipe */

static trm_diag_level max_level = TRM_DIAG_INFO;
static int own_rank = -1;
static void (*put_line)(void *context, const char *line, size_t len);
static void *put_context;

void trm_diag_configure(trm_diag_level level, int rank)
{
    max_level = level;
    own_rank = rank;
}

trm_diag_level trm_diag_level_max(void)
{
    return max_level;
}

void trm_diag_redirect(void (*put)(void *context, const char *line, size_t len), void *context)
{
    put_line = put;
    put_context = context;
}

void trm_diag_mask_controls(char *text, size_t len)
{
    for (uint8_t *at = (uint8_t *)text, *end = at + len; at < end; at++)
        if ((*at < 0x20 && *at != '\n' && *at != '\t') || *at == 0x7f)
            *at = '?';
        else if (*at == 0xc2 && at + 1 < end && at[1] >= 0x80 && at[1] < 0xa0)
            at[0] = at[1] = '?';
}

void trm_diag(trm_diag_level level, const char *format, ...)
{
    if (level > max_level)
        return;
    int saved_errno = errno;
    static const char *const kinds[] = {"error: ", "warning: ", "", ""};
    const char *kind = strncmp(format, TRM_NOTE_PREFIX, strlen(TRM_NOTE_PREFIX)) ? kinds[level] : "";
    char line[LINE_BYTES_MAX];
    int at = own_rank < 0 ? snprintf(line, sizeof line, "trireme: %s", kind)
                          : snprintf(line, sizeof line, "trireme[%d]: %s", own_rank, kind);
    va_list args;
    va_start(args, format);
    int more = vsnprintf(line + at, sizeof line - (size_t)at - 1, format, args);
    va_end(args);
    size_t len = (size_t)at + (more > 0 ? (size_t)more : 0);
    if (len > sizeof line - 2)
        len = sizeof line - 2;
    trm_diag_mask_controls(line, len);
    line[len++] = '\n';
    if (put_line)
        put_line(put_context, line, len);
    while (!put_line && write(STDERR_FILENO, line, len) < 0 && errno == EINTR)
        continue;
    errno = saved_errno;
}
