/* See array_list.h. */
#include "jobs/output/array_list.h"

#include <ctype.h>

#define BLANKS " \t\r\n"
#define NUMBERS_MAX 256u /* of an attribute */

typedef struct parser {
    trm_array_list *list;
    trm_array_layout *layout;
    const char *at, *token;     /* what is left; where the last token began */
    const char *wanted, *wrong; /* of the first mistake: what should be there, and what is */
    char word[TRM_STORED_NAME_BYTES];
} parser;

static bool is_of_storage(const char *name)
{
    return *name == '_' || !strcmp(name, "missing_value") || !strcmp(name, "scale_factor") ||
           !strcmp(name, "add_offset");
}

/* After a mistake the text seems to have ended. */
static bool expect(parser *self, bool holds, const char *wanted)
{
    if (!holds && !self->wanted) {
        self->wanted = wanted;
        self->wrong = self->token;
        self->at = "";
    }
    return !self->wanted;
}

static char peek(parser *self)
{
    self->at += strspn(self->at, BLANKS);
    self->token = self->at;
    return *self->at;
}

static bool take(parser *self, char sign)
{
    bool is_there = peek(self) == sign;
    self->at += is_there;
    return is_there;
}

/* The result may be empty, and is valid until the next call. */
static const char *take_word(parser *self)
{
    peek(self);
    size_t len = strcspn(self->at, BLANKS "();:,='\"");
    if (!expect(self, len < sizeof self->word, "a shorter name"))
        len = 0;
    memcpy(self->word, self->at, len);
    self->word[len] = 0;
    self->at += len;
    return self->word;
}

static const char *take_name(parser *self)
{
    const char *name = take_word(self);
    bool begins_well = isalnum((uint8_t)*name) || *name == '_' || *name & 0x80;
    expect(self, begins_well && !strchr(name, '/'), "a name");
    return name;
}

static uint64_t take_size(parser *self)
{
    uint64_t size = 0;
    const char *word = take_word(self);
    trm_read_u64(word, strlen(word), &size);
    expect(self, size && size <= TRM_ARRAY_CELLS_MAX, "a positive size");
    return size;
}

static void take_axis(parser *self, trm_stored_array *array)
{
    uint32_t axis = trm_array_layout_add_axis(self->layout, take_name(self));
    for (uint32_t a = 0; a < array->axes; a++)
        expect(self, array->axis[a] != axis, "an axis that the array does not have yet");
    if (expect(self, array->axes < TRM_AXES_MAX, "fewer axes"))
        array->axis[array->axes++] = axis;
    if (!take(self, '='))
        return;
    uint64_t size = take_size(self), *known = &self->layout->all.axis[axis].size;
    expect(self, !*known || *known == size, "the size that the axis had before");
    *known = size;
    self->layout->is_sized[axis] = true;
}

static void take_array(parser *self)
{
    static const char *const types[] = {
        [TRM_STORED_INT] = "int", [TRM_STORED_FLOAT] = "float", [TRM_STORED_DOUBLE] = "double"};
    trm_stored_type type = TRM_STORED_INT;
    take_word(self);
    while (type < TRM_STORED_DOUBLE && strcmp(types[type], self->word) != 0)
        type++;
    expect(self, !strcmp(types[type], self->word), "float, double or int");
    const char *name = take_name(self);
    expect(self, trm_array_layout_find_array(self->layout, name) == TRM_NOT_LAID_OUT, "a new name");
    uint32_t index = trm_array_layout_add_array(self->layout, name, type);
    self->list->takes_axes[index] = !take(self, '(');
    if (!self->list->takes_axes[index] && !take(self, ')')) {
        do
            take_axis(self, &self->layout->all.array[index]);
        while (take(self, ','));
        expect(self, take(self, ')'), "',' or ')'");
    }
    if (!*take_word(self))
        return;
    expect(self, !strcmp(self->word, "like"), "';' or 'like'");
    expect(self, *take_word(self), "a variable");
    self->list->like[index] = trm_array_layout_keep(self->layout, self->word, strlen(self->word));
}

static const char *take_text(parser *self)
{
    const char *begin = self->at + 1, *end = strchr(begin, *self->at);
    if (!expect(self, end, "a closing quote"))
        return "";
    self->at = end + 1;
    return trm_array_layout_keep(self->layout, begin, (size_t)(end - begin));
}

static size_t take_numbers(parser *self, double out[NUMBERS_MAX])
{
    size_t count = 0;
    do {
        const char *word = take_word(self);
        count += expect(self, trm_read_f64(word, strlen(word), &out[count]), "a number, or a text in quotes");
    } while (count < NUMBERS_MAX && take(self, ','));
    return count;
}

static void take_attribute(parser *self)
{
    double numbers[NUMBERS_MAX];
    trm_stored_attribute it = {.array = TRM_OF_FILE, .number = numbers};
    if (*take_word(self))
        it.array = trm_array_layout_find_array(self->layout, self->word);
    expect(self, it.array != TRM_NOT_LAID_OUT, "an array that was declared before");
    expect(self, take(self, ':'), "':'");
    expect(self, !is_of_storage(take_name(self)), "an attribute that does not change how values are stored");
    it.name = trm_array_layout_keep(self->layout, self->word, strlen(self->word));
    expect(self, take(self, '='), "'='");
    if (peek(self) == '"' || peek(self) == '\'')
        it.text = take_text(self);
    else
        it.count = take_numbers(self, numbers);
    trm_array_layout_add_attribute(self->layout, it);
}

static void take_statements(parser *self)
{
    while (peek(self)) {
        if (self->at[strcspn(self->at, ":;(")] == ':')
            take_attribute(self);
        else
            take_array(self);
        expect(self, !peek(self) || take(self, ';'), "';'");
    }
    expect(self, self->layout->all.arrays, "an array, such as \"float x(lat, lon)\",");
}

static void take_chunks(parser *self)
{
    do {
        uint32_t axis = trm_array_layout_add_axis(self->layout, take_name(self));
        expect(self, take(self, '='), "'='");
        if (!take(self, '*'))
            self->layout->chunk[axis] = take_size(self);
    } while (take(self, ','));
    expect(self, !peek(self), "','");
}

trm_status trm_array_list_parse(trm_array_list *self, const char *arrays, const char *chunks, trm_err *err)
{
    parser state = {.list = self, .layout = &self->layout, .at = arrays};
    const char *field = ".arrays";
    take_statements(&state);
    if (chunks && !state.wanted) {
        field = ".chunks";
        state.at = chunks;
        take_chunks(&state);
    }
    if (self->layout.failed)
        return trm_err_set(err, TRM_EJOB, "an output may have up to %u arrays and %u axes",
                           TRM_STORED_ARRAYS_MAX, TRM_STORED_AXES_MAX);
    if (state.wanted && !*state.wrong)
        return trm_err_set(err, TRM_EJOB, "%s needs %s at its end", field, state.wanted);
    if (state.wanted)
        return trm_err_set(err, TRM_EJOB, "%s needs %s at \"%.40s\"", field, state.wanted, state.wrong);
    return TRM_OK;
}
