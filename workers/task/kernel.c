#include "workers/task/kernel.h"

#include "jobs/model/identity/kernel_identity.h"
#include "jobs/model/options/params.h"
#include "runtime/base/json_reader.h"
#include "workers/task/kernel_jobs.h"
#include "workers/task/kernel_libraries.h"
#include "workers/task/kernel_note.h"
#include "workers/task/loading/kernel_loader.h"
#include "workers/task/reuse/reuse_scope.h"

#include <dlfcn.h>
#include <elf.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATH_BYTES 4096u

/* Detects common mistakes before dlopen, whose messages about them are obscure. */
static trm_status check_file(trm_kernel_note *note, const char *path, trm_err *err)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    if (fd < 0 && (errno == ENOENT || errno == ENOTDIR))
        return trm_err_set(err, TRM_EJOB, "kernel '%s' does not exist", path);
    if (fd < 0)
        return trm_err_errno(err, TRM_EJOB, errno, "kernel '%s' cannot be read", path);
    struct stat about;
    Elf64_Ehdr head = {0};
    ssize_t got = -1;
    trm_status status = TRM_OK;
    if (fstat(fd, &about) == 0 && S_ISREG(about.st_mode))
        got = pread(fd, &head, sizeof head, 0);
    if (got < (ssize_t)EI_NIDENT || memcmp(head.e_ident, ELFMAG, SELFMAG) != 0)
        status = trm_err_set(err, TRM_EJOB,
                             "kernel '%s' is not a shared object (other programs: --map COMMAND)", path);
    else if (got == (ssize_t)sizeof head && head.e_ident[EI_CLASS] == ELFCLASS64 && head.e_type != ET_DYN)
        status = trm_err_set(err, TRM_EJOB,
                             "kernel '%s' is not a shared object (build it with -shared -fPIC)", path);
    else
        trm_kernel_note_read(note, fd);
    close(fd);
    return status;
}

static trm_status load(trm_kernel *self, trm_kernel_note *note, const char *path, trm_err *err)
{
    /* A name without a slash would be looked for in the loader's directories. */
    char here[PATH_BYTES];
    int len = snprintf(here, sizeof here, "%s%s", strchr(path, '/') ? "" : "./", path);
    if (len < 0 || (size_t)len >= sizeof here)
        return trm_err_set(err, TRM_EJOB, "the path of the kernel is too long: '%.512s…'", path);
    trm_status status = check_file(note, here, err);
    if (status != TRM_OK)
        return status;
    trm_declared_begin();
    trm_json_unload();
    status = trm_kernel_note_check(note, err);
    if (status == TRM_OK)
        self->handle = trm_kernel_loader_open(self->metadata.shadowed_names, here);
    if (status == TRM_OK && !self->handle) {
        const char *error = dlerror();
        status = trm_kernel_note_check_missing(note, error, err);
        const char *remedy = error && strstr(error, "static TLS") ? ": name that library in LD_PRELOAD" : "";
        if (status == TRM_OK)
            return trm_err_set(err, TRM_EJOB, "kernel '%s' does not load: %s%s", path, error, remedy);
    }
    if (status == TRM_OK)
        status = trm_kernel_libraries_check(self->handle, err);
    if (status != TRM_OK)
        trm_err_wrap(err, "kernel '%s'", path);
    return status;
}

static trm_status check_declared(const trm_declared *declared, trm_err *err)
{
    if (declared->abi)
        return trm_err_set(
            err, TRM_EJOB,
            "the job was compiled with another trireme.h (interface %u, this is %u): compile it again",
            declared->abi, TRM_ABI);
    if (declared->unknown_kind)
        return trm_err_set(err, TRM_EJOB, "it declares something that this release lacks: upgrade Trireme");
    if (!declared->jobs)
        return trm_err_set(err, TRM_EJOB,
                           "no job is declared there: write TRM_JOB(name, …); " TRM_PORTING_ADVICE);
    if (declared->drivers > 1)
        return trm_err_set(err, TRM_EJOB, "%u drivers are declared there; a program may have one",
                           declared->drivers);
    if (declared->jobs > TRM_JOBS_MAX)
        return trm_err_set(err, TRM_EJOB, "%u jobs are declared there; a program may have up to %u",
                           declared->jobs, TRM_JOBS_MAX);
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < declared->jobs && status == TRM_OK; i++)
        status = trm_job_check_version(declared->all[i], err);
    return status;
}

/* Call it after `configure`, which may declare more. */
static uint32_t traits_of(const trm_kernel *self)
{
    uint32_t declared = trm_declared_get().traits;
    if (declared)
        return declared;
    return trm_kernel_is_bundled(self) ? TRM_TRAITS_OF_TOOLS : 0;
}

static trm_status open_kernel(trm_kernel *self, const trm_spec *spec, bool to_run, trm_err *err)
{
    trm_kernel kernel = {.handle = NULL};
    trm_kernel_note note = {0};
    trm_status status = TRM_OK;
    if (!spec->own_program)
        status = load(&kernel, &note, spec->kernel_path, err);
    if (status == TRM_OK) {
        kernel.declared = trm_declared_get();
        status = check_declared(&kernel.declared, err);
        trm_params_keep(&kernel.params, &kernel.declared); /* for now, the defaults */
        if (status == TRM_OK)
            status = trm_kernel_take_jobs(&kernel, spec, to_run, err);
        if (status == TRM_EJOB)
            trm_kernel_note_explain(&note, err);
        if (status == TRM_EJOB && !spec->own_program)
            trm_err_wrap(err, "kernel '%s'", spec->kernel_path);
    }
    if (status != TRM_OK) {
        trm_kernel_close(&kernel);
        return status;
    }
    kernel.metadata.traits = traits_of(&kernel);
    if (to_run)
        trm_kernel_identify(&kernel.metadata, &kernel.params, trm_kernel_is_bundled(&kernel), spec);
    if (to_run)
        trm_kernel_leave_out_named_files(&kernel);
    *self = kernel;
    trm_params_keep(&self->params, &self->declared);
    return TRM_OK;
}

trm_status trm_kernel_describe(trm_kernel *self, const trm_spec *spec, trm_err *err)
{
    return open_kernel(self, spec, false, err);
}

trm_status trm_kernel_open(trm_kernel *self, const trm_spec *spec, trm_err *err)
{
    return open_kernel(self, spec, true, err);
}

bool trm_kernel_has_load(const trm_kernel *self)
{
    for (uint32_t i = 0; i < self->metadata.jobs_count; i++)
        if (self->jobs[i].job->load)
            return true;
    return false;
}

trm_status trm_kernel_load(const trm_kernel *self, trm_err *err)
{
    for (uint32_t i = 0; i < self->metadata.jobs_count; i++) {
        const trm_job *job = self->jobs[i].job;
        uint32_t first = 0;
        while (self->jobs[first].job->load != job->load)
            first++;
        const char *wrong = job->load && first == i ? job->load() : NULL;
        if (wrong)
            return trm_err_set(err, TRM_EJOB, "job '%s' cannot load: %s", job->name, wrong);
    }
    return TRM_OK;
}

void trm_kernel_close(trm_kernel *self)
{
    free(self->configured);
    free(self->jobs);
    if (self->handle)
        trm_kernel_loader_close(self->handle);
    *self = (trm_kernel){0};
}
