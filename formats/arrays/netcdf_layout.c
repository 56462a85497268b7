/* The header, by the NetCDF Classic Format Specification. Numbers are big-endian, and text and values are
 * padded to 4 bytes.
 *
 *     header     "CDF" version, records, list of dimensions, list of attributes, list of variables
 *     list       tag, count, items
 *     dimension  name, size (0: the records)
 *     attribute  name, type, count, values
 *     variable   name, count, ids of dimensions, list of attributes, type, size, offset */
#include "config.h"

#include "netcdf_layout.h"

#define WINDOW_BYTES 8192u
#define NAME_BYTES_MAX 256u /* the library's limits, which it does not check when it reads */
#define RANK_MAX 1024u
#define DAMAGED "its header is damaged: " COPY_AGAIN

enum { TAG_DIMENSIONS = 10, TAG_VARIABLES, TAG_ATTRIBUTES };

typedef struct walk {
    const flat_file *from;
    const char *wrong; /* once it is set, every number is 0 */
    uint64_t at, window_begin, window_end;
    unsigned count_bytes, offset_bytes;
    uint64_t *size, dimensions;
    uint8_t window[WINDOW_BYTES];
} walk;

static bool require(walk *self, bool holds)
{
    if (!holds && !self->wrong)
        self->wrong = DAMAGED;
    return !self->wrong;
}

static uint64_t take(walk *self, unsigned bytes)
{
    if (!self->wrong)
        self->wrong = flat_file_expect(self->from, capped_sum(self->at, bytes));
    if (!self->wrong && self->at + bytes > self->window_end) {
        self->window_begin = self->at;
        self->window_end = least(self->at + WINDOW_BYTES, self->from->bytes);
        self->wrong = flat_file_read(self->from, self->window, self->at, self->window_end - self->at);
    }
    uint64_t number = 0;
    for (unsigned i = 0; i < bytes && !self->wrong; i++)
        number = number << 8 | self->window[self->at++ - self->window_begin];
    return number;
}

static uint64_t padded(uint64_t bytes)
{
    return capped_sum(bytes, -bytes % 4);
}

static void skip_name(walk *self)
{
    uint64_t len = take(self, self->count_bytes);
    if (require(self, len <= NAME_BYTES_MAX))
        self->at += padded(len);
}

static uint64_t take_list(walk *self, unsigned tag)
{
    uint64_t found = take(self, 4), count = take(self, self->count_bytes);
    return require(self, (found == tag || !count) && count <= least(ARRAYS_MAX, self->from->bytes)) ? count
                                                                                                    : 0;
}

static uint64_t take_type_bytes(walk *self)
{
    static const uint8_t bytes[] = {0, 1, 1, 2, 4, 4, 8, 1, 2, 4, 8, 8};
    uint64_t type = take(self, 4);
    return require(self, type && type < sizeof bytes) ? bytes[type] : 0;
}

static void skip_attributes(walk *self)
{
    for (uint64_t left = take_list(self, TAG_ATTRIBUTES); left && !self->wrong; left--) {
        skip_name(self);
        uint64_t bytes = take_type_bytes(self), count = take(self, self->count_bytes);
        self->at = capped_sum(self->at, padded(capped_product(count, bytes)));
    }
}

static void take_variable(walk *self, netcdf_variable *out)
{
    skip_name(self);
    uint64_t rank = take(self, self->count_bytes), cells = 1;
    require(self, rank <= RANK_MAX);
    for (uint64_t a = 0; a < rank; a++) {
        uint64_t id = take(self, self->count_bytes);
        if (!require(self, id < self->dimensions && (self->size[id] || a == 0)))
            return;
        if (self->size[id])
            cells = capped_product(cells, self->size[id]);
        else
            out->has_records = true;
    }
    skip_attributes(self);
    out->layout.run_bytes = out->layout.stride_bytes = capped_product(cells, take_type_bytes(self));
    take(self, self->count_bytes); /* this size is wrong above 4 GiB */
    out->layout.begin = take(self, self->offset_bytes);
}

/* A record has a run of each variable with records, padded unless there is only one. */
static uint64_t record_bytes(const netcdf_variable *variable, size_t count)
{
    uint64_t bytes = 0, last = 0;
    for (size_t i = 0; i < count; i++) {
        if (!variable[i].has_records)
            continue;
        last = variable[i].layout.run_bytes;
        bytes = capped_sum(bytes, padded(last));
    }
    return bytes == padded(last) ? last : bytes;
}

static const char *place(const walk *self, netcdf_variable *variable, size_t count, uint64_t records)
{
    uint64_t stride = record_bytes(variable, count), end = 0;
    for (size_t i = 0; i < count; i++) {
        flat_layout *layout = &variable[i].layout;
        uint64_t last = layout->begin;
        if (layout->begin < self->at)
            return DAMAGED;
        if (variable[i].has_records) {
            if (!records)
                continue;
            layout->stride_bytes = stride;
            last = capped_sum(last, capped_product(records - 1, stride));
        }
        end = most(end, capped_sum(last, layout->run_bytes));
    }
    return flat_file_expect(self->from, end);
}

const char *netcdf_layout_read(array_file *owner, netcdf_variable **out, size_t *count, const flat_file *from)
{
    walk self = {.from = from};
    uint64_t magic = take(&self, 3), version = take(&self, 1);
    require(&self, magic == ('C' << 16 | 'D' << 8 | 'F') && (version == 1 || version == 2 || version == 5));
    self.count_bytes = version == 5 ? 8 : 4;
    self.offset_bytes = version == 1 ? 4 : 8;
    uint64_t records = take(&self, self.count_bytes);
    if (records == UINT64_MAX >> (64 - 8 * self.count_bytes))
        return "it was streamed, so its header lacks the number of records: write it to a file again";
    self.dimensions = take_list(&self, TAG_DIMENSIONS);
    self.size = array_file_alloc(owner, self.dimensions * sizeof *self.size);
    if (!self.size)
        return NO_MEMORY;
    for (uint64_t i = 0; i < self.dimensions; i++) {
        skip_name(&self);
        self.size[i] = take(&self, self.count_bytes);
        require(&self, self.size[i] <= INT64_MAX);
    }
    skip_attributes(&self);
    *count = take_list(&self, TAG_VARIABLES);
    *out = array_file_alloc(owner, *count * sizeof **out);
    if (!*out)
        return NO_MEMORY;
    for (size_t i = 0; i < *count; i++)
        take_variable(&self, *out + i);
    return self.wrong ? self.wrong : place(&self, *out, *count, records);
}
