/* STATE/named-files: checksums of the files and variables that --map, --combine and --reduce name
 * (jobs/commands/command_files.h). Most files whose paths are written out are also part of the job's identity
 * (kernels/stream/stream_files.h), which all hosts must agree on and which cannot grow without making stored
 * jobs other jobs.
 *
 *   u32 magic "TRMN" · u32 version · entries: u32 CRC-32C of option and word · u32 of the content · u32
 * CRC-32C
 *
 * A state of release 0.2 or earlier has no such file. */
#ifndef TRM_SCHEDULER_STATE_NAMED_FILES_H
#define TRM_SCHEDULER_STATE_NAMED_FILES_H

#include "jobs/model/spec.h"
#include "runtime/os/fs.h"

/* Writes the file durably, unless it would have no entry. Returns the errors of fs.h. */
trm_status trm_named_files_save(const trm_spec *spec, trm_fs *fs, trm_err *err);

/* Returns TRM_EOUTPUT, with the file's name, if a word names other content than is saved in `state_dir`;
 * those of --reduce count only `with_reduce`. Only warns of a variable, of an argument that changed while the
 * job ran, of a log, and of a file whose name the shell must compute. Also TRM_ECORRUPT, TRM_EVERSION and the
 * errors of fs.h.
 */
trm_status trm_named_files_compare(const trm_spec *spec, const char *state_dir, trm_fs *fs, bool with_reduce,
                                   trm_err *err);

/* Returns whether any of the files has changed, and then names it in `err`. It prints no warning. */
bool trm_named_files_find_change(const trm_spec *spec, const char *state_dir, trm_fs *fs, trm_err *err);

#endif
