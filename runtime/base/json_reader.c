#include "runtime/base/json_reader.h"

#include <errno.h>

/* Our writer escapes a NUL that a task has printed. */
static trm_status load(json_t **out, const void *bytes, size_t len, size_t flags, json_error_t *why)
{
    errno = 0;
    *out = json_loadb(bytes, len, flags | JSON_ALLOW_NUL, why);
    if (!*out && json_error_code(why) == json_error_numeric_overflow)
        *out = json_loadb(bytes, len, flags | JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, why);
    if (*out)
        return TRM_OK;
    /* Jansson reports most failed allocations as bad syntax, and callers discard damaged files. */
    return errno == ENOMEM ? TRM_ENOMEM : TRM_ECORRUPT;
}

trm_status trm_json_parse(json_t **out, const void *bytes, size_t len, trm_err *err)
{
    json_error_t why;
    trm_status status = load(out, bytes, len, 0, &why);
    if (status == TRM_ENOMEM)
        return trm_err_set(err, status, "no memory for a JSON document");
    if (status != TRM_OK)
        return trm_err_set(err, status, "invalid JSON at byte %d: %s", why.position, why.text);
    return TRM_OK;
}

/* ---- One member of a large object ---- */

/* Jansson has no streaming parser, but it can decode one value and say where that ends. So only the
 * punctuation of the outer object and of its lists is read here. */
typedef struct cursor {
    const char *at, *end;
} cursor;

static bool take_mark(cursor *self, char mark)
{
    while (self->at < self->end && *self->at && strchr(" \t\r\n", *self->at))
        self->at++;
    if (self->at == self->end || *self->at != mark)
        return false;
    self->at++;
    return true;
}

static trm_status take_value(cursor *self, json_t **out)
{
    json_error_t why;
    size_t left = (size_t)(self->end - self->at);
    trm_status status = load(out, self->at, left, JSON_DECODE_ANY | JSON_DISABLE_EOF_CHECK, &why);
    if (status == TRM_OK)
        self->at += why.position;
    return status;
}

/* Begins after the opening bracket. `visit` may be NULL. */
static trm_status take_items(cursor *self, trm_json_visit *visit, void *context)
{
    if (take_mark(self, ']'))
        return TRM_OK;
    do {
        json_t *item;
        trm_status status = take_value(self, &item);
        if (status == TRM_OK && visit)
            status = visit(item, context);
        json_decref(item);
        if (status != TRM_OK)
            return status;
    } while (take_mark(self, ','));
    return take_mark(self, ']') ? TRM_OK : TRM_ECORRUPT;
}

static trm_status skip_value(cursor *self)
{
    json_t *value;
    if (take_mark(self, '['))
        return take_items(self, NULL, NULL);
    trm_status status = take_value(self, &value);
    json_decref(value);
    return status;
}

/* Stops before the member's value. */
static trm_status find_member(cursor *self, const char *key)
{
    if (!take_mark(self, '{'))
        return TRM_ECORRUPT;
    if (take_mark(self, '}'))
        return TRM_ELOST;
    do {
        json_t *name;
        trm_status status = take_value(self, &name);
        if (status != TRM_OK)
            return status;
        bool is_key = json_is_string(name) && take_mark(self, ':');
        bool is_wanted = is_key && strcmp(json_string_value(name), key) == 0;
        json_decref(name);
        if (is_wanted)
            return TRM_OK;
        status = is_key ? skip_value(self) : TRM_ECORRUPT;
        if (status != TRM_OK)
            return status;
    } while (take_mark(self, ','));
    return take_mark(self, '}') ? TRM_ELOST : TRM_ECORRUPT;
}

trm_status trm_json_parse_member(json_t **out, const void *bytes, size_t len, const char *key)
{
    cursor self = {bytes, (const char *)bytes + len};
    *out = NULL;
    trm_status status = find_member(&self, key);
    if (status == TRM_OK)
        status = take_value(&self, out);
    if (status != TRM_OK || take_mark(&self, ',') || take_mark(&self, '}'))
        return status;
    /* A number at the end of the bytes may have lost digits. */
    json_decref(*out);
    *out = NULL;
    return TRM_ECORRUPT;
}

trm_status trm_json_visit_list(const void *bytes, size_t len, const char *key, trm_json_visit *visit,
                               void *context)
{
    cursor self = {bytes, (const char *)bytes + len};
    trm_status status = find_member(&self, key);
    if (status != TRM_OK)
        return status;
    return take_mark(&self, '[') ? take_items(&self, visit, context) : TRM_ECORRUPT;
}

/* ---- Members with defaults ---- */

bool trm_json_to_u64(uint64_t *out, const json_t *value)
{
    double real = json_number_value(value);
    if (!json_is_number(value) || real < 0 || real > 0x1p64)
        return false;
    if (json_is_integer(value))
        *out = (uint64_t)json_integer_value(value);
    else if (real == 0x1p64) /* the largest numbers round up */
        *out = UINT64_MAX;
    else if (real == (double)(uint64_t)real)
        *out = (uint64_t)real;
    else
        return false;
    return true;
}

uint64_t trm_json_get_u64(const json_t *object, const char *key, uint64_t otherwise)
{
    uint64_t value;
    return trm_json_to_u64(&value, json_object_get(object, key)) ? value : otherwise;
}

bool trm_json_get_bool(const json_t *object, const char *key, bool otherwise)
{
    const json_t *value = json_object_get(object, key);
    return json_is_boolean(value) ? json_is_true(value) : otherwise;
}

const char *trm_json_get_string(const json_t *object, const char *key, const char *otherwise)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text ? text : otherwise;
}
