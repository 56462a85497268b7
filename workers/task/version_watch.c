/* See version_watch.h. */
#include "workers/task/version_watch.h"

#include "jobs/model/identity/library_list.h"
#include "runtime/base/diag.h"
#include "workers/task/kernel_libraries.h"

#include <assert.h>
#include <stdlib.h>

struct trm_version_watch {
    const char *state_dir;
    bool has_joined;
    trm_libraries libraries;
    trm_warnings found;    /* for every later task */
    trm_warnings reported; /* those and the latest task's own */
};

trm_version_watch *trm_version_watch_open(const trm_kernel *kernel, const trm_spec *spec,
                                          const char *run_store)
{
    trm_libraries libraries = {0};
    trm_kernel_libraries_list(&libraries, kernel->handle, run_store);
    trm_version_watch *self = NULL;
    if (libraries.count)
        self = calloc(1, sizeof *self);
    if (!self) {
        TRM_VEC_CLOSE(&libraries);
        return NULL;
    }
    self->state_dir = spec->state_dir;
    self->libraries = libraries;
    return self;
}

static void compare_libraries(const trm_version_watch *self)
{
    uint8_t *saved;
    size_t len;
    trm_err why = {0};
    if (!self->libraries.count)
        return;
    if (trm_library_list_read_saved(&saved, &len, trm_fs_posix(), self->state_dir, &why) != TRM_OK)
        trm_warn("a changed library may go unnoticed: %s", why.text);
    trm_library_list_compare(saved, len, self->libraries.at, self->libraries.count);
    free(saved);
}

void trm_version_watch_join(trm_version_watch *self)
{
    if (!self || self->has_joined)
        return;
    self->has_joined = true;
    trm_warnings *outer = trm_warnings_capture(&self->found);
    compare_libraries(self);
    trm_warnings_capture(outer);
}

const trm_library *trm_version_watch_libraries(const trm_version_watch *self, size_t *count)
{
    *count = self ? self->libraries.count : 0;
    return *count ? self->libraries.at : NULL;
}

trm_status trm_version_watch_judge(const trm_version_watch *self, const trm_spec *spec, trm_err *err)
{
    trm_err why;
    if (!self || trm_warnings_judge(&self->found, &spec->warnings, &why) == TRM_OK)
        return TRM_OK;
    return trm_err_pass(err, TRM_EVERSION, &why);
}

void trm_version_watch_tell(const trm_version_watch *self, trm_warnings *out)
{
    if (self)
        trm_warnings_merge(out, self->found.bytes, self->found.len);
}

void trm_version_watch_report(trm_version_watch *self, trm_status status, trm_report *report)
{
    if (!self)
        return;
    assert(self->has_joined);
    if (status != TRM_OK || !self->found.len)
        return;
    self->reported.len = 0;
    trm_warnings_merge(&self->reported, self->found.bytes, self->found.len);
    trm_warnings_merge(&self->reported, report->warnings, report->warnings_len);
    report->warnings = self->reported.bytes;
    report->warnings_len = self->reported.len;
}
