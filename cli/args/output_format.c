#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/output_format.h"

#include "cli/args/kernels.h"
#include "cli/args/option_values.h"
#include "jobs/output/output_check.h"
#include "jobs/protocol/launched.h"
#include "runtime/os/child.h"
#include "runtime/os/shared_files.h"
#include "workers/task/kernel.h"

#include <stdlib.h>
#include <strings.h>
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
    const char *suffix = strrchr(spec->output_dir, '.');
    bool is_chosen = spec->format || spec->array_format || spec->written || trm_spec_param(spec, "format");
    if (is_chosen || !suffix)
        return spec->array_format;
    if (strcmp(suffix, ".nc") == 0)
        return "netcdf";
    return strcmp(suffix, ".npy") == 0 ? "npy" : NULL;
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

static trm_written format_of_name(const char *path)
{
    static const char *const suffixes[] = {
        [TRM_WRITES_PARQUET] = ".parquet", [TRM_WRITES_NETCDF] = ".nc", [TRM_WRITES_NPY] = ".npy"};
    const char *suffix = strrchr(path, '.');
    for (trm_written format = TRM_WRITES_PARQUET; suffix && format <= TRM_WRITES_NPY; format++)
        if (strcasecmp(suffix, suffixes[format]) == 0)
            return format;
    return TRM_WRITES_PLAIN;
}

static bool can_be_one_file(const trm_options *options, findings found)
{
    if (options->names_directory || options->spec.state_dir)
        return false;
    return found.offer != TRM_OFFERS_TABLES && found.place != IS_DIRECTORY;
}

/* Where the name cannot stand for such a file, it stays a directory of text. */
static void follow_name(trm_options *options, trm_written named)
{
    trm_spec *spec = &options->spec;
    findings found = find_out(spec);
    if (found.offer == OFFERS_OWN_FILE)
        spec->array_format = array_format_of(spec);
    if (found.offer == OFFERS_OWN_FILE || found.offer == TRM_OFFERS_BYTES)
        return;
    bool is_possible =
        can_be_one_file(options, found) && (named == TRM_WRITES_PARQUET || found.offer == OFFERS_UNKNOWN);
    spec->is_misnamed = !is_possible && !options->single && found.offer != TRM_OFFERS_ARRAYS;
    if (spec->is_misnamed)
        return;
    spec->written = named;
    options->single = true;
}

/* Those may write any bytes. */
static bool runs_commands(const trm_spec *spec)
{
    return spec->has_commands || (spec->kernel_name && strcmp(spec->kernel_name, "stream") == 0);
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
    trm_written named = format_of_name(spec->output_dir);
    if (spec->array_format) {
        char offer = find_out(spec).offer;
        if (offer == OFFERS_PARAMETER || offer == OFFERS_OWN_FILE)
            return TRM_OK;
        spec->written = strcmp(spec->array_format, "npy") == 0 ? TRM_WRITES_NPY : TRM_WRITES_NETCDF;
        spec->array_format = NULL;
        options->single = true;
    } else if (spec->written) {
        options->single |= named == spec->written && can_be_one_file(options, find_out(spec));
    } else if (named && !spec->format && !runs_commands(spec)) {
        follow_name(options, named);
    }
    return check_pack(spec, err);
}
