#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/output_format.h"

#include "cli/args/kernels.h"
#include "cli/args/option_values.h"
#include "jobs/model/output_name.h"
#include "jobs/output/output_check.h"
#include "jobs/protocol/launched.h"
#include "runtime/os/child.h"
#include "runtime/os/shared_files.h"
#include "workers/task/kernel.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* In place of a trm_offer: */
#define OFFERS_UNKNOWN '?'   /* the kernel does not load, and the ranks will say why */
#define OFFERS_PARAMETER 'p' /* it takes -p format */
#define OFFERS_OWN_FILE 'o'  /* likewise, and also for the output's name */
#define IS_DIRECTORY 'd'

/* It is also a string. */
typedef struct findings {
    char offer, place, end;
} findings;

typedef struct question {
    const trm_spec *spec;
    const char *format; /* to try as a parameter, or NULL */
} question;

/* What a job with TRM_TRAIT_ARRAY_FILE gets as -p format; NULL: nothing. */
static const char *array_format_of(const trm_spec *spec)
{
    trm_written named = trm_output_name_of(spec).written;
    bool is_chosen = spec->format || spec->array_format || spec->written || trm_spec_param(spec, "format");
    if (is_chosen)
        return spec->array_format;
    if (named == TRM_WRITES_NETCDF)
        return "netcdf";
    return named == TRM_WRITES_NPY ? "npy" : NULL;
}

static int look(int fd, const void *context)
{
    const question *asked = context;
    trm_spec spec = *asked->spec;
    trm_kernel kernel;
    trm_err err;
    struct stat about;
    findings found = {0};
    spec.written = TRM_WRITES_PLAIN;
    spec.array_format = asked->format;
    if (spec.array_format &&
        trm_options_add_param(&spec, "format", strlen("format"), spec.array_format, &err) != TRM_OK)
        return 1;
    if (!trm_child_isolate() || trm_kernel_find(&spec, &err) != TRM_OK)
        return 1;
    trm_status opened = trm_kernel_open(&kernel, &spec, &err); /* its parameters may need the format */
    if (trm_declared_get().traits & TRM_TRAIT_ARRAY_FILE && array_format_of(asked->spec))
        found.offer = OFFERS_OWN_FILE;
    else if (opened == TRM_OK)
        found.offer = (char)trm_outputs_offer(kernel.jobs, &kernel.metadata);
    else
        return 1;
    if (trm_shared_stat(spec.output_dir, true, &about) == 0 && S_ISDIR(about.st_mode))
        found.place = IS_DIRECTORY;
    return write(fd, &found, sizeof found) < 0;
}

static findings probe(const trm_spec *spec, const char *array_format)
{
    trm_child child;
    findings found = {.offer = OFFERS_UNKNOWN};
    uint64_t left_ms = trm_spec_io_timeout_ms(spec);
    if (trm_child_start(&child, look, &(question){spec, array_format})) {
        trm_child_read(&child, &found, sizeof found, &left_ms);
        trm_child_end(&child, 0);
    }
    return found;
}

static findings find_out(const trm_spec *spec)
{
    const char *told = getenv(TRM_WRITES_VARIABLE);
    if (trm_launch_is_watched() && told && *told)
        return (findings){.offer = told[0], .place = told[1]};
    findings found = probe(spec, NULL);
    if (spec->array_format && found.offer != TRM_OFFERS_ARRAYS && found.offer != OFFERS_OWN_FILE &&
        probe(spec, spec->array_format).offer != OFFERS_UNKNOWN)
        found.offer = OFFERS_PARAMETER;
    setenv(TRM_WRITES_VARIABLE, (const char *)&found, true);
    return found;
}

static bool can_be_one_file(const trm_options *options, findings found)
{
    if (options->names_directory || options->spec.state_dir)
        return false;
    return found.offer != TRM_OFFERS_TABLES && found.place != IS_DIRECTORY;
}

/* Whether the user's own code makes the output's bytes, which may then have any format. */
static bool writes_own_bytes(const trm_spec *spec)
{
    bool is_users = spec->own_program || strchr(spec->kernel_name, '/');
    return is_users && find_out(spec).offer == TRM_OFFERS_BYTES;
}

/* For a name that only a file can have, when the job cannot write that file. */
static trm_status refuse_name(const trm_options *options, const char *remedy, trm_err *err)
{
    const trm_spec *spec = &options->spec;
    if (options->names_directory || find_out(spec).place == IS_DIRECTORY || writes_own_bytes(spec))
        return TRM_OK;
    return trm_err_set(err, TRM_EUSAGE, "this job cannot write the format of '%.300s': %s", spec->output_dir,
                       remedy);
}

static trm_status follow_name(trm_options *options, trm_output_name name, trm_err *err)
{
    trm_spec *spec = &options->spec;
    if (name.is_foreign || name.pack)
        return refuse_name(options, "name it *.csv, *.parquet or, for arrays, *.nc", err);
    findings found = find_out(spec);
    if (found.offer == OFFERS_OWN_FILE) {
        spec->array_format = array_format_of(spec);
        return TRM_OK;
    }
    bool has_tables = found.offer == TRM_OFFERS_TABLE || found.offer == TRM_OFFERS_TABLES;
    bool wants_arrays = name.written != TRM_WRITES_PARQUET;
    if (wants_arrays && found.offer != TRM_OFFERS_ARRAYS && trm_spec_param(spec, "format"))
        return TRM_OK;
    if (found.offer == TRM_OFFERS_BYTES)
        return refuse_name(options, "it has neither columns nor arrays, so give another name", err);
    if (has_tables && wants_arrays)
        return refuse_name(options, "it writes a table, so name it *.parquet or *.csv", err);
    spec->written = name.written;
    options->single |= found.offer == TRM_OFFERS_ARRAYS || can_be_one_file(options, found);
    return TRM_OK;
}

static trm_status check_pack(const trm_spec *spec, trm_err *err)
{
    if (trm_spec_writes_arrays(spec) && spec->pack)
        return trm_err_set(err, TRM_EUSAGE,
                           "an array file is written without compression: leave out --gzip and its like");
    if (spec->written && spec->pack > TRM_PACK_ZSTD)
        return trm_err_set(err, TRM_EUSAGE, "Parquet has neither xz nor bzip2: give --zstd or --gzip");
    return TRM_OK;
}

trm_status trm_output_format_choose(trm_options *options, trm_err *err)
{
    trm_spec *spec = &options->spec;
    if (spec->farm && spec->written)
        return trm_err_set(err, TRM_EUSAGE,
                           "the log of commands cannot be Parquet: give --format csv or json");
    if (!spec->output_dir || spec->farm)
        return TRM_OK;
    trm_output_name name = trm_output_name_of(spec);
    trm_status status = TRM_OK;
    if (spec->array_format) {
        char offer = find_out(spec).offer;
        if (offer == OFFERS_PARAMETER || offer == OFFERS_OWN_FILE)
            return TRM_OK;
        spec->written = strcmp(spec->array_format, "npy") == 0 ? TRM_WRITES_NPY : TRM_WRITES_NETCDF;
        spec->array_format = NULL;
        options->single = true;
    } else if (spec->written) {
        options->single |= name.written == spec->written && can_be_one_file(options, find_out(spec));
    } else if ((name.written || name.is_foreign) && !spec->format) {
        status = follow_name(options, name, err);
    } else if (!spec->pack) {
        spec->pack = name.pack;
    }
    return status == TRM_OK ? check_pack(spec, err) : status;
}
