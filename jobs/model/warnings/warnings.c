#include "jobs/model/warnings/warnings.h"

#include "jobs/model/warnings/warning_names.h"
#include "runtime/base/crc32c.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define KIND_BYTES 4u
#define OVERFLOW_BYTES 4000u /* stay free, so that each name of warning_names.h fits with this text */
#define OVERFLOW_TEXT "there were too many warnings to keep this one's text"

bool trm_is_warning_name(const char *text, size_t len)
{
    if (!len || len >= TRM_WARNING_NAME_BYTES || text[0] < 'a')
        return false;
    return strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-") >= len;
}

uint32_t trm_warning_kind(const char *format)
{
    return trm_crc32c(0, format, strlen(format));
}

/* ---- Adding ---- */

static bool is_news(const trm_warnings *self, const trm_named_warning *warning)
{
    unsigned count = 0;
    bool has_name = false;
    for (const char *at = (const char *)self->bytes, *end = at + self->len; at < end; count++) {
        const char *name = at + KIND_BYTES, *text = name + strlen(name) + 1;
        bool is_namesake = strcmp(name, warning->name) == 0;
        if (is_namesake && trm_load_u32((const uint8_t *)at) == warning->kind)
            return false;
        if (is_namesake && text[0] && strcmp(text, warning->text) == 0) /* _SUCCESS has no kinds */
            return false;
        has_name |= is_namesake;
        at = text + strlen(text) + 1;
    }
    return !has_name || count < TRM_WARNING_KINDS_MAX;
}

static bool append(trm_warnings *self, const trm_named_warning *warning, size_t room)
{
    size_t name_bytes = strlen(warning->name) + 1, text_bytes = strlen(warning->text) + 1;
    size_t end = self->len + KIND_BYTES + name_bytes + text_bytes;
    if (end > room)
        return false;
    trm_store_u32(self->bytes + self->len, warning->kind);
    memcpy(self->bytes + self->len + KIND_BYTES, warning->name, name_bytes);
    memcpy(self->bytes + end - text_bytes, warning->text, text_bytes);
    self->len = (uint32_t)end;
    return true;
}

void trm_warnings_add(trm_warnings *self, const trm_named_warning *warning)
{
    assert(trm_is_warning_name(warning->name, strlen(warning->name)));
    if (!is_news(self, warning) || append(self, warning, sizeof self->bytes - OVERFLOW_BYTES))
        return;
    trm_warning_class of = trm_warning_class_of(warning->name);
    trm_named_warning overflow = {1, "kernel", OVERFLOW_TEXT};
    if (of != TRM_WARNING_OF_KERNEL)
        memcpy(overflow.name, warning->name, strlen(warning->name) + 1);
    if (is_news(self, &overflow))
        append(self, &overflow, sizeof self->bytes);
}

/* Returns the length of the " [name]" with which the format ends, or 0. */
static size_t take_name(trm_named_warning *out, const char *format)
{
    const char *open = strrchr(format, '[');
    strcpy(out->name, "kernel");
    if (!open || open == format || open[-1] != ' ')
        return 0;
    size_t len = strcspn(open + 1, "]");
    if (strcmp(open + 1 + len, "]") != 0 || !trm_is_warning_name(open + 1, len))
        return 0;
    memcpy(out->name, open + 1, len);
    out->name[len] = 0;
    return strlen(open - 1);
}

void trm_warnings_addv(trm_warnings *self, const char *format, va_list args)
{
    trm_named_warning warning;
    warning.kind = trm_warning_kind(format);
    warning.text[0] = 0;
    size_t suffix_len = take_name(&warning, format);
    if (!is_news(self, &warning))
        return;
    int len = vsnprintf(warning.text, sizeof warning.text, format, args);
    if (len < 0)
        len = snprintf(warning.text, sizeof warning.text, "%s", format);
    if ((size_t)len - suffix_len < sizeof warning.text)
        warning.text[(size_t)len - suffix_len] = 0;
    trm_warnings_add(self, &warning);
}

void trm_warnings_addf(trm_warnings *self, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    trm_warnings_addv(self, format, args);
    va_end(args);
}

/* ---- Reading ---- */

static bool read_string(const uint8_t *bytes, size_t len, size_t *at, char *out, size_t room)
{
    const uint8_t *end = memchr(bytes + *at, 0, len - *at);
    if (!end || (size_t)(end - bytes) - *at >= room)
        return false;
    strcpy(out, (const char *)bytes + *at);
    *at = (size_t)(end - bytes) + 1;
    return true;
}

static bool read_one(const uint8_t *bytes, size_t len, uint32_t *at, trm_named_warning *out)
{
    size_t next = *at + KIND_BYTES;
    if (next > len || !read_string(bytes, len, &next, out->name, sizeof out->name))
        return false;
    if (!trm_is_warning_name(out->name, strlen(out->name)) ||
        !read_string(bytes, len, &next, out->text, sizeof out->text))
        return false;
    out->kind = trm_load_u32(bytes + *at);
    *at = (uint32_t)next;
    return true;
}

bool trm_warnings_next(const trm_warnings *self, uint32_t *at, trm_named_warning *out)
{
    return read_one(self->bytes, self->len, at, out);
}

bool trm_warnings_merge(trm_warnings *self, const void *bytes, size_t len)
{
    trm_named_warning warning;
    for (uint32_t at = 0; at < len;)
        if (!read_one(bytes, len, &at, &warning))
            return false;
    for (uint32_t at = 0; read_one(bytes, len, &at, &warning);)
        trm_warnings_add(self, &warning);
    return true;
}
