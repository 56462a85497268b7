/* Recognises how a text file was saved, and converts it to UTF-8 with LF line ends. Any thread. */
#ifndef TRM_JOBS_TEXT_ENCODING_H
#define TRM_JOBS_TEXT_ENCODING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define TRM_SNIFF_FIRST_BYTES 4096u /* enough unless trm_text_needs_more */
#define TRM_SNIFF_BYTES 65536u

typedef enum trm_encoding { TRM_ENCODING_BYTES = 0, TRM_UTF16_LITTLE, TRM_UTF16_BIG, TRM_UTF32 } trm_encoding;

/* Returns the length of the UTF-8 byte order mark at `text`: 3 or 0. */
static inline size_t trm_text_mark_bytes(const void *text, size_t len)
{
    return len >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
}

/* These take the first bytes of a file. */
trm_encoding trm_text_encoding(const uint8_t *head, size_t len);
bool trm_text_is_tar(const uint8_t *head, size_t len);
/* Whether lines end with CR alone: outside quotes there is such a CR, and no LF except as the last byte. */
bool trm_text_has_cr_lines(const uint8_t *head, size_t len);
/* Whether trm_text_has_cr_lines may answer otherwise for a longer head. */
bool trm_text_needs_more(const uint8_t *head, size_t len);

/* Converts UTF-16 to UTF-8, and returns the length. `out` holds 3 * (len / 2 + 1) bytes. Sets *used to the
 * bytes consumed: all if `last`, otherwise all but an incomplete character. A malformed character becomes
 * U+FFFD. */
size_t trm_utf16_decode(uint8_t *out, const uint8_t *in, size_t len, trm_encoding encoding, bool last,
                        size_t *used);

/* Converts a small file in memory: UTF-8 without a byte order mark, and LF for CRLF or CR. *text comes from
 * malloc, is followed by a zero byte, and may be replaced. Returns false, with no change, if out of memory.
 */
bool trm_text_clean(char **text, size_t *len);

#endif
