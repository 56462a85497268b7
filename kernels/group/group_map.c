/* Adds a batch to the values of its groups. Columns of plain numbers go one after the other, in tight loops.
 * The others go cell by cell and row by row, so that a failure names the first bad row. Both ways give the
 * same states. */
#include "group_decimals.h"

typedef struct step {
    aggregate of;
    size_t number; /* in the plan */
    trm_content content;
    const trm_column *numbers; /* in this batch; NULL: cell by cell */
} step;

/* Where the numbers go in a `total`. A missing one makes them mixed. */
typedef enum parts { PARTS_MIXED, ALL_MILLIONTHS, ALL_OTHERS } parts;

/* A column of the slice, converted once for all its aggregates. */
typedef struct converted {
    exact_column exact;
    parts parts;
    size_t missing;
    int64_t millionths[SLICE_ROWS_MAX];
} converted;

static step *steps;                        /* the aggregates, by field */
static const trm_column **planned_numbers; /* their numbers, in the order of the plan */
static uint64_t *text_state;
static uint64_t missing_values;
static bool warned;
static bool warns_of_numbers; /* the files have types, so numbers in a column of text are a guess */

static inline void add_number(uint64_t *state, kind what, exact number)
{
    if (is_extreme(what)) {
        fold_extreme_number(state, number, what == MIN);
    } else if (what == SD) {
        fold_spread((spread *)state, spread_of(number));
    } else {
        total one = total_of(number);
        fold_total((total *)state, &one);
        if (what == MEAN)
            state[TOTAL_WORDS]++;
    }
}

/* ---- Cell by cell -------------------------------------------------------------------------------------- */

static int check_order(trm_task *task, const trm_field *text, trm_content content)
{
    if (plan.as_text || is_iso_time(text) || (content == TRM_CONTENT_TEXT && !has_digit(text)))
        return 0;
    if (read_instant(&(instant){0}, text->data, text->len))
        return 0;
    int len = (int)(text->len < 80 ? text->len : 80);
    if (is_other_time(text))
        return trm_fail(task,
                        "min and max cannot order \"%.*s\" in field %u: write dates and times like "
                        "2025-03-01 09:30, or compare bytes with -p as-text",
                        len, text->data, text->column + 1);
    if (!warned && content == TRM_CONTENT_TEXT)
        trm_warning(
            task,
            "min and max compared cells such as \"%.*s\" in field %u as text, where 9 comes after 10 [note]",
            len, text->data, text->column + 1);
    if (content != TRM_CONTENT_TEXT)
        trm_warning(
            task,
            "min and max cannot order \"%.*s\" in field %u by value: correct it, or compare bytes with "
            "-p as-text [not-numbers]",
            len, text->data, text->column + 1);
    warned = true;
    return 0;
}

static int add_cell(trm_task *task, uint64_t *state, const step *it, const trm_field *cell)
{
    exact number;
    if (!(plan.as_text && is_extreme(it->of.what)) && read_exact(task, cell, &number)) {
        if (warns_of_numbers && it->content == TRM_CONTENT_TEXT) {
            trm_warning(
                task,
                "field %u holds text, but min and max would read cells such as \"%.*s\" as numbers: -p "
                "as-text compares bytes [not-numbers]",
                cell->column + 1, (int)cell->len, cell->data);
            warns_of_numbers = false;
        }
        add_number(state, it->of.what, number);
        return 0;
    }
    bool is_text = cell->len && (it->content == TRM_CONTENT_TEXT || !trm_field_is_null(cell));
    if (is_text && it->content != TRM_CONTENT_NUMBERS) {
        store_text(text_state, plan.extreme_words, cell);
        fold_extreme(state, text_state, plan.extreme_words, it->of.what == MIN, it->of.order);
        if (it->of.order == BY_TYPED_DATE && far_year_of(cell->data, cell->len))
            return 0;
        return check_order(task, cell, it->content);
    }
    expect_null(task, cell);
    missing_values++;
    return 0;
}

static int add_cells(trm_task *task, const slice *rows, const trm_batch *batch)
{
    for (size_t i = 0; i < rows->count; i++)
        for (const step *it = steps; it < steps + plan.count; it++) {
            if (it->numbers || it->of.places)
                continue;
            trm_field cell = trm_batch_field(task, &batch->column[it->of.field], rows->first + i);
            if (add_cell(task, rows->values + rows->at[i] + it->of.at, it, &cell))
                return -1;
        }
    return 0;
}

/* ---- Column by column ---------------------------------------------------------------------------------- */

/* total_of for two numbers at a time. */
static parts scale_all(int64_t *out, const double *in, size_t count)
{
    two_words small = {UINT64_MAX, UINT64_MAX}, all_scale = small, some_scale = {0, 0};
    if (count < 2)
        return PARTS_MIXED;
    for (size_t next = 0; next < count; next += 2) {
        size_t i = next - (next + 1 == count);
        two_doubles two = *(const two_doubles *)(in + i), rounded = two * SCALE + ROUNDER;
        two_doubles size = (two_doubles)((two_words)two & INT64_MAX);
        two_words scales = (two_words)((rounded - ROUNDER) / SCALE == two);
        small &= (two_words)(size < SCALED_MAX);
        all_scale &= scales;
        some_scale |= scales;
        *(two_words *)(out + i) = (two_words)rounded - ROUNDER_BITS;
    }
    if (!(small[0] & small[1]))
        return PARTS_MIXED;
    if (all_scale[0] & all_scale[1])
        return ALL_MILLIONTHS;
    return some_scale[0] | some_scale[1] ? PARTS_MIXED : ALL_OTHERS;
}

static void convert(converted *self, trm_task *task, const slice *rows, const trm_batch *batch,
                    const step *it)
{
    exact_column_take(&self->exact, task, &batch->column[it->of.field], it->numbers, rows->first,
                      rows->count);
    self->parts = scale_all(self->millionths, self->exact.nearest, rows->count);
    size_t missing = 0;
    for (size_t i = 0; self->parts == PARTS_MIXED && i < rows->count; i++)
        missing += isnan(self->exact.nearest[i]) != 0;
    self->missing = missing;
}

__attribute__((always_inline)) static inline void add_millionths(uint64_t *states, const slice *rows,
                                                                 const int64_t *millionths, kind what)
{
    for (size_t i = 0, count = rows->count; i < count; i++) {
        uint64_t *state = states + rows->at[i];
        ((total *)state)->millionths += millionths[i];
        if (what == MEAN)
            state[TOTAL_WORDS]++;
        else
            ((total *)state)->others += 0.0;
    }
}

__attribute__((always_inline)) static inline void add_others(uint64_t *states, const slice *rows,
                                                             const double *others, kind what)
{
    for (size_t i = 0, count = rows->count; i < count; i++) {
        uint64_t *state = states + rows->at[i];
        ((total *)state)->others += others[i];
        if (what == MEAN)
            state[TOTAL_WORDS]++;
    }
}

/* For numbers without rests. Nearly all lose against such a number at once. */
__attribute__((always_inline)) static inline void add_extremes(uint64_t *states, const slice *rows,
                                                               const double *nearest, kind what)
{
    for (size_t i = 0, count = rows->count; i < count; i++) {
        uint64_t *state = states + rows->at[i];
        double held = load_number(state).nearest;
        bool wins = what == MIN ? nearest[i] < held : nearest[i] > held;
        if (__builtin_expect(wins || state[0] != HOLDS_NUMBER, 0) && !isnan(nearest[i]))
            fold_extreme_number(state, (exact){nearest[i], 0}, what == MIN);
    }
}

__attribute__((always_inline)) static inline void add_column(uint64_t *states, const slice *rows,
                                                             const converted *column, kind what)
{
    if (is_extreme(what) && !column->exact.has_rests)
        add_extremes(states, rows, column->exact.nearest, what);
    else if ((what == SUM || what == MEAN) && column->parts == ALL_MILLIONTHS)
        add_millionths(states, rows, column->millionths, what);
    else if ((what == SUM || what == MEAN) && column->parts == ALL_OTHERS)
        add_others(states, rows, column->exact.nearest, what);
    else
        for (size_t i = 0; i < rows->count; i++)
            if (!isnan(column->exact.nearest[i]))
                add_number(states + rows->at[i], what, exact_at(&column->exact, i));
}

static void add_columns(trm_task *task, const slice *rows, const trm_batch *batch)
{
    static converted column;
    size_t field = SIZE_MAX;
    for (const step *it = steps; it < steps + plan.count; it++) {
        uint64_t *states = rows->values + it->of.at;
        if (it->of.places)
            missing_values += decimals_add(task, &it->of, rows, &batch->column[it->of.field]);
        if (!it->numbers || it->of.places)
            continue;
        if (it->of.field != field)
            convert(&column, task, rows, batch, it);
        field = it->of.field;
        missing_values += column.missing;
        if (it->of.what == SUM) /* a constant gives each kind loops of its own */
            add_column(states, rows, &column, SUM);
        else if (it->of.what == MEAN)
            add_column(states, rows, &column, MEAN);
        else if (it->of.what == MIN)
            add_column(states, rows, &column, MIN);
        else if (it->of.what == MAX)
            add_column(states, rows, &column, MAX);
        else
            add_column(states, rows, &column, SD);
    }
}

/* ---- A task -------------------------------------------------------------------------------------------- */

/* Returns whether all aggregates have plain numbers. In a column of text, "NA" is no missing value. */
static bool find_numbers(trm_task *task, const trm_batch *batch)
{
    bool all = true;
    for (step *it = steps; it < steps + plan.count; it++) {
        if (it->content == TRM_CONTENT_TEXT)
            it->numbers = NULL;
        else if (batch->column[it->of.field].type == TRM_COLUMN_BOOL && !is_extreme(it->of.what))
            it->numbers = &batch->column[it->of.field];
        else if (it > steps && it[-1].of.field == it->of.field)
            it->numbers = it[-1].numbers;
        else
            it->numbers = plain_numbers(task, &batch->column[it->of.field]);
        if (!it->of.places && it->content != TRM_CONTENT_TEXT)
            warn_of_long_decimals(task, &batch->column[it->of.field], batch->rows);
        planned_numbers[it->number] = it->numbers;
        all &= it->numbers || it->of.places;
    }
    return all;
}

int group_map(trm_task *task, const trm_batch *batch)
{
    static slice rows;
    bool all_numbers = find_numbers(task, batch);
    bool is_compact = all_numbers && group_compact_takes(planned_numbers, batch->rows);
    for (rows.first = 0; rows.first < batch->rows; rows.first += rows.count) {
        if (!group_table_take(task, &rows, batch, is_compact))
            continue;
        if (!all_numbers && add_cells(task, &rows, batch))
            return -1;
        add_columns(task, &rows, batch);
        group_table_release(task, &rows, batch);
    }
    return 0;
}

static int compare_steps(const void *one, const void *other)
{
    const aggregate *a = one, *b = other;
    if (a->field != b->field)
        return a->field < b->field ? -1 : 1;
    return (a->at > b->at) - (a->at < b->at);
}

static trm_content content_of(trm_task *task, const aggregate *of)
{
    if (!is_extreme(of->what))
        return TRM_CONTENT_NUMBERS;
    if (plan.as_text)
        return TRM_CONTENT_TEXT;
    return trm_column_content(task, 0, trm_columns(task, 0)->field[of->field].column);
}

int group_begin_map(trm_task *task)
{
    static buffer step_room, state_room, number_room;
    missing_values = 0;
    warned = false;
    warns_of_numbers = trm_schema(task, 0) != NULL;
    text_state = array_in(&state_room, plan.extreme_words, sizeof *text_state);
    planned_numbers = array_in(&number_room, plan.count, sizeof(const trm_column *));
    steps = array_in(&step_room, plan.count, sizeof *steps);
    for (size_t i = 0; i < plan.count; i++)
        steps[i] = (step){.of = plan.aggregates[i], .number = i};
    qsort(steps, plan.count, sizeof *steps, compare_steps);
    for (size_t i = 0; i < plan.count; i++)
        steps[i].content = content_of(task, &steps[i].of);
    group_table_begin(task);
    if (!plan.keys && task->index == 0) /* there is a result even without rows */
        trm_emit(task, "", 0, plan.no_rows, plan.words * sizeof *plan.no_rows);
    return 0;
}

int group_end_map(trm_task *task)
{
    group_table_end(task);
    trm_add(task, MISSING_VALUES, (double)missing_values);
    if (missing_values)
        trm_warning(task, "missing values were left out of the aggregates, but the column 'count' includes "
                          "their rows [note]");
    return 0;
}
