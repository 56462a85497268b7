#include "config.h"

#include "conventions.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define PATH_BYTES 4096u /* of an array that another one names */

const char *const conventions_references[] = {"bounds",        "climatology",   "coordinates", "grid_mapping",
                                              "cell_measures", "formula_terms", NULL};

array *conventions_find_beside(const array_file *file, const array *owner, const char *name, size_t len)
{
    array *found = NULL;
    for (size_t group = strlen(owner->name); !found && group-- > 0;) {
        char path[PATH_BYTES];
        if (group && owner->name[group - 1] != '/')
            continue;
        if (snprintf(path, sizeof path, "%.*s%.*s", (int)group, owner->name, (int)len, name) <
            (int)sizeof path)
            found = array_file_find(file, path);
    }
    return found;
}

void conventions_mark_auxiliary(array_file *file, const array *owner, const char *names)
{
    while (*names) {
        size_t len = strcspn(names, " ");
        array *named = conventions_find_beside(file, owner, names, len);
        if (named && !array_has_same_axes(owner, named))
            named->auxiliary = true;
        names += len + strspn(names + len, " ");
    }
}

bool conventions_is_time(const array *self)
{
    static const char *const durations[] = {"days",         "hours",        "minutes",    "seconds",
                                            "milliseconds", "microseconds", "nanoseconds"};
    if (!self->units)
        return false;
    for (size_t i = 0; i < sizeof durations / sizeof *durations; i++)
        if (!strcmp(self->units, durations[i]))
            return true;
    return strcasestr(self->units, " since ");
}

static long double lowest(const cell_type *type)
{
    if (type->kind == CELL_FLOAT)
        return -INFINITY;
    if (type->kind == CELL_UNSIGNED)
        return 0;
    return -ldexpl(1, 8 * (int)type->bytes - 1);
}

static long double highest(const cell_type *type)
{
    if (type->kind == CELL_FLOAT)
        return INFINITY;
    return lowest(type) + ldexpl(1, 8 * (int)type->bytes) - 1;
}

long double conventions_default_fill(const cell_type *type)
{
    if (!cell_is_number(type) || type->bytes == 1)
        return NAN;
    if (type->kind == CELL_FLOAT)
        return 9.9692099683868690e+36;
    if (type->kind == CELL_UNSIGNED)
        return highest(type) - (type->bytes == 8);
    return lowest(type) + 1 + (type->bytes == 8);
}

static attribute *find(const array *self, const char *name)
{
    attribute *one = self->attributes;
    while (one && strcmp(one->name, name) != 0)
        one = one->next;
    return one;
}

/* Returns NULL unless the attribute has numbers. Some programs write a number as text. */
static const attribute *find_numbers(const array *self, const char *name)
{
    attribute *one = find(self, name);
    if (one && one->text) {
        char *end;
        one->number[0] = strtold(one->text, &end);
        one->count = end != one->text && !end[strspn(end, " f")];
    }
    return one && one->count ? one : NULL;
}

/* Returns the attribute with the lower (0) or upper (1) limit, or NULL. Sets *index to its place there. */
static const attribute *find_limit(const array *self, size_t *index)
{
    const attribute *one = find_numbers(self, "valid_range");
    if (one && one->count == 2)
        return one;
    one = find_numbers(self, *index ? "valid_max" : "valid_min");
    *index = 0;
    return one && one->count == 1 ? one : NULL;
}

/* The NetCDF User's Guide lets a range in a wider type say that bytes are unsigned. */
static bool has_unsigned_range(const array *self)
{
    size_t lower = 0, upper = 1;
    const attribute *low = find_limit(self, &lower), *high = find_limit(self, &upper);
    if (self->type.bytes != 1 || !low || !high || high->is_float || high->text)
        return false;
    return low->number[lower] >= 0 && high->number[upper] > INT8_MAX && high->number[upper] <= UINT8_MAX;
}

static bool has_unsigned_as(const array *self, const char *truth)
{
    const attribute *one = find(self, "_Unsigned");
    return one && one->text && !strcasecmp(one->text, truth);
}

static void read_sign(array *self)
{
    cell_kind stored = self->type.kind;
    if (stored != CELL_SIGNED && stored != CELL_UNSIGNED)
        return;
    if (has_unsigned_as(self, "false"))
        self->type.kind = CELL_SIGNED;
    else if (has_unsigned_as(self, "true") || has_unsigned_range(self))
        self->type.kind = CELL_UNSIGNED;
    self->has_other_sign = self->type.kind != stored || has_unsigned_as(self, "true");
    if (self->type.kind != stored)
        self->has_default_fill = false; /* that of the stored type lies in the middle of the range */
}

static long double number_of(const array *self, const attribute *one, size_t index)
{
    long double number = one->number[index];
    if (one->is_float || !self->has_other_sign)
        return number;
    long double values = highest(&self->type) - lowest(&self->type) + 1;
    if (self->type.kind == CELL_UNSIGNED && number < 0)
        return number + values;
    if (number > highest(&self->type) && number < values)
        return number - values;
    return number;
}

/* It has 11 bits, and none below 2^-24. */
static double nearest_float16(double number)
{
    if (!isfinite(number))
        return number;
    double step = exp2(fmax(logb(number) - 10, -24));
    return rint(number / step) * step;
}

static cell_number in_type(const cell_type *type, long double number)
{
    if (type->kind == CELL_FLOAT && type->bytes == 2)
        return (cell_number){.f = nearest_float16((double)number)};
    if (type->kind == CELL_FLOAT && type->bytes == 8)
        return (cell_number){.f = (double)number};
    if (type->kind == CELL_FLOAT) /* the double 1e20 stands for the float 1e20f */
        return (cell_number){.f = (float)number};
    if (type->kind == CELL_UNSIGNED)
        return (cell_number){.u = (uint64_t)number};
    return (cell_number){.i = (int64_t)number};
}

static void add_fill(array *self, long double number)
{
    cell_rules *rules = self->rules;
    if (!(number >= lowest(&self->type) && number <= highest(&self->type)))
        return;
    if (self->type.kind != CELL_FLOAT && number != floorl(number))
        return;
    cell_number fill = in_type(&self->type, number);
    for (size_t i = 0; i < rules->fills; i++)
        if (rules->fill[i].u == fill.u)
            return;
    rules->fill[rules->fills++] = fill;
}

static const char *read_fills(array *self)
{
    const attribute *fill = find_numbers(self, "_FillValue"), *missing = find_numbers(self, "missing_value");
    if (fill && fill->count > 1)
        return complain("the _FillValue of '%s' is not one number: correct that attribute", self->name);
    if (missing && missing->count >= CELL_FILLS_MAX)
        return complain("the missing_value of '%s' has more than %u numbers: use valid_range", self->name,
                        CELL_FILLS_MAX - 1);
    if (fill)
        add_fill(self, number_of(self, fill, 0));
    else if (self->has_default_fill)
        add_fill(self, conventions_default_fill(&self->type));
    for (size_t i = 0; missing && i < missing->count; i++)
        add_fill(self, number_of(self, missing, i));
    return NULL;
}

static const char *read_packing(array *self, const char *name, double *out)
{
    if (!find(self, name))
        return NULL;
    const attribute *one = find_numbers(self, name);
    if (!one || one->count != 1 || !isfinite(one->number[0]))
        return complain("the %s of '%s' is not one number: correct that attribute", name, self->name);
    *out = (double)one->number[0];
    self->rules->packed = true;
    return NULL;
}

/* Narrows the range of stored values. A limit in floating point for packed integers is meant for the
 * unpacked values, as in NCEP's reanalyses. */
static void read_limit(array *self, size_t index, long double *stored, double *unpacked)
{
    const attribute *one = find_limit(self, &index);
    if (!one)
        return;
    self->rules->has_range = true;
    if (self->rules->packed && one->is_float && self->type.kind != CELL_FLOAT)
        *unpacked = (double)one->number[index];
    else
        *stored = number_of(self, one, index);
}

static bool unpacks_into_range(const array *self)
{
    const cell_rules *rules = self->rules;
    long double one = lowest(&self->type) * rules->scale + rules->offset;
    long double other = highest(&self->type) * rules->scale + rules->offset;
    return !(fmaxl(one, other) < rules->unpacked_low || fminl(one, other) > rules->unpacked_high);
}

static const char *read_range(const array_file *file, array *self)
{
    cell_rules *rules = self->rules;
    long double low = -INFINITY, high = INFINITY;
    if (!file->ignores_ranges) {
        read_limit(self, 0, &low, &rules->unpacked_low);
        read_limit(self, 1, &high, &rules->unpacked_high);
    }
    if (!unpacks_into_range(self)) { /* then the limits can only be meant for the stored values */
        low = fmaxl(low, rules->unpacked_low);
        high = fminl(high, rules->unpacked_high);
        rules->unpacked_low = -INFINITY;
        rules->unpacked_high = INFINITY;
    }
    if (conventions_is_time(self) &&
        self->type.kind == CELL_SIGNED) /* xarray stores NaT without a _FillValue */
        low = fmaxl(low, INT64_MIN + 1);
    /* Packing has rounded a value at the limit by up to half a step. */
    rules->unpacked_low -= fabs(rules->scale) / 2;
    rules->unpacked_high += fabs(rules->scale) / 2;
    low = fmaxl(low, lowest(&self->type));
    high = fminl(high, highest(&self->type));
    if (self->type.kind != CELL_FLOAT) {
        low = ceill(low);
        high = floorl(high);
    }
    if (low > high)
        return complain("the valid range of '%s' is empty: correct that attribute, add _Unsigned, or give "
                        "--valid-range off",
                        self->name);
    rules->low = in_type(&self->type, low);
    rules->high = in_type(&self->type, high);
    return NULL;
}

static const char *list_numbers(array_file *file, array *self, size_t count)
{
    trm_numeric_attribute *next = self->numeric = array_file_alloc(file, (count + 1) * sizeof *next);
    double *number = array_file_alloc(file, count * CELL_FILLS_MAX * sizeof *number);
    if (!next || !number)
        return NO_MEMORY;
    for (const attribute *one = self->attributes; one; one = one->next) {
        if (one->text || !one->count || one->count > CELL_FILLS_MAX)
            continue;
        *next++ = (trm_numeric_attribute){one->name, number, one->count};
        for (size_t i = 0; i < one->count; i++)
            *number++ = (double)one->number[i];
    }
    return NULL;
}

static const char *list_attributes(array_file *file, array *self)
{
    size_t count = 0;
    for (const attribute *one = self->attributes; one; one = one->next)
        count++;
    const char **next = self->texts = array_file_alloc(file, (2 * count + 1) * sizeof *next);
    if (!next)
        return NO_MEMORY;
    for (const attribute *one = self->attributes; one; one = one->next) {
        if (!one->text)
            continue;
        *next++ = one->name;
        *next++ = one->text;
        if (!strcmp(one->name, "units"))
            self->units = one->text;
    }
    self->rules->text_fill = trm_attribute(self->texts, "_FillValue");
    return list_numbers(file, self, count);
}

const char *conventions_apply(array_file *file, array *self)
{
    cell_rules *rules = self->rules = array_file_alloc(file, sizeof *rules);
    if (!rules)
        return NO_MEMORY;
    *rules = (cell_rules){.scale = 1, .unpacked_low = -INFINITY, .unpacked_high = INFINITY};
    const char *wrong = list_attributes(file, self);
    if (wrong || cell_is_text(&self->type) || self->type.kind == CELL_BOOL)
        return wrong;
    read_sign(self);
    wrong = read_fills(self);
    if (!wrong)
        wrong = read_packing(self, "scale_factor", &rules->scale);
    if (!wrong)
        wrong = read_packing(self, "add_offset", &rules->offset);
    if (!wrong)
        wrong = read_range(file, self);
    return wrong;
}
