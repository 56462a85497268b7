/* The libraries that loading the user's code has brought in.
 *
 * The first executor of a rank writes them to its run store, as an array of trm_library
 * (workers/task/kernel_libraries.h). The coordinator saves its own rank's array as STATE/kernel-libraries
 * (scheduler/state/saved_libraries.h). Later launches and all executors compare theirs with that file:
 *
 *   u32 magic "TRML" · u32 version · entries: u32 CRC-32C of the name · u32 its version · u32 CRC-32C
 *
 * A library is known by its base name, so it may move. */
#ifndef TRM_JOBS_MODEL_IDENTITY_LIBRARY_LIST_H
#define TRM_JOBS_MODEL_IDENTITY_LIBRARY_LIST_H

#include "runtime/base/array.h"
#include "runtime/base/bytes.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/fs.h"

#include <limits.h>

#define TRM_LIBRARIES_NAME "kernel-libraries" /* in the run store, and in the state directory */
#define TRM_LIBRARIES_MAX 1024u
/* A larger library without a build ID is known by its size and time, as a large input is. */
#define TRM_LIBRARY_CONTENT_BYTES_MAX (16u << 20)

#define TRM_LIBRARY_UNKNOWN 0u   /* it has no build ID, and its file cannot be read */
#define TRM_LIBRARY_OF_SYSTEM 1u /* all its versions count as one */

typedef struct trm_library {
    uint32_t version;     /* one of the above, the CRC-32C of its build ID, or trm_file_version */
    uint32_t build_crc;   /* of its build ID, also in a library of the system; or TRM_LIBRARY_UNKNOWN */
    bool is_linked;       /* the user's code needs it, itself or through another; no constructor chose it */
    trm_file_stamp stamp; /* of the file from which the version was taken; else zero */
    char path[PATH_MAX];
} trm_library;
typedef TRM_VEC(trm_library) trm_libraries;

/* These read the array in a run store, and the saved list. The caller frees *out, which is NULL if there is
 * no such file, and after the errors of fs.h. */
trm_status trm_library_list_read_loaded(trm_library **out, size_t *count, trm_fs *fs, const char *run_store,
                                        trm_err *err);
trm_status trm_library_list_read_saved(uint8_t **out, size_t *len, trm_fs *fs, const char *state_dir,
                                       trm_err *err);

/* Fills the empty `out` with the saved form. */
void trm_library_list_encode(const trm_library *libraries, size_t count, trm_writer *out);
/* Whether the bytes are a whole saved list of this version. */
bool trm_library_list_is_readable(const uint8_t *saved, size_t len);
/* If the saved list has another version of one of the libraries, gives the warning "changed-library" with
 * trm_warn_named. Safe on arbitrary bytes; an unreadable list has no library. */
void trm_library_list_compare(const uint8_t *saved, size_t len, const trm_library *libraries, size_t count);

#endif
