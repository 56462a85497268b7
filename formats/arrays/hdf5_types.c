#include "config.h"

#include "hdf5_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DEPTH_MAX 16u

/* The way from a member of a compound type up to its data set, which has no `outer`. */
typedef struct member {
    const struct member *outer;
    const char *name, *full_name;
    unsigned depth;
} member;

/* Whether every bit of the type counts, in a size and a byte order that cells.h knows. */
static bool is_plain(hid_t type)
{
    size_t bytes = H5Tget_size(type);
    H5T_order_t order = H5Tget_order(type);
    return (bytes == 1 || bytes == 2 || bytes == 4 || bytes == 8) && H5Tget_precision(type) == 8 * bytes &&
           (order == H5T_ORDER_LE || order == H5T_ORDER_BE);
}

static bool is_ieee(hid_t type)
{
    static const size_t mantissa_bits[] = {[2] = 10, [4] = 23, [8] = 52};
    size_t sign, exponent_at, exponent, mantissa_at, mantissa, bytes = H5Tget_size(type);
    return is_plain(type) &&
           H5Tget_fields(type, &sign, &exponent_at, &exponent, &mantissa_at, &mantissa) >= 0 && mantissa &&
           mantissa == mantissa_bits[bytes] && exponent_at == mantissa && !mantissa_at &&
           exponent == 8 * bytes - 1 - mantissa && H5Tget_ebias(type) == (1u << (exponent - 1)) - 1;
}

/* As h5py writes NumPy's bool. */
static bool is_bool(hid_t type)
{
    int8_t no = 1, yes = 0;
    if (H5Tget_class(type) != H5T_ENUM || H5Tget_size(type) != 1 || H5Tget_nmembers(type) != 2)
        return false;
    H5Tenum_valueof(type, "FALSE", &no);
    H5Tenum_valueof(type, "TRUE", &yes);
    hdf5_forget_errors();
    return no == 0 && yes == 1;
}

static const char *why_unreadable(hid_t type)
{
    switch (H5Tget_class(type)) {
    case H5T_INTEGER:
    case H5T_ENUM:
    case H5T_FLOAT:
        return H5Tget_size(type) > 8 ? "a number of extended precision" : NULL;
    case H5T_BITFIELD:
        return is_plain(type) ? NULL : "a bit field";
    case H5T_STRING:
        return NULL;
    case H5T_VLEN:
    case H5T_ARRAY:
        return "a list in each cell";
    case H5T_REFERENCE:
        return "a reference";
    case H5T_COMPOUND:
        return "a deeply nested structure";
    default:
        return "opaque data";
    }
}

static cell_kind kind_of(hid_t type)
{
    H5T_class_t class = H5Tget_class(type);
    if (class == H5T_FLOAT)
        return CELL_FLOAT;
    if (is_bool(type))
        return CELL_BOOL;
    if (class != H5T_STRING)
        return class == H5T_BITFIELD || H5Tget_sign(type) == H5T_SGN_NONE ? CELL_UNSIGNED : CELL_SIGNED;
    if (H5Tis_variable_str(type) > 0)
        return CELL_POINTER;
    if (H5Tget_strpad(type) == H5T_STR_SPACEPAD)
        return CELL_SPACED;
    return H5Tget_strpad(type) == H5T_STR_NULLTERM ? CELL_TERMINATED : CELL_BYTES;
}

/* The library converts only the numbers that cells.h cannot. */
static hid_t type_to_read(hid_t stored, cell_kind kind)
{
    if (kind == CELL_FLOAT && !is_ieee(stored))
        return H5T_NATIVE_DOUBLE;
    if (kind == CELL_SIGNED && !is_plain(stored))
        return H5T_NATIVE_INT64;
    if (kind == CELL_UNSIGNED && !is_plain(stored))
        return H5T_NATIVE_UINT64;
    return stored;
}

/* Returns a new type that has only this member. The library matches members by name. */
static hid_t select_member(hid_t type, const member *at)
{
    hid_t inner = H5Tcopy(type);
    for (; at->outer && inner >= 0; at = at->outer) {
        hid_t outer = H5Tcreate(H5T_COMPOUND, H5Tget_size(inner));
        if (H5Tinsert(outer, at->name, 0, inner) < 0) {
            H5Tclose(outer);
            outer = H5I_INVALID_HID;
        }
        H5Tclose(inner);
        inner = outer;
    }
    return inner;
}

static bool print_members(FILE *to, hid_t type)
{
    hid_t base = H5Tget_super(type);
    bool well = true;
    for (int i = 0; i < H5Tget_nmembers(type) && well; i++) {
        int64_t number = 0;
        char *name = H5Tget_member_name(type, (unsigned)i);
        well = name && H5Tget_size(base) <= sizeof number &&
               H5Tget_member_value(type, (unsigned)i, &number) >= 0 &&
               H5Tconvert(base, H5T_NATIVE_INT64, 1, &number, NULL, H5P_DEFAULT) >= 0;
        for (char *at = name; well && *at; at++)
            if (*at == ' ')
                *at = '_';
        well = well && fprintf(to, "%" PRId64 "=%s ", number, name) > 0;
        H5free_memory(name);
    }
    H5Tclose(base);
    return well;
}

/* An enumeration is read as its numbers. This attribute shows whether they mean the same in two files. */
static bool note_members(hdf5_file *self, array *made, hid_t type)
{
    char *text = NULL;
    size_t len;
    attribute *note = array_add_attribute(&self->base, made, "_Enumeration");
    FILE *to = note ? open_memstream(&text, &len) : NULL;
    if (!to)
        return false;
    bool well = print_members(to, type);
    if (!fclose(to) && well)
        note->text = array_file_print(&self->base, "%s", text);
    free(text);
    return note->text;
}

static const char *set_type(hdf5_file *self, array *made, hid_t stored, const member *at)
{
    hdf5_source *source = made->source;
    if (H5Tget_class(stored) == H5T_ENUM && !note_members(self, made, stored))
        return hdf5_failure(made->name);
    made->type.kind = kind_of(stored);
    hid_t type = type_to_read(stored, made->type.kind);
    uint64_t bytes = H5Tget_size(type);
    if (cell_is_number(&made->type)) {
        made->type.swapped = (H5Tget_order(type) == H5T_ORDER_BE) != HOST_IS_BIG_ENDIAN;
        source->is_as_stored = type == stored && !at->outer;
    }
    /* In NetCDF the last axis of characters is the length of a text, unless it is unlimited. */
    if (self->is_netcdf && cell_is_text(&made->type) && bytes == 1 && made->axes && !at->outer) {
        const hdf5_set *scale = source->set->axis[made->axes - 1].scale;
        if (!scale || !scale->is_unlimited)
            bytes = made->axis[--made->axes].size;
    }
    made->type.bytes = (uint32_t)least(bytes, UINT32_MAX);
    source->memory_type = select_member(type, at);
    return source->memory_type < 0 ? hdf5_failure(made->name) : NULL;
}

static const char *add_array(hdf5_file *self, const hdf5_set *set, hid_t type, const member *at)
{
    uint64_t shape[TRM_AXES_MAX];
    for (size_t a = 0; a < set->rank; a++)
        shape[a] = set->axis[a].scale ? set->axis[a].scale->size : set->axis[a].stored;
    hdf5_source *source = array_file_alloc(&self->base, sizeof *source);
    if (!source)
        return NO_MEMORY;
    array *made;
    const char *wrong = array_file_add(&self->base, &made, at->full_name, shape, set->rank);
    if (wrong)
        return wrong;
    for (size_t a = 0; a < set->rank; a++) {
        if (set->axis[a].scale)
            made->axis[a].name = set->axis[a].scale->name;
        else if (set->axis[a].label && *set->axis[a].label)
            made->axis[a].name = set->axis[a].label;
    }
    source->set = set;
    made->source = source;
    made->auxiliary = set->is_alias;
    made->unreadable = set->unreadable ? set->unreadable : why_unreadable(type);
    return made->unreadable ? NULL : set_type(self, made, type, at);
}

static const char *add_members(hdf5_file *self, const hdf5_set *set, hid_t type, const member *at)
{
    if (set->unreadable || H5Tget_class(type) != H5T_COMPOUND || at->depth == DEPTH_MAX)
        return add_array(self, set, type, at);
    const char *wrong = NULL;
    for (int i = 0; i < H5Tget_nmembers(type) && !wrong; i++) {
        char *name = H5Tget_member_name(type, (unsigned)i);
        hid_t inner_type = H5Tget_member_type(type, (unsigned)i);
        member inner = {.outer = at, .name = name, .depth = at->depth + 1};
        if (name && inner_type >= 0)
            inner.full_name = array_file_print(&self->base, "%s.%s", at->full_name, name);
        wrong = inner.full_name ? add_members(self, set, inner_type, &inner) : hdf5_failure(set->name);
        H5Tclose(inner_type);
        H5free_memory(name);
    }
    return wrong;
}

const char *hdf5_add_arrays(hdf5_file *self, const hdf5_set *set)
{
    return add_members(self, set, set->type, &(member){.full_name = set->name});
}
