/* See source_rules.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/input/source_rules.h"

#include "jobs/model/options/job_rules.h"
#include "jobs/plan/conditions.h"
#include "jobs/trireme_private.h"

static const char *separators_of(const trm_source *in, const trm_spec *spec, const trm_text_rules *rules)
{
    if (spec->separator[0])
        return spec->separator;
    if (in->separator && *in->separator)
        return in->separator;
    if (rules->names)
        return ",;\t| ";
    if (rules->csv)
        return rules->header ? ",;\t|" : ",;\t";
    return trm_source_whole(in) ? "\t;, " : "\t";
}

static uint64_t honoured_by(const trm_source *in)
{
    if (in->bytes || in->input == TRM_FILE || in->input == TRM_PATH || in->input == TRM_NONE)
        return TRM_READ_RAGGED;
    bool has_delimiter = in->begin || in->end;
    if (!has_delimiter && !in->lines && in->input != TRM_BLOCK)
        return ~(uint64_t)TRM_READ_LF; /* it has no LF, or one that is quoted */
    if (in->reading & TRM_READ_LF)
        return TRM_READ_RAGGED | TRM_READ_TEXT | TRM_READ_LF | (in->lines ? 0 : TRM_READ_BLANKS);
    return in->end ? TRM_READ_RAGGED : TRM_READ_RAGGED | TRM_READ_UTF16 | TRM_READ_MARKS;
}

static bool wants_bytes(const trm_source *in, uint32_t job_rules)
{
    if (in->reading & TRM_READ_BYTES || job_rules & TRM_RULE_BYTES || !(job_rules & TRM_RULE_TEXT))
        return true;
    return in->end && (!strchr(in->end, '\n') || strchr(in->end, '\r'));
}

/* Returns the source's .reading, or its default if it has no fields. */
static uint64_t reading_for(const trm_source *in, const trm_format_context *of, uint32_t source,
                            uint32_t job_rules)
{
    const trm_plan_source *planned = &of->plan->source[source];
    if (planned->form.form == TRM_FORM_SCIENCE) /* these formats are text by nature */
        return in->reading | TRM_READ_LF;
    if (in->fields || wants_bytes(in, job_rules))
        return in->reading;
    bool is_text = (in->reading & TRM_READ_TEXT) == TRM_READ_TEXT || in->reading & TRM_READ_LF;
    if (in->reading & TRM_READ_TEXT && !is_text &&
        !of->spec->maps_by_command) /* as sort, which copies lines */
        return in->reading;
    return in->reading | TRM_READ_LF | (planned->task_records ? TRM_READ_BLANKS : 0);
}

static const char *names_of(const trm_format_context *of, uint32_t source)
{
    if (!of->metadata || source >= of->metadata->sources_count || of->plan->source[source].typed)
        return NULL;
    const char *names = of->metadata->source[source].named_fields;
    return names[0] ? names : NULL;
}

static trm_text_rules rules_of(const trm_source *in, const trm_format_context *of, uint32_t source,
                               uint32_t job_rules, bool is_typed)
{
    const trm_spec *spec = of->spec;
    uint32_t form = of->plan->source[source].form.form;
    const uint64_t others = TRM_READ_NAMES | TRM_READ_CHOSEN | TRM_READ_WHOLE_ROWS | TRM_READ_BYTES;
    trm_source completed = *in;
    completed.reading = reading_for(in, of, source, job_rules);
    if (form == TRM_FORM_SCIENCE)
        completed.input = TRM_BLOCK;
    if (form == TRM_FORM_SCIENCE || (in->input == TRM_BLOCK && !of->plan->source[source].task_records))
        completed.reading &= ~(uint64_t)TRM_READ_BLANKS;
    bool has_own_reading = in->reading & ~others;
    in = &completed;
    const char *names = in->fields ? names_of(of, source) : NULL;
    trm_text_rules rules = {.reading = in->reading & ~others,
                            .fields = in->fields,
                            .whole = trm_source_whole(in),
                            .batches = in->map_batch,
                            .csv = in->input == TRM_CSV || is_typed || names,
                            .header = spec->header || is_typed || names,
                            .names = names,
                            .skip_lines = spec->skip_lines,
                            .of_job = job_rules,
                            .accepts_bytes = spec->maps_by_command};
    if (in->reading & TRM_READ_BYTES)
        rules.of_job |= TRM_RULE_BYTES;
    if (trm_form_has_encoding(of->plan->source[source].form.form))
        rules.encoding = spec->encoding;
    rules.takes_lists = in->map_batch && !(in->reading & TRM_READ_WHOLE_ROWS) && is_typed &&
                        !(of->metadata->traits & TRM_TRAIT_NO_LISTS);
    trm_conditions where;
    trm_conditions_of(&where, spec, of->metadata, source);
    rules.needs_filter = where.count && !is_typed;
    if (rules.needs_filter && !in->fields)
        rules.fields = "";
    if (rules.fields) {
        rules.reading |= !has_own_reading || rules.csv || rules.header ? TRM_READ_TABLE : 0;
        rules.reading |= rules.reading & (TRM_READ_COMMENTS | TRM_READ_ANY_COMMENTS) ? TRM_READ_NOTES : 0;
        rules.separators = separators_of(in, spec, &rules);
    }
    rules.reading |= rules.reading & TRM_READ_LF ? TRM_READ_TEXT : 0;
    rules.reading &= honoured_by(in);
    if (in->input == TRM_BLOCK && rules.fields)
        rules.reading &= ~(uint64_t)TRM_READ_BLANKS;
    if (job_rules & TRM_RULE_KEEP_EMPTY_ROWS && !(rules.reading & TRM_READ_NOTES))
        rules.reading &= ~(uint64_t)TRM_READ_TABLE_NOTES;
    if (job_rules & TRM_RULE_SKIP_MARKED_ROWS)
        rules.reading &= ~(uint64_t)TRM_READ_MARKED_ROWS;
    rules.surveys = rules.reading & TRM_READ_MARKED_ROWS;
    return rules;
}

trm_text_rules trm_text_rules_of(const trm_source *in, const trm_format_context *of, uint32_t source,
                                 uint32_t job_rules)
{
    return rules_of(in, of, source, job_rules, of->plan->source[source].typed == TRM_TYPED_ALL);
}

trm_text_rules trm_text_rules_of_cells(const trm_source *in, const trm_format_context *of, uint32_t source,
                                       uint32_t job_rules)
{
    trm_source table = *in;
    table.fields = "";
    table.input = of->plan->source[source].form.form == TRM_FORM_CSV ? TRM_CSV : TRM_LINE;
    trm_text_rules rules = rules_of(&table, of, source, job_rules, false);
    rules.batches = true;
    return rules;
}
