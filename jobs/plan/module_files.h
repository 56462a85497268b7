/* The files of format modules (trireme_format.h). Nothing here loads one. Any thread. */
#ifndef TRM_JOBS_PLAN_MODULE_FILES_H
#define TRM_JOBS_PLAN_MODULE_FILES_H

#include "jobs/plan/signatures.h"
#include "runtime/os/own_files.h"

#define TRM_FORMAT_DIR_VARIABLE "TRIREME_FORMAT_DIR"
#define TRM_MODULE_PATH_BYTES (TRM_OWN_DIR_BYTES + 32u)
/* Raise it when a bundled module cuts a file into other pieces, or a file gives other rows. */
#define TRM_FORMATS_REVISION 1u

/* Writes the path of the module for the recognised input at `path`. Returns TRM_EINPUT with the format's name
 * and the remedy if there is none, or if the input is compressed or damaged. */
trm_status trm_module_find(char out[TRM_MODULE_PATH_BYTES], const trm_recognised *format, const char *path,
                           trm_err *err);

/* Sets *crc, never to 0, from all that decides how files with a format read: the revision, --columns, and the
 * modules of --file-format. Returns TRM_EJOB if one of those cannot be read. */
trm_status trm_modules_checksum(uint32_t *crc, const trm_spec *spec, trm_err *err);

#endif
