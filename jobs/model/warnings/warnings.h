/* Doubts and notes about a result. warning_policy.h says which of them stop a job.
 *
 *     an attempt ─▶ its report ─▶ WARN, before its COMMIT ─▶ job table ─▶ status.json, _SUCCESS
 *     planning ─▶ the launch's first snapshot ───────────────────┘
 *
 * A warning's format string ends with its name, as in "… were left out [note]"; without one, the
 * name is "kernel". Warnings with the same format are of one *kind*. A list keeps only the first of a kind,
 * so a million tasks cost the user one line.
 *
 *     a list:  u32 kind · name · 0 · text · 0, repeated */
#ifndef TRM_JOBS_MODEL_WARNINGS_WARNINGS_H
#define TRM_JOBS_MODEL_WARNINGS_WARNINGS_H

#include "runtime/base/bytes.h"

#include <stdarg.h>

#define TRM_WARNING_KINDS_MAX 16u  /* a list with so many takes only new names */
#define TRM_WARNING_NAME_BYTES 32u /* this and the next with the zero byte */
#define TRM_WARNING_BYTES 1024u
/* Near this size, a list keeps names without their texts, so that no stop is lost. */
#define TRM_WARNINGS_BYTES_MAX 18000u

typedef struct trm_named_warning {
    uint32_t kind;
    char name[TRM_WARNING_NAME_BYTES];
    char text[TRM_WARNING_BYTES]; /* without the name */
} trm_named_warning;

/* All zero is empty. It allocates nothing, so a warning is never lost for lack of memory. */
typedef struct trm_warnings {
    uint32_t len;
    uint8_t bytes[TRM_WARNINGS_BYTES_MAX];
} trm_warnings;

/* Whether the text has only small letters, digits and hyphens, begins with a letter, and fits. */
bool trm_is_warning_name(const char *text, size_t len);
uint32_t trm_warning_kind(const char *format);

void trm_warnings_add(trm_warnings *self, const trm_named_warning *warning);
/* These format the text only if the list takes it. */
void trm_warnings_addv(trm_warnings *self, const char *format, va_list args)
    __attribute__((format(printf, 2, 0)));
void trm_warnings_addf(trm_warnings *self, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Adds the warnings of an encoded list. Returns false, and adds none, if that is malformed. */
bool trm_warnings_merge(trm_warnings *self, const void *bytes, size_t len);

/* Reads the warning at the offset *at, which begins at 0 or an earlier `len`, and advances it. False: the
 * end. */
bool trm_warnings_next(const trm_warnings *self, uint32_t *at, trm_named_warning *out);

#endif
