#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/sbatch_serve.h"

#include "runtime/os/fs_retrying.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static trm_status name_new_queue(const char *name, trm_queue_path out, trm_err *err)
{
    char here[PATH_MAX] = "";
    if (name[0] != '/' && !getcwd(here, sizeof here))
        return trm_err_errno(err, TRM_ELAUNCH, errno, "cannot determine the working directory");
    return trm_fs_check_path(trm_fs_path(out, "%s/%s", here, name + strspn(name, "/")), TRM_EUSAGE, err);
}

/* The job may wait for hours before `serve` could refuse the directory. */
static trm_status find_queue(const char *name, trm_queue_path out, trm_err *err)
{
    static_assert(sizeof(trm_queue_path) >= PATH_MAX, "realpath writes so much");
    trm_queue_dir dir;
    if (!name || !name[0])
        return trm_err_set(err, TRM_EUSAGE,
                           "name the queue's directory with --queue DIR, or export TRIREME_QUEUE");
    if (!realpath(name, out))
        return name_new_queue(name, out, err);
    trm_status status = trm_queue_dir_open(&dir, trm_fs_retrying(), out, err);
    if (status != TRM_ELOST)
        return status;
    if (trm_queue_dir_is_foreign(trm_fs_retrying(), out))
        return trm_err_set(err, TRM_EOUTPUT, "'%.700s' is no queue, and not empty: name a new directory",
                           name);
    return TRM_OK;
}

static void drop_queue(trm_sbatch_arguments *given)
{
    int kept = 1;
    for (int i = 2; i < given->argc; i++) {
        if (strcmp(given->argv[i], "--queue") == 0)
            i++;
        else if (strncmp(given->argv[i], "--queue=", strlen("--queue=")) != 0)
            given->argv[kept++] = given->argv[i];
    }
    given->argc = kept;
}

trm_status trm_sbatch_serve_read(trm_sbatch_arguments *given, trm_serve_options *options,
                                 trm_queue_path queue, trm_err *err)
{
    trm_status status = trm_serve_options_read(options, given->argc - 1, given->argv + 1, err);
    if (status != TRM_OK)
        return status;
    drop_queue(given);
    return find_queue(options->given.queue ? options->given.queue : getenv("TRIREME_QUEUE"), queue, err);
}
