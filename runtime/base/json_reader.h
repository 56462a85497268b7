/* Parses one untrusted JSON document (RFC 8259) in memory, and looks values up by key. Strict: UTF-8 only,
 * no control characters in strings, no trailing data.
 *
 * The caller limits the size, TRM_JSON_DEPTH_MAX (json.h) the nesting, and TRM_JSON_VALUES_MAX the number
 * of values. No recursion. If an object repeats a key, the first one counts.
 *
 *     trm_json_doc doc;
 *     trm_status status = trm_json_parse(&doc, bytes, len, &err);
 *     const trm_json_value *ranks = trm_json_find(&doc, trm_json_root(&doc), "ranks");
 *     for (const trm_json_value *rank = trm_json_first(&doc, ranks); rank; rank = trm_json_next(&doc, rank))
 *         …
 *     trm_json_doc_close(&doc);
 *
 * Accessors accept a NULL value, and return NULL or the default.
 */
#ifndef TRM_RUNTIME_BASE_JSON_READER_H
#define TRM_RUNTIME_BASE_JSON_READER_H

#include "runtime/base/json.h"
#include "runtime/base/status.h"

#define TRM_JSON_VALUES_MAX 1000000u

typedef enum trm_json_kind {
    TRM_JSON_NULL,
    TRM_JSON_BOOL,
    TRM_JSON_NUMBER,
    TRM_JSON_STRING,
    TRM_JSON_LIST,
    TRM_JSON_OBJECT
} trm_json_kind;

typedef struct trm_json_value {
    trm_json_kind kind;
    uint32_t next;              /* index of the next sibling; 0: none */
    uint32_t first;             /* list or object: index of the first child; 0: empty */
    uint32_t key_at, key_len;   /* the key, for a member of an object */
    uint32_t text_at, text_len; /* a string, unescaped and terminated; it may hold NULs of its own */
    bool truth;
    bool is_u64; /* a non-negative integer that fits in `u64` */
    uint64_t u64;
} trm_json_value;

typedef struct trm_json_doc {
    char *text; /* storage for keys and strings */
    trm_json_value *values;
    size_t count, room;
} trm_json_doc;

/* Parses a document, and keeps no pointer into `bytes`. TRM_ECORRUPT: invalid JSON; the message gives the
 * offset. TRM_ELIMIT: a bound was exceeded. TRM_ENOMEM. After a failure there is nothing to close. */
trm_status trm_json_parse(trm_json_doc *self, const void *bytes, size_t len, trm_err *err);
void trm_json_doc_close(trm_json_doc *self);

const trm_json_value *trm_json_root(const trm_json_doc *self);
/* Returns the value of `key`; NULL if the key is missing or `object` is not an object. */
const trm_json_value *trm_json_find(const trm_json_doc *self, const trm_json_value *object, const char *key);
/* The values of a list or an object, in their order. */
const trm_json_value *trm_json_first(const trm_json_doc *self, const trm_json_value *of);
const trm_json_value *trm_json_next(const trm_json_doc *self, const trm_json_value *value);

/* A member, or `otherwise` when it is not there or is of another kind. */
uint64_t trm_json_get_u64(const trm_json_doc *self, const trm_json_value *object, const char *key,
                          uint64_t otherwise);
bool trm_json_get_bool(const trm_json_doc *self, const trm_json_value *object, const char *key,
                       bool otherwise);
const char *trm_json_get_string(const trm_json_doc *self, const trm_json_value *object, const char *key,
                                const char *otherwise);

#endif
