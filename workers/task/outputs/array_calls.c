/* trm_put, trm_put_batch and trm_output_axis of trireme.h. */
#include "workers/task/outputs/array_part.h"

#include "workers/task/tables/batch_state.h"

#include <assert.h>
#include <inttypes.h>

static uint32_t find_array(const trm_array_part *self, const char *name)
{
    if (self->attempt->mode != TRM_EMIT_PART)
        trm_attempt_reject(self->attempt,
                           "trm_put and trm_put_batch work only in reduce, or in the map of a map-only job");
    uint32_t index = trm_array_layout_find_array(self->layout, name);
    if (index == TRM_NOT_LAID_OUT)
        trm_attempt_reject(self->attempt, "the output has no array '%.80s': add it to .arrays", name);
    return index;
}

/* Checks the box along one axis, whose size it may set. */
static void fit_axis(trm_array_part *self, const trm_stored_array *array, uint32_t a, uint64_t first,
                     uint64_t count)
{
    trm_stored_axis *axis = &self->layout->all.axis[array->axis[a]];
    bool *is_sized = &self->layout->is_sized[array->axis[a]];
    if (a && self->is_open[array->axis[a]] &&
        (first || count < axis->size || (*is_sized && count > axis->size)))
        trm_attempt_reject(self->attempt,
                           "the axis '%s' of '%s' is in no source of the job and has no size, so every box "
                           "must span it: declare it as %s=SIZE",
                           axis->name, array->name, axis->name);
    uint64_t most = *is_sized ? axis->size : TRM_ARRAY_CELLS_MAX;
    if (first > most || count > most - first)
        trm_attempt_reject(self->attempt,
                           "a box of '%s' has %" PRIu64 " cells from index %" PRIu64
                           " along '%s', which has only %" PRIu64 ": correct the call of trm_put",
                           array->name, count, first, axis->name, most);
    if (first + count > axis->size)
        axis->size = first + count;
    *is_sized |= a > 0;
}

/* A value's pointer has no type, so counters compile as well as doubles. */
static void doubt_integers(trm_task *task, const char *name, const double *cells, uint64_t count)
{
    uint64_t bits = 0;
    for (uint64_t i = 0; i < count && bits <= UINT32_MAX; i++)
        bits |= trm_load_u64(&cells[i]);
    if (bits && bits <= UINT32_MAX)
        trm_warning(task,
                    "the cells for '%.80s' look like integers, which trm_put would write as tiny doubles: "
                    "convert them to doubles [row-types]",
                    name);
}

void trm_put(trm_task *task, const char *name, const uint64_t *first, const uint64_t *count,
             const double *cells)
{
    trm_array_part *self = trm_array_part_of(trm_attempt_of(task));
    trm_cell_box box = {.array = find_array(self, name), .shape = count, .cells = cells};
    const trm_stored_array *array = &self->layout->all.array[box.array];
    for (uint32_t a = 0; a < array->axes; a++)
        if (!count[a])
            return;
    uint64_t total = 1;
    for (uint32_t a = 0; a < array->axes; a++) {
        fit_axis(self, array, a, first[a], count[a]);
        total *= count[a];
        box.first[a] = first[a];
        box.count[a] = count[a];
    }
    doubt_integers(task, name, cells, total);
    trm_attempt_need_part(self->attempt, 0);
    trm_array_part_put(self, &box);
}

/* Places the box along the axes from `a` on. It is cut where cells of other files lie between its own.
 * NOLINTNEXTLINE(misc-no-recursion): one level per axis */
static void put_placed(trm_array_part *self, trm_cell_box *box, const trm_axis *const *of_batch, uint32_t a)
{
    const trm_stored_array *array = &self->layout->all.array[box->array];
    while (a < array->axes && !of_batch[a])
        a++;
    if (a == array->axes) {
        trm_array_part_put(self, box);
        return;
    }
    const trm_joined_axis *joined = &self->joined[array->axis[a]];
    const double *cells = box->cells;
    uint64_t stride = 1;
    for (uint32_t later = a + 1; later < array->axes; later++)
        stride *= box->shape[later];
    for (uint64_t done = 0, count; done < box->shape[a]; done += count) {
        uint64_t first = trm_joined_axis_index(joined, self->attempt, of_batch[a], done);
        count = joined->how == TRM_JOINED_MERGED ? 1 : box->shape[a];
        while (done + count < box->shape[a] && first + count < joined->whole.size &&
               joined->whole.at[first + count] == of_batch[a]->at[done + count])
            count++;
        box->first[a] = first;
        box->count[a] = count;
        box->cells = cells + done * stride;
        put_placed(self, box, of_batch, a + 1);
    }
}

/* Returns the batch's axis for one of the array, or NULL if the box spans that. */
static const trm_axis *match_axis(const trm_array_part *self, const trm_batch *batch,
                                  const trm_stored_array *array, uint32_t a)
{
    const trm_joined_axis *joined = &self->joined[array->axis[a]];
    const trm_stored_axis *axis = &self->layout->all.axis[array->axis[a]];
    assert(batch->axis || !batch->axes);
    if (joined->whole.name && joined->source == self->attempt->task.source)
        return &batch->axis[joined->number];
    for (size_t i = 0; i < batch->axes; i++)
        if (strcmp(trm_base_name(batch->axis[i].name), axis->name) == 0)
            trm_attempt_reject(self->attempt,
                               "the axis '%s' of '%s' has a size of its own or is another source's, so a "
                               "batch has no place in it: use trm_put",
                               axis->name, array->name);
    if (self->is_open[array->axis[a]] || !axis->size)
        trm_refuse_input(&self->attempt->task,
                         "input '%s' has no axis '%s', which trm_put_batch needs for '%s': correct .arrays, "
                         "or give the axis a size",
                         batch->path, axis->name, array->name);
    return NULL;
}

void trm_put_batch(trm_task *task, const char *name, const double *cells)
{
    trm_array_part *self = trm_array_part_of(trm_attempt_of(task));
    uint64_t shape[TRM_AXES_MAX] = {0};
    trm_cell_box box = {.array = find_array(self, name), .shape = shape, .cells = cells};
    const trm_stored_array *array = &self->layout->all.array[box.array];
    const trm_batch *batch = &trm_attempt_current_batches(self->attempt, 0)->batch;
    const trm_axis *of_batch[TRM_AXES_MAX] = {NULL}, *last = NULL;
    for (uint32_t a = 0; a < array->axes; a++) {
        shape[a] = box.count[a] = self->layout->all.axis[array->axis[a]].size;
        of_batch[a] = match_axis(self, batch, array, a);
        if (!of_batch[a])
            continue;
        if (last && last >= of_batch[a])
            trm_refuse_input(
                task, "'%s' has its axes in another order than input '%s': correct .arrays, or use trm_put",
                name, batch->path);
        last = of_batch[a];
        shape[a] = last->count;
    }
    if (!last)
        trm_refuse_input(task, "'%s' has no axis of input '%s', so a batch has no place in it: use trm_put",
                         name, batch->path);
    trm_attempt_need_part(self->attempt, 0);
    put_placed(self, &box, of_batch, 0);
}

const trm_axis *trm_output_axis(trm_task *task, const char *name)
{
    trm_array_part *self = trm_array_part_of(trm_attempt_of(task));
    uint32_t index = trm_array_layout_find_axis(self->layout, name);
    if (index == TRM_NOT_LAID_OUT || !self->joined[index].whole.name)
        trm_attempt_reject(
            self->attempt,
            "the output takes no axis '%.80s' from a source: name it in .arrays, without a size", name);
    return &self->joined[index].whole;
}
