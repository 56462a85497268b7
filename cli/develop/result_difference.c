/* See result_difference.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/develop/result_difference.h"

#include "runtime/base/array.h"
#include "runtime/base/bytes.h"
#include "runtime/os/fs.h"

#include <ctype.h>
#include <limits.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#define ROUNDING 1e-9 /* relative tolerance for doubles added in another order */

typedef struct text {
    char *begin, *at, *end; /* NUL-terminated */
} text;

static bool is_of_number(char c)
{
    return isdigit((unsigned char)c) || (c && strchr("+-.eE", c));
}

/* Skips two numbers that differ only by rounding. The cursors may already be inside them. */
static bool pass_rounded(text *a, text *b)
{
    const char *a_begin = a->at, *b_begin = b->at;
    char *a_end, *b_end;
    while (a_begin > a->begin && is_of_number(a_begin[-1])) {
        a_begin--;
        b_begin--;
    }
    double x = strtod(a_begin, &a_end), y = strtod(b_begin, &b_end);
    size_t a_len = (size_t)(a_end - a_begin), b_len = (size_t)(b_end - b_begin);
    bool whole = !memchr(a_begin, '.', a_len) && !memchr(b_begin, '.', b_len);
    if (whole || a_end < a->at || b_end < b->at || !(fabs(x - y) <= ROUNDING * fmax(fabs(x), fabs(y))))
        return false;
    bool moved = a_end > a->at || b_end > b->at; /* else the difference is behind the numbers */
    a->at = a_end;
    b->at = b_end;
    return moved;
}

/* Leaves both cursors at the first difference. */
static bool are_same(text *a, text *b)
{
    for (;;) {
        while (a->at < a->end && b->at < b->end && *a->at == *b->at) {
            a->at++;
            b->at++;
        }
        if (a->at == a->end && b->at == b->end)
            return true;
        if (!pass_rounded(a, b))
            return false;
    }
}

/* Copies the line that differs, truncating it if needed. */
static void copy_line(const text *it, char out[TRM_SHOWN_LINE_BYTES])
{
    const char *begin = it->at;
    size_t len = 0;
    while (begin > it->begin && begin[-1] != '\n')
        begin--;
    for (; begin < it->end && *begin != '\n' && len < TRM_SHOWN_LINE_BYTES - 1; begin++)
        out[len++] = (char)((unsigned char)*begin < ' ' && *begin != '\t' ? '?' : *begin);
    out[len] = 0;
}

static trm_status read_text(const char *dir, const char *name, text *out, trm_err *err)
{
    char path[PATH_MAX];
    size_t len;
    trm_fs_path(path, "%s/%s", dir, name);
    trm_status status =
        trm_fs_read_whole(trm_fs_posix(), path, SIZE_MAX / 2, (uint8_t **)&out->begin, &len, err);
    if (status != TRM_OK)
        return status;
    out->at = out->begin;
    out->end = out->begin + len;
    return TRM_OK;
}

static int compare_lines(const void *one, const void *other)
{
    const text *a = one, *b = other;
    ptrdiff_t a_len = a->end - a->begin, b_len = b->end - b->begin;
    int order = memcmp(a->begin, b->begin, (size_t)(a_len < b_len ? a_len : b_len));
    return order ? order : (a_len > b_len) - (a_len < b_len);
}

static trm_status sort_lines(text *self, trm_err *err)
{
    TRM_VEC(text) lines = {0};
    trm_writer sorted = {0};
    for (text line = *self; line.begin < self->end; line.begin = line.end) {
        char *newline = memchr(line.begin, '\n', (size_t)(self->end - line.begin));
        line.end = newline ? newline + 1 : self->end;
        TRM_PUSH(&lines, line);
    }
    TRM_VEC_SORT(&lines, compare_lines);
    TRM_FOR_EACH (line, &lines)
        trm_put_bytes(&sorted, line->begin, (size_t)(line->end - line->begin));
    bool is_whole = !lines.failed && trm_writer_ok(&sorted);
    if (sorted.len)
        memcpy(self->begin, sorted.data, sorted.len);
    TRM_VEC_CLOSE(&lines);
    trm_writer_close(&sorted);
    return is_whole ? TRM_OK : trm_err_set(err, TRM_ENOMEM, "no memory to compare the results");
}

trm_status trm_results_compare(trm_result_difference *out, const char *const dirs[2], const char *name,
                               bool in_any_order, trm_err *err)
{
    text of[2] = {{0}};
    trm_status status = TRM_OK;
    for (size_t i = 0; i < 2 && status == TRM_OK; i++) {
        status = read_text(dirs[i], name, &of[i], err);
        if (status == TRM_OK && in_any_order)
            status = sort_lines(&of[i], err);
    }
    out->differs = status == TRM_OK && !are_same(&of[0], &of[1]);
    for (size_t i = 0; i < 2; i++) {
        if (out->differs)
            copy_line(&of[i], out->line[i]);
        free(of[i].begin);
    }
    return status;
}
