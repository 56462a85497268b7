/* See typed_sources.h. */
#include "config.h"

#include "jobs/plan/typed_sources.h"

#include "jobs/model/options/job_rules.h"
#include "jobs/plan/module_files.h"
#include "jobs/plan/stores.h"
#include "runtime/base/diag.h"

typedef struct tally {
    uint32_t files, first;
} tally;

typedef struct census {
    uint32_t begin, end; /* the source's files */
    tally typed, text;
    bool complete, has_own;
} census;

static census take_census(const trm_plan *plan, uint32_t source, const trm_file_look *looks)
{
    census self = {
        .begin = trm_plan_first_file(plan, source), .end = plan->source[source].files_end, .complete = true};
    for (uint32_t i = self.begin; i < self.end; i++) {
        bool is_typed = trm_is_recognised(&looks[i].format);
        self.complete &= looks[i].examined;
        if (!looks[i].examined || (!is_typed && !plan->files[i].bytes))
            continue;
        tally *kind = is_typed ? &self.typed : &self.text;
        if (!kind->files++)
            kind->first = i;
        self.has_own |= looks[i].format.own != NULL;
    }
    return self;
}

static trm_status check_modules(const trm_plan *plan, const census *found, const trm_file_look *looks,
                                trm_err *err)
{
    char module[TRM_MODULE_PATH_BYTES];
    const trm_signature *built = NULL;
    for (uint32_t i = found->begin; i < found->end; i++) {
        const trm_recognised *format = &looks[i].format;
        if (format->own && !plan->files[i].bytes)
            return trm_err_set(err, TRM_EINPUT, "input '%s' is empty: write it again, or leave it out",
                               plan->files[i].path);
        if (!format->signature || (format->signature == built && !format->condition))
            continue;
        trm_status status = trm_module_find(module, format, plan->files[i].path, err);
        if (status != TRM_OK)
            return status;
        built = format->signature;
    }
    return TRM_OK;
}

/* A file that was not examined is taken to be like the others, which its reader checks. */
static void mark_files(trm_plan *plan, const census *found, const trm_file_look *looks, trm_typed typed)
{
    for (uint32_t i = found->begin; i < found->end; i++) {
        trm_plan_file *file = &plan->files[i];
        if (looks[i].examined && !trm_is_recognised(&looks[i].format))
            continue;
        file->typed = file->fixed = typed != TRM_TYPED_NONE;
        file->whole = !file->typed;
        file->blocks = false;
    }
}

static trm_status decide_source(trm_plan *plan, uint32_t source, const trm_spec *spec,
                                const trm_file_look *looks, trm_err *err)
{
    census found = take_census(plan, source, looks);
    uint32_t form = plan->source[source].form.form;
    if (!found.typed.files)
        return TRM_OK;
    const char *path = plan->files[found.typed.first].path;
    const char *name = trm_recognised_name(&looks[found.typed.first].format);
    if (form == TRM_FORM_BYTES && !spec->skip_bytes && !spec->header)
        trm_warn_named(
            "input '%s' is %s, but all its bytes would count as records: --skip-bytes leaves out a "
            "header [binary-input]",
            path, name);
    if (!trm_form_is_text(form))
        return TRM_OK;
    if (found.text.files && !found.complete)
        return TRM_AGAIN;
    if (found.text.files && !spec->header && !found.has_own) {
        trm_warn_named(
            "input '%s' is text, so '%s' would count as text too, although it is %s: choose one kind with a "
            "pattern [binary-input]",
            plan->files[found.text.first].path, path, name);
        mark_files(plan, &found, looks, TRM_TYPED_NONE);
        return TRM_OK;
    }
    trm_status status = check_modules(plan, &found, looks, err);
    if (status != TRM_OK)
        return status;
    if (form == TRM_FORM_LINES || form == TRM_FORM_BEGIN || form == TRM_FORM_SCIENCE)
        return trm_err_set(
            err, TRM_EINPUT,
            "input '%s' is %s, which has rows, not records of several lines: leave out --records, "
            "or use a job that reads rows",
            path, name);
    if (found.text.files && !spec->header)
        return trm_err_set(
            err, TRM_EINPUT,
            "input '%s' is %s, but '%s' is not: choose one kind with a pattern, or use --records csv "
            "--header if both are tables",
            path, name, plan->files[found.text.first].path);
    bool expects_rows = spec->columns || spec->where || spec->header || spec->records.csv || found.has_own ||
                        spec->rules_given & TRM_RULE_BYTES;
    if (spec->maps_by_command && !expects_rows)
        trm_warn_named(
            "input '%s' is %s, and --map gets its rows as CSV: confirm that with --rule binary-input=rows, "
            "or give it the file with --rule binary-input=bytes [note]",
            path, name);
    plan->source[source].typed = found.text.files ? TRM_TYPED_SOME : TRM_TYPED_ALL;
    mark_files(plan, &found, looks, plan->source[source].typed);
    return TRM_OK;
}

static void warn_of_bytes(const trm_plan *plan, const trm_file_look *looks)
{
    uint32_t i = 0;
    while (i < plan->files_count && !looks[i].as_bytes)
        i++;
    if (i < plan->files_count)
        trm_warn_named(TRM_BYTES_WARNING " [binary-input]", plan->files[i].path, looks[i].as_bytes->name);
}

static void warn_of_unused_modules(const trm_plan *plan, const trm_spec *spec)
{
    for (const trm_own_format *own = spec->own_formats; own < spec->own_formats + spec->own_formats_count;
         own++) {
        uint32_t i = 0;
        while (i < plan->files_count && !trm_own_format_applies(own, plan->files[i].path))
            i++;
        if (i == plan->files_count)
            trm_warn_named("no input ends with '%s', so --file-format has no effect: correct the suffix, or "
                           "leave it out [unused-format]",
                           own->suffix);
    }
}

static trm_status check_besides(const trm_plan *plan, const trm_spec *spec, trm_err *err)
{
    bool has_formats = false;
    for (uint32_t i = 0; i < plan->sources_count; i++)
        has_formats |= plan->source[i].typed == TRM_TYPED_ALL;
    if (spec->besides_count && !has_formats)
        return trm_err_set(err, TRM_EUSAGE, "--beside is for arrays, but the job reads none: leave it out");
    for (uint32_t i = 0; i < spec->besides_count; i++) {
        uint32_t source = trm_plan_beside(plan, spec, i);
        bool are_typed = plan->source[source].typed == TRM_TYPED_ALL;
        for (uint32_t k = trm_plan_first_file(plan, source); k < plan->source[source].files_end; k++)
            are_typed &= plan->files[k].typed;
        if (!are_typed)
            return trm_err_set(
                err, TRM_EINPUT,
                "--beside '%s' names a file that holds no arrays: choose NetCDF or HDF5 files with a pattern",
                spec->beside[i]);
    }
    return TRM_OK;
}

static bool has_rows(const trm_plan_source *source)
{
    return source->form.form == TRM_FORM_LINE || source->form.form == TRM_FORM_BLOCK ||
           source->form.form == TRM_FORM_CSV;
}

/* Beside a binary file, the options are for that alone. */
static bool wants_typed_text(const trm_plan *plan, const trm_spec *spec)
{
    return (spec->columns || spec->column_types) && spec->header && !trm_plan_has_formats(plan);
}

static void type_text(trm_plan *plan)
{
    for (uint32_t i = 0; i < trm_plan_first_file(plan, plan->sources_count); i++) {
        trm_plan_source *source = &plan->source[trm_plan_source_of_file(plan, i)];
        if (!has_rows(source) || !plan->files[i].bytes)
            continue;
        plan->files[i].as_table = source->types_text = true;
        source->typed = TRM_TYPED_ALL;
    }
}

trm_status trm_typed_sources_decide(trm_plan *plan, const trm_spec *spec, const trm_file_look *looks,
                                    trm_err *err)
{
    trm_status status = TRM_OK;
    if (!(trm_rules_asked(spec) & TRM_RULE_BYTES))
        status = trm_stores_refuse(plan, looks, err);
    warn_of_bytes(plan, looks);
    for (uint32_t i = 0; i < plan->sources_count + plan->sides_count && status == TRM_OK; i++)
        status = decide_source(plan, i, spec, looks, err);
    if (status == TRM_OK)
        status = check_besides(plan, spec, err);
    if (status == TRM_OK)
        warn_of_unused_modules(plan, spec);
    if (status == TRM_OK && wants_typed_text(plan, spec))
        type_text(plan);
    if (status == TRM_OK && trm_plan_has_formats(plan))
        status = trm_modules_checksum(&plan->formats_crc, spec, err);
    return status;
}

static const trm_signature *named_like(const trm_plan_file *file)
{
    const trm_signature *named = trm_signature_of_name(file->path, strlen(file->path));
    const char *dot = strrchr(file->path, '.');
    if (!named && dot && file->whole)
        return trm_signature_of_name(file->path, (size_t)(dot - file->path));
    return named;
}

static const trm_plan_file *find_other_name(const trm_plan *plan, uint32_t source)
{
    for (uint32_t i = trm_plan_first_file(plan, source); i < plan->source[source].files_end; i++)
        if (plan->files[i].bytes && !named_like(&plan->files[i]))
            return &plan->files[i];
    return NULL;
}

bool trm_typed_sources_take_tables(trm_plan *plan, const trm_metadata *metadata)
{
    bool has_changed = false;
    for (uint32_t i = 0; i < plan->sources_count; i++) {
        trm_plan_source *source = &plan->source[i];
        if (!metadata->source[i].named_fields[0] || source->typed || source->form.form != TRM_FORM_LINE)
            continue;
        source->form.form = TRM_FORM_CSV;
        has_changed = true;
    }
    return has_changed;
}

/* For a source of text whose fields have names, without --header. */
static trm_status check_names(const trm_plan *plan, uint32_t source, const trm_metadata *metadata,
                              trm_err *err)
{
    for (uint32_t i = trm_plan_first_file(plan, source); i < plan->source[source].files_end; i++) {
        const trm_signature *named = named_like(&plan->files[i]);
        if (!named || !trm_form_is_text(plan->source[source].form.form))
            continue;
        const trm_plan_file *other = find_other_name(plan, source);
        if (other)
            return trm_err_set(err, TRM_EINPUT,
                               "input '%s' is named like %s, but counts as text, like '%s': leave out inputs "
                               "of other kinds with a pattern",
                               plan->files[i].path, named->name, other->path);
        return trm_err_set(err, TRM_EINPUT,
                           "input '%s' is named like %s, but counts as text: leave out inputs of other "
                           "kinds, decompress it, or see whether its download has failed",
                           plan->files[i].path, named->name);
    }
    if (plan->source[source].form.form == TRM_FORM_CSV)
        return TRM_OK;
    return trm_err_set(err, TRM_EUSAGE,
                       "job '%s' has no fields '%s': number them from 1, or use --header to name them",
                       metadata->name, metadata->source[source].named_fields);
}

/* Beside a source that has a header without --header, it is easy to forget the option for the others. */
static void warn_of_text(const trm_plan *plan, const trm_metadata *metadata)
{
    for (uint32_t i = 0; i < plan->sources_count; i++) {
        uint32_t first = trm_plan_first_file(plan, i);
        const trm_plan_source *source = &plan->source[i];
        bool has_header = source->typed || metadata->source[i].named_fields[0];
        if (!has_header && trm_form_is_text(source->form.form) && first < source->files_end)
            trm_warn_named(
                "the first line of input '%s' would count as a row: use --header if it has the names "
                "of columns [header-as-data]",
                plan->files[first].path);
    }
}

static bool has_pipe(const trm_plan *plan, const trm_spec *spec, uint32_t source)
{
    for (uint32_t i = trm_plan_first_file(plan, source);
         spec->stdin_path && i < plan->source[source].files_end; i++)
        if (strcmp(plan->files[i].path, spec->stdin_path) == 0)
            return true;
    return false;
}

static bool reads_text(const trm_plan *plan)
{
    for (uint32_t i = 0; i < plan->sources_count + plan->sides_count; i++) {
        const trm_plan_source *source = &plan->source[i];
        if (trm_form_has_encoding(source->form.form) &&
            (source->typed != TRM_TYPED_ALL || source->types_text))
            return true;
    }
    return false;
}

trm_status trm_typed_sources_check(const trm_plan *plan, const trm_spec *spec, const trm_metadata *metadata,
                                   trm_err *err)
{
    uint32_t typed = 0;
    for (uint32_t i = 0; i < plan->sources_count; i++) {
        bool has_names = metadata->source[i].named_fields[0] && !plan->source[i].typed;
        trm_status status = has_names ? check_names(plan, i, metadata, err) : TRM_OK;
        if (status != TRM_OK)
            return status;
        if (plan->source[i].form.form == TRM_FORM_PATH && has_pipe(plan, spec, i))
            return trm_err_set(err, TRM_EUSAGE,
                               "the job takes paths, but an input is a pipe: write @- if it lists files");
        if (plan->source[i].types_text && plan->source[i].task_records)
            return trm_err_set(err, TRM_EUSAGE,
                               "typed columns cannot be cut by records: leave out --columns and "
                               "--column-types, or give --tasks");
        if (plan->source[i].typed && !plan->source[i].types_text && spec->decimal[0] == ',')
            return trm_err_set(
                err, TRM_EUSAGE,
                "the numbers of binary files are read with decimal points: leave out --decimal");
        typed += plan->source[i].typed == TRM_TYPED_ALL;
    }
    if (typed && typed < plan->sources_count && !spec->header)
        warn_of_text(plan, metadata);
    if (plan->bytes && ((spec->columns && !typed) || (spec->column_types && !trm_plan_has_formats(plan))))
        return trm_err_set(err, TRM_EUSAGE,
                           "%s needs named columns, in files of one kind: for a table of text, add --header, "
                           "and --records csv if it is CSV",
                           spec->columns ? "--columns" : "--column-types");
    if (spec->absent_is_null && !trm_plan_has_formats(plan))
        return trm_err_set(err, TRM_EUSAGE,
                           "--absent-as-null is for typed columns, but the job reads text or bytes: add "
                           "--column-types, or leave it out");
    if (spec->dates.by_middle && (!typed || trm_plan_types_text(plan)))
        return trm_err_set(err, TRM_EUSAGE,
                           "--dates middle is for arrays, but the job reads none: leave it out");
    if (spec->skip_lines && typed == plan->sources_count && !trm_plan_types_text(plan))
        return trm_err_set(err, TRM_EUSAGE,
                           "the inputs are binary files without lines: leave out --skip-lines");
    if (spec->encoding && !reads_text(plan))
        return trm_err_set(err, TRM_EUSAGE,
                           "the job reads only paths, binary files or records of a fixed size: leave out "
                           "--encoding");
    return trm_date_choice_check(&spec->dates, err);
}
