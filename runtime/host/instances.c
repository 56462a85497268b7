#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/instances.h"

#include "runtime/host/variables.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ENVIRONMENT_BYTES_MAX (4u << 20) /* twice what Linux allows by default */

/* Reads the link and does not follow it: another program may lie on a file system that hangs. */
static bool read_program(pid_t pid, char out[PATH_MAX])
{
    char path[64];
    struct stat about;
    snprintf(path, sizeof path, "/proc/%d/exe", (int)pid);
    if (lstat(path, &about) != 0 || about.st_uid != geteuid())
        return false;
    ssize_t len = readlink(path, out, PATH_MAX - 1);
    if (len > 0)
        out[len] = 0;
    return len > 0;
}

/* Returns its length; 0 if it cannot be read. */
static size_t read_environment(pid_t pid, char *out)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/environ", (int)pid);
    FILE *file = fopen(path, "re");
    if (!file)
        return 0;
    size_t len = fread(out, 1, ENVIRONMENT_BYTES_MAX - 1, file);
    fclose(file);
    out[len] = 0;
    return len;
}

void trm_instances_visit(void (*visit)(const trm_instance *instance, void *context), void *context)
{
    char own[PATH_MAX], program[PATH_MAX];
    if (!read_program(getpid(), own))
        return;
    DIR *all = opendir("/proc");
    if (!all)
        return;
    char *environment = malloc(ENVIRONMENT_BYTES_MAX);
    for (const struct dirent *entry; environment && (entry = readdir(all));) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        if (pid <= 0 || !read_program(pid, program) || strcmp(program, own) != 0)
            continue;
        trm_instance instance = {pid, environment, read_environment(pid, environment)};
        if (instance.environment_len)
            visit(&instance, context);
    }
    free(environment);
    closedir(all);
}

const char *trm_instance_value(const trm_instance *self, const char *name)
{
    for (size_t at = 0; at < self->environment_len; at += strlen(self->environment + at) + 1)
        if (trm_variable_is(self->environment + at, name))
            return self->environment + at + strlen(name) + 1;
    return "";
}
