/* Writes NetCDF-4 through libnetcdf, which numbers axes and arrays in the order of their definition. */
#include "stored_cells.h"

#include <netcdf.h>

typedef struct chunked {
    const trm_stored_arrays *all;
    int id;
} chunked;

static_assert(sizeof(size_t) == sizeof(uint64_t), "boxes are passed on as they are");

static const char *message_of(int error)
{
    return error ? nc_strerror(error) : NULL;
}

/* Each put is a whole chunk, so a cache would only copy it. */
static int define_array(const chunked *self, const trm_stored_array *array)
{
    int id, axes[TRM_AXES_MAX];
    size_t chunk[TRM_AXES_MAX];
    for (uint32_t a = 0; a < array->axes; a++) {
        uint64_t size = self->all->axis[array->axis[a]].size;
        axes[a] = (int)array->axis[a];
        chunk[a] = size && size < array->block[a] ? size : array->block[a];
    }
    int error = nc_def_var(self->id, array->name, (nc_type)array->type, (int)array->axes, axes, &id);
    if (!error && array->axes)
        error = nc_def_var_chunking(self->id, id, NC_CHUNKED, chunk);
    if (!error && array->axes)
        error = nc_set_var_chunk_cache(self->id, id, 1, 1, 1);
    if (!error && !array->is_auxiliary)
        error =
            nc_put_att_double(self->id, id, "_FillValue", (nc_type)array->type, 1, &(double){fill_of(array)});
    return error;
}

static int define_attribute(const chunked *self, const trm_stored_attribute *it)
{
    int array = it->array == TRM_OF_FILE ? NC_GLOBAL : (int)it->array;
    if (it->text)
        return nc_put_att_text(self->id, array, it->name, strlen(it->text), it->text);
    return nc_put_att_double(self->id, array, it->name, NC_DOUBLE, it->count, it->number);
}

static const char *create(void **file, bool *is_concurrent, const char *path, const trm_stored_arrays *all)
{
    chunked *self = *file = malloc(sizeof *self);
    if (!self)
        return strerror(ENOMEM);
    *self = (chunked){all, -1};
    *is_concurrent = false;
    setenv("HDF5_USE_FILE_LOCKING", "FALSE", false); /* many file servers have no locks */
    int ignored, error = nc_create(path, NC_CLOBBER | NC_NETCDF4, &self->id);
    for (const trm_stored_axis *it = all->axis; it < all->axis + all->axes && !error; it++)
        error = nc_def_dim(self->id, it->name, it->is_unlimited ? NC_UNLIMITED : it->size, &ignored);
    for (uint32_t i = 0; i < all->arrays && !error; i++)
        error = define_array(self, &all->array[i]);
    for (size_t i = 0; i < all->attributes && !error; i++)
        error = define_attribute(self, &all->attribute[i]);
    return message_of(error ? error : nc_enddef(self->id));
}

static const char *put(void *file, uint32_t index, const uint64_t *first, const uint64_t *count, void *cells)
{
    const chunked *self = file;
    const trm_stored_array *array = &self->all->array[index];
    fill_missing(array, cells, cells_of_box(array, count));
    return message_of(nc_put_vara(self->id, (int)index, first, count, cells));
}

static const char *close_file(void *file)
{
    int error = nc_close(((chunked *)file)->id);
    free(file);
    return message_of(error);
}

const trm_array_writer trm_module_array_writer = {create, put, close_file};
