/* Makes a script for bash fail if an earlier stage of one of its pipelines does.
 *
 * The option pipefail cannot: it fails `seq | head` and `grep | wc -l`, and so skips what follows `&&`. It
 * also misses `echo $(a | b)`. So each earlier stage gets a wrapper, which ends the whole script with status
 * 1:
 *
 *     a | b   ─▶   { trap CHECK EXIT; ( a ); } | b
 *
 * SIGPIPE is no failure, and neither is status 1 of a search or a test. Left as they are: conditions of `if`
 * and loops, pipelines before `|| true` that do not end with a search, and all under the script's own
 * pipefail. */
#ifndef TRM_JOBS_COMMANDS_PIPELINES_H
#define TRM_JOBS_COMMANDS_PIPELINES_H

#define TRM_BASH "/bin/bash"
/* Without it, bash reads ~/.bashrc on a host that mpirun has reached by ssh. */
#define TRM_BASH_OPTION "--norc"

/* Takes any text. A script whose nesting is unclear gets pipefail. The caller frees the result; NULL: no
 * memory. */
char *trm_pipelines_guard(const char *script);

#endif
