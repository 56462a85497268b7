/* Writes NumPy's format, without auxiliary arrays. Several arrays have one shape, and become the members of a
 * structured one. */
#include "stored_cells.h"

#include <inttypes.h>

#define ALIGNMENT 64u
#define START_BYTES 12u /* the signature, the version and the header's length */

typedef struct npy {
    const trm_stored_arrays *all;
    int fd;
    char *header;
    bool keeps_auxiliary; /* there is no other */
    size_t members, header_bytes, cell_bytes, offset[TRM_STORED_ARRAYS_MAX];
} npy;

static bool is_member(const npy *self, const trm_stored_array *array)
{
    return self->keeps_auxiliary ? array == self->all->array : !array->is_auxiliary;
}

static void print_type(FILE *out, const npy *self, const trm_stored_array *array)
{
    static const char *const types[] = {[TRM_STORED_CHAR] = "|S1",
                                        [TRM_STORED_INT] = "<i4",
                                        [TRM_STORED_FLOAT] = "<f4",
                                        [TRM_STORED_DOUBLE] = "<f8"};
    if (self->members == 1) {
        fprintf(out, "'%s'", types[array->type]);
        return;
    }
    fputs("('", out);
    for (const char *at = array->name; *at; at++)
        fputc(strchr("'\\\r\n", *at) ? '_' : *at, out);
    fprintf(out, "', '%s'), ", types[array->type]);
}

static void print_header(FILE *out, const npy *self)
{
    const trm_stored_array *last = self->all->array;
    fprintf(out, "%*s{'descr': %.*s", START_BYTES, "", self->members > 1, "[");
    for (const trm_stored_array *it = last; it < self->all->array + self->all->arrays; it++)
        if (is_member(self, it))
            print_type(out, self, last = it);
    fprintf(out, "%.*s, 'fortran_order': False, 'shape': (", self->members > 1, "]");
    for (uint32_t a = 0; a < last->axes; a++)
        fprintf(out, "%" PRIu64 ", ", self->all->axis[last->axis[a]].size);
    fputs("), }", out);
    fprintf(out, "%*s", (int)(ALIGNMENT - ftell(out) % ALIGNMENT), "\n");
}

/* UTF-8 and long headers need version 3, whose length has four bytes in place of two. */
static void put_start(char *text, size_t len)
{
    static const char signature[8] = "\x93NUMPY\1";
    bool is_plain = len <= UINT16_MAX;
    for (size_t i = 0; i < len; i++)
        is_plain &= !(text[i] & 0x80);
    size_t start = is_plain ? START_BYTES - 2 : START_BYTES;
    uint32_t rest = (uint32_t)(len - start);
    memmove(text + start, text + START_BYTES, len - START_BYTES - 1);
    memset(text + len - 1 - (START_BYTES - start), ' ', START_BYTES - start);
    memcpy(text, signature, sizeof signature);
    memcpy(text + sizeof signature, &rest, start - sizeof signature);
    if (!is_plain)
        text[6] = 3;
}

static const char *make_header(npy *self)
{
    FILE *out = open_memstream(&self->header, &self->header_bytes);
    if (!out)
        return strerror(ENOMEM);
    print_header(out, self);
    bool is_whole = !ferror(out);
    if (fclose(out) != 0 || !is_whole)
        return strerror(ENOMEM);
    put_start(self->header, self->header_bytes);
    return NULL;
}

/* The caller frees self->header, also after a failure. */
static const char *lay_out(npy *self, const trm_stored_arrays *all)
{
    *self = (npy){.all = all, .fd = -1, .keeps_auxiliary = true};
    for (uint32_t i = 0; i < all->arrays; i++)
        self->keeps_auxiliary &= all->array[i].is_auxiliary;
    for (uint32_t i = 0; i < all->arrays; i++) {
        self->offset[i] = self->cell_bytes;
        self->members += is_member(self, &all->array[i]);
        self->cell_bytes += is_member(self, &all->array[i]) * trm_stored_bytes(all->array[i].type);
    }
    return make_header(self);
}

/* ---- Blocks in any order ---- */

static const char *create(void **file, bool *is_concurrent, const char *path, const trm_stored_arrays *all)
{
    npy *self = *file = malloc(sizeof *self);
    if (!self)
        return strerror(ENOMEM);
    const char *wrong = lay_out(self, all);
    *is_concurrent = self->members == 1;
    if (!wrong)
        wrong = create_empty(&self->fd, path);
    return wrong ? wrong : write_at(self->fd, 0, self->header, self->header_bytes);
}

/* The first member has made the cells that the others read back. */
static const char *put_member(const npy *self, uint32_t array, uint64_t offset, const char *cells,
                              size_t count)
{
    static char mixed[256 << 10];
    size_t bytes = trm_stored_bytes(self->all->array[array].type), most = sizeof mixed / self->cell_bytes;
    const char *wrong = NULL;
    for (size_t now; count && !wrong; count -= now, offset += now * self->cell_bytes) {
        now = count < most ? count : most;
        size_t len = now * self->cell_bytes;
        if (self->offset[array] && pread(self->fd, mixed, len, (off_t)offset) != (ssize_t)len)
            return strerror(EIO);
        for (size_t i = 0; i < now; i++, cells += bytes)
            memcpy(mixed + i * self->cell_bytes + self->offset[array], cells, bytes);
        wrong = write_at(self->fd, offset, mixed, len);
    }
    return wrong;
}

static const char *put(void *file, uint32_t index, const uint64_t *first, const uint64_t *count, void *cells)
{
    const npy *self = file;
    const trm_stored_array *array = &self->all->array[index];
    uint64_t offset = self->header_bytes + cell_number(self->all, array, first) * self->cell_bytes;
    if (!is_member(self, array))
        return NULL;
    if (self->members > 1)
        return put_member(self, index, offset, cells, cells_of_box(array, count));
    return write_at(self->fd, offset, cells, cells_of_box(array, count) * self->cell_bytes);
}

static const char *close_file(void *file)
{
    npy *self = file;
    const char *wrong = close_written(self->fd);
    free(self->header);
    free(self);
    return wrong;
}

const trm_array_writer trm_module_array_writer = {create, put, close_file};

/* ---- A stream ---- */

static trm_array_stream stream;

static const char *begin_stream(const trm_array_stream *to)
{
    static npy file;
    free(file.header);
    stream = *to;
    const char *wrong = lay_out(&file, to->all);
    if (!wrong)
        append_all(to, file.header, file.header_bytes);
    return wrong;
}

static void write_stream(double *cells, size_t count)
{
    append_all(&stream, cells, count * sizeof *cells);
}

const trm_array_streamer trm_module_array_streamer = {begin_stream, write_stream};
