/* Writes JSON (RFC 8259) into a buffer, on one line, with keys in insertion order. It escapes strings and
 * replaces each invalid UTF-8 byte with U+FFFD, so the result is valid for any file name or kernel output.
 *
 *     trm_json json = {.out = &writer};
 *     trm_json_object(&json, NULL);
 *     trm_json_string(&json, "job", name);
 *     trm_json_list(&json, "files"); … trm_json_close(&json);
 *     trm_json_close(&json);
 *
 * Every value in an object has a key; in a list, pass NULL. The writer remembers allocation failures.
 */
#ifndef TRM_RUNTIME_BASE_JSON_H
#define TRM_RUNTIME_BASE_JSON_H

#include "runtime/base/bytes.h"

#define TRM_JSON_DEPTH_MAX 16u

/* How many bytes the character at `at` takes if it is well-formed UTF-8 (RFC 3629, section 4), else 0;
 * `left` is 1 or more. */
size_t trm_utf8_bytes(const uint8_t *at, size_t left);

typedef struct trm_json {
    trm_writer *out;
    unsigned depth;
    bool comma; /* the next value needs a comma before it */
    char close[TRM_JSON_DEPTH_MAX];
} trm_json;

void trm_json_object(trm_json *self, const char *key);
void trm_json_list(trm_json *self, const char *key);
/* Ends the object or list that was begun last. */
void trm_json_close(trm_json *self);
void trm_json_string(trm_json *self, const char *key, const char *text);
void trm_json_text(trm_json *self, const char *key, const char *text, size_t len); /* not terminated */
void trm_json_u64(trm_json *self, const char *key, uint64_t value);
/* Writes a preformatted decimal number. Any other text is written as a string. */
void trm_json_number(trm_json *self, const char *key, const char *text);
void trm_json_bool(trm_json *self, const char *key, bool value);
/* A checksum, as eight hexadecimal digits in a string. */
void trm_json_crc(trm_json *self, const char *key, uint32_t crc);
/* Ends a line, for files with one object per line. */
void trm_json_line(trm_json *self);

#endif
