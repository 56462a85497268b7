/* See trailing_options.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/trailing_options.h"

#include <stdio.h>
#include <string.h>

/* Never add a name: scripts give options of that name to their programs. */
static const char frozen[] =
    " absent-as-null account after after-any again all allow arg-file arg-file-sep arg-sep"
    " basenameextensionreplace basenamereplace beside bind bzip2 checkpoints colsep column-types columns"
    " combine common-times compress cores cpus-per-task csv decimal defaults delimiter dirnamereplace"
    " dry-run dryrun election-timeout env eof executors extensionreplace failed farm file-format"
    " finished follow format gpu-shares gpus gpus-per-node gzip halt header help host hostfile idle"
    " io-timeout jobs json keep-order limits line-max link literal map max-attempts max-replace-args mem"
    " memory memory-overcommit metrics mpirun mpirun-option name network no-run-if-empty nodes null"
    " older-than once output overwrite param partition partitions print priority queue quiet ranks"
    " record-max records redo redo-changed reduce relaunch replace replicas report-bindings restarts"
    " results retries rule scratch separator seqreplace shell single skip-bad-records skip-bytes"
    " skip-lines slotreplace speculate split-size start-timeout state strict submit tag takes"
    " task-timeout tasks time time-left timeout transient unsafe-recover valid-range verbose voters wait"
    " where whole-hosts word work-as work-collects work-farm work-idle work-on xz zstd ";

static bool takes_braces(const char *name)
{
    return strstr(name, "replace") || strcmp(name, "results") == 0 || strcmp(name, "colsep") == 0;
}

bool trm_option_may_trail(const trm_option *option, const char *last, const char *mark)
{
    char name[64];
    const char *brace = strchr(last, '{');
    bool has_placeholder = (brace && strchr(brace, '}')) || (option->letter == 'o' && strstr(last, mark));
    if (has_placeholder && !takes_braces(option->name))
        return false;
    snprintf(name, sizeof name, " %s ", option->name);
    return strstr(frozen, name);
}
