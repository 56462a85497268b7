/* Writes group's values to an output with types. Keys travel as packed cells.
 *
 *     keys, min, max    as in the input; from text, a min or max of numbers is a double
 *     sum               of integers 64 bits, of decimals 38 digits, else a double
 *     mean, sd          double */
#include "group_decimals.h"

#include <stdio.h>
#include <trireme_private.h>

static const trm_column *columns; /* of the aggregates in the output */

static const char *sum_type(const trm_column *from)
{
    static char type[TRM_NUMBER_BYTES];
    if (decimal_scale_of(from) != NO_DECIMAL) {
        snprintf(type, sizeof type, "decimal(38,%u)", decimal_scale_of(from));
        return type;
    }
    if (trm_attribute(from->attributes, "content")) /* its type says nothing */
        return "double";
    if (from->type == TRM_COLUMN_U64)
        return "uint64";
    return from->type == TRM_COLUMN_I64 || from->type == TRM_COLUMN_BOOL ? "int64" : "double";
}

/* Returns NULL for that of its column. */
static const char *type_of(trm_task *task, const aggregate *of, uint32_t column)
{
    const trm_batch *schema = trm_schema(task, 0);
    if (of->what == SUM && schema)
        return sum_type(&schema->column[of->field]);
    if (is_extreme(of->what) &&
        (schema || plan.as_text || trm_column_content(task, 0, column) != TRM_CONTENT_NUMBERS))
        return NULL;
    return "double";
}

void group_declare_columns(trm_task *task)
{
    const trm_field *field = trm_columns(task, 0)->field;
    for (size_t i = 0; i < plan.keys; i++)
        trm_private_add_column(task, NULL, 0, field[i].column);
    trm_private_add_column(task, "int64", 0, 0);
    for (const aggregate *it = plan.aggregates; it < plan.aggregates + plan.count; it++)
        trm_private_add_column(task, type_of(task, it, field[it->field].column), 0, field[it->field].column);
    columns = trm_private_output_columns(task) + plan.keys + 1;
}

/* Returns the aggregate if a double has it exactly as its text would, and otherwise NaN. */
static double quick_value(const aggregate *of, const uint64_t *state)
{
    const total *all = (const total *)state;
    if (of->what == SD)
        return ((const spread *)state)->count > 1 ? deviation_of((const spread *)state) : NAN;
    if (of->places)
        return NAN;
    if (is_extreme(of->what))
        return *state == HOLDS_NUMBER ? load_number(state).nearest : NAN;
    if (of->what == MEAN)
        return mean_of(all, (double)state[TOTAL_WORDS], SCALE);
    if (all->others != 0)
        return mean_of(all, 1, SCALE);
    bool is_small = all->millionths < (int64_t)1 << 52 && all->millionths > -((int64_t)1 << 52);
    return is_small && !signbit(all->others) ? (double)(int64_t)all->millionths / SCALE : NAN;
}

int group_write_typed(trm_task *task, const void *key, size_t len, const uint64_t *value)
{
    trm_private_put_packed(task, key, len);
    trm_private_put_number(task, value);
    for (size_t i = 0; i < plan.count; i++) {
        const aggregate *it = &plan.aggregates[i];
        double number = quick_value(it, value + it->at);
        char text[SUM_BYTES];
        trm_field field;
        if (columns[i].type == TRM_COLUMN_F64 && !isnan(number))
            trm_private_put_number(task, &number);
        else if (columns[i].type == TRM_COLUMN_I64 && fabs(number) < 0x1p53 &&
                 (double)(int64_t)number == number)
            trm_private_put_number(task, &(int64_t){(int64_t)number});
        else if (group_spell_aggregate(task, &field, text, it, value) == 0)
            trm_private_put_field(task, field.data, field.len);
        else
            return -1;
    }
    return 0;
}
