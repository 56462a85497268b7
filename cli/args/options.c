#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/options.h"

#include "jobs/model/job_rules.h"
#include "jobs/model/names.h"
#include "cli/args/option_values.h"
#include "cli/args/options_implied.h"
#include "jobs/model/params.h"
#include "jobs/output/column_list.h"
#include "jobs/plan/conditions.h"
#include "runtime/base/codec.h"
#include "cli/args/arguments.h"
#include "jobs/protocol/launched.h"
#include "runtime/host/topology.h"

#include <inttypes.h>
#include <limits.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- Option values ---------------------------------------------------------------------- */

static void *place(trm_options *self, const trm_option *option)
{
    return (char *)self + option->at;
}

/* Formats a size with a unit: 16M instead of 16777216. */
static const char *size_text(uint64_t bytes, char out[24])
{
    static const char units[] = "\0KMGT";
    unsigned unit = 0;
    while (bytes && bytes % 1024 == 0 && unit < 4) {
        bytes /= 1024;
        unit++;
    }
    snprintf(out, 24, "%" PRIu64 "%.1s", bytes, units + unit);
    return out;
}

static trm_status read_size(void *self, const trm_option *option, const char *value, trm_err *err)
{
    uint64_t bytes;
    if (!trm_parse_size(value, &bytes))
        return trm_err_set(err, TRM_EUSAGE, "--%s takes a size such as 64M, not '%s'", option->name, value);
    if (bytes < option->min || bytes > option->max) {
        char min[24], max[24];
        return trm_err_set(err, TRM_EUSAGE, "--%s %s is out of range: %s to %s", option->name, value,
                           size_text(option->min, min), size_text(option->max, max));
    }
    *(uint64_t *)place(self, option) = bytes;
    return TRM_OK;
}

/* Formats a duration with a unit: 30s instead of 30000ms. */
static const char *duration_text(uint64_t ms, char out[24])
{
    static const struct {
        uint64_t ms;
        const char *name;
    } units[] = {{3600000, "h"}, {60000, "m"}, {1000, "s"}, {1, "ms"}};
    unsigned unit = 0;
    while (ms % units[unit].ms)
        unit++;
    snprintf(out, 24, "%" PRIu64 "%s", ms / units[unit].ms, units[unit].name);
    return out;
}

static trm_status read_duration(void *self, const trm_option *option, const char *value, trm_err *err)
{
    uint64_t ms;
    if (!trm_parse_duration_ms(value, &ms))
        return trm_err_set(err, TRM_EUSAGE, "--%s takes a time such as 500ms, 30s or 2h, not '%s'",
                           option->name, value);
    if (ms < option->min || ms > option->max) {
        char min[24], max[24];
        return trm_err_set(err, TRM_EUSAGE, "--%s %s is out of range: %s to %s", option->name, value,
                           duration_text(option->min, min), duration_text(option->max, max));
    }
    *(uint64_t *)place(self, option) = ms;
    return TRM_OK;
}

static trm_status read_text(void *self, const trm_option *option, const char *value, trm_err *err)
{
    char **text = place(self, option);
    if (!value[0])
        return trm_err_set(err, TRM_EUSAGE, "--%s takes %s, not an empty string", option->name,
                           option->argument);
    free(*text);
    *text = strdup(value);
    return *text ? TRM_OK : trm_options_no_memory(err);
}

static trm_status read_path(void *self, const trm_option *option, const char *value, trm_err *err)
{
    char **path = place(self, option);
    if (!value[0])
        return trm_err_set(err, TRM_EUSAGE, "--%s takes %s, not an empty string", option->name,
                           option->argument);
    if (strlen(value) >= PATH_MAX / 2)
        return trm_err_set(err, TRM_EUSAGE, "--%s: the path is too long", option->name);
    free(*path);
    *path = trm_options_absolute(value);
    return *path ? TRM_OK
                 : trm_err_set(err, TRM_EUSAGE, "--%s %s: the working directory cannot be read", option->name,
                               value);
}

/* "-" is standard output: see options_implied.c. */
static trm_status read_output(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    self->names_directory = *value && value[strlen(value) - 1] == '/';
    if (strcmp(value, "-") != 0)
        return read_path(self, option, value, err);
    free(self->spec.output_dir);
    self->spec.output_dir = strdup(value);
    return self->spec.output_dir ? TRM_OK : trm_options_no_memory(err);
}

static trm_status read_skips(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    if (value)
        return trm_option_u32(self, option, value, err);
    self->spec.skips_max = TRM_SKIPS_DEFAULT;
    return TRM_OK;
}

/* Sets a flag that is true for "off". */
static trm_status read_off(void *target, const trm_option *option, const char *value, trm_err *err)
{
    bool on = strcmp(value, "on") == 0;
    if (!on && strcmp(value, "off") != 0)
        return trm_err_set(err, TRM_EUSAGE, "--%s takes on or off, not '%s'", option->name, value);
    *(bool *)((char *)target + option->at) = !on;
    return TRM_OK;
}

static trm_status read_types(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_listed_column listed;
    if (*(char **)place(target, option))
        return trm_err_set(err, TRM_EUSAGE, "--%s is given twice: write one list with commas", option->name);
    for (const char *list = value; list;)
        if (trm_column_list_next(&listed, &list, NULL) != TRM_OK || !listed.has_type)
            return trm_err_set(
                err, TRM_EUSAGE,
                "--%s takes a list of NAME:TYPE, not '%.200s': write types such as text, int64, "
                "float, double, decimal(9,2), date or timestamp(6)",
                option->name, value);
    return read_text(target, option, value, err);
}

static trm_status read_allow(void *target, const trm_option *option, const char *value, trm_err *err)
{
    return trm_warning_policy_allow((trm_warning_policy *)((char *)target + option->at), value, err);
}

static trm_status read_rule(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    return trm_rules_parse(&self->spec, value, err);
}

/* NAME=VALUE, or NAME alone for a boolean. */
static trm_status read_param(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    size_t len = strcspn(value, "=");
    if (len == 0)
        return trm_err_set(err, TRM_EUSAGE, "-p takes NAME=VALUE, not '%s'", value);
    return trm_options_add_param(&self->spec, value, len, value[len] ? value + len + 1 : NULL, err);
}

/* --map, --combine and --reduce select the `stream` kernel, which runs the commands. */
static trm_status read_command(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    trm_spec *spec = &self->spec;
    if (spec->own_program)
        return trm_err_set(err, TRM_EUSAGE, "--%s is for `trireme run`: this program has a job of its own",
                           option->name);
    if (!value[0])
        return trm_err_set(err, TRM_EUSAGE, "--%s takes a command, not an empty string", option->name);
    spec->maps_by_command |= strcmp(option->name, "map") == 0;
    spec->has_commands = true;
    if (!spec->kernel_name)
        spec->kernel_name = strdup("stream");
    return spec->kernel_name ? trm_options_add_param(spec, option->name, strlen(option->name), value, err)
                             : trm_options_no_memory(err);
}

/* Copies `text`, expanding \n, \r, \t, \f and \\; other backslashes stay. */
static trm_status read_escaped(char **out, const char *text, trm_err *err)
{
    static const char letters[] = "nrtf\\";
    char *to = *out = calloc(strlen(text) + 1, 1);
    for (; to && *text; text++) {
        const char *letter = *text == '\\' && text[1] ? strchr(letters, text[1]) : NULL;
        *to++ = letter ? "\n\r\t\f\\"[letter - letters] : *text;
        text += letter != NULL;
    }
    return to ? TRM_OK : trm_options_no_memory(err);
}

/* lines:N, bytes:N, begin:TEXT, end:TEXT, csv, file, path */
static trm_status read_records(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    trm_spec *spec = &self->spec;
    const char *what = strchr(value, ':');
    size_t len = what ? (size_t)(what++ - value) : strlen(value);
    int64_t lines = 0;
    uint64_t bytes = 0;
    free(spec->records.begin);
    free(spec->records.end);
    memset(&spec->records, 0, sizeof spec->records);
    if (strcmp(value, "file") == 0) {
        spec->records.file = true;
    } else if (strcmp(value, "path") == 0) {
        spec->records.path = true;
    } else if (strcmp(value, "csv") == 0) {
        spec->records.csv = true;
    } else if (what && len == 5 && strncmp(value, "begin", len) == 0 && *what) {
        return read_escaped(&spec->records.begin, what, err);
    } else if (what && len == 3 && strncmp(value, "end", len) == 0 && *what) {
        return read_escaped(&spec->records.end, strcmp(what, "\\0") ? what : "", err);
    } else if (what && len == 5 && strncmp(value, "lines", len) == 0 && trm_parse_int(what, &lines) &&
               lines > 0) {
        spec->records.lines = lines < UINT32_MAX ? (uint32_t)lines : UINT32_MAX;
    } else if (what && len == 5 && strncmp(value, "bytes", len) == 0 && trm_parse_size(what, &bytes) &&
               bytes) {
        spec->records.bytes = bytes;
    } else {
        return trm_err_set(
            err, TRM_EUSAGE,
            "--records takes lines:N, bytes:N, begin:TEXT, end:TEXT, csv, file or path, not '%s'", value);
    }
    return TRM_OK;
}

static trm_status read_where(void *target, const trm_option *option, const char *value, trm_err *err)
{
    return trm_conditions_add(&((trm_options *)target)->spec, value, err);
}

static trm_status read_beside(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_spec *spec = &((trm_options *)target)->spec;
    if (!*value)
        return trm_err_set(err, TRM_EUSAGE, "--beside is empty: give it a file or a pattern");
    if (spec->besides_count == TRM_SIDES_MAX)
        return trm_err_set(err, TRM_EUSAGE, "--beside is given more than %u times: merge some of the files",
                           TRM_SIDES_MAX);
    spec->beside[spec->besides_count] = strdup(value);
    return spec->beside[spec->besides_count++] ? TRM_OK : trm_options_no_memory(err);
}

static trm_status read_file_format(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_spec *spec = &((trm_options *)target)->spec;
    size_t len = strcspn(value, "=");
    if (!len || !value[len] || !value[len + 1])
        return trm_err_set(err, TRM_EUSAGE,
                           "--file-format takes SUFFIX=MODULE, such as .bam=./bam.so, not '%s'", value);
    if (spec->own_formats_count == TRM_OWN_FORMATS_MAX)
        return trm_err_set(err, TRM_EUSAGE, "--file-format is given more than %u times", TRM_OWN_FORMATS_MAX);
    trm_own_format *own = &spec->own_formats[spec->own_formats_count++];
    own->suffix = strndup(value, len);
    own->module = trm_options_absolute(value + len + 1);
    return own->suffix && own->module ? TRM_OK : trm_options_no_memory(err);
}

static trm_status read_format(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    self->spec.written = strcmp(value, "parquet") == 0 ? TRM_WRITES_PARQUET : TRM_WRITES_PLAIN;
    self->spec.array_format = NULL;
    if (strcmp(value, "netcdf") == 0)
        self->spec.array_format = "netcdf";
    else if (strcmp(value, "npy") == 0)
        self->spec.array_format = "npy";
    self->spec.format = strcmp(value, "csv") == 0           ? TRM_TEXT_CSV
                        : strcmp(value, "json") == 0        ? TRM_TEXT_JSON
                        : strcmp(value, "spreadsheet") == 0 ? TRM_TEXT_SHEET
                                                            : TRM_TEXT;
    return self->spec.format || self->spec.array_format || self->spec.written
               ? TRM_OK
               : trm_err_set(err, TRM_EUSAGE,
                             "--format takes csv, json, spreadsheet, parquet, netcdf or npy, not '%s'",
                             value);
}

static trm_status read_separator(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    const char *separator = strcmp(value, "\\t") == 0 ? "\t" : value;
    if (strlen(separator) != 1 || strchr("\"\r\n", *separator))
        return trm_err_set(err, TRM_EUSAGE,
                           "--separator takes one character other than a quote, or \\t, not '%s'", value);
    self->spec.separator[0] = *separator;
    return TRM_OK;
}

static trm_status read_decimal(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    if (strcmp(value, ".") != 0 && strcmp(value, ",") != 0)
        return trm_err_set(err, TRM_EUSAGE, "--decimal takes '.' or ',', not '%s'", value);
    self->spec.decimal[0] = *value;
    return TRM_OK;
}

static trm_status read_pack(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    static const char *const missing[] = {[TRM_PACK_ZSTD] = HAVE_LIBZSTD ? NULL : "libzstd",
                                          [TRM_PACK_XZ] = HAVE_LIBLZMA ? NULL : "liblzma",
                                          [TRM_PACK_BZIP2] = HAVE_LIBBZ2 ? NULL : "libbz2"};
    self->spec.pack = (trm_pack)option->min;
    if (!missing[option->min])
        return TRM_OK;
    return trm_err_set(err, TRM_EUSAGE, "--%s: this program was built without %s; use --gzip", option->name,
                       missing[option->min]);
}

static trm_status read_bind(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    static const char *const names[] = {"core", "numa", "none"};
    for (unsigned i = 0; i < 3; i++) {
        if (strcmp(value, names[i]) == 0) {
            self->spec.bind = (trm_bind_mode)i;
            return TRM_OK;
        }
    }
    return trm_err_set(err, TRM_EUSAGE, "--bind takes core, numa or none, not '%s'", value);
}

static trm_status read_network(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    if (strcmp(value, "auto") == 0)
        self->network = TRM_NETWORK_AUTO;
    else if (strcmp(value, "fast") == 0)
        self->network = TRM_NETWORK_FAST;
    else if (strcmp(value, "tcp") == 0)
        self->network = TRM_NETWORK_TCP;
    else
        return trm_err_set(err, TRM_EUSAGE, "--network takes auto, fast or tcp, not '%s'", value);
    return TRM_OK;
}

static trm_status read_compress(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    trm_spec *spec = &self->spec;
    int64_t level = 1;
    if (strcmp(value, "auto") == 0)
        spec->compress = TRM_COMPRESS_AUTO;
    else if (strcmp(value, "none") == 0)
        spec->compress = TRM_COMPRESS_NONE;
    else if (strcmp(value, "zlib") == 0)
        spec->compress = TRM_COMPRESS_ZLIB;
    else if (strcmp(value, "zstd") == 0 && trm_codec_has_zstd())
        spec->compress = TRM_COMPRESS_ZSTD;
    else if (strcmp(value, "zstd") == 0)
        return trm_err_set(err, TRM_EUSAGE,
                           "this trireme was built without libzstd: use --compress zlib or auto");
    else if (strncmp(value, "zlib:", 5) == 0 && trm_parse_int(value + 5, &level) &&
             level >= TRM_CODEC_LEVEL_MIN && level <= TRM_CODEC_LEVEL_MAX)
        spec->compress = TRM_COMPRESS_ZLIB;
    else
        return trm_err_set(err, TRM_EUSAGE,
                           "--compress takes auto, none, zstd, zlib or zlib:%d … zlib:%d, not '%s'",
                           TRM_CODEC_LEVEL_MIN, TRM_CODEC_LEVEL_MAX, value);
    spec->compress_level = (int)level;
    return TRM_OK;
}

static trm_status read_mpirun_option(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    if (self->mpirun_options_count == TRM_MPIRUN_OPTIONS_MAX)
        return trm_err_set(err, TRM_EUSAGE, "--%s is given more than %u times", option->name,
                           TRM_MPIRUN_OPTIONS_MAX);
    char *copy = strdup(value);
    if (!copy)
        return trm_options_no_memory(err);
    self->mpirun_options[self->mpirun_options_count++] = copy;
    return TRM_OK;
}

static trm_status read_ranks(void *self, const trm_option *option, const char *value, trm_err *err)
{
    if (strcmp(value, "p") == 0) /* mpirun's spelling parses as -n p */
        return trm_err_set(err, TRM_EUSAGE, "unknown option -np: use -n N for the number of ranks");
    return trm_option_u32(self, option, value, err);
}

static trm_status read_help(void *self, const trm_option *option, const char *value, trm_err *err)
{
    *(bool *)place(self, option) = true;
    return TRM_AGAIN;
}

/* ---- The table ------------------------------------------------------------------------------ */

#define IN(field) offsetof(trm_options, field)
#define SPEC(field) offsetof(trm_options, spec.field)
#define HOUR_MS 3600000ull

static trm_status read_farm(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_spec *spec = &((trm_options *)target)->spec;
    spec->farm = true;
    spec->farm_commands = value ? strtoull(value, NULL, 10) : 0;
    return TRM_OK;
}

/* The usual sets of commands. `test` starts no ranks, `serve` has no job, and `each` reads no input. */
#define OF_LAUNCHES .taken_by = TRM_IN_RUN | TRM_IN_EACH | TRM_IN_SERVE, .ignored_by = TRM_IN_TEST
#define OF_FULL_JOBS .taken_by = TRM_IN_RUN | TRM_IN_EACH, .ignored_by = TRM_IN_TEST
#define OF_KERNELS .taken_by = TRM_IN_RUN | TRM_IN_TEST

static const trm_option options[] = {
    {'n', "ranks", "N", read_ranks, IN(ranks), 1, TRM_RANKS_MAX,
     "Number of ranks to start [one on this host; the slots of the hosts; in an allocation of whole hosts, "
     "one per host, or one per 16 cores if the job shuffles].",
     OF_LAUNCHES},
    {'o', "output", "DIR", read_output, SPEC(output_dir), 0, 0,
     "The output directory (required). - writes the result to standard output when the job is done. An "
     "existing directory must be empty, or hold a result or an unfinished run of the same job; see "
     "--overwrite.",
     .taken_by = TRM_IN_RUN, .remedy = {TRM_IN_TEST, "it prints the result, so leave out -o"}},
    {'o', "output", "DIR", read_output, SPEC(output_dir), 0, 0, "Keep the results in DIR [print them].",
     .taken_by = TRM_IN_EACH},
    {'p', "param", "NAME=VALUE", read_param, 0, 0, 0, "Set a parameter of the job. NAME alone means true.",
     OF_KERNELS},
    {'p', "param", "NAME=VALUE", read_param, 0, 0, 0,
     "Set retries=N, the tries after the first, or timeout=SECONDS. Prefer --retries and --timeout.",
     .taken_by = TRM_IN_EACH},
    {0, "map", "COMMAND", read_command, 0, 0, 0,
     "Use a command instead of JOB: it reads lines and writes key TAB value lines. Optional if there is a "
     "--reduce.",
     OF_KERNELS, .remedy = {TRM_IN_EACH, "give the command without an option"}},
    {0, "combine", "COMMAND", read_command, 0, 0, 0,
     "A command that shrinks each map's output before the shuffle. It reads one map's lines grouped by key, "
     "and writes fewer.",
     OF_KERNELS},
    {0, "reduce", "COMMAND", read_command, 0, 0, 0,
     "A command that reads the map output grouped by key and writes the result. Or one of the built-in "
     "reducers count, sum, min, max and mean.",
     OF_KERNELS},
    {0, "shell", "PROGRAM", read_command, 0, 0, 0,
     "The shell that runs these commands [/bin/sh]. 'bash' is bash with pipefail, so that every program of a "
     "pipeline must succeed.",
     OF_KERNELS},
    {0, "records", "FORM", read_records, 0, 0, 0,
     "Record type: lines:N, bytes:N, begin:TEXT, end:TEXT, csv, file or path [lines:1]. Use lines:4 for "
     "FASTQ. "
     "With begin:TEXT, each line that starts with TEXT begins a record, as in FASTA or mbox. With end:TEXT, "
     "TEXT is the delimiter. TEXT may contain \\n, \\r, \\t, \\f and \\\\: 'begin:\\n' is a blank line. "
     "'end:\\0' is a zero byte. csv is a row, which may contain quoted newlines. file is a whole file, up to "
     "--record-max. path is the name of each file, which the job opens itself.",
     OF_KERNELS, .remedy = {TRM_IN_EACH, "use --delimiter or -N"}},
    {0, "header", NULL, trm_option_flag, SPEC(header), 0, 0,
     "Treat the first record of each file as column names. Each --map command receives it first; jobs that "
     "copy input rows to the output write it at the top of each part.",
     OF_KERNELS},
    {0, "skip-lines", "N", trm_option_u32, SPEC(skip_lines), 0, UINT32_MAX,
     "Skip the first N lines of each file, such as a title above the header.", OF_KERNELS,
     .remedy = {TRM_IN_EACH, "use --header : for a line of names"}},
    {0, "skip-bytes", "SIZE", read_size, SPEC(skip_bytes), 0, 1ull << 50,
     "Skip a header of this size in each file, before records of a fixed size.", OF_KERNELS},
    {0, "columns", "LIST", read_text, SPEC(columns), 0, 0,
     "Read only these columns or variables of Parquet, NetCDF, HDF5 and .npy files [all].",
     .taken_by = TRM_IN_RUN | TRM_IN_TEST, .ignored_by = TRM_IN_EACH},
    {0, "column-types", "LIST", read_types, SPEC(column_types), 0, 0,
     "Convert these columns of such files, as in 'month:int32,price:double'.",
     .taken_by = TRM_IN_RUN | TRM_IN_TEST},
    {0, "absent-as-null", NULL, trm_option_flag, SPEC(absent_is_null), 0, 0,
     "Read a column that only some of those files have as null in the others.",
     .taken_by = TRM_IN_RUN | TRM_IN_TEST},
    {0, "common-times", NULL, trm_option_flag, SPEC(common_times), 0, 0,
     "Give a kernel the times of all its sources in one unit and calendar.",
     .taken_by = TRM_IN_RUN | TRM_IN_TEST},
    {0, "where", "CONDITION", read_where, 0, 0, 0,
     "Read only the rows or cells that match, such as 'price>=10'; may be repeated. The operators are = != < "
     "<= > >=. "
     "Dates are written as in 'time>=2000-01-01', and their parts as in time.month=1.",
     .taken_by = TRM_IN_RUN | TRM_IN_TEST},
    {0, "beside", "FILES", read_beside, 0, 0, 0,
     "Read the arrays of these files as if the inputs held them; may be repeated. Cells are matched by their "
     "coordinates. FILES is one file, or a series in time as a quoted pattern, a directory or an @LIST.",
     .taken_by = TRM_IN_RUN | TRM_IN_TEST},
    {0, "file-format", "SUFFIX=MODULE", read_file_format, 0, 0, 0,
     "Read the files whose names end with SUFFIX through a module of your own; may be repeated.",
     .taken_by = TRM_IN_RUN | TRM_IN_TEST, .ignored_by = TRM_IN_EACH},
    {0, "valid-range", "on|off", read_off, SPEC(ignores_ranges), 0, 0,
     "Take the values of an array that lie outside its valid range as missing [on]. The attributes "
     "valid_range, valid_min and valid_max state that range.",
     OF_KERNELS},
    {0, "separator", "C", read_separator, 0, 0, 0,
     "The character between fields [tab; detected for CSV]. A space matches any run of blanks.", OF_KERNELS,
     .remedy = {TRM_IN_EACH, "use --colsep"}},
    {0, "decimal", "C", read_decimal, 0, 0, 0,
     "The decimal mark of numbers in fields, '.' or ',' [detected]. With it, numbers may have thousands "
     "separators.",
     OF_KERNELS},
    {0, "rule", "NAME=VALUE", read_rule, 0, 0, 0,
     "Choose between two readings of an input, such as nan=number. It can be repeated, and takes lists with "
     "commas. Warnings name the rule that applies, and compatibility.md lists all.",
     OF_KERNELS},
    {0, "format", "FORMAT", read_format, 0, 0, 0,
     "Write rows as csv, json, spreadsheet or parquet, and arrays as netcdf or npy [key, tab, value]. json "
     "has an array per line. spreadsheet is CSV in which text that begins with =, +, - or @ stays text. A "
     "table named *.parquet, or an array named *.nc or *.npy, is one file in that format. With --map, the "
     "name chooses no format.",
     OF_KERNELS},
    {0, "format", "FORMAT", read_format, 0, 0, 0,
     "Write DIR/log and DIR/failed as csv, json or spreadsheet [tabs].", .taken_by = TRM_IN_EACH},
    {0, "single", NULL, trm_option_flag, IN(single), 0, 0,
     "Write the result to one file, named by -o. It appears when it is complete.", .taken_by = TRM_IN_RUN,
     .ignored_by = TRM_IN_TEST, .remedy = {TRM_IN_EACH, "leave out -o, and redirect standard output"}},
    {0, "strict", NULL, trm_option_flag, SPEC(warnings.is_strict), 0, 0,
     "End with status 3, and publish nothing, if there is a named warning. Finished work is kept.",
     OF_FULL_JOBS},
    {0, "allow", "NAME", read_allow, SPEC(warnings), 0, 0,
     "Accept and silence the warnings of this name. It can be repeated, and takes lists with commas. "
     "`trireme help warnings` lists the names.",
     .taken_by = TRM_IN_RUN | TRM_IN_EACH | TRM_IN_TEST},
    {0, "overwrite", NULL, trm_option_flag, SPEC(overwrite), 0, 0,
     "Replace a job's output; other files in its directory are kept. The old result stays until the new one "
     "is complete. Trireme refuses a directory that no job created, and resumes an unfinished run of the "
     "same job.",
     OF_FULL_JOBS},
    {0, "gzip", NULL, read_pack, 0, TRM_PACK_GZIP, 0,
     "Compress the parts with gzip. Later jobs can split them among tasks.", .taken_by = TRM_IN_RUN,
     .ignored_by = TRM_IN_TEST, .remedy = {TRM_IN_EACH, "let the commands compress their output"}},
    {0, "zstd", NULL, read_pack, 0, TRM_PACK_ZSTD, 0,
     "Compress the parts with zstd. Later jobs can split them among tasks.", .taken_by = TRM_IN_RUN,
     .ignored_by = TRM_IN_TEST, .remedy = {TRM_IN_EACH, "let the commands compress their output"}},
    {0, "xz", NULL, read_pack, 0, TRM_PACK_XZ, 0, "Compress the parts with xz.", .taken_by = TRM_IN_RUN,
     .ignored_by = TRM_IN_TEST, .remedy = {TRM_IN_EACH, "let the commands compress their output"}},
    {0, "bzip2", NULL, read_pack, 0, TRM_PACK_BZIP2, 0, "Compress the parts with bzip2.",
     .taken_by = TRM_IN_RUN, .ignored_by = TRM_IN_TEST,
     .remedy = {TRM_IN_EACH, "let the commands compress their output"}},
    {0, "partitions", "N", trm_option_u32, SPEC(partitions), 1, TRM_PARTITIONS_MAX,
     "Number of output partitions [one per executor; more for a large input].", .taken_by = TRM_IN_RUN,
     .ignored_by = TRM_IN_TEST},
    {0, "partitions", "N", trm_option_u32, SPEC(partitions), 1, TRM_PARTITIONS_MAX,
     "Number of parts of the output [1].", .taken_by = TRM_IN_EACH},
    {0, "tasks", "N", trm_option_u64, SPEC(tasks), 1, TRM_TASKS_MAX,
     "Number of map tasks [by the size of the input; 1 without input]. An input is cut into about N equal "
     "pieces, however small it is.",
     .taken_by = TRM_IN_RUN | TRM_IN_TEST, .ignored_by = TRM_IN_EACH},
    {0, "split-size", "SIZE", read_size, SPEC(split_bytes), 1, 1ull << 40,
     "Input size per map task [depends on the total input size].", .taken_by = TRM_IN_RUN | TRM_IN_TEST,
     .ignored_by = TRM_IN_EACH},
    {0, "line-max", "SIZE", read_size, SPEC(line_bytes_max), 1, 1ull << 31, "Maximum line length [16M].",
     .taken_by = TRM_IN_RUN | TRM_IN_TEST, .ignored_by = TRM_IN_EACH},
    {0, "record-max", "SIZE", read_size, SPEC(record_bytes_max), 1, 1ull << 31,
     "Maximum size of a whole-file record or a value [64M].",
     .taken_by = TRM_IN_RUN | TRM_IN_EACH | TRM_IN_TEST},
    {0, "executors", "N", trm_option_u32, SPEC(executors), 1, TRM_EXECUTORS_MAX,
     "Number of processes that run kernels, per rank [one per core].", OF_LAUNCHES},
    {0, "cores", "N", trm_option_u32, SPEC(executor_cores), 1, TRM_EXECUTORS_MAX,
     "Cores per executor, for multithreaded kernels and commands [1]. Cannot be combined with --executors. "
     "Without -n, each host then has one rank.",
     .taken_by = TRM_IN_RUN, .ignored_by = TRM_IN_TEST},
    {0, "cores", "N", trm_option_u32, SPEC(executor_cores), 1, TRM_EXECUTORS_MAX, "Cores per command [1].",
     .taken_by = TRM_IN_EACH},
    {0, "gpus", "N", trm_option_u32, SPEC(gpus), 1, TRM_GPUS_MAX,
     "GPUs per executor, from those that its host has for the job. A host runs as many executors as it has "
     "GPUs for.",
     .taken_by = TRM_IN_RUN, .ignored_by = TRM_IN_TEST},
    {0, "gpus", "N", trm_option_u32, SPEC(gpus), 1, TRM_GPUS_MAX,
     "GPUs per command [0]. Without --gpu-shares, no two running commands share one.",
     .taken_by = TRM_IN_EACH},
    {0, "gpu-shares", "N", trm_option_u32, SPEC(gpu_shares), 1, TRM_EXECUTORS_MAX,
     "Commands that may use one GPU at a time [1].", .taken_by = TRM_IN_EACH | TRM_IN_SERVE},
    {0, "gpu-shares", "N", trm_option_u32, SPEC(gpu_shares), 1, TRM_EXECUTORS_MAX, NULL,
     .taken_by = TRM_IN_RUN},
    {0, "bind", "core|numa|none", read_bind, 0, 0, 0, "CPU binding of each executor [core].", OF_LAUNCHES},
    {0, "memory", "SIZE", read_size, SPEC(memory_bytes), TRM_MEMORY_BYTES_MIN, 1ull << 50,
     "Memory limit for a rank and its executors [an equal share of four fifths of the host]. At least 16M. "
     "Data that does not fit is sorted on disk.",
     .taken_by = TRM_IN_RUN, .ignored_by = TRM_IN_TEST},
    {0, "memory", "SIZE", read_size, SPEC(memory_bytes), TRM_MEMORY_BYTES_MIN, 1ull << 50,
     "Memory limit per command [none]. As many run at a time as fit.", .taken_by = TRM_IN_EACH},
    {0, "memory", "SIZE", read_size, SPEC(memory_bytes), TRM_MEMORY_BYTES_MIN, 1ull << 50,
     "Memory for each rank's commands [four fifths of the host's].", .taken_by = TRM_IN_SERVE},
    {0, "memory-overcommit", "on|off", read_off, SPEC(no_overcommit), 0, 0,
     "Let a task reserve memory that it does not use [on]. With off, or with --skip-bad-records, malloc "
     "fails at the limit.",
     .taken_by = TRM_IN_RUN | TRM_IN_EACH},
    {0, "max-attempts", "N", trm_option_u32, SPEC(attempts_max), 1, 100,
     "Maximum attempts per task [4]. If all of them fail, the job runs its other tasks and then fails.",
     OF_LAUNCHES},
    {0, "task-timeout", "TIME", read_duration, SPEC(task_timeout_ms), 10, 8760 * HOUR_MS,
     "Time limit for one attempt of a task [no limit]. An attempt that takes longer fails.",
     .taken_by = TRM_IN_RUN, .ignored_by = TRM_IN_TEST, .remedy = {TRM_IN_EACH, "use --timeout"}},
    {0, "io-timeout", "TIME", read_duration, SPEC(io_timeout_ms), 1000, 8760 * HOUR_MS,
     "Time limit for one of Trireme's file system calls [330s]. If the job cannot continue without the call, "
     "it "
     "then stops with status 5. The rank gets no tasks while the call takes longer than TIME, or than 30s by "
     "default.",
     OF_LAUNCHES},
    {0, "skip-bad-records", "[=N]", read_skips, SPEC(skips_max), 1, TRM_SKIPS_MAX,
     "Skip up to N records that make the kernel fail [none; 100 without N]. Trireme counts them and saves "
     "them in skipped/ in the state directory.",
     .taken_by = TRM_IN_RUN, .ignored_by = TRM_IN_TEST,
     .remedy = {TRM_IN_EACH, "a failed command does not stop the others"}},
    {0, "speculate", "on|off", read_off, SPEC(never_twice), 0, 0,
     "Start a second attempt of a slow task on an idle executor [on]. The first attempt to finish counts.",
     .taken_by = TRM_IN_RUN, .ignored_by = TRM_IN_TEST},
    {0, "speculate", "on|off", read_off, SPEC(never_twice), 0, 0,
     "Start a second attempt of a slow task that writes the output [off].", .taken_by = TRM_IN_EACH},
    {0, "compress", "auto|none|zstd|zlib[:LEVEL]", read_compress, 0, 0, 0,
     "Compress spills and shuffled data [auto]. auto measures whether compression saves time, and with which "
     "codec.",
     .taken_by = TRM_IN_RUN | TRM_IN_EACH | TRM_IN_TEST},
    {0, "replicas", "N", trm_option_u32, SPEC(replicas), 1, TRM_REPLICAS_MAX,
     "Number of hosts that store each map output, 1 or 2 [1]. With 2, replicated maps do not run again when "
     "a host is lost.",
     OF_FULL_JOBS},
    {0, "checkpoints", "on|off", read_off, SPEC(no_checkpoints), 0, 0,
     "Save intermediate data in the state directory [on]. A program does so from time to time and when it "
     "stops, and any job before a time limit. The next launch then needs no scratch from this one.",
     .taken_by = TRM_IN_RUN},
    {0, "scratch", "DIR", read_path, SPEC(scratch_dir), 0, 0,
     "Directory for intermediate data, on each host [$TMPDIR or /tmp].",
     .taken_by = TRM_IN_RUN | TRM_IN_EACH | TRM_IN_TEST | TRM_IN_SERVE},
    {0, "state", "DIR", read_path, SPEC(state_dir), 0, 0,
     "Directory for the job's log, status and events [.trireme in the output].", OF_FULL_JOBS},
    {0, "election-timeout", "TIME", read_duration, SPEC(election_timeout_ms), 50, HOUR_MS,
     "Elect a new leader if the current one is silent for this long [1s].", OF_LAUNCHES},
    {0, "voters", "N", trm_option_u32, SPEC(voters), 1, TRM_VOTERS_MAX,
     "Maximum number of ranks that vote on the job's log: an odd number up to 15 [5]. A majority of them "
     "must stay alive. With 1, losing rank 0 requires a new launch.",
     OF_LAUNCHES},
    {0, "unsafe-recover", NULL, trm_option_flag, SPEC(unsafe_recover), 0, 0,
     "Resume even without a majority of the last launch's logs. Tasks recorded only in the missing logs run "
     "again.",
     OF_FULL_JOBS},
    {0, "host", "LIST", read_text, IN(hosts), 0, 0, "Hosts, in mpirun's syntax: a:2,b:2.", OF_LAUNCHES},
    {0, "hostfile", "FILE", read_path, IN(hostfile), 0, 0, "A host file, in mpirun's syntax.", OF_LAUNCHES},
    {0, "relaunch", "N", trm_option_u32, IN(relaunches), 0, TRM_RELAUNCHES_MAX,
     "How many times to relaunch mpirun if it is lost [2]. A relaunch omits unreachable hosts from --host, "
     "--hostfile and a Slurm allocation.",
     OF_LAUNCHES},
    {0, "start-timeout", "TIME", read_duration, IN(start_timeout_ms), 100, 24 * HOUR_MS,
     "Time limit for starting the ranks, and again for initialising MPI [5m]. After that Trireme terminates "
     "mpirun and exits with status 5.",
     OF_LAUNCHES},
    {0, "time-left", "TIME", read_duration, IN(time_left_ms), TRM_TIME_LEFT_MS_MIN, 8760 * HOUR_MS,
     "Time limit for Trireme as a whole, at least 30s [the batch job's remaining time]. Trireme starts no "
     "task that "
     "cannot finish in time, and stops with exit status 4. Run the same command to resume.",
     OF_LAUNCHES},
    {0, "network", "auto|fast|tcp", read_network, 0, 0, 0,
     "The network between hosts [auto]. auto uses a fast network where MPI is expected to survive the death "
     "of a rank on it. fast leaves the choice to MPI; a death may then cost a relaunch. tcp tolerates "
     "failures best, and overrides the site's settings.",
     OF_LAUNCHES},
    {0, "mpirun", "PROGRAM", read_text, IN(mpirun), 0, 0,
     "The program that starts the ranks [the mpirun of the MPI that Trireme was built with; else the mpiexec "
     "of PALS, or srun].",
     OF_LAUNCHES},
    {0, "mpirun-option", "ARG", read_mpirun_option, 0, 0, 0, "One more argument for mpirun; may be repeated.",
     OF_LAUNCHES},
    {0, "metrics", "FILE", read_path, IN(metrics), 0, 0,
     "Write Prometheus metrics to FILE. Trireme updates it every five seconds and at the end, on the host "
     "where the command runs. The textfile collector of node_exporter reads files whose names end in .prom.",
     OF_LAUNCHES},
    {0, "report-bindings", NULL, trm_option_flag, SPEC(report_bindings), 0, 0,
     "Print which executor runs on which core.", OF_LAUNCHES},
    {0, "farm", "[=COMMANDS]", read_farm, 0, 0, 0, NULL, OF_FULL_JOBS}, /* `each` and `serve` give these */
    {0, "work-on", "QUEUE", read_path, SPEC(queue.dir), 0, 0, NULL, OF_FULL_JOBS},
    {0, "work-as", "N", trm_option_u64, SPEC(queue.allocation), 1, INT64_MAX, NULL, OF_FULL_JOBS},
    {0, "work-farm", "ID", trm_option_u64, SPEC(queue.farm), 1, INT64_MAX, NULL, OF_FULL_JOBS},
    {0, "work-idle", "MS", trm_option_u64, SPEC(queue.idle_ms), 0, INT64_MAX, NULL, OF_FULL_JOBS},
    {0, "work-collects", NULL, trm_option_flag, SPEC(queue.writes_output), 0, 0, NULL, OF_FULL_JOBS},
    {0, "transient", NULL, trm_option_flag, SPEC(transient), 0, 0, NULL, OF_FULL_JOBS},
    {0, "whole-hosts", NULL, trm_option_flag, IN(whole_hosts), 0, 0, NULL, OF_FULL_JOBS},
    {'q', "quiet", NULL, trm_option_flag, SPEC(quiet), 0, 0, "Print errors only.",
     .taken_by = TRM_IN_RUN | TRM_IN_EACH | TRM_IN_TEST | TRM_IN_SERVE},
    {'v', "verbose", NULL, trm_option_flag, SPEC(verbose), 0, 0, "Print more.", OF_LAUNCHES},
    {'h', "help", NULL, read_help, IN(help), 0, 0, "Print this text. -h prints one line per option.",
     .taken_by = TRM_IN_RUN | TRM_IN_EACH | TRM_IN_TEST},
};

/* ---- Reading ---------------------------------------------------------------------------------- */

static trm_status take_argument(void *target, const char *arg, trm_err *err)
{
    trm_options *self = target;
    trm_spec *spec = &self->spec;
    if ((spec->inputs_count & (spec->inputs_count - 1)) == 0) { /* double the capacity */
        size_t room = spec->inputs_count ? 2 * (size_t)spec->inputs_count : 1;
        char **inputs = realloc(spec->inputs, room * sizeof *inputs);
        if (!inputs)
            return trm_options_no_memory(err);
        spec->inputs = inputs;
    }
    if (spec->inputs_count == TRM_INPUTS_ARGS_MAX)
        return trm_err_set(err, TRM_EUSAGE, "more than %u inputs: name them in a file, @FILE",
                           TRM_INPUTS_ARGS_MAX);
    spec->inputs[spec->inputs_count] = strdup(arg);
    return spec->inputs[spec->inputs_count++] ? TRM_OK : trm_options_no_memory(err);
}

static const trm_syntax syntax = {.options = options,
                                  .count = sizeof options / sizeof options[0],
                                  .take_operand = take_argument,
                                  .command = TRM_IN_RUN};

trm_status trm_options_read(trm_options *self, int argc, char **argv, bool own_program, trm_err *err)
{
    *self = (trm_options){.relaunches = TRM_RELAUNCHES_DEFAULT,
                          .start_timeout_ms = TRM_START_TIMEOUT_MS_DEFAULT,
                          .spec = {.own_program = own_program,
                                   .line_bytes_max = TRM_LINE_BYTES_DEFAULT,
                                   .record_bytes_max = TRM_RECORD_BYTES_DEFAULT,
                                   .attempts_max = TRM_ATTEMPTS_DEFAULT,
                                   .replicas = 1,
                                   .compress_level = 1}};
    trm_status status = trm_syntax_parse(&syntax, self, argc, argv, err);
    return status == TRM_OK && !self->help ? trm_options_fill_in(self, err) : status;
}

void trm_options_close(trm_options *self)
{
    trm_spec *spec = &self->spec;
    for (unsigned i = 0; i < spec->params_count; i++) {
        free(spec->params[i].name);
        free(spec->params[i].value);
    }
    for (unsigned i = 0; i < spec->inputs_count; i++)
        free(spec->inputs[i]);
    for (unsigned i = 0; i < self->mpirun_options_count; i++)
        free(self->mpirun_options[i]);
    for (unsigned i = 0; i < spec->own_formats_count; i++) {
        free(spec->own_formats[i].suffix);
        free(spec->own_formats[i].module);
    }
    for (unsigned i = 0; i < spec->besides_count; i++)
        free(spec->beside[i]);
    free(spec->columns);
    free(spec->column_types);
    free(spec->where);
    free(spec->params);
    free(spec->queue.dir);
    free(spec->inputs);
    free(spec->records.begin);
    free(spec->records.end);
    free(spec->kernel_name);
    free(spec->kernel_path);
    free(spec->output_dir);
    free(spec->state_dir);
    free(spec->scratch_dir);
    free(spec->stdin_path);
    free(spec->result);
    free(self->hosts);
    free(self->hostfile);
    free(self->mpirun);
    free(self->metrics);
    *self = (trm_options){0};
}

const trm_syntax *trm_options_syntax(void)
{
    return &syntax;
}
