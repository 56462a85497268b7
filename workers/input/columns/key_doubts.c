/* See key_doubts.h. */
#include "workers/input/columns/key_doubts.h"

#include <math.h>

#define PLAIN_MAX 1e15 /* from here on, the text of a double has an exponent */
#define NEGATIVE_ZERO (1ull << 63)

bool trm_are_written_alike(const trm_column *one, const trm_column *other)
{
    const trm_stored_column a = trm_stored_type_of(one, false), b = trm_stored_type_of(other, false);
    if (trm_is_number_type(&a) && trm_is_number_type(&b))
        return a.scale == b.scale;
    return a.type == b.type && a.digits == b.digits;
}

static bool is_cast(const trm_settled *columns, uint32_t number)
{
    return columns->of[number] && columns->of[number]->casts;
}

/* Returns false unless the column is a directory that is named by a number. */
static bool read_directory(trm_string *text, const trm_typed_file *file, const char *name)
{
    double number;
    trm_field field = {.data = name, .len = strlen(name)};
    uint32_t found = trm_find_directory(&file->hive, field);
    if (found == TRM_NOT_FOUND ||
        trm_find_variable_in_path(&file->raw.contents, &file->hive, field, 0) != TRM_NOT_FOUND)
        return false;
    *text = file->hive.value[found];
    return trm_read_f64(text->data, text->len, &number);
}

/* Whole numbers of one length, such as years, have the order of their text. */
static void doubt_directory(const trm_settled *columns, const trm_typed_file *own, const char *name,
                            trm_task *user)
{
    trm_string first, text;
    if (!read_directory(&text, own, name))
        return;
    if (read_directory(&first, columns->first, name) && first.len == text.len &&
        strspn(text.data, "0123456789") == text.len)
        return;
    trm_warning(
        user,
        "directories such as %.80s=%.40s would be sorted as text, where 10 comes before 2: give the column "
        "a type, as with --column-types '%.80s:int64' [not-numbers]",
        name, text.data, name);
}

void trm_key_doubts_of_file(const trm_settled *columns, const trm_typed_file *own, trm_task *user)
{
    for (size_t i = 0; i < columns->wanted->shown; i++) {
        uint32_t number = columns->wanted->column[i];
        const trm_column *settled = &columns->schema.column[number], *given = &own->schema.column[number];
        if (is_cast(columns, number) || trm_column_holds(given, "nothing"))
            continue;
        bool is_alike = trm_are_written_alike(settled, given);
        if (columns->uses[number] & TRM_USE_KEY && !columns->of[number])
            is_alike &= settled->type != given->type || settled->is_float32 == given->is_float32;
        const trm_stored_column types[] = {trm_stored_type_of(settled, false),
                                           trm_stored_type_of(given, false)};
        if (!columns->uses[number] && trm_is_number_type(&types[0]) && trm_is_number_type(&types[1]))
            is_alike = true; /* only its values count */
        if (!is_alike)
            trm_warning(user,
                        "column '%.80s' has another type in input '%s' than in '%s', so equal values may be "
                        "different keys, or out of order: give it one with --column-types [column-types]",
                        given->name, own->schema.path, trm_settled_origin(columns, number));
        if (columns->uses[number] & TRM_USE_TEXT_ORDER)
            doubt_directory(columns, own, given->name, user);
    }
}

/* `is_widened`: they are floats, whose text has further digits unless they are short binary fractions. */
static void doubt_spellings(const trm_column *keys, size_t rows, bool meets_exact, bool is_widened,
                            trm_task *user)
{
    for (size_t row = 0; row < rows; row++) {
        double key = keys->f64[row];
        bool is_long = is_widened && key * 256 != rint(key * 256);
        if (!isfinite(key) || !(is_long || (meets_exact && fabs(key) >= PLAIN_MAX)))
            continue;
        char text[TRM_NUMBER_BYTES];
        trm_write_f64(text, key);
        trm_warning(
            user,
            "keys such as %s would be compared as text with ones of another type: give both one type, as "
            "with --column-types '%.80s:%s' [column-types]",
            text, keys->name, is_long ? "float" : "int64");
        return;
    }
}

void trm_key_doubts_of_batch(const trm_settled *columns, const trm_batch *batch, trm_task *user)
{
    for (size_t i = 0; i < columns->wanted->shown; i++) {
        uint32_t number = columns->wanted->column[i];
        const trm_column *keys = &batch->column[number];
        unsigned uses = columns->uses[number];
        if (!(uses & TRM_USE_KEY) || keys->type != TRM_COLUMN_F64 || !keys->f64)
            continue;
        uint32_t axis = trm_axis_of_column(columns->names, number);
        const trm_column shortened = axis == TRM_NOT_FOUND ? *keys : trm_axis_as_column(&batch->axis[axis]);
        size_t rows = axis == TRM_NOT_FOUND ? batch->rows : batch->axis[axis].count;
        const trm_settling *it = columns->of[number];
        bool is_converted = it && (it->cast.is_declared || it->rescales_all), has_negative_zero = false;
        for (size_t row = 0; row < rows; row++)
            has_negative_zero |= trm_load_u64(&shortened.f64[row]) == NEGATIVE_ZERO;
        if (has_negative_zero && !is_converted)
            trm_warning(
                user,
                "the key -0 is not the key 0: --column-types '%.80s:double' makes them one [column-types]",
                keys->name);
        bool meets_exact = columns->schema.column[number].type != TRM_COLUMN_F64;
        bool is_widened = uses & TRM_USE_MEETS_DOUBLES && shortened.is_float32 && !is_converted;
        if (meets_exact || is_widened)
            doubt_spellings(keys, batch->rows, meets_exact, is_widened, user);
    }
}
