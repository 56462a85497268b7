#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/terminal.h"

#include "runtime/base/json.h"

#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define COLUMNS_DEFAULT 80u
#define ROWS_DEFAULT 24u

bool trm_terminal_look(int fd, trm_terminal_size *out)
{
    struct winsize size = {0};
    const char *name = getenv("TERM");
    if (!isatty(fd) || !name || !name[0] || strcmp(name, "dumb") == 0)
        return false;
    if (out) {
        ioctl(fd, TIOCGWINSZ, &size);
        out->columns = size.ws_col ? size.ws_col : COLUMNS_DEFAULT;
        out->rows = size.ws_row ? size.ws_row : ROWS_DEFAULT;
    }
    return true;
}

size_t trm_terminal_fit(const char *line, unsigned columns)
{
    size_t len = 0, whole = 0;
    for (unsigned used = 0; line[len] && line[len] != '\n'; len++) {
        if (((unsigned char)line[len] & 0xc0) == 0x80) /* UTF-8 continuation byte */
            continue;
        if ((line[len] == ',' || line[len] == ':') && line[len + 1] == ' ')
            whole = len;
        if (used++ == columns)
            return whole ? whole : len;
    }
    return len;
}

bool trm_terminal_can_show(const unsigned char *at, size_t len)
{
    bool is_control = (*at < ' ' && *at != '\n' && *at != '\t') || *at == 0x7f;
    return len && !is_control && !(*at == 0xc2 && at[1] < 0xa0);
}

void trm_terminal_print(FILE *out, const char *text, size_t len)
{
    for (const uint8_t *at = (const uint8_t *)text, *end = at + len; at < end;) {
        size_t step = trm_utf8_bytes(at, (size_t)(end - at));
        if (!trm_terminal_can_show(at, step))
            putc('?', out);
        else
            fwrite(at, 1, step, out);
        at += step ? step : 1;
    }
}

void trm_terminal_wrap(FILE *out, const char *first, const char *text, unsigned columns)
{
    size_t indent = strlen(first), column = indent;
    fputs(first, out);
    while (*text) {
        const char *close = *text == '`' ? strchr(text + 1, '`') : NULL, *from = close ? close : text;
        size_t len = (size_t)(from - text) + strcspn(from, " \t\n");
        if (column > indent && column + 1 + len > columns)
            column = (size_t)fprintf(out, "\n%*s", (int)indent, "") - 1;
        else if (column > indent)
            column += (size_t)fprintf(out, " ");
        trm_terminal_print(out, text, len);
        column += len;
        text += len + (text[len] != 0);
    }
    putc('\n', out);
}
