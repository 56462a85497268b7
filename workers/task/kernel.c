#include "workers/task/kernel.h"

#include "compat/interface1.h"
#include "jobs/model/kernel_identity.h"
#include "jobs/model/old_defaults.h"
#include "jobs/model/params.h"
#include "runtime/base/crc32c.h"
#include "runtime/base/diag.h"
#include "workers/task/batch_state.h"
#include "workers/task/kernel_note.h"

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
#define COPY_PIECE_BYTES 32768u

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

/* A kernel of interface 1 has no constructors: it exports its job. */
static trm_status declare_exported(void *handle, trm_err *err)
{
    const trm_job1 *job = trm_declared_get().jobs ? NULL : dlsym(handle, TRM_INTERFACE1_SYMBOL);
    const char *wrong = job ? trm_interface1_declare(job) : NULL;
    return wrong ? trm_err_set(err, TRM_EJOB, "%s", wrong) : TRM_OK;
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
    status = trm_kernel_note_check(note, err);
    if (status == TRM_OK)
        self->handle = dlopen(here, RTLD_NOW | RTLD_LOCAL);
    if (self->handle) {
        status = declare_exported(self->handle, err);
    } else if (status == TRM_OK) {
        const char *error = dlerror();
        status = trm_kernel_note_check_missing(note, error, err);
        if (status == TRM_OK)
            return trm_err_set(err, TRM_EJOB, "kernel '%s' does not load: %s", path, error);
    }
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
        return trm_err_set(err, TRM_EJOB, "no job is declared there: TRM_JOB(name, …)");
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

/* Whether the source reads a data set, whose records are always pairs. */
static bool reads_data(const trm_source *in, const trm_job *const *jobs, uint32_t count)
{
    for (uint32_t i = 0; i < count && in->from; i++)
        if (trm_job_writes(jobs[i], in->from))
            return true;
    return false;
}

/* Applies --records. Returns the number of sources affected. */
static unsigned set_records(const trm_kernel *self, trm_job *job, const trm_spec *spec)
{
    unsigned set = 0;
    for (unsigned i = 0; i < TRM_SOURCES_MAX; i++) {
        trm_source *in = &job->in[i];
        if ((!in->map && !in->map_batch) || in->lines || in->bytes || in->begin || in->end ||
            in->input > TRM_BLOCK || reads_data(in, self->declared.all, self->declared.jobs))
            continue;
        in->input = spec->records.file ? TRM_FILE : spec->records.csv ? TRM_CSV : TRM_LINE;
        if (spec->records.path)
            in->input = TRM_PATH;
        in->lines = spec->records.lines;
        in->bytes = spec->records.bytes;
        in->begin = spec->records.begin;
        in->end = spec->records.end;
        set++;
    }
    return set;
}

/* Applies --format. Returns the number of outputs affected. */
static unsigned set_format(trm_job *job, trm_format format)
{
    static const trm_output unused;
    unsigned set = 0;
    bool used = false;
    for (unsigned i = TRM_OUTPUTS_MAX; i-- > 0;) {
        used |= i == 0 || memcmp(&job->out[i], &unused, sizeof unused) != 0;
        if (!used || job->out[i].to || job->out[i].format == TRM_RAW)
            continue;
        if (job->out[i].format != TRM_RECORDS) /* those are converted as they are written */
            job->out[i].format = format;
        set++;
    }
    return set;
}

/* On the command line a name may have '-' for '_'. */
static bool is_given(const char *name, const trm_spec *spec)
{
    for (unsigned i = 0; i < spec->params_count; i++) {
        const char *given = spec->params[i].name;
        size_t at = 0;
        while (name[at] && (given[at] == name[at] || (given[at] == '-' && name[at] == '_')))
            at++;
        if (!name[at] && !given[at])
            return true;
    }
    return false;
}

static trm_status check_required(const trm_declared *declared, const trm_spec *spec, trm_err *err)
{
    for (uint32_t i = 0; i < declared->params_count; i++) {
        const trm_declared_param *param = &declared->param[i];
        if (param->required && !is_given(param->name, spec))
            return trm_err_set(err, TRM_EUSAGE, "parameter '%s' must be given: -p %s=VALUE%s%s", param->name,
                               param->name, param->help ? "; " : "", param->help ? param->help : "");
    }
    return TRM_OK;
}

static bool is_bundled(const trm_kernel *self)
{
    return self->handle && dlsym(self->handle, TRM_BUNDLED_SYMBOL);
}

static bool declares(const trm_declared *declared, const char *name)
{
    for (uint32_t i = 0; i < declared->params_count; i++)
        if (strcmp(declared->param[i].name, name) == 0)
            return true;
    return false;
}

/* Applies the command line to the jobs. */
static trm_status configure(trm_kernel *self, const trm_job **jobs, const trm_spec *spec, trm_err *err)
{
    bool has_records = spec->records.lines || spec->records.bytes || spec->records.begin ||
                       spec->records.end || spec->records.file || spec->records.csv || spec->records.path;
    unsigned set = 0, formats = 0;
    uint64_t hash;
    if (spec->array_format && !declares(&self->declared, "format"))
        return trm_err_set(err, TRM_EUSAGE,
                           "job '%s' cannot write --format %s: leave it out, or use the job collapse",
                           trm_declared_name(&self->declared), spec->array_format);
    if (is_bundled(self))
        trm_old_defaults_apply(&self->declared);
    trm_status status = trm_params_set(&self->declared, spec->params, spec->params_count, &hash, err);
    if (status == TRM_OK)
        status = check_required(&self->declared, spec, err);
    if (status != TRM_OK)
        return status;
    for (uint32_t i = 0; i < self->declared.jobs; i++) {
        trm_job *job = &self->configured[i];
        if (!jobs[i]->configure && !has_records && !spec->format)
            continue;
        *job = *jobs[i];
        jobs[i] = job;
        set += has_records ? set_records(self, job, spec) : 0;
        const char *wrong = job->configure ? job->configure(job) : NULL;
        if (wrong)
            return trm_err_set(err, TRM_EUSAGE, "job '%s': %s", self->declared.all[i]->name, wrong);
        formats += spec->format ? set_format(job, spec->format) : 0;
    }
    if (has_records && !set)
        return trm_err_set(err, TRM_EUSAGE, "job '%s' defines its own record type: leave out --records",
                           trm_declared_name(&self->declared));
    if (spec->format && !formats)
        return trm_err_set(err, TRM_EUSAGE,
                           "job '%s' has no keys and values in its output: leave out --format",
                           trm_declared_name(&self->declared));
    return TRM_OK;
}

/* Gives each source that has map_batch a `map`, so that nothing else need tell them apart. */
static trm_status adapt_batches(trm_kernel *self, const trm_job **jobs, uint32_t number, trm_err *err)
{
    for (unsigned source = 0; source < TRM_SOURCES_MAX; source++) {
        if (!jobs[number]->in[source].map_batch)
            continue;
        trm_job *job = &self->configured[number];
        if (jobs[number] != job)
            *job = *jobs[number];
        jobs[number] = job;
        trm_source *in = &job->in[source];
        if (in->map || in->input == TRM_BLOCK || in->input == TRM_NONE ||
            reads_data(in, jobs, self->declared.jobs))
            return trm_err_set(
                err, TRM_EJOB,
                "job '%s': source %u has map_batch, which reads the rows of files: it cannot have "
                ".map, TRM_BLOCK, TRM_NONE or a data set too",
                job->name, source);
        in->map = trm_map_as_batch;
        if (!in->fields)
            in->fields = "*";
    }
    return TRM_OK;
}

static trm_status check_results_used(const trm_kernel *self, trm_err *err)
{
    if (self->declared.driver) /* it may read a data set, or only the totals of its job */
        return TRM_OK;
    for (uint32_t i = 0; i < self->data.count; i++)
        if (!self->data.at[i].readers)
            return trm_err_set(err, TRM_EJOB, "no job reads the data set '%.80s': .from = …",
                               self->data.at[i].name);
    return self->metadata.outputs_count
               ? TRM_OK
               : trm_err_set(err, TRM_EJOB, "no job writes files: add one without .to");
}

/* Rejects --header if a whole file is one record, because it would skip the entire file. */
static trm_status check_header(const trm_metadata *metadata, trm_err *err)
{
    for (uint32_t i = 0; i < metadata->sources_count; i++)
        if (trm_form_is_per_file(metadata->source[i].form.form) ||
            metadata->source[i].form.form == TRM_FORM_NONE)
            return trm_err_set(err, TRM_EUSAGE,
                               "job '%s' does not read records of a file: leave out --header",
                               metadata->name);
    return TRM_OK;
}

static bool is_rising(const char *first, const char *last)
{
    unsigned long long from = strtoull(first, NULL, 10);
    return from && from <= strtoull(last, NULL, 10);
}

/* Whether a list of fields has more than numbers, rising ranges of numbers and '*'. */
static bool has_names(const char *list)
{
    static const char digits[] = "0123456789";
    for (;; list++) {
        size_t len = strspn(list, digits);
        if (*list == '*')
            len = 1;
        else if (len && (list[len] == '-' || list[len] == ':') && is_rising(list, list + len + 1))
            len += 1 + strspn(list + len + 1, digits);
        list += len;
        if (*list != ',')
            return *list != 0;
    }
}

/* Names need --header or files with a format, which only the plan can tell. */
static void note_named_fields(trm_kernel *self)
{
    trm_metadata *metadata = &self->metadata;
    for (uint32_t i = 0, number = 0; i < metadata->jobs_count; i++)
        for (unsigned source = 0; source < metadata->job[i].sources_count; source++) {
            const char *list = self->jobs[i].job->in[source].fields;
            if (metadata->job[i].data[source])
                continue;
            if (list && has_names(list))
                snprintf(metadata->source[number].named_fields, TRM_NAMED_FIELDS_BYTES, "%s", list);
            number++;
        }
}

/* Rejects the options for reading if they would have no effect, or would shift records of several lines. */
static trm_status check_table_options(const trm_kernel *self, const trm_spec *spec, trm_err *err)
{
    const trm_metadata *metadata = &self->metadata;
    bool fields = false, lines = true, bytes = false;
    for (uint32_t i = 0; i < metadata->jobs_count; i++)
        for (unsigned source = 0; source < TRM_SOURCES_MAX; source++)
            fields |= self->jobs[i].job->in[source].fields != NULL;
    for (uint32_t i = 0; i < metadata->sources_count; i++) {
        uint32_t form = metadata->source[i].form.form;
        lines &= form <= TRM_FORM_BLOCK || form == TRM_FORM_CSV;
        bytes |= form == TRM_FORM_BYTES;
    }
    if (!bytes && spec->skip_bytes)
        return trm_err_set(
            err, TRM_EUSAGE,
            "job '%s' reads no records of a fixed size: add --records bytes:N, or leave out --skip-bytes",
            metadata->name);
    if (!fields && (spec->separator[0] || spec->decimal[0]))
        return trm_err_set(err, TRM_EUSAGE, "job '%s' reads no fields: leave out --%s", metadata->name,
                           spec->separator[0] ? "separator" : "decimal");
    if (!lines && spec->skip_lines)
        return trm_err_set(err, TRM_EUSAGE,
                           "job '%s' reads neither single lines nor CSV: leave out --skip-lines",
                           metadata->name);
    return TRM_OK;
}

static trm_status read_jobs(trm_kernel *self, const trm_job **jobs, trm_err *err)
{
    uint32_t count = self->declared.jobs;
    self->jobs = calloc(count, sizeof *self->jobs);
    self->data.again = self->metadata.has_driver = self->declared.driver != NULL;
    trm_status status = self->jobs ? trm_jobs_order(jobs, count, self->data.again, err)
                                   : trm_err_set(err, TRM_ENOMEM, "no memory for the descriptions of jobs");
    for (uint32_t i = 0; i < count && status == TRM_OK; i++) {
        trm_shaped_job *read = &self->jobs[i];
        read->job = jobs[i];
        status = trm_shape_of(&read->shape, read->job, &self->data, err);
        if (status == TRM_OK)
            status = trm_metadata_add(&self->metadata, read->job, &read->shape, err);
    }
    if (status == TRM_OK && self->declared.driver)
        snprintf(self->metadata.name, sizeof self->metadata.name, "%s", self->declared.driver_name);
    if (self->declared.driver && !self->metadata.outputs_count)
        self->metadata.outputs_count = 1; /* for what it prints */
    return status == TRM_OK ? check_results_used(self, err) : status;
}

static trm_status open_kernel(trm_kernel *self, const trm_spec *spec, bool to_run, trm_err *err)
{
    trm_kernel kernel = {.handle = NULL};
    trm_kernel_note note = {0};
    trm_status status = TRM_OK;
    if (!spec->own_program)
        status = load(&kernel, &note, spec->kernel_path, err);
    if (status == TRM_OK) {
        const trm_job *jobs[TRM_JOBS_MAX];
        kernel.declared = trm_declared_get();
        memcpy(jobs, kernel.declared.all, sizeof jobs);
        status = check_declared(&kernel.declared, err);
        trm_params_keep(&kernel.params, &kernel.declared); /* for now, the defaults */
        if (status == TRM_OK &&
            !(kernel.configured = malloc(kernel.declared.jobs * sizeof *kernel.configured)))
            status = trm_err_set(err, TRM_ENOMEM, "no memory for the descriptions of jobs");
        if (status == TRM_OK && to_run)
            status = configure(&kernel, jobs, spec, err);
        for (uint32_t i = 0; i < kernel.declared.jobs && status == TRM_OK; i++)
            status = adapt_batches(&kernel, jobs, i, err);
        if (status == TRM_OK)
            status = read_jobs(&kernel, jobs, err);
        if (status == TRM_OK && to_run && spec->header)
            status = check_header(&kernel.metadata, err);
        if (status == TRM_OK && to_run && !spec->header)
            note_named_fields(&kernel);
        if (status == TRM_OK && to_run)
            status = check_table_options(&kernel, spec, err);
        if (status == TRM_EJOB)
            trm_kernel_note_explain(&note, err);
        if (status == TRM_EJOB && !spec->own_program)
            trm_err_wrap(err, "kernel '%s'", spec->kernel_path);
    }
    if (status != TRM_OK) {
        trm_kernel_close(&kernel);
        return status;
    }
    if (to_run)
        trm_kernel_identify(&kernel.metadata, &kernel.params, is_bundled(&kernel), spec);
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

/* ---- Loading the same kernel in every executor ---------------------------------------------- */

static bool write_all(int fd, const char *bytes, size_t len)
{
    while (len > 0) {
        ssize_t wrote = write(fd, bytes, len);
        if (wrote < 0 && errno != EINTR)
            return false;
        bytes += wrote > 0 ? wrote : 0;
        len -= wrote > 0 ? (size_t)wrote : 0;
    }
    return true;
}

static bool copy_file(int from, int to)
{
    char piece[COPY_PIECE_BYTES];
    for (;;) {
        ssize_t got = read(from, piece, sizeof piece);
        if (got < 0 && errno == EINTR)
            continue;
        if (got <= 0)
            return got == 0;
        if (!write_all(to, piece, (size_t)got))
            return false;
    }
}

/* Writes a temporary file and links it into place: if several executors race, the first wins and none sees a
 * partial copy. */
static void keep_copy(const char *path, const char *copy)
{
    char aside[PATH_BYTES + 32];
    if (access(copy, F_OK) == 0)
        return;
    snprintf(aside, sizeof aside, "%s.%d", copy, (int)getpid());
    int from = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    int to = from < 0 ? -1 : open(aside, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0700);
    bool kept = to >= 0 && copy_file(from, to) && (link(aside, copy) == 0 || errno == EEXIST);
    if (from >= 0 && !kept)
        trm_debug("cannot keep a copy of kernel '%s': %s", path, strerror(errno));
    if (to >= 0) {
        unlink(aside);
        close(to);
    }
    if (from >= 0)
        close(from);
}

/* Follows symlinks, as the loader does. Returns 0 if the file is missing or unreadable. */
static uint32_t crc_of_file(const char *path)
{
    uint8_t piece[COPY_PIECE_BYTES];
    uint32_t crc = 0;
    ssize_t got = 1;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    while (fd >= 0 && (got > 0 || (got < 0 && errno == EINTR))) {
        got = read(fd, piece, sizeof piece);
        crc = got > 0 ? trm_crc32c(crc, piece, (size_t)got) : crc;
    }
    if (fd >= 0)
        close(fd);
    return got == 0 ? crc : 0;
}

static void identify_by_file(trm_kernel *self, uint32_t crc)
{
    if (!self->metadata.kernel_crc) /* else it is a bundled kernel's revision */
        self->metadata.kernel_crc = crc;
}

/* Loads the user's file. Returns TRM_AGAIN unless its checksum is `kept_crc` both before and after loading; 0
 * accepts any. */
static trm_status open_original(trm_kernel *self, const trm_spec *spec, uint32_t kept_crc, trm_err *err)
{
    uint32_t crc = crc_of_file(spec->kernel_path);
    if (kept_crc && crc != kept_crc)
        return TRM_AGAIN;
    trm_status status = trm_kernel_open(self, spec, err);
    if (kept_crc && crc_of_file(spec->kernel_path) != kept_crc) {
        if (status == TRM_OK) /* just rebuilt: either version may be loaded */
            trm_kernel_close(self);
        return TRM_AGAIN;
    }
    if (status == TRM_OK)
        identify_by_file(self, crc);
    return status;
}

trm_status trm_kernel_open_kept(trm_kernel *self, const trm_spec *spec, const char *dir, trm_err *err)
{
    char copy[PATH_BYTES] = "";
    /* executors are forked from the program, so replacing its file does not affect them */
    if (spec->own_program) {
        trm_status status = trm_kernel_open(self, spec, err);
        if (status == TRM_OK)
            self->metadata.kernel_crc = crc_of_file("/proc/self/exe");
        return status;
    }
    if ((size_t)snprintf(copy, sizeof copy, "%s/kernel.so", dir) < sizeof copy)
        keep_copy(spec->kernel_path, copy);
    uint32_t kept_crc = crc_of_file(copy);
    trm_status status = open_original(self, spec, kept_crc, err);
    if (status != TRM_AGAIN)
        return status;
    trm_spec kept = *spec;
    kept.kernel_path = copy;
    status = trm_kernel_open(self, &kept, err);
    if (status == TRM_OK)
        identify_by_file(self, kept_crc);
    else
        trm_err_wrap(err, "kernel '%.300s' has changed since the job began, and its saved copy is unusable",
                     spec->kernel_path);
    return status;
}

void trm_kernel_close(trm_kernel *self)
{
    free(self->configured);
    free(self->jobs);
    if (self->handle)
        dlclose(self->handle);
    *self = (trm_kernel){0};
}
