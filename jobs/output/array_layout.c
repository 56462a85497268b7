/* See array_layout.h. */
#include "jobs/output/array_layout.h"

#include <stdlib.h>

void trm_array_layout_close(trm_array_layout *self)
{
    TRM_FOR_EACH (copy, &self->kept)
        free(*copy);
    TRM_VEC_CLOSE(&self->kept);
    TRM_VEC_CLOSE(&self->attributes);
}

const char *trm_array_layout_keep(trm_array_layout *self, const void *bytes, size_t len)
{
    char **copy = TRM_PUSH(&self->kept, NULL) ? &self->kept.at[self->kept.count - 1] : NULL;
    if (copy && (*copy = calloc(len + 1, 1)))
        return len ? memcpy(*copy, bytes, len) : *copy;
    self->failed = true;
    return "";
}

static const char *keep_text(trm_array_layout *self, const char *text)
{
    return trm_array_layout_keep(self, text, strlen(text));
}

uint32_t trm_array_layout_find_axis(const trm_array_layout *self, const char *name)
{
    for (uint32_t i = 0; i < self->all.axes; i++)
        if (strcmp(self->all.axis[i].name, name) == 0)
            return i;
    return TRM_NOT_LAID_OUT;
}

uint32_t trm_array_layout_find_array(const trm_array_layout *self, const char *name)
{
    for (uint32_t i = 0; i < self->all.arrays; i++)
        if (strcmp(self->all.array[i].name, name) == 0)
            return i;
    return TRM_NOT_LAID_OUT;
}

uint32_t trm_array_layout_add_axis(trm_array_layout *self, const char *name)
{
    uint32_t found = trm_array_layout_find_axis(self, name);
    if (found != TRM_NOT_LAID_OUT)
        return found;
    if (self->all.axes == TRM_STORED_AXES_MAX)
        self->failed = true;
    else
        self->all.axis[self->all.axes++].name = keep_text(self, name);
    return self->all.axes - 1;
}

uint32_t trm_array_layout_add_array(trm_array_layout *self, const char *name, trm_stored_type type)
{
    if (self->all.arrays == TRM_STORED_ARRAYS_MAX)
        self->failed = true;
    else
        self->all.arrays++;
    self->all.array[self->all.arrays - 1] = (trm_stored_array){.name = keep_text(self, name), .type = type};
    return self->all.arrays - 1;
}

void trm_array_layout_add_attribute(trm_array_layout *self, trm_stored_attribute attribute)
{
    for (size_t i = 0; i < self->all.attributes; i++)
        if (self->all.attribute[i].array == attribute.array &&
            !strcmp(self->all.attribute[i].name, attribute.name))
            return;
    attribute.name = keep_text(self, attribute.name);
    if (attribute.text)
        attribute.text = keep_text(self, attribute.text);
    else
        attribute.number =
            (const void *)trm_array_layout_keep(self, attribute.number, attribute.count * sizeof(double));
    if (!self->failed)
        TRM_PUSH(&self->attributes, attribute);
    self->failed |= self->attributes.failed;
    self->all.attribute = self->attributes.at;
    self->all.attributes = self->attributes.count;
}

/* ---- Blocks ---- */

trm_status trm_array_layout_divide(trm_array_layout *self, uint32_t array, trm_err *err)
{
    trm_stored_array *it = &self->all.array[array];
    uint64_t room = TRM_BLOCK_BYTES / trm_stored_bytes(it->type);
    double cells = 1, bytes = (double)trm_stored_bytes(it->type);
    for (uint32_t a = it->axes; a-- > 0;) {
        uint64_t size = self->all.axis[it->axis[a]].size, length = room;
        size += !size;
        if (it->is_chunked)
            length = self->chunk[it->axis[a]];
        if (!length || (a && length > size))
            length = size;
        it->block[a] = length;
        if (!it->is_chunked)
            room /= length;
        cells *= (double)size;
        bytes *= (double)length;
    }
    if (cells > (double)TRM_ARRAY_CELLS_MAX)
        return trm_err_set(err, TRM_EREFUSED,
                           "the array '%s' would have %.3g cells: correct its sizes or indexes", it->name,
                           cells);
    if (bytes > TRM_CHUNK_BYTES_MAX)
        return trm_err_set(err, TRM_EREFUSED,
                           "a chunk of '%s' would have %.0f MiB, but may have %u: give smaller .chunks",
                           it->name, bytes / 0x1p20, TRM_CHUNK_BYTES_MAX >> 20);
    return TRM_OK;
}

uint64_t trm_array_layout_blocks(const trm_array_layout *self, const trm_stored_array *array, uint32_t axis)
{
    return (self->all.axis[array->axis[axis]].size + array->block[axis] - 1) / array->block[axis];
}

/* ---- Encoding ---- */

static void encode_attribute(const trm_stored_attribute *it, trm_writer *out)
{
    if (it->text && !*it->text)
        return;
    trm_put_varint(out, it->array);
    trm_put_string(out, it->name);
    trm_put_u8(out, it->text != NULL);
    if (it->text)
        trm_put_string(out, it->text);
    else
        trm_put_blob(out, it->number, it->count * sizeof(double));
}

void trm_array_layout_encode(const trm_array_layout *self, trm_writer *out)
{
    const trm_stored_arrays *all = &self->all;
    trm_put_varint(out, all->axes);
    for (uint32_t i = 0; i < all->axes; i++) {
        trm_put_string(out, all->axis[i].name);
        trm_put_varint(out, all->axis[i].size);
        trm_put_varint(out, self->chunk[i]);
        trm_put_u8(out, self->is_sized[i]);
        trm_put_u8(out, all->axis[i].is_unlimited);
    }
    trm_put_varint(out, all->arrays);
    for (const trm_stored_array *it = all->array; it < all->array + all->arrays; it++) {
        trm_put_string(out, it->name);
        trm_put_varint(out, it->type);
        trm_put_u8(out, it->is_chunked);
        trm_put_u8(out, it->is_auxiliary);
        trm_put_varint(out, it->axes);
        for (uint32_t a = 0; a < it->axes; a++)
            trm_put_varint(out, it->axis[a]);
    }
    for (size_t i = 0; i < all->attributes; i++)
        encode_attribute(&all->attribute[i], out);
}

static const char *decode_bytes(trm_array_layout *self, size_t *len, trm_reader *in)
{
    const uint8_t *bytes = trm_get_blob(in, trm_reader_left(in), len);
    if (!bytes)
        *len = 0;
    return trm_array_layout_keep(self, bytes, *len);
}

static const char *decode_name(trm_array_layout *self, trm_reader *in)
{
    size_t len;
    return decode_bytes(self, &len, in);
}

static void decode_array(trm_array_layout *self, trm_stored_array *it, trm_reader *in)
{
    it->name = decode_name(self, in);
    it->type = (uint32_t)trm_get_varint_max(in, TRM_STORED_DOUBLE);
    if (it->type < TRM_STORED_INT && it->type != TRM_STORED_CHAR)
        trm_reader_fail(in);
    it->is_chunked = trm_get_u8(in);
    it->is_auxiliary = trm_get_u8(in);
    it->axes = (uint32_t)trm_get_varint_max(in, self->all.axes ? TRM_AXES_MAX : 0);
    for (uint32_t a = 0; a < it->axes; a++)
        it->axis[a] = (uint32_t)trm_get_varint_max(in, self->all.axes - 1);
}

static void decode_attribute(trm_array_layout *self, trm_reader *in)
{
    trm_stored_attribute it = {.array = (uint32_t)trm_get_varint_max(in, TRM_OF_FILE)};
    it.name = decode_name(self, in);
    if (trm_get_u8(in))
        it.text = decode_name(self, in);
    else
        it.number = (const void *)decode_bytes(self, &it.count, in);
    it.count /= sizeof(double);
    if (!self->failed)
        trm_array_layout_add_attribute(self, it);
}

void trm_array_layout_decode(trm_array_layout *self, trm_reader *in)
{
    trm_stored_arrays *all = &self->all;
    all->axes = (uint32_t)trm_get_varint_max(in, TRM_STORED_AXES_MAX);
    for (uint32_t i = 0; i < all->axes; i++) {
        all->axis[i].name = decode_name(self, in);
        all->axis[i].size = trm_get_varint_max(in, TRM_ARRAY_CELLS_MAX);
        self->chunk[i] = trm_get_varint_max(in, TRM_ARRAY_CELLS_MAX);
        self->is_sized[i] = trm_get_u8(in);
        all->axis[i].is_unlimited = trm_get_u8(in);
    }
    all->arrays = (uint32_t)trm_get_varint_max(in, TRM_STORED_ARRAYS_MAX);
    for (uint32_t i = 0; i < all->arrays; i++)
        decode_array(self, &all->array[i], in);
    while (trm_reader_ok(in) && trm_reader_left(in))
        decode_attribute(self, in);
    if (self->failed)
        trm_reader_fail(in);
}
