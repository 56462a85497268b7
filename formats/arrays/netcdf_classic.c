/* The module for classic NetCDF. libnetcdf checks and interprets the header. Values are read from the offsets
 * of netcdf_layout.h, which saves the library's copies and makes a short read an error. */
#include "config.h"

#include "conventions.h"
#include "netcdf_layout.h"
#include "pieces.h"

#include <netcdf.h>

typedef struct classic_file {
    array_file base;
    flat_file flat;
    netcdf_variable *variable;
    int id;
    bool is_open;
} classic_file;

static const char *failure(int status)
{
    if (status == NC_NOERR)
        return NULL;
    if (status == NC_ENOMEM)
        return NO_MEMORY;
    return complain("its header is damaged or unreadable (%s): " COPY_AGAIN, nc_strerror(status));
}

static cell_kind kind_of(nc_type type)
{
    if (type == NC_CHAR)
        return CELL_TERMINATED;
    if (type == NC_FLOAT || type == NC_DOUBLE)
        return CELL_FLOAT;
    if (type == NC_UBYTE || type == NC_USHORT || type == NC_UINT || type == NC_UINT64)
        return CELL_UNSIGNED;
    return CELL_SIGNED;
}

static int read_axis(classic_file *self, int dimension, trm_axis *out)
{
    char name[NC_MAX_NAME + 1];
    size_t size;
    int status = nc_inq_dim(self->id, dimension, name, &size);
    if (status)
        return status;
    out->size = size;
    out->name = array_file_print(&self->base, "%s", name);
    return out->name ? NC_NOERR : NC_ENOMEM;
}

static const char *add_variable(classic_file *self, int id)
{
    static const uint64_t unknown[TRM_AXES_MAX];
    char name[NC_MAX_NAME + 1];
    int rank, dimension[NC_MAX_VAR_DIMS];
    nc_type type;
    array *made;
    const char *wrong = failure(nc_inq_var(self->id, id, name, &type, &rank, dimension, NULL));
    if (!wrong)
        wrong = array_file_add(&self->base, &made, name, unknown, least((size_t)rank, TRM_AXES_MAX));
    if (wrong)
        return wrong;
    if ((size_t)rank > TRM_AXES_MAX)
        made->unreadable = "an array of more than 32 axes";
    size_t bytes = 0;
    int status = nc_inq_type(self->id, type, NULL, &bytes);
    for (size_t a = 0; a < made->axes && !status; a++)
        status = read_axis(self, dimension[a], &made->axis[a]);
    /* The last axis of characters is the length of a text, unless it is that of the records. */
    if (type == NC_CHAR && made->axes > self->variable[id].has_records)
        bytes = least(made->axis[--made->axes].size, UINT32_MAX);
    made->type = (cell_type){.kind = kind_of(type), .bytes = (uint32_t)bytes, .swapped = !HOST_IS_BIG_ENDIAN};
    made->source = &self->variable[id];
    return failure(status);
}

static int read_numbers(const classic_file *self, int id, nc_type type, attribute *out)
{
    long long whole[CELL_FILLS_MAX];
    double real[CELL_FILLS_MAX];
    bool is_wide = type == NC_INT64 || type == NC_UINT64;
    int status;
    if (is_wide)
        status = nc_get_att(self->id, id, out->name, whole);
    else
        status = nc_get_att_double(self->id, id, out->name, real);
    for (size_t i = 0; i < out->count && !status; i++) {
        if (!is_wide)
            out->number[i] = real[i];
        else if (type == NC_INT64)
            out->number[i] = whole[i];
        else
            out->number[i] = (unsigned long long)whole[i];
    }
    return status;
}

static int read_attribute(classic_file *self, int id, attribute *out)
{
    nc_type type;
    size_t count;
    int status = nc_inq_att(self->id, id, out->name, &type, &count);
    if (status)
        return status;
    if (type == NC_CHAR) {
        char *text = array_file_alloc(&self->base, count + 1);
        out->text = text;
        return text ? nc_get_att_text(self->id, id, out->name, text) : NC_ENOMEM;
    }
    out->count = count;
    out->is_float = kind_of(type) == CELL_FLOAT;
    return count <= CELL_FILLS_MAX ? read_numbers(self, id, type, out) : NC_NOERR;
}

static const char *mark_auxiliary(classic_file *self, int id)
{
    for (const char *const *name = conventions_references; *name; name++) {
        attribute found = {.name = *name};
        int status = read_attribute(self, id, &found);
        if (status && status != NC_ENOTATT)
            return failure(status);
        if (found.text)
            conventions_mark_auxiliary(&self->base, self->base.arrays[id], found.text);
    }
    return NULL;
}

static const char *list(array_file *file, const char *path)
{
    classic_file *self = (classic_file *)file;
    size_t count = 0;
    const char *wrong = flat_file_open(&self->flat, path);
    if (!wrong)
        wrong = netcdf_layout_read(file, &self->variable, &count, &self->flat);
    if (!wrong)
        wrong = failure(nc_open(path, NC_NOWRITE, &self->id));
    self->is_open = !wrong;
    for (int id = 0; id < (int)count && !wrong; id++)
        wrong = add_variable(self, id);
    if (!wrong)
        wrong = array_file_index(file);
    for (int id = 0; id < (int)count && !wrong; id++)
        wrong = mark_auxiliary(self, id);
    return wrong;
}

static const char *describe(array_file *file, array *one)
{
    classic_file *self = (classic_file *)file;
    int id = (int)((netcdf_variable *)one->source - self->variable), count = 0;
    int status = nc_inq_varnatts(self->id, id, &count);
    for (int i = 0; i < count && !status; i++) {
        char name[NC_MAX_NAME + 1];
        status = nc_inq_attname(self->id, id, i, name);
        if (status)
            break;
        attribute *made = array_add_attribute(file, one, name);
        status = made ? read_attribute(self, id, made) : NC_ENOMEM;
    }
    one->has_default_fill = true;
    return failure(status);
}

static const char *read_box(array_file *file, const array *one, const box *part, void *cells)
{
    const classic_file *self = (classic_file *)file;
    const netcdf_variable *variable = one->source;
    box whole = array_box(one);
    return flat_file_read_box(&self->flat, cells, &variable->layout, &whole, part, one->type.bytes);
}

static void close_file(array_file *file)
{
    classic_file *self = (classic_file *)file;
    if (self->is_open)
        nc_close(self->id);
    flat_file_close(&self->flat);
}

static const char *open_file(void **file, const char *path, trm_contents *contents)
{
    static const array_reader reader = {sizeof(classic_file), list, describe, read_box, close_file};
    return array_file_open(file, &reader, path, contents);
}

TRM_FILE_FORMAT(.open = open_file, .choose = pieces_choose, .read = pieces_read, .close = pieces_close,
                .bounds = pieces_bounds);
