#include "config.h"

#include "array_file.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ALIGNMENT 64u
#define MESSAGE_BYTES 600u

typedef struct allocation {
    struct allocation *next;
} allocation;

const char *complain(const char *format, ...)
{
    static char message[MESSAGE_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(message, sizeof message, format, args);
    va_end(args);
    return message;
}

void *array_file_alloc(array_file *file, uint64_t bytes)
{
    if (bytes > SIZE_MAX / 4)
        return NULL;
    allocation *made = calloc(1, ALIGNMENT + bytes);
    if (!made)
        return NULL;
    made->next = file->allocations;
    file->allocations = made;
    return (char *)made + ALIGNMENT - (uintptr_t)made % ALIGNMENT;
}

char *array_file_print(array_file *file, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    size_t bytes = (size_t)vsnprintf(NULL, 0, format, args) + 1;
    va_end(args);
    char *text = array_file_alloc(file, bytes);
    if (!text)
        return NULL;
    va_start(args, format);
    vsnprintf(text, bytes, format, args);
    va_end(args);
    return text;
}

static const char *unnamed_axis(size_t a)
{
    static char names[TRM_AXES_MAX][8];
    if (!names[a][0])
        snprintf(names[a], sizeof names[a], "dim_%u", (uint8_t)a);
    return names[a];
}

const char *array_file_add(array_file *file, array **out, const char *name, const uint64_t *shape,
                           size_t axes)
{
    assert(axes <= TRM_AXES_MAX && !file->by_name);
    if (file->count == ARRAYS_MAX)
        return complain("it has more than %u arrays: divide it into several files", ARRAYS_MAX);
    if (!(file->count & (file->count - 1))) {
        array **more = realloc(file->arrays, most(1, 2 * file->count) * sizeof *more);
        if (!more)
            return NO_MEMORY;
        file->arrays = more;
    }
    array *self = array_file_alloc(file, sizeof *self + axes * (sizeof *self->axis + sizeof *self->chunk));
    const char *copy = array_file_print(file, "%s", name);
    if (!self || !copy)
        return NO_MEMORY;
    self->name = copy;
    self->axes = axes;
    self->axis = (trm_axis *)(self + 1);
    self->chunk = (uint64_t *)(self->axis + axes);
    for (size_t a = 0; a < axes; a++) {
        self->axis[a] = (trm_axis){.name = unnamed_axis(a), .size = shape[a]};
        self->chunk[a] = 1;
    }
    *out = file->arrays[file->count++] = self;
    return NULL;
}

static int compare_names(const void *one, const void *other)
{
    return strcmp((*(array *const *)one)->name, (*(array *const *)other)->name);
}

const char *array_file_index(array_file *file)
{
    if (file->by_name)
        return NULL;
    file->by_name = array_file_alloc(file, file->count * sizeof *file->by_name);
    if (!file->by_name)
        return NO_MEMORY;
    for (size_t i = 0; i < file->count; i++)
        file->by_name[i] = file->arrays[i];
    qsort(file->by_name, file->count, sizeof *file->by_name, compare_names);
    return NULL;
}

array *array_file_find(const array_file *file, const char *name)
{
    const array *key = &(array){.name = name};
    array **found = bsearch(&key, file->by_name, file->count, sizeof *found, compare_names);
    return found ? *found : NULL;
}

attribute *array_add_attribute(array_file *file, array *self, const char *name)
{
    attribute *made = array_file_alloc(file, sizeof *made), **end = &self->attributes;
    const char *copy = array_file_print(file, "%s", name);
    if (!made || !copy)
        return NULL;
    made->name = copy;
    while (*end)
        end = &(*end)->next;
    *end = made;
    return made;
}

box array_box(const array *self)
{
    box whole = {.axes = self->axes};
    for (size_t a = 0; a < self->axes; a++)
        whole.count[a] = self->axis[a].size;
    return whole;
}

bool array_has_same_axes(const array *self, const array *other)
{
    if (self->axes != other->axes)
        return false;
    for (size_t i = 0; i < self->axes; i++)
        if (strcmp(self->axis[i].name, other->axis[i].name) != 0)
            return false;
    return true;
}

static const char *list_contents(array_file *file, trm_contents *out)
{
    trm_variable *variable = array_file_alloc(file, file->count * sizeof *variable);
    if (!variable)
        return NO_MEMORY;
    for (size_t i = 0; i < file->count; i++) {
        array *one = file->arrays[i];
        box whole = array_box(one);
        if (box_cells(&whole) > INT64_MAX)
            one->unreadable = "an array of 2^63 or more cells";
        if (!one->unreadable && (!one->type.bytes || one->type.bytes > CELL_BYTES_MAX))
            one->unreadable = "text of no length, or of more than 1 MiB per cell";
        variable[i] = (trm_variable){.name = one->name,
                                     .unreadable = one->unreadable,
                                     .axis = one->axis,
                                     .axes = one->axes,
                                     .auxiliary = one->auxiliary};
    }
    *out = (trm_contents){.variable = variable, .count = file->count, .arrays = true};
    return NULL;
}

const char *array_file_open(void **out, const array_reader *reader, const char *path, trm_contents *contents)
{
    array_file *file = calloc(1, reader->bytes);
    if (!file)
        return NO_MEMORY;
    file->reader = reader;
    const char *wrong = reader->list(file, path);
    if (!wrong)
        wrong = array_file_index(file);
    if (!wrong)
        wrong = list_contents(file, contents);
    if (wrong)
        array_file_destroy(file);
    else
        *out = file;
    return wrong;
}

void array_file_destroy(array_file *file)
{
    file->reader->close(file);
    while (file->allocations) {
        allocation *first = file->allocations;
        file->allocations = first->next;
        free(first);
    }
    free(file->arrays);
    free(file);
}
