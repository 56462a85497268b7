#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/kernels.h"

#include "jobs/model/exit_code.h"
#include "jobs/plan/plan.h"
#include "runtime/os/child.h"
#include "runtime/os/own_files.h"
#include "runtime/base/diag.h"
#include "cli/args/arguments.h"
#include "cli/args/declared_help.h"
#include "jobs/protocol/launched.h"
#include "workers/task/kernel.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define LOAD_MS_MAX 10000u /* per kernel */

/* Runs `call` in a child process, because loading a kernel runs arbitrary code. Within LOAD_MS_MAX, `call`
 * must return an exit code or lift the limit by writing a byte. */
static int in_child(trm_child_main *call, const void *context, const char *path)
{
    trm_child child;
    uint64_t left_ms = LOAD_MS_MAX;
    char byte;
    int status = -1;
    if (trm_child_start(&child, call, context)) {
        bool loaded = trm_child_read(&child, &byte, 1, &left_ms) > 0;
        status = trm_child_end(&child, loaded ? TRM_CHILD_FOREVER : left_ms);
    }
    if (status >= 0 && WIFSIGNALED(status) && WTERMSIG(status) == SIGPIPE)
        return TRM_EXIT_DONE; /* the reader closed the pipe */
    if (status < 0 || !WIFEXITED(status)) {
        trm_error("kernel '%s' cannot be loaded", path);
        return TRM_EXIT_REFUSED;
    }
    return WEXITSTATUS(status);
}

/* ---- Checking ------------------------------------------------------------------------------ */

/* Missing libraries and inputs are not errors: they may exist where and when the job runs. */
static int check_in_child(int fd, const void *context)
{
    const trm_spec *spec = context;
    trm_err err = {0};
    trm_kernel kernel;
    trm_plan plan;
    trm_status status = trm_kernel_open(&kernel, spec, &err);
    bool may_change = status == TRM_EJOB && strstr(err.text, "cannot open shared object file");
    if (status == TRM_OK) {
        if (write(fd, "", 1) != 1) /* the file system may be slow */
            return TRM_EXIT_LAUNCH;
        status = trm_plan_build(&plan, spec, &kernel.metadata, 1, TRM_MEMORY_BYTES_MIN, &err);
        may_change = status == TRM_EINPUT;
    }
    if (may_change)
        trm_warn("%s (the job will be refused if this is still the case when it starts)", err.text);
    else if (status != TRM_OK)
        trm_error("%s", err.text);
    return may_change ? TRM_EXIT_DONE : (int)trm_exit_code_of(status);
}

int trm_kernel_check(const trm_spec *spec)
{
    return in_child(check_in_child, spec, spec->kernel_path);
}

/* ---- Listing ------------------------------------------------------------------------------- */

typedef struct listed {
    const char *name, *path;
    bool whole;
} listed;

static int show_in_child(int fd, const void *context)
{
    const listed *self = context;
    trm_err err = {0};
    trm_kernel kernel = {0};
    trm_spec spec = {.kernel_path = (char *)(uintptr_t)self->path};
    /* Only describe the kernel: missing required parameters are not an error here. */
    trm_status status = trm_kernel_describe(&kernel, &spec, &err);
    if (status != TRM_OK) {
        trm_error("%s", err.text);
        return trm_exit_code_of(status);
    }
    printf("%-16s %s\n", self->name, trm_declared_help(&kernel.declared));
    if (self->whole)
        trm_declared_print(&kernel.declared);
    if (fflush(stdout) == 0 && !ferror(stdout))
        return TRM_EXIT_DONE;
    trm_error("cannot write to standard output");
    return TRM_EXIT_LAUNCH;
}

static int show(const char *name, const char *path, bool whole)
{
    listed shown = {name, path, whole};
    return in_child(show_in_child, &shown, path);
}

static int is_kernel(const struct dirent *entry)
{
    size_t len = strlen(entry->d_name);
    return len > 3 && strcmp(entry->d_name + len - 3, ".so") == 0;
}

static int list_all(void)
{
    char dir[TRM_OWN_DIR_BYTES], path[PATH_MAX];
    trm_own_dir(dir, "kernels", TRM_KERNEL_DIR_VARIABLE);
    struct dirent **entries = NULL;
    int count = scandir(dir, &entries, is_kernel, alphasort), worst = TRM_EXIT_DONE;
    if (count < 0) {
        trm_error("the directory of kernels, %s, cannot be read: %s", dir, strerror(errno));
        return TRM_EXIT_REFUSED;
    }
    for (int i = 0; i < count; i++) {
        char *name = entries[i]->d_name;
        trm_fs_path(path, "%s/%s", dir, name);
        name[strlen(name) - 3] = 0;
        int code = worst == TRM_EXIT_LAUNCH ? worst : show(name, path, false); /* report the error once */
        worst = code > worst ? code : worst;
        free(entries[i]);
    }
    free(entries);
    return worst;
}

int trm_jobs_command(int argc, char **argv)
{
    const char *name;
    if (!trm_syntax_parse_one(&(trm_syntax){0}, NULL, &name, NULL, argc, argv))
        return TRM_EXIT_USAGE;
    if (!name)
        return list_all();
    trm_err err = {0};
    trm_spec spec = {.kernel_name = (char *)(uintptr_t)name};
    trm_status status = trm_kernel_find(&spec, &err);
    if (status != TRM_OK) {
        trm_error("%s", err.text);
        return trm_exit_code_of(status);
    }
    int code = show(name, spec.kernel_path, true);
    free(spec.kernel_path);
    return code;
}
