/* See text_encoding.h. */
#include "jobs/plan/text_encoding.h"

#include <stdlib.h>

#define TAR_MAGIC_AT 257u
#define TAR_BLOCK_BYTES 512u
#define UNMARKED_UNITS 16u /* ASCII characters at the start of UTF-16 that has no byte order mark */

static uint32_t unit_at(const uint8_t *at, trm_encoding encoding)
{
    return encoding == TRM_UTF16_BIG ? (uint32_t)at[0] << 8 | at[1] : (uint32_t)at[1] << 8 | at[0];
}

static bool is_unmarked_utf16(const uint8_t *head, size_t len, trm_encoding encoding)
{
    bool line = false;
    for (size_t i = 0; i < len / 2 && !(line && i >= UNMARKED_UNITS); i++) {
        uint32_t unit = unit_at(head + 2 * i, encoding);
        if (i < UNMARKED_UNITS ? !unit || unit > 0xff : !unit)
            return false;
        line |= unit == '\n' || unit == '\r';
    }
    return line && len % 2 == 0 && len >= 4;
}

trm_encoding trm_text_encoding(const uint8_t *head, size_t len)
{
    if (len >= 4 && (memcmp(head, "\xff\xfe\0\0", 4) == 0 || memcmp(head, "\0\0\xfe\xff", 4) == 0))
        return TRM_UTF32;
    for (trm_encoding encoding = TRM_UTF16_LITTLE; encoding <= TRM_UTF16_BIG && len >= 2; encoding++)
        if (unit_at(head, encoding) == 0xfeff || is_unmarked_utf16(head, len, encoding))
            return encoding;
    return TRM_ENCODING_BYTES;
}

/* The magic of POSIX or of GNU tar; both contain a zero byte, so no text matches. */
bool trm_text_is_tar(const uint8_t *head, size_t len)
{
    return len >= TAR_BLOCK_BYTES &&
           (memcmp(head + TAR_MAGIC_AT, "ustar", 6) == 0 || memcmp(head + TAR_MAGIC_AT, "ustar  ", 8) == 0);
}

/* Returns the index of the first LF outside quotes, or `len`. Sets *cr if a CR that text follows is before
 * it. */
static size_t find_lf(const uint8_t *head, size_t len, bool *cr)
{
    bool quoted = false;
    size_t at = 0;
    for (*cr = false; at < len && (quoted || head[at] != '\n'); at++) {
        quoted ^= head[at] == '"';
        *cr |= !quoted && head[at] == '\r' && at + 1 < len && head[at + 1] != '\n' && head[at + 1] != '\r';
    }
    return at;
}

bool trm_text_has_cr_lines(const uint8_t *head, size_t len)
{
    bool cr;
    size_t lf = find_lf(head, len, &cr);
    const uint8_t *any = len ? memchr(head, '\n', len) : NULL,
                  *first_cr = len ? memchr(head, '\r', len) : NULL;
    return cr && lf + 1 >= len && (!any || first_cr < any);
}

bool trm_text_needs_more(const uint8_t *head, size_t len)
{
    bool cr;
    return find_lf(head, len, &cr) + 1 >= len;
}

static uint8_t *put_utf8(uint8_t *out, uint32_t code)
{
    static const uint8_t leads[] = {0, 0xc0, 0xe0, 0xf0};
    unsigned more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
    *out++ = (uint8_t)(leads[more] | code >> 6 * more);
    while (more--)
        *out++ = (uint8_t)(0x80 | (code >> 6 * more & 0x3f));
    return out;
}

size_t trm_utf16_decode(uint8_t *out, const uint8_t *in, size_t len, trm_encoding encoding, bool last,
                        size_t *used)
{
    uint8_t *to = out;
    size_t at = 0;
    for (; len - at >= 2; at += 2) {
        uint32_t code = unit_at(in + at, encoding);
        if (code >> 10 == 0xd800 >> 10 && len - at < 4 && !last)
            break;
        if (code >> 10 == 0xd800 >> 10 && len - at >= 4 &&
            unit_at(in + at + 2, encoding) >> 10 == 0xdc00 >> 10) {
            at += 2;
            code = 0x10000 + ((code & 0x3ff) << 10 | (unit_at(in + at, encoding) & 0x3ff));
        }
        to = put_utf8(to, code >> 11 == 0xd800 >> 11 ? 0xfffd : code);
    }
    if (last && at < len)
        to = put_utf8(to, 0xfffd);
    *used = last ? len : at;
    return (size_t)(to - out);
}

bool trm_text_clean(char **text, size_t *len)
{
    trm_encoding encoding = trm_text_encoding((uint8_t *)*text, *len);
    if (encoding == TRM_UTF16_LITTLE || encoding == TRM_UTF16_BIG) {
        size_t used;
        char *decoded = malloc(3 * (*len / 2 + 1) + 1);
        if (!decoded)
            return false;
        *len = trm_utf16_decode((uint8_t *)decoded, (uint8_t *)*text, *len, encoding, true, &used);
        free(*text);
        *text = decoded;
    }
    char *all = *text;
    bool cr_lines = !memchr(all, '\n', *len);
    size_t kept = 0;
    for (size_t at = trm_text_mark_bytes(all, *len); at < *len; at++) {
        while (all[at] == '\n' && kept && all[kept - 1] == '\r')
            kept--;
        all[kept++] = (char)(cr_lines && all[at] == '\r' ? '\n' : all[at]);
    }
    all[ *len = kept] = 0;
    return true;
}
