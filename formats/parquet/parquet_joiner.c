/* Makes one Parquet file of several that lie one after the other, by appending a footer with all their row
 * groups. Readers never see the earlier footers. libparquet cannot move a row group, and takes longer to load
 * than this takes to run.
 *
 * A footer is a FileMetaData of parquet.thrift in Thrift's compact protocol, its length, and "PAR1". */
#include <trireme_writer.h>

#include <stdlib.h>
#include <string.h>

#define DEPTH_MAX 16u
#define END_BYTES 8u

enum { T_TRUE = 1, T_FALSE, T_BYTE, T_I16, T_I32, T_I64, T_DOUBLE, T_BINARY, T_LIST, T_STRUCT = 12 };
enum { FILE_ROWS = 3, GROUP_COLUMNS = 1, GROUP_ORDINAL = 7, CHUNK_METADATA = 3 }; /* numbers of fields */
typedef enum kind { OTHER, GROUP, CHUNK, METADATA } kind;                         /* of a struct */

/* By kind: a bit for each field that is an offset in the file. */
static const uint32_t offset_fields[] = {[GROUP] = 1 << 5, [CHUNK] = 1 << 2, [METADATA] = 7 << 9 | 1 << 14};

typedef struct joiner {
    const trm_joined_files *files;
    const uint8_t *at, *end;
    bool failed, copies;
    uint64_t shift, written, rows, groups;
    uint8_t *head; /* the version and the schema, which all must share */
    size_t head_bytes;
} joiner;

static void put(joiner *self, const void *bytes, size_t len)
{
    if (!self->copies || self->failed)
        return;
    self->failed = !self->files->append(self->files->context, bytes, len);
    self->written += len;
}

static void put_byte(joiner *self, uint64_t byte)
{
    put(self, &(uint8_t){(uint8_t)byte}, 1);
}

static uint64_t put_varint(joiner *self, uint64_t number)
{
    uint64_t rest = number;
    for (; rest >= 0x80; rest >>= 7)
        put_byte(self, rest | 0x80);
    put_byte(self, rest);
    return number;
}

static unsigned get_byte(joiner *self)
{
    self->failed |= self->at == self->end;
    return self->failed ? 0 : *self->at++;
}

static uint64_t get_varint(joiner *self)
{
    uint64_t number = 0, byte = 0x80;
    for (unsigned bits = 0; byte & 0x80 && bits < 64; bits += 7) {
        byte = get_byte(self);
        number |= (byte & 0x7f) << bits;
    }
    return number;
}

static void copy_bytes(joiner *self, uint64_t len)
{
    self->failed |= len > (uint64_t)(self->end - self->at);
    put(self, self->at, len);
    if (!self->failed)
        self->at += len;
}

static void copy_value(joiner *self, unsigned type, kind of, unsigned depth);

static kind kind_within(kind of, uint64_t field)
{
    if (of == GROUP && field == GROUP_COLUMNS)
        return CHUNK;
    return of == CHUNK && field == CHUNK_METADATA ? METADATA : OTHER;
}

/* Signed numbers are doubled. A group's ordinal, its last field, serves only encryption and is left out.
 * NOLINTNEXTLINE(misc-no-recursion): up to DEPTH_MAX */
static void copy_struct(joiner *self, kind of, unsigned depth)
{
    uint64_t field = 0;
    for (unsigned head; (head = get_byte(self));) {
        unsigned type = head & 15;
        self->failed |= of == GROUP && field >= GROUP_ORDINAL;
        field += head >> 4;
        if (of == GROUP && field == GROUP_ORDINAL) {
            get_varint(self);
            continue;
        }
        put_byte(self, head);
        if (head == type)
            field = put_varint(self, get_varint(self)) / 2;
        if (type == T_I64 && field < 32 && offset_fields[of] >> field & 1) {
            uint64_t offset = get_varint(self);
            put_varint(self, offset ? offset + 2 * self->shift : 0);
        } else if (type > T_FALSE) {
            copy_value(self, type, kind_within(of, field), depth + 1);
        }
    }
    put_byte(self, 0);
}

/* NOLINTNEXTLINE(misc-no-recursion): likewise */
static void copy_value(joiner *self, unsigned type, kind of, unsigned depth)
{
    self->failed |= depth > DEPTH_MAX || (type > T_LIST && type != T_STRUCT);
    if (type == T_STRUCT) {
        copy_struct(self, of, depth);
    } else if (type == T_LIST) {
        unsigned head = get_byte(self);
        put_byte(self, head);
        uint64_t count = head >> 4 == 15 ? put_varint(self, get_varint(self)) : head >> 4;
        while (count-- > 0 && !self->failed)
            copy_value(self, head & 15, of, depth + 1);
    } else if (type == T_BINARY) {
        copy_bytes(self, put_varint(self, get_varint(self)));
    } else if (type >= T_I16 && type <= T_I64) {
        put_varint(self, get_varint(self));
    } else {
        copy_bytes(self, type == T_DOUBLE ? sizeof(double) : 1);
    }
}

/* Reads up to the first row group, adds up the counts, and returns that of the groups. */
static uint64_t read_head(joiner *self)
{
    const uint8_t *begin = self->at;
    for (unsigned field = 1; field < FILE_ROWS; field++)
        copy_value(self, get_byte(self) & 15, OTHER, 0);
    self->failed |= get_byte(self) != (1 << 4 | T_I64);
    size_t len = (size_t)(self->at - begin);
    if (!self->head && (self->head = malloc(len + 1)))
        memcpy(self->head, begin, self->head_bytes = len);
    self->failed |= !self->head || len != self->head_bytes || memcmp(self->head, begin, len) != 0;
    self->rows += get_varint(self) / 2;
    self->failed |= get_byte(self) != (1 << 4 | T_LIST);
    uint64_t groups = get_byte(self) >> 4;
    if (groups == 15)
        groups = get_varint(self);
    self->groups += groups;
    return groups;
}

/* Returns the footer, which the caller frees, and points at it. */
static uint8_t *read_footer(joiner *self, size_t file)
{
    const trm_joined_files *files = self->files;
    uint64_t end = files->bytes[file] - END_BYTES;
    uint32_t len = 0;
    uint8_t *footer = NULL;
    if (files->bytes[file] > END_BYTES && files->read(files->context, file, end, &len, sizeof len) && len &&
        len <= end)
        footer = malloc(len);
    self->failed = !footer || !files->read(files->context, file, end - len, footer, len);
    self->at = footer;
    self->end = self->failed ? footer : footer + len;
    return footer;
}

static void visit_files(joiner *self, bool copies)
{
    self->shift = 0;
    for (size_t i = 0; i < self->files->count && !self->failed; self->shift += self->files->bytes[i++]) {
        uint8_t *footer = read_footer(self, i);
        self->copies = false;
        uint64_t groups = self->failed ? 0 : read_head(self);
        self->copies = copies;
        while (copies && groups-- > 0 && !self->failed)
            copy_struct(self, GROUP, 0);
        if (i + 1 == self->files->count)
            copy_bytes(self, (uint64_t)(self->end - self->at));
        free(footer);
    }
}

static const char *join(const trm_joined_files *files)
{
    joiner self = {.files = files};
    visit_files(&self, false);
    self.copies = true;
    put(&self, self.head, self.head_bytes);
    put_varint(&self, 2 * self.rows);
    put_byte(&self, 1 << 4 | T_LIST);
    put_byte(&self, (self.groups < 15 ? self.groups : 15) << 4 | T_STRUCT);
    if (self.groups >= 15)
        put_varint(&self, self.groups);
    visit_files(&self, true);
    free(self.head);
    if (self.written > INT32_MAX)
        return "one footer cannot list all row groups: write a directory";
    put(&self, &(uint32_t){(uint32_t)self.written}, sizeof(uint32_t));
    put(&self, "PAR1", 4);
    return self.failed ? "its parts differ in their columns, or are damaged: give all tasks the same header"
                       : NULL;
}

const trm_table_joiner trm_module_table_joiner = {join};
