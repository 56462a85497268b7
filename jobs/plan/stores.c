/* See stores.h. */
#include "config.h"

#include "jobs/plan/stores.h"

#include "jobs/plan/input_file.h"
#include "runtime/os/file_calls.h"

#include <glob.h>
#include <limits.h>
#include <stdlib.h>

#define DIRECTORIES_MAX 64u /* that are examined per source */

typedef struct directory {
    const char *path;
    size_t len; /* without the last '/' */
} directory;

static directory parent_of(directory self)
{
    while (self.len && self.path[--self.len] != '/')
        continue;
    return self;
}

/* Whether the last name of the path has only these characters. */
static bool is_made_of(directory self, const char *characters)
{
    size_t begin = parent_of(self).len + 1;
    return self.len && strspn(self.path + begin, characters) >= self.len - begin;
}

static directory above_partitions(directory self)
{
    for (directory up; up = parent_of(self), memchr(self.path + up.len, '=', self.len - up.len);)
        self = up;
    return self;
}

static bool holds(directory self, const char *name)
{
    char path[PATH_MAX];
    struct stat about;
    return trm_shared_stat(trm_fs_path(path, "%.*s/%s", (int)self.len, self.path, name), true, &about) == 0;
}

static bool is_iceberg(directory self)
{
    char pattern[2 * PATH_MAX + 32], *end = pattern;
    glob_t found;
    for (size_t i = 0; i < self.len; *end++ = self.path[i++])
        if (strchr("\\*?[", self.path[i]))
            *end++ = '\\';
    strcpy(end, "/metadata/*.metadata.json");
    if (glob(pattern, GLOB_NOSORT, NULL, &found) != 0)
        return false;
    globfree(&found);
    return true;
}

static trm_status refuse_table(directory self, const char *kind, trm_err *err)
{
    return trm_err_set(
        err, TRM_EINPUT,
        "input '%.*s' is %s table, whose files may hold deleted rows: export its current rows to "
        "plain Parquet",
        (int)self.len, self.path, kind);
}

static trm_status check_table(directory given, trm_err *err)
{
    char name[PATH_MAX], real[PATH_MAX];
    trm_fs_path(name, "%.*s/", (int)given.len, given.path);
    TRM_FILE_CALL("stat", name);
    if (!realpath(name, real)) /* its reader will say why */
        return TRM_OK;
    directory self = above_partitions((directory){real, strlen(real)});
    for (int level = 0; self.len; level++, self = parent_of(self)) {
        bool is_near = level < 2; /* files may be in a directory of theirs */
        if (is_near && holds(self, "_delta_log"))
            return refuse_table(self, "a Delta", err);
        if (is_near && holds(self, ".hoodie"))
            return refuse_table(self, "a Hudi", err);
        if ((level == 1 || strncmp(real + self.len, "/data/", strlen("/data/")) == 0) && is_iceberg(self))
            return refuse_table(self, "an Iceberg", err);
    }
    return TRM_OK;
}

/* Chunks are called 0.1.2, 0/1/2 or c/0/1/2. */
static bool may_be_chunk(directory self)
{
    return is_made_of(self, "0123456789.c");
}

static trm_status check_chunk(directory self, trm_err *err)
{
    while (may_be_chunk(self)) {
        self = parent_of(self);
        if (holds(self, ".zarray") || holds(self, "zarr.json"))
            return trm_err_set(
                err, TRM_EINPUT,
                "input '%.*s' is a Zarr array, which trireme does not read: convert it to NetCDF, "
                "such as with xarray",
                (int)self.len, self.path);
    }
    return TRM_OK;
}

static trm_status check_source(const trm_plan *plan, uint32_t source, const trm_file_look *looks,
                               trm_err *err)
{
    directory last = {"", SIZE_MAX};
    unsigned examined = 0;
    for (uint32_t i = trm_plan_first_file(plan, source); i < plan->source[source].files_end; i++) {
        if (!looks[i].examined)
            continue;
        directory file = {plan->files[i].path, strlen(plan->files[i].path)},
                  top = above_partitions(parent_of(file));
        bool is_typed = looks[i].format.signature;
        if ((!is_typed && !may_be_chunk(file)) ||
            (top.len == last.len && !memcmp(top.path, last.path, top.len)))
            continue;
        last = top;
        trm_status status = is_typed ? check_table(top, err) : check_chunk(file, err);
        if (status != TRM_OK || ++examined == DIRECTORIES_MAX)
            return status;
    }
    return TRM_OK;
}

trm_status trm_stores_refuse(const trm_plan *plan, const trm_file_look *looks, trm_err *err)
{
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < plan->sources_count + plan->sides_count && status == TRM_OK; i++)
        if (trm_form_is_text(plan->source[i].form.form))
            status = check_source(plan, i, looks, err);
    return status;
}
