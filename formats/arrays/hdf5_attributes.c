#include "config.h"

#include "hdf5_file.h"

#include <string.h>

#define STRINGS_MAX TRM_AXES_MAX /* an attribute with more is data, and is left out */

static bool append(hdf5_file *self, attribute *out, const char *text, size_t len)
{
    if (out->text)
        out->text = array_file_print(&self->base, "%s\n%.*s", out->text, (int)len, text);
    else
        out->text = array_file_print(&self->base, "%.*s", (int)len, text);
    return out->text != NULL;
}

static bool read_strings(hdf5_file *self, hid_t id, hid_t type, size_t count, attribute *out)
{
    char *strings[STRINGS_MAX] = {NULL};
    bool well = H5Aread(id, type, strings) >= 0;
    for (size_t i = 0; i < count; i++) {
        const char *text = strings[i] ? strings[i] : "";
        well = well && append(self, out, text, strlen(text));
        H5free_memory(strings[i]);
    }
    return well;
}

static bool read_characters(hdf5_file *self, hid_t id, hid_t type, size_t count, attribute *out)
{
    size_t bytes = H5Tget_size(type);
    char *text = array_file_alloc(&self->base, count * bytes);
    bool well = text && H5Aread(id, type, text) >= 0, is_spaced = H5Tget_strpad(type) == H5T_STR_SPACEPAD;
    for (size_t i = 0; i < count && well; i++, text += bytes) {
        size_t len = bytes;
        while (is_spaced && len && text[len - 1] == ' ')
            len--;
        well = append(self, out, text, len);
    }
    return well;
}

static bool read_values(hdf5_file *self, hid_t id, hid_t type, size_t count, attribute *out)
{
    H5T_class_t class = H5Tget_class(type);
    if (class == H5T_INTEGER || class == H5T_FLOAT || class == H5T_ENUM) {
        out->count = count;
        out->is_float = class == H5T_FLOAT;
        return count > CELL_FILLS_MAX || H5Aread(id, H5T_NATIVE_LDOUBLE, out->number) >= 0;
    }
    if (class != H5T_STRING || count > STRINGS_MAX)
        return class != H5T_NO_CLASS;
    if (H5Tis_variable_str(type) > 0)
        return read_strings(self, id, type, count, out);
    return read_characters(self, id, type, count, out);
}

static hssize_t count_values(hid_t id)
{
    hid_t space = H5Aget_space(id);
    hssize_t count = H5Sget_simple_extent_npoints(space);
    H5Sclose(space);
    return count;
}

bool hdf5_read_attribute(hdf5_file *self, hid_t object, attribute *out)
{
    htri_t exists = H5Aexists(object, out->name);
    if (exists <= 0)
        return exists == 0;
    hid_t id = H5Aopen(object, out->name, H5P_DEFAULT), type = H5Aget_type(id);
    hssize_t count = count_values(id);
    bool well = count >= 0 && read_values(self, id, type, (size_t)count, out);
    H5Tclose(type);
    H5Aclose(id);
    return well;
}

typedef struct listing {
    hdf5_file *file;
    array *owner;
} listing;

static herr_t add_attribute(hid_t object, const char *name, const H5A_info_t *info, void *context)
{
    const listing *self = context;
    if (!strcmp(name, "CLASS") || !strcmp(name, "NAME") || !strcmp(name, "REFERENCE_LIST") ||
        !strcmp(name, "DIMENSION_LIST") || !strcmp(name, "DIMENSION_LABELS"))
        return 0;
    attribute *made = array_add_attribute(&self->file->base, self->owner, name);
    return made && hdf5_read_attribute(self->file, object, made) ? 0 : -1;
}

bool hdf5_read_attributes(hdf5_file *self, hid_t object, array *out)
{
    return H5Aiterate2(object, H5_INDEX_NAME, H5_ITER_INC, NULL, add_attribute, &(listing){self, out}) >= 0;
}

bool hdf5_read_scales(hid_t object, hdf5_set *out)
{
    htri_t exists = H5Aexists(object, "DIMENSION_LIST");
    if (exists <= 0)
        return exists == 0;
    hvl_t scales[H5S_MAX_RANK] = {{0}};
    hid_t id = H5Aopen(object, "DIMENSION_LIST", H5P_DEFAULT), type = H5Tvlen_create(H5T_STD_REF_OBJ);
    bool well = id >= 0;
    if (count_values(id) == (hssize_t)out->rank)
        well = H5Aread(id, type, scales) >= 0;
    for (size_t a = 0; a < out->rank && well; a++) {
        if (scales[a].len)
            out->axis[a].reference = *(hobj_ref_t *)scales[a].p;
        H5free_memory(scales[a].p);
    }
    H5Tclose(type);
    H5Aclose(id);
    return well;
}
