/* A type is a string such as '<f4', or a list of members (NAME, TYPE) or (NAME, TYPE, SHAPE). A name may be
 * (TITLE, NAME), and padding is a member without a name. */
#include "config.h"

#include "npy_header.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DEPTH_MAX 16u
#define NAME_BYTES 1024u
#define DAMAGED "its header is damaged: " COPY_AGAIN

typedef struct parser {
    array_file *owner;
    npy_header *out;
    npy_member **end;
    const char *at;
    const char *wrong; /* once it is set, the text is at its end */
    bool is_utf8;
} parser;

static void fail(parser *self, const char *wrong)
{
    if (!self->wrong)
        self->wrong = wrong;
    self->at = "";
}

static char peek(parser *self)
{
    self->at += strspn(self->at, " \t\r\n");
    return *self->at;
}

static bool accept(parser *self, const char *word)
{
    if (!peek(self) || strncmp(self->at, word, strlen(word)) != 0)
        return false;
    self->at += strlen(word);
    return true;
}

static void expect(parser *self, const char *word)
{
    if (!accept(self, word))
        fail(self, DAMAGED);
}

/* Whether another item follows `count` items of a sequence, which may end with a comma. */
static bool has_item(parser *self, const char *close, size_t count)
{
    if (count && !accept(self, ",")) {
        expect(self, close);
        return false;
    }
    return !accept(self, close) && !self->wrong;
}

/* Escapes of unprintable characters stay as they are written. */
static void parse_string(parser *self, char out[NAME_BYTES])
{
    size_t len = 0;
    accept(self, "u");
    char quote[] = {peek(self) == '"' ? '"' : '\'', 0};
    expect(self, quote);
    while (*self->at && *self->at != *quote && len + 2 < NAME_BYTES) {
        if (self->at[0] == '\\' && (self->at[1] == '\\' || self->at[1] == *quote))
            self->at++;
        uint8_t byte = (uint8_t)*self->at++;
        if (byte >= 0x80 && !self->is_utf8) {
            out[len++] = (char)(0xc0 | byte >> 6);
            byte &= 0xbf;
        }
        out[len++] = (char)byte;
    }
    out[len] = 0;
    expect(self, quote);
}

static void parse_shape(parser *self, box *out)
{
    expect(self, "(");
    while (has_item(self, ")", out->axes)) {
        char *end;
        if (out->axes == TRM_AXES_MAX)
            fail(self, "it has more than 32 axes: reshape the array");
        if (peek(self) < '0' || peek(self) > '9') {
            fail(self, DAMAGED);
            return;
        }
        out->count[out->axes++] = strtoull(self->at, &end, 10);
        self->at = end;
        accept(self, "L"); /* from Python 2 */
    }
}

static void add_member(parser *self, const npy_member *like, const char *suffix)
{
    npy_member *made = array_file_alloc(self->owner, sizeof *made);
    const char *name = array_file_print(self->owner, "%s%s", like->name, suffix);
    if (!made || !name) {
        fail(self, NO_MEMORY);
        return;
    }
    *made = *like;
    made->name = name;
    made->type.bytes = (uint32_t)least(like->bytes, UINT32_MAX);
    made->offset = self->out->item_bytes;
    self->out->item_bytes = capped_sum(made->offset, made->bytes);
    *self->end = made;
    self->end = &made->next;
}

static void set_time(npy_member *out, const char *code, bool is_duration)
{
    static const struct unit {
        const char *code, *name;
        cell_kind kind;
        uint32_t factor, scale;
    } units[] = {{"[Y]", "years", CELL_MONTHS, 12, 0},
                 {"[M]", "months", CELL_MONTHS, 1, 0},
                 {"[W]", "weeks", CELL_DAYS, 7, 0},
                 {"[D]", "days", CELL_DAYS, 1, 0},
                 {"[h]", "hours", CELL_SECONDS, 3600, 0},
                 {"[m]", "minutes", CELL_SECONDS, 60, 0},
                 {"[s]", "seconds", CELL_SECONDS, 1, 0},
                 {"[ms]", "milliseconds", CELL_SECONDS, 1, 3},
                 {"[us]", "microseconds", CELL_SECONDS, 1, 6},
                 {"[ns]", "nanoseconds", CELL_SECONDS, 1, 9},
                 {"[ps]", "picoseconds", CELL_SECONDS, 1, 12},
                 {"[fs]", "femtoseconds", CELL_SECONDS, 1, 15},
                 {"[as]", "attoseconds", CELL_SECONDS, 1, 18},
                 {0}};
    const struct unit *unit = units;
    while (unit->code && strcmp(unit->code, code) != 0)
        unit++;
    if (!unit->code) {
        out->unreadable = "a time without a plain unit";
    } else if (is_duration) {
        out->type.kind = CELL_SIGNED;
        out->units = unit->name;
    } else {
        out->type.kind = unit->kind;
        out->type.factor = unit->factor;
        out->type.scale = unit->scale;
    }
}

/* Returns false for a type that NumPy does not have. */
static bool set_kind(npy_member *out, char letter, const char *rest)
{
    uint64_t bytes = out->bytes;
    bool is_word = bytes == 2 || bytes == 4 || bytes == 8;
    switch (letter) {
    case 'b':
        out->type.kind = CELL_BOOL;
        return bytes == 1;
    case 'i':
    case 'u':
        out->type.kind = letter == 'i' ? CELL_SIGNED : CELL_UNSIGNED;
        return bytes == 1 || is_word;
    case 'f':
    case 'c':
        out->type.kind = CELL_FLOAT;
        if (!is_word)
            out->unreadable = "a number of extended precision";
        return true;
    case 'M':
    case 'm':
        set_time(out, rest, letter == 'm');
        return bytes == 8;
    case 'S':
        out->type.kind = CELL_BYTES;
        return true;
    case 'U':
        out->type.kind = CELL_UTF32;
        out->bytes = capped_product(bytes, 4);
        return true;
    default:
        out->unreadable = "opaque data";
        return letter == 'V';
    }
}

static void parse_plain_type(parser *self, const char *name)
{
    char text[NAME_BYTES] = "", *rest;
    parse_string(self, text);
    char *letter = text + (*text && strchr("<>|=", *text));
    npy_member member = {.name = name, .bytes = strtoull(letter + 1, &rest, 10)};
    member.type.swapped = *text == (HOST_IS_BIG_ENDIAN ? '<' : '>');
    if (*letter == 'c')
        member.bytes /= 2;
    if (*letter == 'O') {
        fail(self, "it holds pickled Python objects: save numbers, or text of a fixed length");
    } else if (!set_kind(&member, *letter, rest) || (*rest && *rest != '[')) {
        fail(self, DAMAGED);
    } else if (*letter == 'c') { /* named as h5py names the parts */
        add_member(self, &member, ".r");
        add_member(self, &member, ".i");
    } else if (*letter == 'V' && name[strlen(name) - 1] == '.') {
        self->out->item_bytes = capped_sum(self->out->item_bytes, member.bytes);
    } else {
        add_member(self, &member, "");
    }
}

/* Repeats the item's bytes from `offset`, which hold the members from `first`. */
static void repeat(parser *self, npy_member *first, uint64_t offset, const box *shape)
{
    uint64_t once = self->out->item_bytes - offset, bytes = capped_product(once, box_cells(shape));
    self->out->item_bytes = capped_sum(offset, bytes);
    for (npy_member *member = first; member; member = member->next) {
        if (member->bytes != once || member->shape.axes)
            member->unreadable = "part of an array of structures within a structure";
        member->shape = *shape;
        member->bytes = bytes;
    }
}

static void parse_type(parser *self, const char *name, unsigned depth);

static void parse_member(parser *self, const char *outer, unsigned depth)
{
    char own[NAME_BYTES], name[NAME_BYTES];
    npy_member **first = self->end;
    uint64_t offset = self->out->item_bytes;
    expect(self, "(");
    bool has_title = accept(self, "(");
    parse_string(self, own);
    if (has_title) {
        expect(self, ",");
        parse_string(self, own);
        expect(self, ")");
    }
    expect(self, ",");
    if (depth == DEPTH_MAX || snprintf(name, sizeof name, "%s.%s", outer, own) >= (int)sizeof name) {
        fail(self, "its members are nested too deeply, or their names are too long: save a simpler type");
        return;
    }
    parse_type(self, name, depth + 1);
    if (!has_item(self, ")", 2))
        return;
    box shape = {0};
    parse_shape(self, &shape);
    repeat(self, *first, offset, &shape);
    expect(self, ")");
}

static void parse_type(parser *self, const char *name, unsigned depth)
{
    if (!accept(self, "[")) {
        parse_plain_type(self, name);
        return;
    }
    for (size_t count = 0; has_item(self, "]", count); count++)
        parse_member(self, name, depth);
}

const char *npy_header_parse(array_file *owner, npy_header *out, const char *text, bool is_utf8)
{
    parser self = {.owner = owner, .out = out, .end = &out->members, .at = text, .is_utf8 = is_utf8};
    unsigned types = 0, orders = 0, shapes = 0;
    *out = (npy_header){0};
    expect(&self, "{");
    for (size_t count = 0; has_item(&self, "}", count); count++) {
        char key[NAME_BYTES];
        parse_string(&self, key);
        expect(&self, ":");
        if (!strcmp(key, "descr")) {
            types++;
            parse_type(&self, "value", 0);
        } else if (!strcmp(key, "shape")) {
            shapes++;
            parse_shape(&self, &out->shape);
        } else if (!strcmp(key, "fortran_order")) {
            orders++;
            out->fortran_order = accept(&self, "True");
            if (!out->fortran_order)
                expect(&self, "False");
        } else {
            fail(&self, DAMAGED);
        }
    }
    if (types != 1 || orders != 1 || shapes != 1 || peek(&self))
        fail(&self, DAMAGED);
    return self.wrong;
}
