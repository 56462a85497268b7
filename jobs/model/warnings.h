/* The warnings of tasks (trm_warning in trireme.h), on their way to the user.
 *
 *     attempt ─▶ its report ─▶ the leader, or `trireme test` ─▶ standard error, events.jsonl
 *
 * Warnings with the same format string are of one *kind*. Each step passes on only the first of a kind, so a
 * million tasks cost the user one line. A list is encoded as: u32 kind · string, repeated. */
#ifndef TRM_JOBS_MODEL_WARNINGS_H
#define TRM_JOBS_MODEL_WARNINGS_H

#include "runtime/base/bytes.h"

#define TRM_WARNING_KINDS_MAX 16u /* further kinds are dropped */
#define TRM_WARNING_BYTES 1024u   /* of one text, with its zero byte */
#define TRM_WARNINGS_BYTES_MAX (TRM_WARNING_KINDS_MAX * (TRM_WARNING_BYTES + 8u)) /* of a list */

/* A set of kinds. All zero is empty. */
typedef struct trm_warning_kinds {
    uint32_t kind[TRM_WARNING_KINDS_MAX];
    uint32_t count;
} trm_warning_kinds;

uint32_t trm_warning_kind(const char *format);

/* Returns false, and changes nothing, if the set has the kind or is full. */
bool trm_warning_kinds_add(trm_warning_kinds *self, uint32_t kind);

/* Appends to a list. `text` is shorter than TRM_WARNING_BYTES. */
void trm_warning_encode(uint32_t kind, const char *text, trm_writer *out);

/* Reads a list up to the next warning whose kind can be added to `seen`. Returns false at the list's end, and
 * at damage. */
bool trm_warning_next(trm_warning_kinds *seen, char text[TRM_WARNING_BYTES], trm_reader *in);

#endif
