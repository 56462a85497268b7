/* Jansson reads all JSON, and callers use its API. This adds errors as trm_err, members with defaults, and
 * access to a document that is too large for Jansson's tree, which takes ten times the bytes of the text.
 *
 * Jansson's integers are signed, but a kernel's total may need all 64 bits. A value that holds such a number
 * has all its numbers as doubles, so read numbers through this header. They are then exact up to 2^53. */
#ifndef TRM_RUNTIME_BASE_JSON_READER_H
#define TRM_RUNTIME_BASE_JSON_READER_H

#include "runtime/base/json.h"
#include "runtime/base/status.h"

#include <jansson.h>

/* Call it before a kernel is loaded, which may bring a Jansson of its own under the same name. The next call
 * of Jansson loads one again. No other thread may read JSON at either time. */
void trm_json_unload(void);

/* Parses one object or list; the caller calls json_decref. If an object repeats a key, the last one counts.
 * TRM_ECORRUPT: the message has the reason. TRM_ENOMEM. After a failure *out is NULL. */
trm_status trm_json_parse(json_t **out, const void *bytes, size_t len, trm_err *err);

/* These two decode the object in `bytes` only up to the end of its member `key`, and keep nothing else, so
 * they also work on the start of a file. They return TRM_ELOST if there is no such member, TRM_ECORRUPT or
 * TRM_ENOMEM, all without a message.
 *
 * The caller of the first calls json_decref; after a failure *out is NULL. The second lends each item of a
 * list to `visit`. Any status but TRM_OK ends the visits, and is returned. */
typedef trm_status trm_json_visit(const json_t *item, void *context);
trm_status trm_json_parse_member(json_t **out, const void *bytes, size_t len, const char *key);
trm_status trm_json_visit_list(const void *bytes, size_t len, const char *key, trm_json_visit *visit,
                               void *context);

/* Returns false, and leaves *out alone, unless `value` is a whole number from 0 to UINT64_MAX. */
bool trm_json_to_u64(uint64_t *out, const json_t *value);

/* A member, or `otherwise` if it is missing or of another kind. `object` may be NULL. */
uint64_t trm_json_get_u64(const json_t *object, const char *key, uint64_t otherwise);
bool trm_json_get_bool(const json_t *object, const char *key, bool otherwise);
const char *trm_json_get_string(const json_t *object, const char *key, const char *otherwise);

#endif
