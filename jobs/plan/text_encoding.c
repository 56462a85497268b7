/* See text_encoding.h. */
#include "jobs/plan/text_encoding.h"

#include <errno.h>
#include <stdlib.h>

#define TAR_MAGIC_AT 257u
#define TAR_BLOCK_BYTES 512u
#define WIDE_BYTES 32u        /* that trm_text_is_wide compares */
#define SPARE_BYTES 64u       /* room for whatever one character of any encoding becomes */
#define NO_ICONV ((void *)-1) /* NOLINT(performance-no-int-to-ptr): as POSIX has it */

/* The C library's. Under conda and Spack, <iconv.h> is GNU libiconv's, which renames them to its own. */
void *iconv_open(const char *to, const char *from);
size_t iconv(void *descriptor, char **in, size_t *in_left, char **out, size_t *out_left);
int iconv_close(void *descriptor);

/* ---- The first bytes of a file ---- */

const char *trm_text_encoding(const void *head, size_t len, const char *given)
{
    static const struct {
        const char *encoding, *mark;
        size_t bytes;
    } marks[] = {
        {"UTF-32LE", "\xff\xfe\0\0", 4}, /* it begins with the mark of UTF-16LE */
        {"UTF-32BE", "\0\0\xfe\xff", 4},
        {"UTF-16LE", "\xff\xfe", 2},
        {"UTF-16BE", "\xfe\xff", 2},
    };
    for (size_t i = 0; i < sizeof marks / sizeof marks[0]; i++)
        if (len >= marks[i].bytes && memcmp(head, marks[i].mark, marks[i].bytes) == 0)
            return marks[i].encoding;
    return given && trm_text_mark_bytes(head, len) ? "UTF-8" : given;
}

/* The magic of POSIX or of GNU tar; both contain a zero byte, so no text matches. */
bool trm_text_is_tar(const uint8_t *head, size_t len)
{
    return len >= TAR_BLOCK_BYTES &&
           (memcmp(head + TAR_MAGIC_AT, "ustar", 6) == 0 || memcmp(head + TAR_MAGIC_AT, "ustar  ", 8) == 0);
}

bool trm_text_is_wide(const void *head, size_t len)
{
    const char *byte = head;
    for (size_t at = 1; at < len && at < WIDE_BYTES; at++)
        if (!byte[at] == !byte[at - 1])
            return false;
    return len >= 4 && (memchr(head, '\n', len) || memchr(head, '\r', len));
}

trm_line_ends trm_text_line_ends(const uint8_t *head, size_t len)
{
    trm_line_ends found = TRM_LINE_ENDS_UNKNOWN;
    bool quoted = false;
    for (size_t at = 0; at + 1 < len; at++) {
        quoted ^= head[at] == '"';
        if (!quoted && head[at] == '\n')
            return TRM_LINE_ENDS_LF;
        if (!quoted && head[at] == '\r' && head[at + 1] != '\n' && head[at + 1] != '\r')
            found = TRM_LINE_ENDS_CR;
    }
    return found;
}

/* ---- Converting ---- */

trm_status trm_encoding_check(const char *encoding, trm_err *err)
{
    trm_converter converter;
    /* To iconv, the empty name means the locale's encoding, which may differ between hosts. */
    if (!*encoding || trm_converter_open(&converter, encoding, "", NULL) != TRM_OK)
        return trm_err_set(err, TRM_EUSAGE,
                           "--encoding '%.100s' is unknown: give a name that iconv -l lists, such as "
                           "windows-1252 or UTF-16LE",
                           encoding);
    trm_converter_close(&converter);
    return TRM_OK;
}

trm_status trm_converter_open(trm_converter *self, const char *encoding, const char *name, trm_err *err)
{
    *self = (trm_converter){.name = name, .iconv = iconv_open("UTF-8", encoding)};
    if (self->iconv == NO_ICONV)
        return trm_err_set(err, TRM_EINPUT,
                           "this host's iconv cannot read '%s' as %s: install its gconv modules, or convert "
                           "the file to UTF-8 elsewhere",
                           name, encoding);
    self->encoding = encoding;
    return TRM_OK;
}

/* Calls iconv with room for most texts. Returns 0 or its errno, or ENOMEM. */
static int convert_some(trm_converter *self, trm_writer *out, char **in, size_t *left)
{
    size_t before = *left, room = 2 * before + SPARE_BYTES;
    char *begin = (char *)trm_writer_extend(out, room), *to = begin;
    if (!begin)
        return ENOMEM;
    int error = iconv(self->iconv, in, left, &to, &room) == (size_t)-1 ? errno : 0;
    out->len -= room;
    self->bytes_in += before - *left;
    self->bytes_out += (size_t)(to - begin);
    return error;
}

trm_status trm_converter_run(trm_converter *self, trm_writer *out, const void *in, size_t len, bool last,
                             size_t *used, trm_err *err)
{
    char *at = (char *)(uintptr_t)in; /* NOLINT(performance-no-int-to-ptr): iconv lacks the const */
    size_t left = len;
    int error = E2BIG;
    while (error == E2BIG)
        error = convert_some(self, out, &at, &left);
    *used = len - left;
    if (!error && last) /* some encodings hold a letter back, in case an accent follows */
        error = convert_some(self, out, NULL, &left);

    if (error == ENOMEM)
        return trm_err_set(err, TRM_ENOMEM, "no memory to convert '%s'", self->name);
    if (!error || (error == EINVAL && !last))
        return TRM_OK;
    return trm_err_set(err, TRM_ETEXT,
                       "'%s' is not valid %s at byte %llu: correct the file, or name its encoding with "
                       "--encoding",
                       self->name, self->encoding, (unsigned long long)self->bytes_in);
}

void trm_converter_close(trm_converter *self)
{
    if (self->encoding)
        iconv_close(self->iconv);
    self->encoding = NULL;
}

trm_status trm_text_convert(char **text, size_t *len, const char *given, const char *name, trm_err *err)
{
    const char *encoding = trm_text_encoding(*text, *len, given);
    trm_converter converter = {0};
    trm_writer out = {0};
    size_t used;
    trm_status status = encoding ? trm_converter_open(&converter, encoding, name, err) : TRM_OK;
    if (!encoding)
        trm_put_bytes(&out, *text, *len);
    else if (status == TRM_OK)
        status = trm_converter_run(&converter, &out, *text, *len, true, &used, err);
    trm_converter_close(&converter);
    trm_put_u8(&out, 0);

    free(*text);
    *text = (char *)out.data;
    if (!trm_writer_ok(&out))
        return trm_err_set(err, TRM_ENOMEM, "no memory to convert '%s'", name);
    size_t mark = trm_text_mark_bytes(out.data, out.len);
    memmove(out.data, out.data + mark, out.len - mark);
    *len = out.len - mark - 1;
    return status;
}

trm_status trm_text_check_lines(const char *text, size_t len, const char *name, trm_err *err)
{
    if (trm_text_is_wide(text, len))
        return trm_err_set(err, TRM_ETEXT, TRM_WIDE_TEXT, name);
    if (len && !memchr(text, '\n', len) && memchr(text, '\r', len - 1))
        return trm_err_set(err, TRM_ETEXT, TRM_CR_TEXT, name);
    return TRM_OK;
}

trm_status trm_text_clean(char **text, size_t *len, const char *given, const char *name, trm_err *err)
{
    trm_status status = trm_text_convert(text, len, given, name, err);
    if (status == TRM_OK)
        status = trm_text_check_lines(*text, *len, name, err);
    if (status != TRM_OK)
        return status;
    char *all = *text;
    size_t kept = 0;
    for (size_t at = 0; at <= *len; at++) {
        while ((all[at] == '\n' || at == *len) && kept && all[kept - 1] == '\r')
            kept--;
        all[kept++] = all[at];
    }
    *len = kept - 1;
    return TRM_OK;
}
