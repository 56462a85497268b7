#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/option_values.h"

#include "jobs/model/options/params.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

trm_status trm_options_no_memory(trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory for the options");
}

/* Removes "//", "/." and "/.." from an absolute path, in place. trm_options_absolute() has resolved the
 * symlinks before the last "..", so ".." just drops a component. */
static void clean(char *path)
{
    char *to = path;
    for (const char *at = path; *at;) {
        at += strspn(at, "/");
        size_t len = strcspn(at, "/");
        if (len == 2 && at[0] == '.' && at[1] == '.') {
            while (to > path && *--to != '/')
                ;
        } else if (len && !(len == 1 && at[0] == '.')) {
            *to++ = '/';
            memmove(to, at, len);
            to += len;
        }
        at += len;
    }
    if (to == path)
        *to++ = '/';
    *to = 0;
}

/* Returns the offset just past the last "..", or 0 if there is none. */
static size_t last_up(const char *path)
{
    size_t end = 0;
    for (const char *at = path; (at = strstr(at, "/..")) != NULL; at += 3)
        if (!at[3] || at[3] == '/')
            end = (size_t)(at + 3 - path);
    return end;
}

char *trm_options_absolute(const char *path)
{
    char here[PATH_MAX] = "", real[PATH_MAX];
    if (path[0] != '/' && !getcwd(here, sizeof here))
        return NULL;
    char *out = NULL;
    if (asprintf(&out, "%s/%s", here, path) < 0)
        return NULL;
    size_t up = last_up(out);
    char after = out[up];
    out[up] = 0;
    if (up && realpath(out, real)) {
        char *resolved = NULL;
        out[up] = after;
        int len = asprintf(&resolved, "%s/%s", real, out + up);
        free(out);
        out = len < 0 ? NULL : resolved;
    } else {
        out[up] = after;
    }
    if (out)
        clean(out);
    return out;
}

trm_status trm_options_add_param(trm_spec *spec, const char *name, size_t name_len, const char *value,
                                 trm_err *err)
{
    if (spec->params_count == TRM_PARAMS_MAX)
        return trm_err_set(err, TRM_EUSAGE, "more than %u parameters", TRM_PARAMS_MAX);
    trm_param_arg arg = {.name = strndup(name, name_len), .value = value ? strdup(value) : NULL};
    trm_param_arg *params = realloc(spec->params, (spec->params_count + 1) * sizeof *params);
    if (params)
        spec->params = params;
    if (!params || !arg.name || (value && !arg.value)) {
        free(arg.name);
        free(arg.value);
        return trm_options_no_memory(err);
    }
    params[spec->params_count++] = arg;
    return TRM_OK;
}
