/* See version_watch.h. */
#include "workers/task/version_watch.h"

#include "jobs/model/identity/library_list.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "workers/task/kernel_libraries.h"
#include "workers/task/parameter_watch.h"

#include <assert.h>
#include <stdlib.h>

struct trm_version_watch {
    const char *state_dir;
    bool has_joined, keeps_libraries;
    trm_libraries libraries; /* until it has joined, unless it keeps them */
    trm_writer strings;
    trm_parameter_watch *parameters; /* NULL: they name no files */
    trm_warnings found;              /* for every later task */
    trm_warnings reported;           /* those and the latest task's own */
};

trm_version_watch *trm_version_watch_open(const trm_kernel *kernel, const trm_spec *spec,
                                          const char *run_store)
{
    trm_libraries libraries = {0};
    trm_writer strings = {0};
    trm_kernel_libraries_list(&libraries, kernel->handle, run_store);
    trm_parameter_watch_list(&strings, &kernel->declared, run_store);
    trm_version_watch *self = NULL;
    if (libraries.count || strings.len)
        self = calloc(1, sizeof *self);
    if (!self) {
        TRM_VEC_CLOSE(&libraries);
        trm_writer_close(&strings);
        return NULL;
    }
    self->state_dir = spec->state_dir;
    self->keeps_libraries = spec->reuse.dir;
    self->libraries = libraries;
    self->strings = strings;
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
    if (!self->keeps_libraries)
        TRM_VEC_CLOSE(&self->libraries);
    self->parameters = trm_parameter_watch_create(&self->strings, trm_fs_posix(), self->state_dir);
}

const trm_library *trm_version_watch_libraries(const trm_version_watch *self, size_t *count)
{
    *count = self ? self->libraries.count : 0;
    return *count ? self->libraries.at : NULL;
}

void trm_version_watch_tell(const trm_version_watch *self, trm_warnings *out)
{
    if (self)
        trm_warnings_merge(out, self->found.bytes, self->found.len);
}

void trm_version_watch_look(trm_version_watch *self, uint32_t stage_kind)
{
    if (self && self->parameters)
        trm_parameter_watch_look(self->parameters, stage_kind, trm_clock_now_ns(), &self->found);
}

void trm_version_watch_report(trm_version_watch *self, uint32_t stage_kind, trm_status status,
                              trm_report *report)
{
    if (!self)
        return;
    assert(self->has_joined);
    trm_version_watch_look(self, stage_kind);
    if (status != TRM_OK || !self->found.len)
        return;
    self->reported.len = 0;
    trm_warnings_merge(&self->reported, self->found.bytes, self->found.len);
    trm_warnings_merge(&self->reported, report->warnings, report->warnings_len);
    report->warnings = self->reported.bytes;
    report->warnings_len = self->reported.len;
}
