#include "config.h"

#include "conventions.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

const char *const conventions_references[] = {"bounds",        "climatology",   "coordinates", "grid_mapping",
                                              "cell_measures", "formula_terms", NULL};

static bool same_axes(const array *a, const array *b)
{
    if (a->axes != b->axes)
        return false;
    for (size_t i = 0; i < a->axes; i++)
        if (strcmp(a->axis[i].name, b->axis[i].name) != 0)
            return false;
    return true;
}

/* A name refers to an array in its owner's group or in one above it. */
static bool refers_to(const array *owner, const char *name, size_t len, const array *other)
{
    const char *slash = strrchr(other->name, '/'), *base = slash ? slash + 1 : other->name;
    return !strncmp(base, name, len) && !base[len] &&
           !strncmp(owner->name, other->name, (size_t)(base - other->name));
}

void conventions_mark_auxiliary(array_file *file, const array *owner, const char *names)
{
    while (*names) {
        size_t len = strcspn(names, " ");
        for (size_t i = 0; i < file->count; i++)
            if (refers_to(owner, names, len, file->arrays[i]) && !same_axes(owner, file->arrays[i]))
                file->arrays[i]->auxiliary = true;
        names += len + strspn(names + len, " ");
    }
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

static bool is_declared_unsigned(const array *self)
{
    const attribute *one = find(self, "_Unsigned");
    return one && one->text && !strcasecmp(one->text, "true");
}

/* The attributes of an array with _Unsigned are stored signed too. */
static long double number_of(const array *self, const attribute *one, size_t index)
{
    long double number = one->number[index];
    if (number < 0 && !one->is_float && self->type.kind == CELL_UNSIGNED && is_declared_unsigned(self))
        return number + highest(&self->type) + 1;
    return number;
}

static cell_number in_type(const cell_type *type, long double number)
{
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
    if (!rules->fills || rules->fill[0].u != fill.u)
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
static void read_limit(array *self, const char *name, size_t index, long double *stored, double *unpacked)
{
    const attribute *one = find_numbers(self, "valid_range");
    if (!one || one->count != 2) {
        one = find_numbers(self, name);
        index = 0;
        if (!one || one->count != 1)
            return;
    }
    if (self->rules->packed && one->is_float && self->type.kind != CELL_FLOAT)
        *unpacked = (double)one->number[index];
    else
        *stored = number_of(self, one, index);
}

static const char *read_range(array *self)
{
    cell_rules *rules = self->rules;
    long double low = -INFINITY, high = INFINITY;
    read_limit(self, "valid_min", 0, &low, &rules->unpacked_low);
    read_limit(self, "valid_max", 1, &high, &rules->unpacked_high);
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
        return complain("the valid range of '%s' is empty: correct that attribute, or add _Unsigned",
                        self->name);
    rules->low = in_type(&self->type, low);
    rules->high = in_type(&self->type, high);
    return NULL;
}

static const char *list_texts(array_file *file, array *self)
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
    return NULL;
}

const char *conventions_apply(array_file *file, array *self)
{
    cell_rules *rules = self->rules = array_file_alloc(file, sizeof *rules);
    if (!rules)
        return NO_MEMORY;
    *rules = (cell_rules){.scale = 1, .unpacked_low = -INFINITY, .unpacked_high = INFINITY};
    const char *wrong = list_texts(file, self);
    if (wrong || cell_is_text(&self->type) || self->type.kind == CELL_BOOL)
        return wrong;
    if (self->type.kind == CELL_SIGNED && is_declared_unsigned(self)) {
        self->type.kind = CELL_UNSIGNED;
        self->has_default_fill = false; /* the signed one lies in the middle of the range */
    }
    wrong = read_fills(self);
    if (!wrong)
        wrong = read_packing(self, "scale_factor", &rules->scale);
    if (!wrong)
        wrong = read_packing(self, "add_offset", &rules->offset);
    if (!wrong)
        wrong = read_range(self);
    return wrong;
}
