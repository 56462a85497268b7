/* A *version*: all that a map's result depends on, apart from its records.
 *
 *     u32 checksum of the rows · string settings · parts up to the end
 *     a part:  u8 kind · string name · string words for a message · u64 value · u64 bytes */
#ifndef TRM_JOBS_REUSE_CODE_VERSION_H
#define TRM_JOBS_REUSE_CODE_VERSION_H

#include "jobs/model/identity/library_list.h"
#include "jobs/model/options/settings.h"
#include "runtime/base/array.h"

#define TRM_PART_TEXT_BYTES 400u

typedef enum trm_version_kind {
    TRM_VERSION_KERNEL = 0,
    TRM_VERSION_OPTIONS, /* parameters, and the options for reading */
    TRM_VERSION_LIBRARY, /* by its base name */
    TRM_VERSION_SIDE,
    TRM_VERSION_FILE,     /* its name is that of the parameter, and then its path inside a directory */
    TRM_VERSION_DIRECTORY /* likewise; its value stands for the names in it */
} trm_version_kind;

typedef struct trm_version_part {
    trm_version_kind kind;
    char name[TRM_PART_TEXT_BYTES];
    char shown[TRM_PART_TEXT_BYTES]; /* such as "the library 'libx.so'" */
    uint64_t value;
    uint64_t bytes; /* of a file */
    bool is_linked; /* as in trm_library; it is not stored */
} trm_version_part;

/* The name of a second part of the kind TRM_VERSION_OPTIONS, which says that the first covers all rules for
 * fields. Stores of 0.6.0 lack it, and may have been filled by the rules of TRIREME_DEFAULTS. */
#define TRM_VERSION_RULES_NAME "rules"

/* All zero is empty. */
typedef struct trm_code_version {
    uint32_t rows_crc;                 /* as in trm_metadata */
    char settings[TRM_SETTINGS_BYTES]; /* they only explain a difference in the options */
    TRM_VEC(trm_version_part) parts;
} trm_code_version;

void trm_code_version_encode(const trm_code_version *self, trm_writer *out);
/* Reads to the end of `in`, into an empty version. Marks `in` failed on bad bytes, and without memory. */
void trm_code_version_decode(trm_code_version *self, trm_reader *in);
void trm_code_version_close(trm_code_version *self);

trm_version_part trm_version_part_of_library(const trm_library *library);
/* Whether the version has the part with this value. It may lack a linked library: that follows from the code
 * which links it, and 0.6.0 has left out one that a preloaded library needed too. */
bool trm_code_version_has(const trm_code_version *self, const trm_version_part *part);

/* Decides on a part that differs. `then` or `now` is NULL if that version lacks it. */
typedef void trm_version_difference(void *context, const trm_version_part *then, const trm_version_part *now);
void trm_code_version_compare(const trm_code_version *then, const trm_code_version *now,
                              trm_version_difference *each, void *context);

#endif
