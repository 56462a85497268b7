/* A box is read a chunk at a time, because the library needs kilobytes for each chunk of a selection. A chunk
 * of plain numbers whose only filters are shuffle and deflate is read raw; H5Dread() takes all others. */
#include "config.h"

#include "conventions.h"
#include "deflated.h"
#include "hdf5_file.h"

#include <stdlib.h>
#include <string.h>

#define WHOLE_CHUNK_BYTES (1u << 20) /* a larger chunk without filters is read in parts */
#define CHUNK_BYTES_MAX (1ull << 40)
#define DEFLATE_SLACK_BYTES 1024u

#if H5_VERSION_GE(2, 0, 0)
#define read_stored_chunk H5Dread_chunk1
#else
#define read_stored_chunk H5Dread_chunk
#endif

/* ---- How an array is stored -------------------------------------------------------------------------- */

static const char *check_filters(const array *one, hid_t properties, int count)
{
    hdf5_source *source = one->source;
    for (int i = 0; i < count; i++) {
        char name[64] = "";
        unsigned flags, first_value = 0;
        size_t values = 1;
        H5Z_filter_t filter =
            H5Pget_filter2(properties, (unsigned)i, &flags, &values, &first_value, sizeof name, name, NULL);
        if (filter < 0)
            return hdf5_failure(one->name);
        if (H5Zfilter_avail(filter) <= 0)
            return complain(
                "'%s' needs the filter %d (%s), which is not installed: set HDF5_PLUGIN_PATH to the "
                "directory of its plugin",
                one->name, filter, *name ? name : "unnamed");
        if (filter == H5Z_FILTER_SHUFFLE && i == 0 && first_value == one->type.bytes)
            source->is_shuffled = true;
        else if (filter == H5Z_FILTER_DEFLATE && i == count - 1)
            source->is_deflated = true;
        else
            source->is_raw = false;
    }
    return NULL;
}

static const char *describe_chunks(array_file *file, array *one, hid_t properties)
{
    hdf5_source *source = one->source;
    size_t rank = source->set->rank, cell_bytes = H5Tget_size(source->set->type);
    hsize_t chunk[H5S_MAX_RANK] = {0};
    unsigned options;
    int filters = H5Pget_nfilters(properties), chunk_rank = H5Pget_chunk(properties, H5S_MAX_RANK, chunk);
    source->chunk = array_file_alloc(file, rank * sizeof *source->chunk);
    if (!source->chunk || filters < 0 || chunk_rank < 0 || H5Pget_chunk_opts(properties, &options) < 0)
        return hdf5_failure(one->name);
    for (size_t a = 0; a < rank; a++)
        source->chunk[a] = chunk[a];
    uint64_t bytes = capped_product(shape_cells(source->chunk, rank), cell_bytes);
    if ((size_t)chunk_rank != rank || !bytes || bytes > CHUNK_BYTES_MAX)
        return complain("the shape of the chunks of '%s' is damaged: " COPY_AGAIN, one->name);
    if (!filters && bytes > WHOLE_CHUNK_BYTES) {
        shape_grow(one->chunk, source->chunk, one->axes,
                   WHOLE_CHUNK_BYTES / most(cell_bytes, one->type.bytes), false);
        return NULL;
    }
    memcpy(one->chunk, source->chunk, one->axes * sizeof *one->chunk);
    source->is_raw = source->is_as_stored && !(options & H5D_CHUNK_DONT_FILTER_PARTIAL_CHUNKS);
    const char *wrong = check_filters(one, properties, filters);
    /* As stored and as expanded. The library doubles its buffer until the chunk fits. */
    one->scratch_bytes = (source->is_raw ? 2 : 3) * bytes;
    return wrong;
}

static const char *describe_fill(const hdf5_file *self, array *one, hid_t properties)
{
    hdf5_source *source = one->source;
    H5D_fill_time_t when;
    H5D_fill_value_t which;
    if (H5Pget_fill_time(properties, &when) < 0 || H5Pfill_value_defined(properties, &which) < 0)
        return hdf5_failure(one->name);
    bool is_chosen = which == H5D_FILL_VALUE_USER_DEFINED;
    /* The library's default of 0 is a value of a sparse HDF5 array, but not of a NetCDF variable. */
    source->is_filled =
        when != H5D_FILL_TIME_NEVER && (is_chosen || (which == H5D_FILL_VALUE_DEFAULT && !self->is_netcdf));
    one->has_default_fill = self->is_netcdf;
    if (self->is_netcdf || !is_chosen || !source->is_as_stored || !one->axes || !source->set->axis[0].scale)
        return NULL;
    /* Before version 4.4.1, NetCDF may leave no other mark than its scales and its fill values. */
    long double fill;
    one->has_default_fill = H5Pget_fill_value(properties, H5T_NATIVE_LDOUBLE, &fill) >= 0 &&
                            fill == conventions_default_fill(&one->type);
    return NULL;
}

static const char *describe_storage(hdf5_file *self, array *one, hid_t properties)
{
    H5D_layout_t layout = H5Pget_layout(properties);
    if (layout < 0)
        return hdf5_failure(one->name);
    /* The library reads a missing or short source as zeros, and a job would not notice its changes. */
    if (layout == H5D_VIRTUAL)
        return complain("'%s' is a virtual data set: give its source files as the inputs", one->name);
    if (H5Pget_external_count(properties))
        return complain("'%s' is stored in external files: copy it into one file with h5repack -l CONTI",
                        one->name);
    const char *wrong = describe_fill(self, one, properties);
    if (!wrong && layout == H5D_CHUNKED)
        wrong = describe_chunks(&self->base, one, properties);
    return wrong;
}

const char *hdf5_describe(array_file *file, array *one)
{
    hdf5_file *self = (hdf5_file *)file;
    hdf5_source *source = one->source;
    hdf5_forget_errors();
    source->id = H5Dopen2(self->id, source->set->path, H5P_DEFAULT);
    if (!hdf5_read_attributes(self, source->id, one))
        return hdf5_failure(one->name);
    hid_t properties = H5Dget_create_plist(source->id);
    const char *wrong = describe_storage(self, one, properties);
    H5Pclose(properties);
    return wrong;
}

/* ---- Reading ----------------------------------------------------------------------------------------- */

/* The functions below each read a `part` of the box `into`. */
typedef struct reading {
    hdf5_file *file;
    const array *from;
    const hdf5_source *source;
    const box *into;
    uint8_t *cells;
} reading;

/* Bytes have no value that is missing by default, so they get the data set's fill value, as in libnetcdf. */
static bool make_fill(const reading *self, void *out)
{
    if (cell_make_missing(&self->from->type, self->from->rules, out))
        return true;
    hid_t properties = H5Dget_create_plist(self->source->id);
    bool well = self->source->is_filled && H5Pget_fill_value(properties, self->source->memory_type, out) >= 0;
    H5Pclose(properties);
    return well;
}

static const char *fill(const reading *self, const box *part)
{
    size_t bytes = self->from->type.bytes;
    uint8_t *first = self->cells + box_position(self->into, part, 0) * bytes;
    if (!make_fill(self, first))
        return complain("part of '%s' was never written, and it has no fill value: give it a _FillValue",
                        self->from->name);
    uint64_t run = box_run(self->into, part), cells = box_cells(part);
    for (uint64_t done = 1; done < run; done *= 2)
        memcpy(first + done * bytes, first, least(done, run - done) * bytes);
    for (uint64_t done = run; done < cells; done += run)
        memcpy(self->cells + box_position(self->into, part, done) * bytes, first, run * bytes);
    return NULL;
}

/* A space in memory of another rank would make the library go cell by cell. */
static const char *read_by_library(const reading *self, const box *part)
{
    hsize_t first[H5S_MAX_RANK] = {0}, within[H5S_MAX_RANK] = {0}, count[H5S_MAX_RANK], size[H5S_MAX_RANK];
    size_t rank = self->source->set->rank;
    for (size_t a = 0; a < part->axes; a++) {
        first[a] = part->first[a];
        within[a] = part->first[a] - self->into->first[a];
        count[a] = part->count[a];
        size[a] = self->into->count[a];
    }
    if (rank > part->axes) /* the characters of a text */
        count[part->axes] = size[part->axes] = self->from->type.bytes;
    hid_t stored = H5Dget_space(self->source->id), memory = H5Screate_simple((int)rank, size, NULL);
    bool well = !rank || (H5Sselect_hyperslab(stored, H5S_SELECT_SET, first, NULL, count, NULL) >= 0 &&
                          H5Sselect_hyperslab(memory, H5S_SELECT_SET, within, NULL, count, NULL) >= 0);
    well = well && H5Dread(self->source->id, self->source->memory_type, memory, stored, H5P_DEFAULT,
                           self->cells) >= 0;
    H5Sclose(stored);
    H5Sclose(memory);
    return well ? NULL : hdf5_failure(self->from->name);
}

/* The library reports a damaged index as it does an absent chunk, and only H5Dread() tells them apart. */
static const char *read_unwritten(const reading *self, const box *part)
{
    hdf5_forget_errors();
    const char *wrong = read_by_library(self, part);
    if (wrong || self->source->is_filled || self->from->type.kind == CELL_POINTER)
        return wrong;
    return fill(self, part);
}

static void copy_out(const reading *self, const box *part, const box *chunk, const uint8_t *in)
{
    size_t bytes = self->from->type.bytes;
    uint64_t run = least(box_run(chunk, part), box_run(self->into, part));
    uint64_t cells = box_cells(part), chunk_cells = box_cells(chunk);
    for (uint64_t done = 0; done < cells; done += run) {
        uint8_t *out = self->cells + box_position(self->into, part, done) * bytes;
        uint64_t position = box_position(chunk, part, done);
        if (self->source->is_shuffled && bytes > 1)
            deflated_unshuffle(out, in + position, run, bytes, chunk_cells);
        else
            memcpy(out, in + position * bytes, run * bytes);
    }
}

static bool reserve(hdf5_file *file, size_t bytes)
{
    if (bytes > file->scratch_bytes) {
        free(file->scratch);
        file->scratch = malloc(bytes);
        file->scratch_bytes = bytes;
    }
    return file->scratch != NULL;
}

static const char *read_raw(const reading *self, const box *part, const box *chunk, const hsize_t *origin,
                            size_t stored_bytes)
{
    const hdf5_source *source = self->source;
    size_t cells = box_cells(chunk), bytes = cells * self->from->type.bytes;
    size_t stored_max = bytes + bytes / 256 + DEFLATE_SLACK_BYTES;
    if (stored_bytes > stored_max || (!source->is_deflated && stored_bytes != bytes))
        return read_by_library(self, part);
    if (!reserve(self->file, bytes + stored_max))
        return NO_MEMORY;
    uint8_t *expanded = self->file->scratch, *stored = expanded + bytes;
    bool in_place = !source->is_shuffled && box_run(self->into, part) == cells;
    if (in_place)
        expanded = self->cells + box_position(self->into, part, 0) * self->from->type.bytes;
    if (!source->is_deflated)
        stored = expanded;
    uint32_t skipped_filters = 0;
    if (read_stored_chunk(source->id, H5P_DEFAULT, origin, &skipped_filters, stored) < 0)
        return hdf5_failure(self->from->name);
    if (skipped_filters)
        return read_by_library(self, part);
    if (source->is_deflated && !deflated_expand(expanded, bytes, stored, stored_bytes))
        return complain("a compressed chunk of '%s' is damaged: " COPY_AGAIN, self->from->name);
    if (!in_place)
        copy_out(self, part, chunk, expanded);
    return NULL;
}

/* A damaged key hides a chunk from a search, even from that of H5Dread(), but not from a count. */
static const char *check_sparse(const array *one)
{
#if H5_VERSION_GE(1, 10, 5)
    hdf5_source *source = one->source;
    if (source->is_sparse)
        return NULL;
    box stored = {.axes = source->set->rank};
    for (size_t a = 0; a < stored.axes; a++)
        stored.count[a] = source->set->axis[a].stored;
    hsize_t chunks = 0;
    hid_t space = H5Dget_space(source->id);
    source->is_sparse =
        H5Dget_num_chunks(source->id, space, &chunks) >= 0 && chunks != box_tiles(&stored, source->chunk);
    H5Sclose(space);
    if (!source->is_sparse)
        return complain("the index of the chunks of '%s' is damaged: " COPY_AGAIN, one->name);
#endif
    return NULL;
}

static const char *read_from_chunk(const reading *self, const box *part)
{
    const hdf5_source *source = self->source;
    hsize_t origin[H5S_MAX_RANK] = {0}, stored_bytes = 0;
    box chunk = {.axes = part->axes};
    for (size_t a = 0; a < part->axes; a++) {
        chunk.count[a] = source->chunk[a];
        origin[a] = chunk.first[a] = part->first[a] - part->first[a] % source->chunk[a];
    }
    if (H5Dget_chunk_storage_size(source->id, origin, &stored_bytes) < 0 || !stored_bytes) {
        const char *wrong = check_sparse(self->from);
        return wrong ? wrong : read_unwritten(self, part);
    }
    if (source->is_raw)
        return read_raw(self, part, &chunk, origin, stored_bytes);
    return read_by_library(self, part);
}

const char *hdf5_read_box(array_file *file, const array *one, const box *part, void *cells)
{
    const hdf5_source *source = one->source;
    reading self = {(hdf5_file *)file, one, source, part, cells};
    const char *wrong = NULL;
    box stored = *part;
    hdf5_forget_errors();
    for (size_t a = 0; a < part->axes; a++) {
        uint64_t end = source->set->axis[a].stored;
        stored.count[a] = least(part->count[a], end - least(end, part->first[a]));
    }
    /* The end of a text may lie in another chunk, which was never written. */
    if (box_cells(&stored) < box_cells(part) || cell_is_text(&one->type))
        wrong = fill(&self, part);
    if (wrong || !box_cells(&stored))
        return wrong;
    if (!source->chunk)
        return H5Dget_storage_size(source->id) ? read_by_library(&self, &stored)
                                               : read_unwritten(&self, &stored);
    uint64_t chunks = box_tiles(&stored, source->chunk);
    for (uint64_t i = 0; i < chunks && !wrong; i++) {
        box within;
        box_tile(&stored, &within, source->chunk, i);
        wrong = read_from_chunk(&self, &within);
    }
    return wrong;
}
