/* What the macros of trireme.h expand to. Include that header, not this one. */
#ifndef TRIREME_MACROS_H
#define TRIREME_MACROS_H
#ifdef TRIREME_H

enum {
    TRM_DECLARE_JOB = 1,
    TRM_DECLARE_U64,
    TRM_DECLARE_I64,
    TRM_DECLARE_F64,
    TRM_DECLARE_BOOL,
    TRM_DECLARE_STRING,
    TRM_DECLARE_DRIVER,
    TRM_DECLARE_REQUIRED /* the parameter declared last has no default */
};
TRM_API void trm_declare(uint32_t abi, int what, const char *name, const char *help, const void *address);

/* An ELF note, from which Trireme learns a kernel's release before it loads the kernel. */
typedef struct trm_note {
    uint32_t owner_bytes, content_bytes, type;
    char owner[8];
    uint32_t abi, version;
} trm_note;
/* clang-format off */
#define TRM_NOTE {8, 8, 1, "Trireme", TRM_ABI, TRM_VERSION}
/* clang-format on */
#ifdef __clang__ /* its sanitizer would put padding around the note */
#define TRM_UNPADDED __attribute__((no_sanitize("address")))
#else
#define TRM_UNPADDED
#endif
#define TRM_DEFINE_NOTE(id)                                                                                  \
    static const trm_note trm_note_##id TRM_UNPADDED                                                         \
        __attribute__((section(".note.trireme"), used, aligned(4))) = TRM_NOTE;

#ifndef __cplusplus

#define TRM_DEFINE_JOB(id, ...)                                                                              \
    static const trm_job id = {.abi = TRM_ABI, .bytes = sizeof(trm_job), .name = #id, __VA_ARGS__};
#define TRM_KIND_OF(address)                                                                                 \
    _Generic(address, uint64_t *: TRM_DECLARE_U64, int64_t *: TRM_DECLARE_I64, double *: TRM_DECLARE_F64,    \
             bool *: TRM_DECLARE_BOOL, const char **: TRM_DECLARE_STRING, default: 0)
#define TRM_CHECK_KIND(address)                                                                              \
    _Static_assert(TRM_KIND_OF(address), "TRM_PARAM takes uint64_t, int64_t, double, bool or const char *");
#define TRM_GUARDED(driver) driver
#define TRM_DECLARE(id, what, name, help, address)                                                           \
    TRM_DEFINE_NOTE(id)                                                                                      \
    __attribute__((constructor)) static void trm_declare_##id(void)                                          \
    {                                                                                                        \
        trm_declare(TRM_ABI, what, name, help, address);                                                     \
    }                                                                                                        \
    struct trm_task /* the caller supplies the semicolon */

_Static_assert(sizeof(trm_source) == 128 && sizeof(trm_output) == 128 && sizeof(trm_job) == 2752,
               "compiled kernels depend on these sizes: a new field takes the place of a reserved word");

#else
#include "trireme_cxx.h"
#endif

#endif
#endif
