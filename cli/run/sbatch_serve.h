/* The command line of `trireme sbatch … serve`. */
#ifndef TRM_CLI_RUN_SBATCH_SERVE_H
#define TRM_CLI_RUN_SBATCH_SERVE_H

#include "cli/args/sbatch_options.h"
#include "cli/run/serve_options.h"

/* Reads what follows 'serve', which is given->argv[1]. Removes that word and --queue from `given`, and sets
 * `queue` to the queue's absolute path. Creates nothing. TRM_EUSAGE, or what `trireme serve` would say of
 * that directory. Close `options` in any case. */
trm_status trm_sbatch_serve_read(trm_sbatch_arguments *given, trm_serve_options *options,
                                 trm_queue_path queue, trm_err *err);

#endif
