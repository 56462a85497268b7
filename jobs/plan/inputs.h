/* Expands the user's input arguments into a list of files.
 *
 *   FILE        a plain file; a link to one is followed
 *   DIRECTORY   every plain file below it, depth first, sorted by name (unsigned bytes) in each
 *               directory. Skipped: names that begin with '.' or '_', such as _SUCCESS; names with the
 *               suffix of an unfinished file (.new, .tmp, .part …); special files; and the named
 *               outputs of a result. Links are followed. A skipped name that may hold data stops the job.
 *               A directory NAME=VALUE is not skipped for its name
 *   PATTERN     expanded as by the shell (* ? [ ]), sorted by name. Matches are files or directories;
 *               the same names are skipped, unless the pattern spells them out. The name of an existing
 *               file is never treated as a pattern
 *   @LIST       a file that names files or directories, one per line, literally (no patterns);
 *               empty lines are skipped. Relative ones are relative to the working directory
 *
 * Files keep the order of the arguments; a file named twice stops the job. Trireme's own files are never
 * input, however they are named: manifests (recognised by content) and everything in a .trireme directory.
 * A directory that holds only a manifest is valid: an empty result can be an input.
 *
 * The output directory is never input either: if a directory or pattern includes it, every run of the
 * command skips it. Naming a file inside it is an error, as is naming a finished result that --overwrite
 * would remove. Directories are compared by device and inode.
 */
#ifndef TRM_JOBS_PLAN_INPUTS_H
#define TRM_JOBS_PLAN_INPUTS_H

#include "jobs/plan/plan.h"

#define TRM_INPUTS_DEPTH_MAX 128u            /* nested directories */
#define TRM_INPUTS_LIST_BYTES_MAX (1u << 30) /* an @list file */
/* About this many files, or all if there are fewer, are sampled to detect their compression. */
#define TRM_INPUTS_LOOKS_MAX 4096u

/* Appends the files named by `inputs` (`count`, at least 1) to `plan`, with their sizes and times, without
 * opening them. Any thread; uses several threads on slow file systems. Errors: TRM_EINPUT with the input's
 * name, TRM_ENOMEM. */
trm_status trm_inputs_expand(const trm_spec *spec, char *const *inputs, unsigned count, trm_plan *plan,
                             trm_err *err);

/* Detects the compression or format of all files larger than `whole_bytes_max`, which may be split, and of a
 * sample of the others. The rest stay whole, and the reader examines them. `has_user_code`: no task of lines
 * may begin within a record of science_records.h. Returns TRM_EINPUT for an unreadable file, or an
 * unsupported compression or format. */
trm_status trm_inputs_look(trm_plan *plan, const trm_spec *spec, uint64_t whole_bytes_max, uint32_t executors,
                           bool has_user_code, trm_err *err);

/* Returns the status, and sets the message, for a call on an input that failed with this errno. */
trm_status trm_inputs_refuse(const char *path, int number, trm_err *err);

#endif
