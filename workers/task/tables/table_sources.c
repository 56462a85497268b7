/* How the sources of a job are read, and the lifetime of their tables. */
#include "workers/task/tables/batch_state.h"

#include "workers/task/columns/shared_survey.h"
#include "workers/task/filter/first_match.h"

#include <stdlib.h>

uint32_t trm_attempt_source_in_plan(const trm_attempt *self, unsigned source)
{
    uint32_t of_plan = self->about->files;
    for (unsigned i = 0; i < source; i++)
        of_plan += !self->about->data[i];
    return of_plan;
}

static const char *separators_of(const trm_source *in, const trm_spec *spec, const trm_text_rules *rules)
{
    if (spec->separator[0])
        return spec->separator;
    if (in->separator && *in->separator)
        return in->separator;
    if (rules->csv)
        return rules->header ? ",;\t|" : ",;\t";
    return in->whole ? "\t;, " : "\t";
}

static trm_text_rules rules_of(const trm_source *in, const trm_executor_env *env, uint32_t source)
{
    const trm_spec *spec = env->spec;
    const bool is_typed = env->plan->source[source].typed == TRM_TYPED_ALL;
    const uint64_t others = TRM_READ_NAMES | TRM_READ_CHOSEN | TRM_READ_WHOLE_ROWS;
    trm_text_rules rules = {.reading = in->reading & ~others,
                            .fields = in->fields,
                            .whole = in->whole,
                            .batches = in->map_batch,
                            .csv = in->input == TRM_CSV || is_typed,
                            .header = spec->header || is_typed,
                            .skip_lines = spec->skip_lines,
                            .of_job = env->rules,
                            .accepts_bytes = trm_rules_accept_bytes(env->rules, spec)};
    rules.takes_lists = in->map_batch && !(in->reading & TRM_READ_WHOLE_ROWS) && is_typed &&
                        !trm_has_trait(env, TRM_TRAIT_NO_LISTS);
    trm_conditions where;
    trm_conditions_of(&where, spec, env->metadata, source);
    rules.needs_filter = where.count && !is_typed;
    if (rules.needs_filter && !in->fields)
        rules.fields = "";
    if (rules.fields) {
        rules.reading |= !rules.reading || rules.csv || rules.header ? TRM_READ_TABLE : 0;
        rules.reading |= rules.reading & (TRM_READ_COMMENTS | TRM_READ_ANY_COMMENTS) ? TRM_READ_NOTES : 0;
        rules.separators = separators_of(in, spec, &rules);
    }
    if (in->bytes || in->end || in->input == TRM_FILE || in->input == TRM_PATH || in->input == TRM_NONE)
        rules.reading &= TRM_READ_RAGGED;
    else if (in->lines || in->begin || in->input == TRM_BLOCK)
        rules.reading &= TRM_READ_RAGGED | TRM_READ_UTF16 | TRM_READ_MARKS;
    if (env->rules & TRM_RULE_KEEP_EMPTY_ROWS && !(rules.reading & TRM_READ_NOTES))
        rules.reading &= ~(uint64_t)TRM_READ_TABLE_NOTES;
    if (env->rules & TRM_RULE_SKIP_MARKED_ROWS)
        rules.reading &= ~(uint64_t)TRM_READ_MARKED_ROWS;
    rules.surveys = rules.reading & TRM_READ_MARKED_ROWS;
    return rules;
}

void trm_batches_destroy(trm_batches *self)
{
    if (!self)
        return;
    for (size_t i = 0; i < self->batch.count; i++) {
        free(self->own[i].name);
        for (size_t kind = 0; kind < TRM_VIEWS; kind++)
            trm_writer_close(&self->own[i].view[kind].memory);
        for (size_t kind = 0; self->lists && kind < TRM_VIEWS; kind++)
            trm_writer_close(&self->lists[i].own.view[kind].memory);
    }
    trm_writer_close(&self->unquoted);
    trm_writer_close(&self->matrix_numbers.memory);
    trm_writer_close(&self->record_cells);
    trm_writer_close(&self->blocks.ends);
    for (size_t i = 0; i < TRM_JOINED_BUFFERS; i++)
        trm_writer_close(&self->joined[i]);
    free(self->lists);
    free(self->mark_bytes);
    free(self->column);
    free(self->own);
    free(self->line);
    free(self->cells);
    free(self);
}

void trm_attempt_close_tables(trm_attempt *self)
{
    trm_tables *tables = self->tables;
    if (!tables)
        return;
    for (trm_input_table *table = tables->of; table < tables->of + TRM_SOURCES_MAX; table++) {
        trm_layout_close(&table->first);
        trm_layout_close(&table->own);
        trm_splitter_close(&table->chosen);
        trm_splitter_close(&table->split);
        trm_splitter_close(&table->arranged);
        trm_writer_close(&table->line);
        free(table->asked);
        free(table->order);
        free(table->filter);
        trm_splitter_close(&table->extended);
        trm_batches_destroy(table->batches);
    }
    trm_splitter_close(&tables->converted);
    trm_writer_close(&tables->joined);
    trm_writer_close(&tables->number);
    free(tables);
    self->tables = NULL;
}

static bool keeps_nulls(const trm_attempt *self)
{
    return self->env->spec->written == TRM_WRITES_PARQUET && trm_has_trait(self->env, TRM_TRAIT_NULLS) &&
           self->job->out[0].format == TRM_RECORDS;
}

void trm_attempt_take_sources(trm_attempt *self)
{
    const trm_executor_env *env = self->env;
    trm_attempt_close_tables(self);
    trm_record_reader_close_tables(&self->reader);
    self->reader.user = &self->task;
    self->reader.formats = (trm_format_context){.spec = env->spec,
                                                .plan = env->plan,
                                                .board = self->board,
                                                .memory_bytes = trm_format_share(env),
                                                .metadata = env->metadata,
                                                .find_first = trm_find_first_match,
                                                .survey = trm_shared_survey,
                                                .owner = self->env,
                                                .began_in_0_3 = !(env->rules & TRM_RULE_ARRAY_MEANINGS),
                                                .takes_tiles = trm_has_trait(env, TRM_TRAIT_TILES),
                                                .checks_axes = trm_has_trait(env, TRM_TRAIT_OWN_AXES),
                                                .fs = env->fs,
                                                .besides = &self->reader.besides};
    self->reader.besides.user = &self->task;
    for (unsigned i = 0; i < self->shape->sources; i++) {
        if (self->about->data[i])
            continue;
        uint32_t source = trm_attempt_source_in_plan(self, i);
        self->reader.rules[source] = rules_of(&self->job->in[i], env, source);
        bool is_typed = env->plan->source[source].typed == TRM_TYPED_ALL;
        self->reader.rules[source].marks_empty = is_typed && keeps_nulls(self);
    }
}

void trm_attempt_read_beside(trm_attempt *self, const trm_attempt *user)
{
    const trm_record_reader *like = &user->reader;
    self->env = user->env;
    self->thread = user->thread;
    self->board = &self->no_board;
    trm_record_reader_init(&self->reader, like->line_bytes_max, like->record_bytes_max, like->room_max);
    trm_attempt_take_sources(self);
    self->reader.formats.board = user->board;
    self->reader.find_starts = like->find_starts;
    self->reader.starts_context = like->starts_context;
}
