/* Writes classic NetCDF without a library, so that threads can write at once, or one can write a stream. It
 * is CDF-2, or CDF-5 if an axis needs more than 31 bits or a slab more than 32.
 *
 *     header · each array without the unlimited axis · for each index of that axis, a slab of each other
 * array */
#include "stored_cells.h"

#include <assert.h>

enum { TAG_DIMENSIONS = 10, TAG_VARIABLES, TAG_ATTRIBUTES };

typedef struct classic {
    const trm_stored_arrays *all;
    int fd;
    unsigned count_bytes;
    uint64_t records, record_bytes, begin[TRM_STORED_ARRAYS_MAX];
    uint8_t *header; /* NULL: it is only measured */
    size_t header_bytes;
} classic;

static bool has_records(const classic *self, const trm_stored_array *array)
{
    return array->axes && self->all->axis[array->axis[0]].is_unlimited;
}

static uint64_t slab_bytes(const classic *self, const trm_stored_array *array)
{
    uint64_t bytes = trm_stored_bytes(array->type);
    for (uint32_t a = has_records(self, array); a < array->axes; a++)
        bytes *= self->all->axis[array->axis[a]].size;
    return bytes;
}

/* ---- The header ---- */

static void put_number(classic *self, uint64_t number, unsigned bytes)
{
    for (; bytes-- > 0; self->header_bytes++)
        if (self->header)
            self->header[self->header_bytes] = (uint8_t)(number >> 8 * bytes);
}

static void put_count(classic *self, uint64_t count)
{
    put_number(self, count, self->count_bytes);
}

static void put_text(classic *self, const char *text)
{
    put_count(self, strlen(text));
    while (*text)
        put_number(self, (uint8_t)*text++, 1);
    put_number(self, 0, -self->header_bytes % 4);
}

static void put_list(classic *self, unsigned tag, size_t count)
{
    put_number(self, count ? tag : 0, 4);
    put_count(self, count);
}

static uint64_t bits_of(uint32_t type, double number)
{
    uint64_t bits = 0;
    if (type == TRM_STORED_DOUBLE)
        memcpy(&bits, &number, sizeof(double));
    else if (type == TRM_STORED_FLOAT)
        memcpy(&bits, &(float){(float)number}, sizeof(float));
    else
        bits = (uint32_t)(int32_t)number;
    return bits;
}

static void put_values(classic *self, uint32_t type, const double *numbers, size_t count)
{
    put_number(self, type, 4);
    put_count(self, count);
    for (size_t i = 0; i < count; i++)
        put_number(self, bits_of(type, numbers[i]), (unsigned)trm_stored_bytes(type));
}

static void put_attributes(classic *self, uint32_t array)
{
    const trm_stored_arrays *all = self->all;
    bool has_fill = array != TRM_OF_FILE && !all->array[array].is_auxiliary;
    size_t count = has_fill;
    for (size_t i = 0; i < all->attributes; i++)
        count += all->attribute[i].array == array;
    put_list(self, TAG_ATTRIBUTES, count);
    for (size_t i = 0; i < all->attributes; i++) {
        const trm_stored_attribute *it = &all->attribute[i];
        if (it->array != array)
            continue;
        put_text(self, it->name);
        if (it->text) {
            put_number(self, TRM_STORED_CHAR, 4);
            put_text(self, it->text);
        } else {
            put_values(self, TRM_STORED_DOUBLE, it->number, it->count);
        }
    }
    if (has_fill) {
        put_text(self, "_FillValue");
        put_values(self, all->array[array].type, &(double){fill_of(&all->array[array])}, 1);
    }
}

static void put_header(classic *self)
{
    const trm_stored_arrays *all = self->all;
    self->header_bytes = 0;
    put_number(self, 'C' << 16 | 'D' << 8 | 'F', 3);
    put_number(self, self->count_bytes == 4 ? 2 : 5, 1);
    put_count(self, self->records);
    put_list(self, TAG_DIMENSIONS, all->axes);
    for (const trm_stored_axis *it = all->axis; it < all->axis + all->axes; it++) {
        put_text(self, it->name);
        put_count(self, it->is_unlimited ? 0 : it->size);
    }
    put_attributes(self, TRM_OF_FILE);
    put_list(self, TAG_VARIABLES, all->arrays);
    for (uint32_t i = 0; i < all->arrays; i++) {
        const trm_stored_array *it = &all->array[i];
        put_text(self, it->name);
        put_count(self, it->axes);
        for (uint32_t a = 0; a < it->axes; a++)
            put_count(self, it->axis[a]);
        put_attributes(self, i);
        put_number(self, it->type, 4);
        put_count(self, slab_bytes(self, it));
        put_number(self, self->begin[i], 8);
    }
}

/* Returns the offset after the arrays of that kind. */
static uint64_t place_arrays(classic *self, uint64_t offset, bool with_records)
{
    for (uint32_t i = 0; i < self->all->arrays; i++) {
        if (has_records(self, &self->all->array[i]) != with_records)
            continue;
        self->begin[i] = offset;
        offset += slab_bytes(self, &self->all->array[i]);
    }
    return offset;
}

static const char *lay_out(classic *self)
{
    const trm_stored_arrays *all = self->all;
    uint64_t sizes = 0, slabs = 0;
    for (const trm_stored_axis *it = all->axis; it < all->axis + all->axes; it++) {
        sizes |= it->size;
        if (it->is_unlimited)
            self->records = it->size;
    }
    for (uint32_t i = 0; i < all->arrays; i++) {
        slabs |= slab_bytes(self, &all->array[i]);
        if (slab_bytes(self, &all->array[i]) % 4)
            return "texts must be padded to a multiple of four bytes";
    }
    self->count_bytes = sizes > INT32_MAX || slabs > UINT32_MAX ? 8 : 4;
    put_header(self);
    uint64_t records_begin = place_arrays(self, self->header_bytes, false);
    self->record_bytes = place_arrays(self, records_begin, true) - records_begin;
    self->header = malloc(self->header_bytes);
    if (!self->header)
        return strerror(ENOMEM);
    put_header(self);
    return NULL;
}

/* ---- Blocks in any order ---- */

static const char *create(void **file, bool *is_concurrent, const char *path, const trm_stored_arrays *all)
{
    classic *self = *file = malloc(sizeof *self);
    if (!self)
        return strerror(ENOMEM);
    *self = (classic){.all = all, .fd = -1};
    *is_concurrent = true;
    const char *wrong = lay_out(self);
    if (!wrong)
        wrong = create_empty(&self->fd, path);
    return wrong ? wrong : write_at(self->fd, 0, self->header, self->header_bytes);
}

static void swap_bytes(void *cells, size_t count, size_t bytes)
{
    typedef uint32_t __attribute__((may_alias)) four;
    typedef uint64_t __attribute__((may_alias)) eight;
    for (size_t i = 0; bytes == 4 && i < count; i++)
        ((four *)cells)[i] = __builtin_bswap32(((four *)cells)[i]);
    for (size_t i = 0; bytes == 8 && i < count; i++)
        ((eight *)cells)[i] = __builtin_bswap64(((eight *)cells)[i]);
}

static const char *put(void *file, uint32_t index, const uint64_t *first, const uint64_t *count, void *cells)
{
    const classic *self = file;
    const trm_stored_array *array = &self->all->array[index];
    size_t bytes = trm_stored_bytes(array->type), total = cells_of_box(array, count);
    uint64_t at = cell_number(self->all, array, first) * bytes, slab = slab_bytes(self, array);
    uint64_t slabs = has_records(self, array) ? count[0] : 1, len = total * bytes / slabs;
    uint64_t offset = self->begin[index] + at / slab * self->record_bytes + at % slab;
    const char *wrong = NULL;
    fill_missing(array, cells, total);
    swap_bytes(cells, total, bytes);
    for (uint64_t i = 0; i < slabs && !wrong; i++)
        wrong = write_at(self->fd, offset + i * self->record_bytes, (char *)cells + i * len, len);
    return wrong;
}

static const char *close_file(void *file)
{
    classic *self = file;
    const char *wrong = close_written(self->fd);
    free(self->header);
    free(self);
    return wrong;
}

const trm_array_writer trm_module_array_writer = {create, put, close_file};

/* ---- A stream ---- */

static struct {
    trm_array_stream to;
    classic file;
    uint64_t round; /* 0 for the arrays without records, and then one for each record */
    uint32_t array;
    uint64_t cells_left; /* of that array's slab; 0 at the end of the file */
} stream;

static void append_held(const trm_stored_array *array, const trm_held_cells *held, uint64_t slab)
{
    uint64_t bytes = trm_stored_bytes(array->type);
    if (held->text)
        bytes = stream.to.all->axis[array->axis[array->axes - 1]].size;
    uint64_t count = slab_bytes(&stream.file, array) / bytes;
    for (uint64_t i = slab * count; i < (slab + 1) * count; i++) {
        if (held->number) {
            uint64_t bits = bits_of(array->type, held->number[i]);
            swap_bytes(&bits, 1, bytes);
            append_all(&stream.to, &bits, bytes);
            continue;
        }
        assert(held->text && held->text[i].len <= bytes);
        append_all(&stream.to, held->text[i].data, held->text[i].len);
        for (uint64_t at = held->text[i].len; at < bytes; at++)
            append_all(&stream.to, "", 1);
    }
}

/* Appends held slabs from stream.array on, up to the next that the caller must write. */
static void advance(void)
{
    for (; stream.round <= stream.file.records; stream.round++, stream.array = 0) {
        for (; stream.array < stream.to.all->arrays; stream.array++) {
            const trm_stored_array *array = &stream.to.all->array[stream.array];
            const trm_held_cells *held = &stream.to.held[stream.array];
            bool is_record = stream.round > 0;
            if (has_records(&stream.file, array) != is_record)
                continue;
            if (!held->number && !held->text) {
                assert(array->type == TRM_STORED_DOUBLE);
                stream.cells_left = slab_bytes(&stream.file, array) / sizeof(double);
                return;
            }
            append_held(array, held, stream.round - is_record);
        }
    }
}

static const char *begin_stream(const trm_array_stream *to)
{
    free(stream.file.header);
    memset(&stream, 0, sizeof stream);
    stream.to = *to;
    stream.file = (classic){.all = to->all};
    const char *wrong = lay_out(&stream.file);
    if (wrong)
        return wrong;
    append_all(to, stream.file.header, stream.file.header_bytes);
    advance();
    return NULL;
}

static void write_stream(double *cells, size_t count)
{
    for (size_t now; count && stream.cells_left; cells += now, count -= now) {
        now = count < stream.cells_left ? count : stream.cells_left;
        fill_missing(&stream.to.all->array[stream.array], cells, now);
        swap_bytes(cells, now, sizeof *cells);
        append_all(&stream.to, cells, now * sizeof *cells);
        stream.cells_left -= now;
        if (!stream.cells_left) {
            stream.array++;
            advance();
        }
    }
}

const trm_array_streamer trm_module_array_streamer = {begin_stream, write_stream};
