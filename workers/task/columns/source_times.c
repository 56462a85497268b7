/* See source_times.h. */
#include "workers/task/columns/source_times.h"

/* A source's axes, and then the columns that it reads. */
static size_t count_of(const trm_typed_table *table)
{
    return table ? table->settled.schema.axes + table->wanted.shown : 0;
}

static trm_time_scale scale_at(const trm_typed_table *table, size_t i)
{
    const trm_batch *schema = &table->settled.schema;
    if (i >= schema->axes)
        return trm_time_scale_of(&schema->column[table->wanted.column[i - schema->axes]]);
    trm_column axis = trm_axis_as_column(&schema->axis[i]);
    return trm_time_scale_of(&axis);
}

static trm_time_scale first_scale(const trm_typed_table *table, trm_time_kind kind)
{
    for (size_t i = 0; i < count_of(table); i++)
        if (scale_at(table, i).kind == kind)
            return scale_at(table, i);
    return (trm_time_scale){0};
}

/* Whether two sources count differently. Columns that differ only within a source are the kernel's affair. */
static bool sources_differ(trm_typed_table *const *tables, trm_time_kind kind)
{
    trm_time_scale before = {0};
    for (unsigned source = 0; source < TRM_SOURCES_MAX; source++) {
        trm_time_scale own = first_scale(tables[source], kind);
        if (!own.kind)
            continue;
        if (before.kind && !trm_is_same_scale(&before, &own))
            return true;
        before = own;
    }
    return false;
}

/* Bounds have the units of their axis without saying so. */
static bool reads_bounds(const trm_typed_table *table, const trm_axis *axis, const char *attribute)
{
    const char *name = trm_attribute(axis->attributes, attribute);
    if (!name)
        return false;
    uint32_t found = trm_find_column(&table->names, (trm_field){.data = name, .len = strlen(name)});
    return found != TRM_NOT_FOUND && !table->settled.schema.column[found].units;
}

static trm_status rescale(trm_attempt *self, trm_typed_table *table, size_t i, const trm_time_scale *to)
{
    const trm_batch *schema = &table->settled.schema;
    if (i >= schema->axes)
        return trm_settled_rescale(&table->settled, table->wanted.column[i - schema->axes], to, &self->err);
    const trm_axis *axis = &schema->axis[i];
    if (self->job->out[0].arrays || reads_bounds(table, axis, "bounds") ||
        reads_bounds(table, axis, "climatology"))
        return trm_err_set(&self->err, TRM_ETEXT,
                           "the inputs count time differently, and '%.80s' of '%s' cannot be converted in a "
                           "job that reads its bounds "
                           "or writes arrays: compare the dates of trm_date_of, and give --allow time-units "
                           "without --common-times",
                           axis->name, schema->path);
    return trm_settled_rescale_axis(&table->settled, i, to, &self->err);
}

static void convert(trm_attempt *self, trm_typed_table *const *tables, trm_time_kind kind)
{
    trm_time_scale common = {0};
    bool differ = false;
    for (unsigned source = 0; source < TRM_SOURCES_MAX; source++)
        for (size_t i = 0; i < count_of(tables[source]); i++) {
            trm_time_scale own = scale_at(tables[source], i);
            if (own.kind != kind)
                continue;
            differ |= common.kind && !trm_is_same_scale(&common, &own);
            trm_time_scale_widen(&common, &own);
        }
    if (differ && !self->env->spec->common_times)
        trm_warning(&self->task, "the inputs count time differently, so the job gets all in %s [note]",
                    common.units);
    for (unsigned source = 0; differ && source < TRM_SOURCES_MAX; source++)
        for (size_t i = 0; i < count_of(tables[source]); i++)
            if (scale_at(tables[source], i).kind == kind)
                trm_attempt_expect_settled(self, rescale(self, tables[source], i, &common));
}

void trm_attempt_expect_settled(trm_attempt *self, trm_status status)
{
    if (status == TRM_OK)
        return;
    for (unsigned i = 0; i < TRM_SOURCES_MAX; i++)
        if (self->reader.typed_tables[i])
            self->reader.typed_tables[i]->failed = true;
    trm_attempt_escape(self, status);
}

void trm_attempt_match_times(trm_attempt *self, trm_typed_table *const tables[TRM_SOURCES_MAX])
{
    const trm_spec *spec = self->env->spec;
    const bool knows_units = !(self->env->rules & TRM_RULE_ONE_TIME_UNIT);
    for (trm_time_kind kind = TRM_INSTANT; kind <= TRM_DURATION; kind++)
        if (spec->common_times || (!knows_units && sources_differ(tables, kind)))
            convert(self, tables, kind);
    for (unsigned source = 0; source < TRM_SOURCES_MAX; source++)
        if (tables[source])
            tables[source]->has_matched_times = true;
}
