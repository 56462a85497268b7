/* Carries the user's environment from the launcher to the executors.
 *
 * mpirun changes PATH and LD_LIBRARY_PATH, adds dozens of variables, and passes few on to other hosts. So the
 * launcher packs a copy into variables of its own, which mpirun forwards by name. No value appears in a
 * command line or a file.
 *
 *   TRIREME_PACKED     the length of the text, in decimal
 *   TRIREME_PACKED_N   piece N of the text, from 0; the kernel limits the length of one variable
 *   TRIREME_WRAPPED    set if a script starts mpirun; it may set variables for the job
 *   TRIREME_INHERITED  the same, but not forwarded: a rank that has it has all of that script's environment
 *
 * The text has each "NAME=VALUE" followed by a comma. Bytes other than letters, digits and "/._-:=+@" are
 * written as %XX. All functions are for the main thread, while no other thread reads the environment. */
#ifndef TRM_RUNTIME_OS_ENVIRONMENT_H
#define TRM_RUNTIME_OS_ENVIRONMENT_H

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"

#include <stddef.h>

#define TRM_PACKED_VARIABLE "TRIREME_PACKED"
#define TRM_WRAPPED_VARIABLE "TRIREME_WRAPPED"
#define TRM_INHERITED_VARIABLE "TRIREME_INHERITED"
#define TRM_PACKED_PIECE_BYTES 32000u
#define TRM_PACKED_PIECES_MAX 32u /* Linux allows 2 MiB for the environment and its copy together */

/* In the launcher: sets the variables above. Errors: TRM_ELAUNCH if the environment is too large,
 * TRM_ENOMEM. */
trm_status trm_environment_pack(trm_err *err);

/* In the launcher: tells the ranks whether mpirun is a script. */
void trm_environment_mark_wrapper(bool is_script);

/* In a rank: prepares the environment of its executors. It is the packed one, except that this process's
 * value wins for the variables of a host (variables.h) and for the `kept_count` names in `kept` ("NAME" or
 * "NAME=…"). The variables of a wrapper are added. Does nothing if nothing is packed. Errors: TRM_ELAUNCH if
 * the text is damaged, TRM_ENOMEM. */
trm_status trm_environment_unpack(const char *const *kept, size_t kept_count, trm_err *err);

/* Returns a variable's value in the unpacked environment; NULL if it is unset or nothing is unpacked. */
const char *trm_environment_get(const char *name);
/* The same, but falls back on this process's own value. */
const char *trm_environment_value(const char *name);

/* In a process that is about to run user code: switches to the unpacked environment. If there is none, as
 * under the user's own mpirun, only removes the variables that make this process a rank. */
void trm_environment_enter(void);

/* Appends the environment that trm_environment_enter would switch to, as a list (variable_list.h). */
void trm_environment_write(trm_writer *out);

/* Puts such a list of another rank in the place of the unpacked environment. Borrows it for good. */
void trm_environment_adopt(char **variables);

/* Decodes `text` in place into strings that follow each other, each with its NUL. Returns false if it is
 * malformed. */
bool trm_environment_decode(char *text, size_t *count);

#endif
