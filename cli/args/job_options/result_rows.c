/* The options that make a job another job. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/job_options/option_rows.h"

#include "cli/args/option_values.h"
#include "jobs/model/metadata.h"
#include "jobs/model/options/job_rules.h"
#include "jobs/model/options/params.h"
#include "jobs/output/column_list.h"
#include "jobs/plan/conditions.h"
#include "jobs/plan/text_encoding.h"

#include <stdlib.h>
#include <strings.h>

static trm_status read_types(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_listed_column listed;
    if (*(char **)trm_option_field(target, option))
        return trm_err_set(err, TRM_EUSAGE, "--%s is given twice: write one list with commas", option->name);
    for (const char *list = value; list;)
        if (trm_column_list_next(&listed, &list, NULL) != TRM_OK || !listed.has_type)
            return trm_err_set(
                err, TRM_EUSAGE,
                "--%s takes a list of NAME:TYPE, not '%.200s': write types such as text, int64, "
                "float, double, decimal(9,2), date or timestamp(6)",
                option->name, value);
    return trm_option_text(target, option, value, err);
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

static uint8_t find_science_format(const char *name)
{
    for (trm_science_format one = TRM_SCIENCE_SDF; one <= TRM_SCIENCE_LAST; one++)
        if (strcasecmp(name, trm_science_format_name(one)) == 0)
            return one;
    return TRM_SCIENCE_NONE;
}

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
    spec->records.science = find_science_format(value);
    if (spec->records.science)
        return TRM_OK;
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
        return trm_err_set(err, TRM_EUSAGE,
                           "--records takes lines:N, bytes:N, begin:TEXT, end:TEXT, csv, file, path, sdf, "
                           "mol2, pdb, xyz, fasta or fastq, not '%s'",
                           value);
    }
    return TRM_OK;
}

static trm_status read_where(void *target, const trm_option *option, const char *value, trm_err *err)
{
    return trm_conditions_add(&((trm_options *)target)->spec, value, err);
}

static trm_status read_dates(void *target, const trm_option *option, const char *value, trm_err *err)
{
    return trm_date_choice_parse(&((trm_options *)target)->spec.dates, value, err);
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

static trm_status read_encoding(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_status status = trm_encoding_check(value, err);
    return status == TRM_OK ? trm_option_text(target, option, value, err) : status;
}

static trm_status read_pack(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    static const char *const missing[] = {
        [TRM_PACK_XZ] = HAVE_LIBLZMA ? NULL : "liblzma", [TRM_PACK_BZIP2] = HAVE_LIBBZ2 ? NULL : "libbz2"};
    self->spec.pack = (trm_pack)option->min;
    if (!missing[option->min])
        return TRM_OK;
    return trm_err_set(err, TRM_EUSAGE, "--%s: this program was built without %s; use --gzip", option->name,
                       missing[option->min]);
}

static const trm_option rows[] = {
    {'p', "param", "NAME=VALUE", read_param, 0, 0, 0, "Set a parameter of the job. NAME alone means true.",
     OF_KERNELS, .remedy = {TRM_IN_EACH, "use --retries N for N tries in all, or --timeout TIME"},
     .is_common = true, .is_frozen = true},
    {0, "map", "COMMAND", read_command, 0, 0, 0,
     "Use a command instead of JOB. It reads lines and writes key TAB value lines. Optional if there is a "
     "--reduce.",
     OF_KERNELS, .remedy = {TRM_IN_EACH, "give the command without an option"}, .is_common = true,
     .is_frozen = true},
    {0, "combine", "COMMAND", read_command, 0, 0, 0,
     "A command that shrinks each map's output before the shuffle. It reads one map's lines grouped by key, "
     "and writes fewer.",
     OF_KERNELS, .is_frozen = true},
    {0, "reduce", "COMMAND", read_command, 0, 0, 0,
     "A command that reads the map output grouped by key and writes the result. Or one of the built-in "
     "reducers count, sum, min, max and mean.",
     OF_KERNELS, .is_frozen = true},
    {0, "shell", "PROGRAM", read_command, 0, 0, 0,
     "The shell that runs these commands [bash, where a failed stage fails its pipeline]. 'bash' gives plain "
     "pipefail.",
     OF_KERNELS, .is_frozen = true},
    {0, "records", "FORM", read_records, 0, 0, 0,
     "Record type: lines:N, bytes:N, begin:TEXT, end:TEXT, csv, file, path, sdf, mol2, pdb, xyz, fasta or "
     "fastq [lines:1]. "
     "With begin:TEXT, each line that starts with TEXT begins a record, as in mbox. With end:TEXT, "
     "TEXT is the delimiter. TEXT may contain \\n, \\r, \\t, \\f and \\\\: 'begin:\\n' is a blank line. "
     "'end:\\0' is a zero byte. csv is a row, which may contain quoted newlines. file is a whole file, up to "
     "--record-max. path is the name of each file, which the job opens itself.",
     OF_KERNELS, .remedy = {TRM_IN_EACH, "use --delimiter or -N"}, .group = TRM_GROUP_INPUT,
     .is_frozen = true},
    {0, "header", NULL, trm_option_flag, SPEC(header), 0, 0,
     "Treat the first record of each file as column names. Each --map command receives it first; jobs that "
     "copy input rows to the output write it at the top of each part.",
     OF_KERNELS, .group = TRM_GROUP_INPUT, .is_frozen = true},
    {0, "encoding", "NAME", read_encoding, SPEC(encoding), 0, 0,
     "Convert text inputs from this encoding to UTF-8, such as windows-1252; iconv -l lists the names. A "
     "file's byte order mark overrides it. No file is then split among tasks by size.",
     OF_KERNELS, .group = TRM_GROUP_INPUT},
    {0, "skip-lines", "N", trm_option_u32, SPEC(skip_lines), 0, UINT32_MAX,
     "Skip the first N lines of each file, such as a title above the header.", OF_KERNELS,
     .remedy = {TRM_IN_EACH, "use --header : for a line of names"}, .group = TRM_GROUP_INPUT,
     .is_frozen = true},
    {0, "skip-bytes", "SIZE", trm_option_size, SPEC(skip_bytes), 0, 1ull << 50,
     "Skip a header of this size in each file, before records of a fixed size.", OF_KERNELS,
     .group = TRM_GROUP_INPUT, .is_frozen = true},
    {0, "columns", "LIST", trm_option_text, SPEC(columns), 0, 0,
     "Read only these columns or variables of Parquet, NetCDF, HDF5 and .npy files, or of text with --header "
     "[all].",
     .taken_by = TRM_IN_RUN | TRM_IN_TEST, .group = TRM_GROUP_INPUT, .is_frozen = true},
    {0, "column-types", "LIST", read_types, SPEC(column_types), 0, 0,
     "Convert these columns of such files, as in 'month:int32,price:double'.",
     .taken_by = TRM_IN_RUN | TRM_IN_TEST, .group = TRM_GROUP_INPUT, .is_frozen = true},
    {0, "absent-as-null", NULL, trm_option_flag, SPEC(absent_is_null), 0, 0,
     "Read a column that only some of those files have as null in the others.",
     .taken_by = TRM_IN_RUN | TRM_IN_TEST, .group = TRM_GROUP_INPUT, .is_frozen = true},
    {0, "common-times", NULL, trm_option_flag, SPEC(common_times), 0, 0,
     "Give a kernel all times in one unit and calendar, also those of different columns of one source.",
     .taken_by = TRM_IN_RUN | TRM_IN_TEST, .group = TRM_GROUP_INPUT, .is_frozen = true},
    {0, "where", "CONDITION", read_where, 0, 0, 0,
     "Read only the rows or cells that match, such as 'price>=10'; may be repeated. The operators are = != < "
     "<= > >=. "
     "Dates are written as in 'time>=2000-01-01', and their parts as in time.month=1.",
     .taken_by = TRM_IN_RUN | TRM_IN_TEST, .group = TRM_GROUP_INPUT, .is_frozen = true},
    {0, "dates", "HOW", read_dates, 0, 0, 0,
     "Take dates in a time zone such as Europe/Berlin [UTC], at the 'middle' of each step's bounds, or with "
     "years and months shifted, as by +1month for whole winters. It takes a list with commas.",
     .taken_by = TRM_IN_RUN | TRM_IN_TEST, .group = TRM_GROUP_INPUT},
    {0, "beside", "FILES", read_beside, 0, 0, 0,
     "Read the arrays of these files as if the inputs held them; may be repeated. Cells are matched by their "
     "coordinates. FILES is one file, or a series in time as a quoted pattern, a directory or an @LIST.",
     .taken_by = TRM_IN_RUN | TRM_IN_TEST, .group = TRM_GROUP_INPUT, .is_frozen = true},
    {0, "file-format", "SUFFIX=MODULE", read_file_format, 0, 0, 0,
     "Read the files whose names end with SUFFIX through a module of your own; may be repeated.",
     .taken_by = TRM_IN_RUN | TRM_IN_TEST, .group = TRM_GROUP_INPUT, .is_frozen = true},
    {0, "valid-range", "on|off", trm_option_off, SPEC(ignores_ranges), 0, 0,
     "Take the values of an array that lie outside its valid range as missing [on]. The attributes "
     "valid_range, valid_min and valid_max state that range.",
     OF_KERNELS, .group = TRM_GROUP_INPUT, .is_frozen = true},
    {0, "separator", "C", read_separator, 0, 0, 0,
     "The character between fields [tab; detected for CSV]. A space matches any run of blanks.", OF_KERNELS,
     .remedy = {TRM_IN_EACH, "use --colsep"}, .group = TRM_GROUP_INPUT, .is_frozen = true},
    {0, "decimal", "C", read_decimal, 0, 0, 0,
     "The decimal mark of numbers in fields, '.' or ',' [detected]. With it, numbers may have thousands "
     "separators.",
     OF_KERNELS, .group = TRM_GROUP_INPUT, .is_frozen = true},
    {0, "rule", "NAME=VALUE", read_rule, 0, 0, 0,
     "Choose between two readings of an input, such as nan=number. It can be repeated, and takes lists with "
     "commas. Warnings name the rule that applies, and warnings.md lists all.",
     OF_KERNELS, .group = TRM_GROUP_INPUT, .is_frozen = true},
    {0, "format", "FORMAT", read_format, 0, 0, 0,
     "Write rows as csv, json, spreadsheet or parquet, and arrays as netcdf or npy [key, tab, value]. json "
     "has an array per line. spreadsheet is CSV in which text that begins with =, +, - or @ stays text. "
     "Without it, a name such as *.csv, *.tsv, *.json or *.csv.gz chooses. A table named *.parquet, or an "
     "array named *.nc or *.npy, is also one file.",
     OF_KERNELS, .group = TRM_GROUP_OUTPUT, .is_frozen = true},
    {0, "format", "FORMAT", read_format, 0, 0, 0,
     "Write DIR/log and DIR/failed as csv, json or spreadsheet [tabs].", .taken_by = TRM_IN_EACH,
     .group = TRM_GROUP_OUTPUT, .is_frozen = true},
    {0, "gzip", NULL, read_pack, 0, TRM_PACK_GZIP, 0,
     "Compress the parts with gzip. Later jobs can split them among tasks.", .taken_by = TRM_IN_RUN,
     .ignored_by = TRM_IN_TEST, .remedy = {TRM_IN_EACH, "let the commands compress their output"},
     .group = TRM_GROUP_OUTPUT, .is_frozen = true},
    {0, "zstd", NULL, read_pack, 0, TRM_PACK_ZSTD, 0,
     "Compress the parts with zstd. Later jobs can split them among tasks.", .taken_by = TRM_IN_RUN,
     .ignored_by = TRM_IN_TEST, .remedy = {TRM_IN_EACH, "let the commands compress their output"},
     .group = TRM_GROUP_OUTPUT, .is_frozen = true},
    {0, "xz", NULL, read_pack, 0, TRM_PACK_XZ, 0, "Compress the parts with xz.", .taken_by = TRM_IN_RUN,
     .ignored_by = TRM_IN_TEST, .remedy = {TRM_IN_EACH, "let the commands compress their output"},
     .group = TRM_GROUP_OUTPUT, .is_frozen = true},
    {0, "bzip2", NULL, read_pack, 0, TRM_PACK_BZIP2, 0, "Compress the parts with bzip2.",
     .taken_by = TRM_IN_RUN, .ignored_by = TRM_IN_TEST,
     .remedy = {TRM_IN_EACH, "let the commands compress their output"}, .group = TRM_GROUP_OUTPUT,
     .is_frozen = true},
    {0, "partitions", "N", trm_option_u32, SPEC(partitions), 1, TRM_PARTITIONS_MAX,
     "Number of output partitions [one per executor; more for a large input].", .taken_by = TRM_IN_RUN,
     .ignored_by = TRM_IN_TEST, .group = TRM_GROUP_OUTPUT, .is_frozen = true},
    {0, "partitions", "N", trm_option_u32, SPEC(partitions), 1, TRM_PARTITIONS_MAX,
     "Number of parts of the output [1].", .taken_by = TRM_IN_EACH, .group = TRM_GROUP_OUTPUT,
     .is_frozen = true},
    {0, "tasks", "N", trm_option_u64, SPEC(tasks), 1, TRM_TASKS_MAX,
     "Number of map tasks [by the size of the input; 1 without input]. An input is cut into about N equal "
     "pieces, however small it is.",
     .taken_by = TRM_IN_RUN | TRM_IN_TEST, .group = TRM_GROUP_RESOURCES, .is_frozen = true},
    {0, "task-records", "N", trm_option_u32, SPEC(task_records), 1, UINT32_MAX,
     "Records per map task, for a costly kernel. Tasks start in input order, and share their output files.",
     OF_KERNELS, .remedy = {TRM_IN_EACH, "use -N"}, .group = TRM_GROUP_RESOURCES, .is_common = true},
    {0, "reuse", "DIR", trm_option_path, SPEC(reuse.dir), 0, 0,
     "Store the result of each case in DIR, and not in the output's .trireme: to share it between outputs, "
     "or with -o - or a single file. After an edit of the input, the same command computes only what is new.",
     .taken_by = TRM_IN_RUN, .ignored_by = TRM_IN_TEST,
     .remedy = {TRM_IN_EACH, "a farm with -o keeps its results anyway"}, .group = TRM_GROUP_FAILURES,
     .is_frozen = true},
    {0, "split-size", "SIZE", trm_option_size, SPEC(split_bytes), 1, 1ull << 40,
     "Input size per map task [depends on the total input size].", .taken_by = TRM_IN_RUN | TRM_IN_TEST,
     .group = TRM_GROUP_RESOURCES, .is_frozen = true},
};

const trm_option_rows trm_result_rows = {TRM_DECIDES_RESULT, rows, sizeof rows / sizeof rows[0]};
