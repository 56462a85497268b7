#include "intervals.h"

#include "axis_edges.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <trireme_private.h>

#define INTERVALS_MAX (1u << 25) /* of one axis */

typedef struct note {
    uint64_t section, axis;
    interval covered;
} note;

static struct {
    interval *at;
    size_t count, room;
} along[TRM_AXES_MAX];

void intervals_begin(void)
{
    for (size_t a = 0; a < TRM_AXES_MAX; a++)
        free(along[a].at);
    memset(along, 0, sizeof along);
}

bool intervals_apply(size_t a)
{
    if (wanted.format == AS_TABLE || !wanted.schema->axis[a].has_coordinates)
        return false;
    return a == wanted.grouped || a == wanted.record_axis || (wanted.has_frame && wanted.is_collapsed[a]);
}

/* Unlike fmin() and fmax(), this keeps a NaN among the bounds. */
static void widen(interval *self, const interval *other)
{
    self->first = fmin(self->first, other->first);
    self->last = fmax(self->last, other->last);
    if (isnan(other->lower) || other->lower < self->lower)
        self->lower = other->lower;
    if (isnan(other->upper) || other->upper > self->upper)
        self->upper = other->upper;
}

static bool read_edges(trm_task *task, double (*out)[2], const trm_batch *batch, size_t a, size_t from,
                       size_t count)
{
    const trm_batch *of = wanted.joins[a] ? batch : wanted.schema;
    const trm_batch *bounds = edges_find(task, of, a, "bounds");
    if (!bounds)
        bounds = edges_find(task, of, a, "climatology");
    if (bounds && !bounds->rows)
        trm_warning(task, "the result lacks the bounds '%s' of input '%s': raise --memory [note]",
                    bounds->column->name, of->path);
    if (!bounds || !bounds->rows)
        return false;
    edges_read(task, out, of, a, bounds, batch->axis[a].first + from, count);
    return true;
}

/* A box across the edge of a grid has cells at both its ends. Returns the longitude from which on they lie in
 * the box's western part, or infinity for any other axis. */
static double seam_of(trm_task *task, const trm_batch *batch, size_t a)
{
    const trm_axis *axis = &batch->whole[a];
    if (!wanted.is_collapsed[a] || !axis->at || kind_of_axis(axis) != LONGITUDE ||
        axis->size == trm_private_stored_axis(task, batch, a)->size)
        return INFINITY;
    double seam = INFINITY, widest = turn_of(axis) - fabs(axis->at[axis->size - 1] - axis->at[0]);
    for (uint64_t i = 1; i < axis->size; i++) {
        double gap = fabs(axis->at[i] - axis->at[i - 1]);
        if (gap <= widest)
            continue;
        widest = gap;
        seam = fmax(axis->at[i], axis->at[i - 1]);
    }
    return seam;
}

void intervals_note(trm_task *task, const trm_batch *batch, size_t a, const uint64_t place[PLACE_WORDS],
                    size_t from, size_t count)
{
    static double edges[TRM_BATCH_ROWS_MAX][2];
    assert(count && count <= TRM_BATCH_ROWS_MAX);
    note key = {htobe64(SECTION_SEVERAL),
                htobe64(a),
                {.first = NAN, .last = NAN, .lower = INFINITY, .upper = -INFINITY}};
    bool has_edges = wanted.format == AS_NETCDF && read_edges(task, edges, batch, a, from, count);
    memcpy(key.covered.place, place, sizeof key.covered.place);
    const double seam = seam_of(task, batch, a);
    for (size_t i = 0; i < count; i++) {
        double at = batch->axis[a].at[from + i];
        double turn = at >= seam && isfinite(seam) ? turn_of(&batch->axis[a]) : 0;
        interval step = {.first = at - turn, .last = at - turn, .lower = NAN, .upper = NAN};
        if (has_edges) {
            step.lower = fmin(edges[i][0], edges[i][1]) - turn;
            step.upper = fmax(edges[i][0], edges[i][1]) - turn;
        }
        widen(&key.covered, &step);
    }
    tile_find(task, &key, sizeof key, (tile_shape){0});
}

static void make_room(trm_task *task, size_t a)
{
    size_t room = along[a].room + along[a].room / 4 + 16;
    interval *grown = NULL;
    if (room <= INTERVALS_MAX)
        grown = realloc(along[a].at, room * sizeof *grown);
    if (!grown)
        trm_refuse_input(task,
                         "the result of '%s' and the other inputs has more than %zu steps of '%s': raise "
                         "--memory, or write a table",
                         wanted.schema->path, along[a].count, wanted.schema->axis[a].name);
    along[a].at = grown;
    along[a].room = room;
}

bool intervals_take(trm_task *task, const void *key, size_t key_len)
{
    const note *own = key;
    if (key_len != sizeof *own || be64toh(own->section) != SECTION_SEVERAL)
        return false;
    size_t a = be64toh(own->axis), count = along[a].count;
    if (count && !memcmp(along[a].at[count - 1].place, own->covered.place, sizeof own->covered.place)) {
        widen(&along[a].at[count - 1], &own->covered);
        return true;
    }
    if (count == along[a].room)
        make_room(task, a);
    along[a].at[along[a].count++] = own->covered;
    return true;
}

const interval *intervals_of(size_t a)
{
    return along[a].at;
}

size_t intervals_count(size_t a)
{
    return along[a].count;
}
