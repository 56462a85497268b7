/* See axis_cut.h. */
#include "workers/input/filter/axis_cut.h"

#include "runtime/base/min_max.h"
#include "workers/input/filter/longitudes.h"

#include <assert.h>

/* Consecutive indexes that remain. */
typedef struct run {
    uint64_t first, end;
    uint64_t before; /* in earlier runs */
} run;

static run *runs_of(const trm_axis_cut *self, size_t *count)
{
    *count = self->runs.len / sizeof(run);
    return (run *)(void *)self->runs.data;
}

/* ---- Making -------------------------------------------------------------------------------------------- */

static void append(trm_axis_cut *self, uint64_t first, uint64_t end)
{
    size_t count;
    run *runs = runs_of(self, &count), next = {first, end, self->size};
    if (count && runs[count - 1].end == first)
        runs[count - 1].end = end;
    else
        trm_put_bytes(&self->runs, &next, sizeof next);
    self->size += end - first;
}

/* Such an axis may be very long, but the outcome changes only at the constants. */
static void cut_indexes(trm_axis_cut *self, uint64_t size, const trm_comparison *tests, size_t count)
{
    for (uint64_t first = 0, end; first < size; first = end) {
        bool remains = true;
        end = size;
        for (const trm_comparison *test = tests; test < tests + count; test++) {
            assert(test->how == TRM_COMPARE_INTEGERS);
            remains &= (trm_comparison_of_integer(test, first) & test->where->accepts) != 0;
            trm_i128 change = test->least > first ? test->least : test->most + 1;
            if (change > first && change < end)
                end = (uint64_t)change;
        }
        if (remains)
            append(self, first, end);
    }
}

static trm_column column_of(const trm_axis *axis, uint64_t first)
{
    if (axis->label)
        return (trm_column){.name = axis->name, .text = axis->label + first};
    if (!axis->at)
        return (trm_column){.name = axis->name, .type = TRM_COLUMN_U64};
    return (trm_column){.name = axis->name,
                        .type = TRM_COLUMN_F64,
                        .f64 = axis->at + first,
                        .units = axis->units,
                        .attributes = axis->attributes,
                        .is_float32 = axis->is_float32};
}

static trm_status cut_values(trm_axis_cut *self, const trm_axis *axis, trm_comparison *tests, size_t count,
                             trm_err *err)
{
    const trm_column whole = column_of(axis, 0);
    const uint32_t all = UINT32_MAX >> (TRM_CONDITIONS_MAX - count);
    const bool wraps = trm_holds_longitudes(&whole) && trm_longitudes_wrap(tests, all, axis->at, axis->size);
    trm_status status = trm_holds_longitudes(&whole) ? trm_longitudes_check(tests, all, err) : TRM_OK;
    for (uint64_t first = 0; first < axis->size && status == TRM_OK; first += TRM_BATCH_ROWS_MAX) {
        bool keep[TRM_BATCH_ROWS_MAX];
        size_t rows = trm_smaller(axis->size - first, TRM_BATCH_ROWS_MAX);
        trm_column column = column_of(axis, first);
        memset(keep, true, sizeof keep);
        if (wraps)
            trm_longitudes_apply(tests, all, keep, &column, rows);
        for (size_t i = 0; !wraps && i < count && status == TRM_OK; i++)
            status = trm_comparison_apply(&tests[i], keep, &column, rows, err);
        for (size_t row = 0; row < rows; row++)
            if (keep[row])
                append(self, first + row, first + row + 1);
    }
    return status;
}

trm_status trm_axis_cut_make(trm_axis_cut *self, const trm_axis *axis, trm_comparison *tests, size_t count,
                             trm_err *err)
{
    assert(!self->is_made && count);
    trm_column column = column_of(axis, 0);
    trm_status status = TRM_OK;
    self->is_made = true;
    for (size_t i = 0; i < count && status == TRM_OK; i++)
        status = trm_comparison_prepare(&tests[i], &column, err);
    if (status != TRM_OK)
        return status;
    if (column.text)
        status = cut_values(self, axis, tests, count, err);
    else
        cut_indexes(self, axis->size, tests, count);
    if (!trm_writer_ok(&self->runs))
        return trm_err_set(err, TRM_ENOMEM, "no memory to cut the axis '%.100s'", axis->name);
    return status;
}

void trm_axis_cut_close(trm_axis_cut *self)
{
    trm_writer_close(&self->runs);
}

/* ---- Using --------------------------------------------------------------------------------------------- */

/* Returns the first run from `first` on, cut at `end`. If there is none, its `first` is not below its `end`.
 */
static run run_within(const trm_axis_cut *self, uint64_t first, uint64_t end)
{
    if (!self->is_made)
        return (run){first, end, first};
    size_t count;
    const run *runs = runs_of(self, &count);
    size_t low = TRM_BISECT(i, 0, count, runs[i].end <= first);
    if (low == count)
        return (run){end, end, self->size};
    uint64_t passed = first - trm_smaller(first, runs[low].first);
    return (run){runs[low].first + passed, trm_smaller(runs[low].end, end), runs[low].before + passed};
}

uint64_t trm_axis_cut_before(const trm_axis_cut *self, uint64_t index)
{
    return run_within(self, index, index).before;
}

uint64_t trm_axis_cut_count(const trm_axis_cut *self, const trm_axis *part)
{
    return trm_axis_cut_before(self, part->first + part->count) - trm_axis_cut_before(self, part->first);
}

void trm_axis_cut_copy(const trm_axis_cut *self, void *out, const trm_axis *part, const void *items,
                       size_t item_bytes)
{
    uint64_t end = part->first + part->count;
    for (run at = run_within(self, part->first, end); at.first < at.end; at = run_within(self, at.end, end)) {
        size_t bytes = (at.end - at.first) * item_bytes;
        memcpy(out, (const char *)items + (at.first - part->first) * item_bytes, bytes);
        out = (char *)out + bytes;
    }
}

/* From the last axis to the first, repeats the list for each further index that remains. */
void trm_axis_cuts_list(const trm_axis_cut *cuts, uint32_t *out, const trm_axis *box, size_t axes)
{
    uint64_t corner = 0, stride = 1;
    for (size_t a = 0; a < axes; a++)
        corner = corner * box[a].count + run_within(&cuts[a], box[a].first, UINT64_MAX).first - box[a].first;
    *out = (uint32_t)corner;
    for (size_t a = axes, listed = 1; a-- > 0; stride *= box[a].count) {
        uint64_t end = box[a].first + box[a].count;
        run at = run_within(&cuts[a], box[a].first, end);
        uint32_t *to = out;
        assert(at.first < at.end);
        for (uint64_t first = at.first; at.first < at.end; at = run_within(&cuts[a], at.end, end))
            for (uint64_t index = at.first; index < at.end; index++)
                for (size_t i = 0; i < listed; i++)
                    *to++ = out[i] + (uint32_t)((index - first) * stride);
        listed = (size_t)(to - out);
    }
}
