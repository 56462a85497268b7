/* Turns bytes into UTF-8 with iconv. A byte order mark or the user names the encoding. Any thread. */
#ifndef TRM_JOBS_TEXT_ENCODING_H
#define TRM_JOBS_TEXT_ENCODING_H

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"

#include <string.h>

/* What the planner and the reader examine at the start of a file; the most if its first line is longer. */
#define TRM_TEXT_HEAD_BYTES 4096u
#define TRM_TEXT_HEAD_BYTES_MAX 65536u

/* Returns the length of the UTF-8 byte order mark at `text`: 3 or 0. */
static inline size_t trm_text_mark_bytes(const void *text, size_t len)
{
    return len >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
}

/* ---- The first bytes of a file ---- */

/* Returns the encoding to convert from: that of the byte order mark, or else `given`, the value of
 * --encoding. NULL: the bytes stay as they are, as do those after a mark of UTF-8 if nothing is given. */
const char *trm_text_encoding(const void *head, size_t len, const char *given);
bool trm_text_is_tar(const uint8_t *head, size_t len);
/* Whether it has a line end, and begins as ASCII does in UTF-16: with a zero in every other byte. */
bool trm_text_is_wide(const void *head, size_t len);
#define TRM_WIDE_TEXT                                                                                        \
    "'%s' has a zero in every other byte, like UTF-16 without a byte order mark: convert it with "           \
    "iconv -f UTF-16LE or UTF-16BE"

typedef enum trm_line_ends {
    TRM_LINE_ENDS_LF,     /* an LF comes before the last byte */
    TRM_LINE_ENDS_CR,     /* none does, but a CR comes before more text */
    TRM_LINE_ENDS_UNKNOWN /* neither */
} trm_line_ends;

/* Passes over what is between double quotes. */
trm_line_ends trm_text_line_ends(const uint8_t *head, size_t len);
#define TRM_CR_TEXT "'%s' has lines that end with CR alone: convert it with tr '\\r' '\\n'"

/* ---- Converting ---- */

typedef struct trm_converter {
    const char *encoding; /* NULL: closed */
    const char *name;     /* of the file, for messages */
    void *iconv;
    uint64_t bytes_in, bytes_out; /* so far */
} trm_converter;

/* Returns TRM_EUSAGE if iconv does not know this value of --encoding. */
trm_status trm_encoding_check(const char *encoding, trm_err *err);

/* Borrows both strings. On TRM_EINPUT the converter is closed. */
trm_status trm_converter_open(trm_converter *self, const char *encoding, const char *name, trm_err *err);
/* Appends the UTF-8 of `in` to `out`, and sets *used to the bytes consumed: all if they are the file's
 * `last`, otherwise all but an incomplete character. Errors: TRM_ETEXT with the offset of an invalid byte,
 * TRM_ENOMEM. */
trm_status trm_converter_run(trm_converter *self, trm_writer *out, const void *in, size_t len, bool last,
                             size_t *used, trm_err *err);
void trm_converter_close(trm_converter *self);

/* These take a whole file, which messages call `name`. *text comes from malloc, and may be replaced; the
 * caller frees it after a failure too. They fail like the converter. */

/* Converts it as trm_text_encoding says, and leaves out a byte order mark. A zero byte follows the result. */
trm_status trm_text_convert(char **text, size_t *len, const char *given, const char *name, trm_err *err);
/* Returns TRM_ETEXT if a converted list of lines is wide, or if only CR divides them. */
trm_status trm_text_check_lines(const char *text, size_t len, const char *name, trm_err *err);
/* Does both, and removes the CRs at the end of each line. */
trm_status trm_text_clean(char **text, size_t *len, const char *given, const char *name, trm_err *err);

#endif
