/* Recognises binary file formats, also those that no module reads, so that none is taken for text. */
#ifndef TRM_JOBS_PLAN_SIGNATURES_H
#define TRM_JOBS_PLAN_SIGNATURES_H

#include "jobs/plan/plan.h"

typedef struct trm_signature {
    const char *name;
    const char *magic;
    size_t magic_len;
    const char *suffixes; /* each followed by a space */
    const char *module;   /* the bundled one, without ".so"; NULL: not supported */
    const char *remedy;   /* if it is not built, or not supported */
} trm_signature;

typedef enum trm_condition {
    TRM_CONDITION_SOUND = 0,
    TRM_CONDITION_COMPRESSED, /* as a whole, such as by gzip */
    TRM_CONDITION_DAMAGED     /* it has the format's suffix and is no text, but lacks the signature */
} trm_condition;

typedef struct trm_recognised {
    const trm_signature *signature; /* NULL: none that Trireme knows */
    trm_condition condition;
    const trm_own_format *own; /* of --file-format, which overrules the signature; or NULL */
} trm_recognised;

/* Returns the format that begins with these bytes, or NULL. No text begins like any. */
const trm_signature *trm_signature_find(const void *head, size_t len);
/* Returns the format whose suffix ends the first `len` bytes of a path, or NULL. */
const trm_signature *trm_signature_of_name(const char *path, size_t len);
/* Returns whether the path has the suffix of this --file-format. */
bool trm_own_format_applies(const trm_own_format *own, const char *path);

/* Recognises `file`, open as `fd`. Returns TRM_EINPUT if it cannot be read. Any thread. */
trm_status trm_signature_recognise(trm_recognised *out, const trm_spec *spec, const trm_plan_file *file,
                                   int fd, trm_err *err);

/* Whether no build of Trireme has rows for the file. A command of --map may know the format, and gets its
 * bytes. */
static inline bool trm_has_only_bytes(const trm_recognised *self)
{
    return self->signature && (!self->signature->module || self->condition == TRM_CONDITION_COMPRESSED);
}

#define TRM_BYTES_WARNING                                                                                    \
    "input '%s' is %s, and the job would get its bytes, which tasks may cut at any newline: confirm that "   \
    "with "                                                                                                  \
    "--rule binary-input=bytes, or keep files whole with --records file"

static inline bool trm_is_recognised(const trm_recognised *self)
{
    return self->signature || self->own;
}

/* For a recognised file: its format, as messages call it. */
static inline const char *trm_recognised_name(const trm_recognised *self)
{
    return self->own ? self->own->suffix : self->signature->name;
}

#endif
