/* The command with a store as one of several launches (jobs/reuse/launch_list.h).
 *
 *     join ─┬─ no earlier live launch wants this output ─▶ run as its owner: compute, reduce, publish
 *           └─ otherwise ─▶ run as a helper ─ every task is stored ─▶ wait for the owner to end ─▶ join again
 *
 * A helper joins again only if nobody has published its job, and no later launch has another one. Jobs differ
 * by their goal (jobs/reuse/reuse_note.h), so status 0 means that the command's own output is published. */
#ifndef TRM_CLI_RUN_REUSE_MEMBER_H
#define TRM_CLI_RUN_REUSE_MEMBER_H

#include "cli/run/run_line.h"
#include "jobs/protocol/launch_options.h"

/* Whether the command must go through trm_reuse_member_run. */
static inline bool trm_reuse_dispatch_awaits_member(const trm_spec *spec)
{
    return spec->reuse.dir && !spec->reuse.launch && !trm_spec_only_looks(spec);
}

/* Calls `run` with the arguments of each launch. Prints any error, and returns the exit status. */
int trm_reuse_member_run(const trm_options *options, int argc, char **argv, const char *command,
                         trm_job_runner *run);

#endif
