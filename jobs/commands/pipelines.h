/* Makes a script for bash fail if an earlier stage of one of its pipelines does.
 *
 * The option pipefail cannot: it fails `seq | head` and `grep | wc -l`, and so skips what follows `&&`. It
 * also misses `echo $(a | b)`. So each earlier stage gets a wrapper, which ends the whole script with status
 * 1:
 *
 *     a | b   ─▶   ( trap CHECK EXIT; ( a ) ) | b
 *
 * cli/lists/README.md says what counts as a failure, and which pipelines are left as they are. */
#ifndef TRM_JOBS_COMMANDS_PIPELINES_H
#define TRM_JOBS_COMMANDS_PIPELINES_H

#define TRM_BASH "/bin/bash"
/* Without it, bash reads ~/.bashrc on a host that mpirun has reached by ssh. */
#define TRM_BASH_OPTION "--norc"

/* Takes any text. A script whose nesting is unclear gets pipefail. The caller frees the result; NULL: no
 * memory. */
char *trm_pipelines_guard(const char *script);

#endif
