/* The functions of jobs/trireme_private.h by which a job says what it does with a column. */
#include "workers/input/columns/key_doubts.h"
#include "jobs/trireme_private.h"
#include "workers/input/typed/unit_spellings.h"
#include "workers/task/columns/source_times.h"
#include "workers/task/outputs/table_part.h"

/* Returns NULL unless the source has a format, and the job reads that column. */
static trm_settled *settled_with(trm_task *task, unsigned source, uint32_t column)
{
    trm_attempt *self = trm_attempt_of(task);
    if (!trm_attempt_typed_schema(self, source))
        return NULL;
    trm_settled *settled = &self->reader.typed_tables[trm_attempt_source_in_plan(self, source)]->settled;
    return column < settled->names->count && settled->schema.column[column].name ? settled : NULL;
}

void trm_private_use_as_key(trm_task *task, uint32_t column)
{
    trm_settled *settled = settled_with(task, 0, column);
    if (settled)
        settled->uses[column] |= TRM_USE_KEY;
}

bool trm_private_is_untyped(trm_task *task, uint32_t column)
{
    const trm_settled *settled = settled_with(task, 0, column);
    return settled && trm_column_is_untyped(&settled->schema.column[column]);
}

bool trm_private_sort_as_text(trm_task *task, uint32_t column)
{
    trm_settled *settled = settled_with(task, 0, column);
    if (!settled)
        return false;
    settled->uses[column] |= TRM_USE_TEXT_ORDER;
    return settled->schema.column[column].type >= TRM_COLUMN_DATE;
}

static bool counts_since(const trm_column *column)
{
    return column->units && strstr(column->units, " since ");
}

/* An output in Parquet has a warning of its own. */
static void name_unit(trm_task *task, const trm_column *column)
{
    if (trm_attempt_of(task)->env->spec->written == TRM_WRITES_PARQUET)
        return;
    trm_time_scale scale = trm_time_scale_of(column);
    if (scale.kind == TRM_INSTANT)
        trm_warning(
            task,
            "'%.80s' is written in %s (%s calendar): --column-types '%.80s:timestamp(3)' writes dates "
            "[note]",
            column->name, scale.units, scale.calendar, column->name);
    else if (scale.kind || counts_since(column))
        trm_warning(task, "'%.80s' is written in %.100s [note]", column->name, column->units);
}

void trm_private_show_column(trm_task *task, uint32_t column)
{
    const trm_settled *settled = settled_with(task, 0, column);
    if (settled && trm_attempt_of(task)->env->spec->written == TRM_WRITES_PARQUET)
        trm_table_warn_of_unit(task, &settled->schema, column);
    else if (settled)
        name_unit(task, &settled->schema.column[column]);
}

/* ---- The keys of a join ---- */

typedef struct key {
    trm_settled *settled; /* NULL: text */
    uint32_t number;
    const trm_column *column;
} key;

static void match_units(trm_attempt *self, const key *left, const key *right)
{
    trm_time_scale common = trm_time_scale_of(left->column), other = trm_time_scale_of(right->column);
    const char *units[] = {left->column->units, right->column->units};
    if (common.kind && common.kind == other.kind) {
        bool differ = !trm_is_same_scale(&common, &other);
        trm_time_scale_widen(&common, &other);
        if (differ) {
            trm_attempt_expect_settled(self,
                                       trm_settled_rescale(left->settled, left->number, &common, &self->err));
            trm_attempt_expect_settled(
                self, trm_settled_rescale(right->settled, right->number, &common, &self->err));
        }
        if (left->settled->of[left->number] && left->settled->of[left->number]->rescales_all)
            name_unit(&self->task, left->column);
        return;
    }
    if (!units[0] || !units[1] || trm_is_same_unit(units[0], units[1]))
        return;
    if (counts_since(left->column) && counts_since(right->column))
        trm_refuse_input(
            &self->task,
            "the key '%.80s' counts %.100s in input '%s', but %.100s in '%s', and these cannot be "
            "converted: give both units such as 'days since 2000-01-01'",
            left->column->name, units[0], left->settled->schema.path, units[1], right->settled->schema.path);
    trm_warning(&self->task,
                "the key '%.80s' has the unit '%.80s' in left and '%.80s' in right, but its numbers would be "
                "compared as they are: convert one input [key-units]",
                left->column->name, units[0], units[1]);
}

/* An output with types has both keys in one column. */
static void match_types(trm_attempt *self, const key keys[2])
{
    trm_stored_column type[2];
    for (unsigned i = 0; i < 2; i++)
        type[i] = trm_stored_type_of(keys[i].column, false);
    trm_stored_column common = type[0];
    if (!trm_column_holds(keys[1].column, "nothing") && !trm_type_widen(&common, &type[1]))
        return;
    for (unsigned i = 0; i < 2; i++)
        if (!trm_is_same_type(&type[i], &common))
            trm_attempt_expect_settled(
                self, trm_settled_widen(keys[i].settled, keys[i].number, &common, &self->err));
}

static bool has_floats(const key *self)
{
    uint32_t axis = trm_axis_of_column(self->settled->names, self->number);
    return axis == TRM_NOT_FOUND ? self->column->is_float32 : self->settled->schema.axis[axis].is_float32;
}

static void mark(const key *own, const key *other)
{
    if (!own->settled)
        return;
    uint8_t *uses = &own->settled->uses[own->number];
    *uses |= TRM_USE_KEY;
    if (!other->settled || !has_floats(other))
        *uses |= TRM_USE_MEETS_DOUBLES;
}

static const char *type_name_of(char out[TRM_TYPE_NAME_BYTES], const key *self)
{
    const trm_stored_column type = trm_stored_type_of(self->column, false);
    return trm_column_type_name(out, &type);
}

bool trm_private_pair_keys(trm_task *task, const uint32_t column[2])
{
    key keys[2], *right = &keys[0], *left = &keys[1];
    char type[2][TRM_TYPE_NAME_BYTES];
    for (unsigned i = 0; i < 2; i++) {
        trm_settled *settled = settled_with(task, i, column[i]);
        keys[i] = (key){settled, column[i], settled ? &settled->schema.column[column[i]] : NULL};
    }
    bool are_typed = left->settled && right->settled;
    if (are_typed)
        match_units(trm_attempt_of(task), left, right);
    if (are_typed && trm_attempt_of(task)->env->spec->written == TRM_WRITES_PARQUET)
        match_types(trm_attempt_of(task), keys);
    mark(left, right);
    mark(right, left);
    if (!are_typed || trm_column_holds(left->column, "nothing") || trm_column_holds(right->column, "nothing"))
        return false;
    if (trm_column_is_untyped(left->column) || trm_column_is_untyped(right->column))
        return false;
    const trm_stored_column types[] = {trm_stored_type_of(left->column, false),
                                       trm_stored_type_of(right->column, false)};
    if (trm_is_number_type(&types[0]) && trm_is_number_type(&types[1]))
        return trm_is_same_type(&types[0], &types[1]);
    if (!trm_are_written_alike(left->column, right->column))
        trm_warning(task,
                    "the key '%.80s' of left is %s, but '%.80s' of right is %s: give both one type with "
                    "--column-types [column-types]",
                    left->column->name, type_name_of(type[0], left), right->column->name,
                    type_name_of(type[1], right));
    return true;
}
