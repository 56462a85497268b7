#include "config.h"

#include "coordinates.h"

#include "conventions.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#define STEP_CELLS (1u << 16)

static bool lies_along(const array *found, const trm_axis *axis)
{
    if (!found || found->unreadable || found->axes != 1)
        return false;
    return strcmp(found->axis->name, axis->name) == 0 && found->axis->size == axis->size;
}

/* CF conventions, section 2.7: the nearest array of that name counts, even below the group of the axis. */
array *coordinates_find(const array_file *file, const array *owner, const trm_axis *axis)
{
    const char *slash = strrchr(axis->name, '/'), *name = slash ? slash + 1 : axis->name;
    array *found = conventions_find_beside(file, owner, name, strlen(name));
    if (found != owner && lies_along(found, axis))
        return found;
    found = array_file_find(file, axis->name);
    return lies_along(found, axis) ? found : NULL;
}

/* How many are read at once: whole chunks. */
static uint64_t step_of(const array *from)
{
    return least(from->chunk[0] * most(1, STEP_CELLS / from->chunk[0]), most(1, from->axis->size));
}

/* A window begins at a step, and a batch may begin at that step's end. */
static uint64_t window_of(const coordinates *self)
{
    const array *from = self->from;
    if (self->is_whole || from->axis->size <= TRM_COORDINATES_MAX)
        return from->axis->size;
    return step_of(from) + TRM_BATCH_ROWS_MAX;
}

uint64_t coordinates_bytes(const coordinates *self)
{
    return window_of(self) * sizeof(double) + step_of(self->from) * self->from->type.bytes;
}

/* A time may be rounded, as long as it stays apart from its neighbour. An identifier may not. */
static const char *convert(coordinates *self, void *cells, size_t count, double *out)
{
    const array *from = self->from;
    bool missing[TRM_BATCH_ROWS_MAX], may_round = conventions_is_time(from);
    trm_column column = {.type = cell_column_type(&from->type, from->rules)};
    const char *wrong =
        cells_convert(&from->type, from->rules, cells, count, &(cell_values){out, missing}, &column);
    assert(!wrong);
    for (size_t i = 0; i < count && column.type != TRM_COLUMN_F64; i++) {
        long double exact = column.i64[i];
        if (column.type == TRM_COLUMN_U64)
            exact = column.u64[i];
        bool merges = out + i > self->at && column.i64[i] != self->last && (double)exact == *(out + i - 1);
        self->last = column.i64[i];
        out[i] = (double)exact;
        if (merges || (out[i] != exact && !may_round))
            return complain("the axis '%s' has the coordinate %.0Lf, which a double cannot hold: store it in "
                            "coarser units, or under another name than its axis",
                            from->name, exact);
        if (column.missing && column.missing[i])
            out[i] = NAN;
    }
    return wrong;
}

static const char *extend(coordinates *self, array_file *file, uint64_t count)
{
    box part = {.axes = 1, .first = {self->first + self->count}, .count = {count}};
    const char *wrong = file->reader->read(file, self->from, &part, self->cells);
    for (uint64_t done = 0; done < count && !wrong; done += TRM_BATCH_ROWS_MAX)
        wrong = convert(self, (char *)self->cells + done * self->from->type.bytes,
                        least(count - done, TRM_BATCH_ROWS_MAX), self->at + self->count + done);
    self->count += count;
    return wrong;
}

const char *coordinates_read(coordinates *self, array_file *file, trm_axis *axis)
{
    uint64_t end = axis->first + axis->count;
    if (!self->at) {
        self->at = array_file_alloc(file, coordinates_bytes(self));
        if (!self->at)
            return NO_MEMORY;
        self->cells = self->at + window_of(self);
    }
    if (axis->first < self->first || end > self->first + self->count) {
        uint64_t step = step_of(self->from);
        assert(step);
        self->first = axis->first / step * step;
        self->count = 0;
        uint64_t wanted = least(most(step, end - self->first), axis->size - self->first);
        assert(wanted <= window_of(self));
        while (self->count < wanted) {
            const char *wrong = extend(self, file, least(step, wanted - self->count));
            if (wrong)
                return wrong;
        }
    }
    axis->at = self->at + (axis->first - self->first);
    return NULL;
}
