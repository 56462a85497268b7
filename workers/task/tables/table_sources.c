/* How the sources of a job are read, and the lifetime of their tables. */
#include "workers/task/tables/batch_state.h"

#include "workers/input/source_rules.h"
#include "workers/input/text_table/text_table.h"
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

static const char *periods_of(const trm_executor_env *env)
{
    const char *list = trm_has_trait(env, TRM_TRAIT_PERIODS) ? "" : NULL;
    for (unsigned i = 0; list && i < env->spec->params_count; i++)
        if (strcmp(env->spec->params[i].name, "by") == 0 && env->spec->params[i].value)
            list = env->spec->params[i].value;
    return list;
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
                                                .takes_tiles = trm_has_trait(env, TRM_TRAIT_TILES),
                                                .checks_axes = trm_has_trait(env, TRM_TRAIT_OWN_AXES),
                                                .periods = periods_of(env),
                                                .text = &trm_text_table,
                                                .reader = &self->reader,
                                                .fs = env->fs,
                                                .besides = &self->reader.besides};
    self->reader.besides.user = &self->task;
    for (unsigned i = 0; i < self->shape->sources; i++) {
        if (self->about->data[i])
            continue;
        uint32_t source = trm_attempt_source_in_plan(self, i);
        self->reader.rules[source] =
            trm_text_rules_of(&self->job->in[i], &self->reader.formats, source, env->rules);
        if (env->plan->source[source].types_text)
            self->reader.cell_rules[source] =
                trm_text_rules_of_cells(&self->job->in[i], &self->reader.formats, source, env->rules);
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
