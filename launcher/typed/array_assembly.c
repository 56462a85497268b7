/* See array_assembly.h. */
#include "launcher/typed/array_assembly.h"

#include "jobs/output/cell_parts.h"
#include "launcher/typed/cell_index.h"
#include "launcher/typed/writer_symbol.h"
#include "runtime/os/parallel.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

#define LANE_BLOCKS_MIN 16u /* that are worth a thread */
#define LANE_FILES 16u      /* that it keeps open */
#define WRITE_BACK_BYTES (8u << 20)

typedef struct assembly {
    trm_cell_index index;
    const char *path;
    const trm_array_writer *module;
    void *written; /* the module's */
    trm_file *file;
    bool is_concurrent;
    /* The blocks that the lanes share at present, all of one array. */
    uint32_t number;
    const trm_stored_array *array;
    size_t cells, cell_bytes; /* of a whole block; of one cell */
    uint64_t next, end;       /* lanes take `next` atomically */
} assembly;

typedef struct lane {
    const assembly *of;
    uint64_t first[TRM_AXES_MAX], count[TRM_AXES_MAX]; /* of its block */
    trm_file *file[LANE_FILES];
    uint32_t part[LANE_FILES];
    uint8_t *cells, segment[TRM_SEGMENT_BYTES_MAX];
    uint64_t *seen; /* a bit per cell */
} lane;

static trm_status heed(const assembly *self, const char *wrong, trm_err *err)
{
    return wrong ? trm_err_set(err, TRM_EIO, "cannot write '%s': %s", self->path, wrong) : TRM_OK;
}

/* ---- One block ---- */

static void begin_block(lane *self, uint64_t block)
{
    const assembly *of = self->of;
    const trm_stored_array *array = of->array;
    const void *const missing[] = {[TRM_STORED_CHAR] = "",
                                   [TRM_STORED_INT] = &(int32_t){TRM_STORED_INT_MISSING},
                                   [TRM_STORED_FLOAT] = &(float){NAN},
                                   [TRM_STORED_DOUBLE] = &(double){NAN}};
    for (uint32_t a = array->axes; a-- > 0;) {
        uint64_t along = trm_array_layout_blocks(&of->index.layout, array, a);
        self->first[a] = block % along * array->block[a];
        self->count[a] = of->index.layout.all.axis[array->axis[a]].size - self->first[a];
        if (self->count[a] > array->block[a])
            self->count[a] = array->block[a];
        block /= along;
    }
    memset(self->seen, 0, (of->cells / 64 + 1) * sizeof *self->seen);
    memcpy(self->cells, missing[array->type], of->cell_bytes);
    for (size_t done = of->cell_bytes, all = of->cells * done; done < all; done *= 2)
        memcpy(self->cells + done, self->cells, done < all - done ? done : all - done);
}

static trm_status refuse_cell(const lane *self, uint64_t cell, trm_err *err)
{
    const trm_stored_array *array = self->of->array;
    char place[TRM_AXES_MAX * 64] = "  ", *end = place;
    uint64_t index[TRM_AXES_MAX] = {0};
    for (uint32_t a = array->axes; a-- > 0; cell /= array->block[a])
        index[a] = self->first[a] + cell % array->block[a];
    for (uint32_t a = 0; a < array->axes; a++)
        end +=
            sprintf(end, ", %.30s=%" PRIu64, self->of->index.layout.all.axis[array->axis[a]].name, index[a]);
    return trm_err_set(err, TRM_EREFUSED,
                       "the cell %s[%s] was written twice, so the output was not made: put each cell once, "
                       "by its index over all files, and leave out any inputs that overlap",
                       array->name, place + strlen(", "));
}

static trm_status mark_run(lane *self, trm_cell_run run, trm_err *err)
{
    for (uint64_t at = run.first, end = at + run.count; at < end; at = (at | 63) + 1) {
        uint64_t bits = UINT64_MAX << at % 64, *seen = &self->seen[at / 64];
        if (at / 64 == end / 64)
            bits &= (1ull << end % 64) - 1;
        if (*seen & bits)
            return refuse_cell(self, at / 64 * 64 + (uint64_t)__builtin_ctzll(*seen & bits), err);
        *seen |= bits;
    }
    return TRM_OK;
}

static trm_status read_segment(lane *self, const trm_cell_place *place, trm_err *err)
{
    const trm_cell_index *index = &self->of->index;
    trm_file **file = &self->file[place->part % LANE_FILES];
    if (place->bytes > TRM_SEGMENT_BYTES_MAX)
        return trm_result_parts_damaged(index->parts, place->part, err);
    if (*file && self->part[place->part % LANE_FILES] != place->part) {
        (*file)->fs->ops->close(*file);
        *file = NULL;
    }
    self->part[place->part % LANE_FILES] = place->part;
    trm_status status = *file ? TRM_OK : trm_result_parts_open_file(index->parts, place->part, file, err);
    return status == TRM_OK ? trm_cell_index_read(index, self->segment, *file, place, err) : status;
}

static trm_status add_segment(lane *self, const trm_cell_place *place, trm_err *err)
{
    const assembly *of = self->of;
    trm_reader in;
    trm_status status = read_segment(self, place, err);
    trm_reader_init(&in, self->segment, status == TRM_OK ? place->bytes : 0);
    while (status == TRM_OK && trm_reader_left(&in)) {
        trm_cell_run run = {.first = trm_get_u32(&in)};
        run.count = trm_get_u32(&in);
        const uint8_t *cells = trm_get_bytes(&in, run.count * of->cell_bytes);
        if (!trm_reader_ok(&in) || (uint64_t)run.first + run.count > of->cells)
            return trm_result_parts_damaged(of->index.parts, place->part, err);
        memcpy(self->cells + run.first * of->cell_bytes, cells, run.count * of->cell_bytes);
        status = mark_run(self, run, err);
    }
    return status;
}

/* Closes the gaps of a block that reaches beyond the ends of its axes. */
static void compact(lane *self)
{
    const trm_stored_array *array = self->of->array;
    size_t lines = self->of->cells, step = self->of->cell_bytes;
    for (uint32_t a = array->axes; a-- > 1; step *= self->count[a]) {
        lines /= array->block[a];
        for (size_t i = 1; self->count[a] < array->block[a] && i < lines; i++)
            memmove(self->cells + i * self->count[a] * step, self->cells + i * array->block[a] * step,
                    self->count[a] * step);
    }
}

static trm_status write_block(lane *self, uint64_t block, trm_err *err)
{
    const assembly *of = self->of;
    const trm_cell_place *places = of->index.places.at;
    const uint64_t key = trm_block_key(of->number, block);
    size_t at = 0, count = of->index.places.count;
    for (size_t high = count; at < high;) {
        if (places[(at + high) / 2].key < key)
            at = (at + high) / 2 + 1;
        else
            high = (at + high) / 2;
    }
    begin_block(self, block);
    for (; at < count && places[at].key == key; at++) {
        trm_status status = add_segment(self, &places[at], err);
        if (status != TRM_OK)
            return status;
    }
    compact(self);
    if ((block + 1) % (WRITE_BACK_BYTES / (of->cells * of->cell_bytes) + 1) ==
        0) /* so that little is left for the sync */
        of->file->fs->ops->write_back(of->file, 0, 0);
    TRM_FILE_CALL("write", of->path);
    return heed(of, of->module->put(of->written, of->number, self->first, self->count, self->cells), err);
}

/* ---- All blocks ---- */

static trm_status run_lane(void *context, uint32_t number, trm_err *err)
{
    assembly *of = context;
    size_t words = of->cells / 64 + 1;
    lane *self = calloc(1, sizeof *self + words * sizeof *self->seen + of->cells * of->cell_bytes);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for a block of the result");
    self->of = of;
    self->seen = (uint64_t *)(self + 1);
    self->cells = (uint8_t *)(self->seen + words);
    trm_status status = TRM_OK;
    for (uint64_t block;
         status == TRM_OK && (block = __atomic_fetch_add(&of->next, 1, __ATOMIC_RELAXED)) < of->end;)
        status = write_block(self, block, err);
    __atomic_store_n(&of->next, of->end, __ATOMIC_RELAXED); /* a failure stops the others */
    for (unsigned i = 0; i < LANE_FILES; i++)
        if (self->file[i])
            self->file[i]->fs->ops->close(self->file[i]);
    free(self);
    return status;
}

static uint32_t count_lanes(const assembly *self)
{
    uint64_t lanes = (self->end - self->next) / LANE_BLOCKS_MIN + 1;
    if (!self->is_concurrent)
        return 1;
    return lanes < TRM_PARALLEL_THREADS_MAX ? (uint32_t)lanes : TRM_PARALLEL_THREADS_MAX;
}

static trm_status write_array(assembly *self, uint32_t number, trm_err *err)
{
    uint64_t blocks = 1;
    trm_status status = TRM_OK;
    self->number = number;
    self->array = &self->index.layout.all.array[number];
    self->cell_bytes = trm_stored_bytes(self->array->type);
    self->cells = 1;
    for (uint32_t a = 0; a < self->array->axes; a++) {
        blocks *= trm_array_layout_blocks(&self->index.layout, self->array, a);
        self->cells *= self->array->block[a];
    }
    for (self->end = 0; self->end < blocks && status == TRM_OK;) {
        if (trm_block_key(number, self->end) >= self->index.end) {
            status = trm_cell_index_advance(&self->index, err);
            continue;
        }
        self->next = self->end;
        self->end = self->index.end - trm_block_key(number, 0);
        if (self->end > blocks)
            self->end = blocks;
        status = trm_parallel_long(count_lanes(self), run_lane, self, err);
    }
    return status;
}

static trm_status create(assembly *self, trm_written format, trm_err *err)
{
    trm_stored_arrays *all = &self->index.layout.all;
    bool has_chunks = false;
    if (!all->arrays)
        return trm_err_set(err, TRM_EREFUSED,
                           "no task of the job with the arrays has run, so there is nothing to write");
    for (const trm_stored_axis *it = all->axis; it < all->axis + all->axes; it++)
        if (!it->size && !it->is_unlimited && format == TRM_WRITES_NETCDF)
            return trm_err_set(
                err, TRM_EREFUSED,
                "the axis '%s' has no cells, which NetCDF cannot express: put some, or declare its size",
                it->name);
    for (uint32_t i = 0; i < all->arrays; i++) {
        has_chunks |= all->array[i].is_chunked;
        if (trm_array_layout_divide(&self->index.layout, i, err) != TRM_OK)
            return TRM_EREFUSED;
    }
    self->module =
        trm_writer_symbol(trm_writer_module_for(format, has_chunks), "trm_module_array_writer", err);
    if (!self->module)
        return TRM_ELAUNCH;
    TRM_FILE_CALL("create", self->path);
    return heed(self, self->module->create(&self->written, &self->is_concurrent, self->path, all), err);
}

trm_status trm_array_file_assemble(trm_file **out, const char *path, trm_written format,
                                   const trm_result_parts *parts, trm_err *err)
{
    trm_fs *fs = trm_fs_posix();
    assembly *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the result");
    self->index.parts = parts;
    self->path = path;
    trm_status status = trm_cell_index_advance(&self->index, err);
    if (status == TRM_OK)
        status = create(self, format, err);
    if (status == TRM_OK)
        status = fs->ops->open(fs, path, TRM_FS_READ | TRM_FS_WRITE, &self->file, err);
    for (uint32_t i = 0; i < self->index.layout.all.arrays && status == TRM_OK; i++)
        status = write_array(self, i, err);
    if (self->written) {
        TRM_FILE_CALL("close", path);
        const char *wrong = self->module->close(self->written);
        if (status == TRM_OK)
            status = heed(self, wrong, err);
    }
    if (status == TRM_OK)
        *out = self->file;
    else if (self->file)
        fs->ops->close(self->file);
    trm_cell_index_close(&self->index);
    free(self);
    return status;
}
