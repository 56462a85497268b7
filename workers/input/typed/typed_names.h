/* The columns of a source with a format. Its first file decides them:
 *
 *     a table    its columns, then those of Hive directories
 *     arrays     the axes of one array, the lead, then all arrays with the same axes, then those
 *                with some of these axes that the job names
 *
 * The lead is the largest array that the job names, or else the largest of the file. --columns chooses and
 * orders the columns; the axes come first unless it names one. */
#ifndef TRM_WORKERS_INPUT_TYPED_NAMES_H
#define TRM_WORKERS_INPUT_TYPED_NAMES_H

#include "jobs/plan/conditions.h"
#include "workers/input/dialect.h"
#include "workers/input/filter/date_parts.h"
#include "workers/input/typed/format_file.h"
#include "workers/input/typed/hive_path.h"

#define TRM_NOT_FOUND UINT32_MAX

/* What a condition compares. */
typedef struct trm_subject {
    uint64_t axes; /* the lead's of that name; if there are none, it is a column */
    uint32_t column;
    trm_date_part part;
    bool is_directory; /* in the first file */
} trm_subject;

typedef struct trm_typed_names {
    trm_splitter all;         /* each ends with a zero byte, and is borrowed from the file or its Hive path */
    const trm_variable *lead; /* NULL: a table */
    const char *left_out;     /* an array of other axes, if the job named none; or NULL */
    uint64_t whole;           /* the lead's axes that no batch cuts, as in trm_choice */
    bool are_axes_chosen;     /* by --columns */
    /* The column of an axis has this very pointer as its name: dim_N if an array has taken the axis's own. */
    const char *axis_name[TRM_AXES_MAX];
    char unnamed[TRM_AXES_MAX][sizeof "dim_255"];
    size_t count; /* with the hidden columns, which lie beyond all.count (hidden_columns.h) */
    trm_derived derived[TRM_DERIVED_MAX];
    size_t derived_count;
    trm_conditions where;
    trm_subject subject[TRM_CONDITIONS_MAX];
} trm_typed_names;

/* The columns that are read. */
typedef struct trm_wanted {
    uint32_t *column; /* ascending indexes into trm_typed_names.all */
    size_t count;
    size_t shown;  /* how many of them are not hidden */
    bool narrowed; /* the job or --columns has chosen them, so a file may have further ones */
} trm_wanted;

typedef struct trm_naming {
    const char *columns; /* --columns, or NULL */
    const char *fields;  /* of the source, or NULL */
    const char *whole;   /* likewise */
    bool shared;         /* `columns` may also name those of other sources */
    bool takes_lists;    /* among `fields` */
} trm_naming;

/* `self` is zeroed; close self->all in any case. Returns TRM_ETEXT for a name that does not fit the file. */
trm_status trm_typed_names_choose(trm_typed_names *self, const trm_format_file *file,
                                  const trm_hive_path *hive, const trm_naming *naming, trm_err *err);

/* Splits a list of names as --columns has them. Returns TRM_ETEXT for a stray quote, or TRM_ENOMEM. */
trm_status trm_names_split(trm_splitter *out, const char *list, trm_err *err);

/* Return the index of a name, or in a table of the only one that differs by case, or TRM_NOT_FOUND. `hint` is
 * tried first. */
uint32_t trm_find_variable(const trm_contents *contents, trm_field name, size_t hint);
uint32_t trm_find_list(const trm_contents *contents, trm_field name);
uint32_t trm_find_axis(const trm_variable *array, trm_field name);
uint32_t trm_find_directory(const trm_hive_path *hive, trm_field name);
/* Whether the name matches no other case. Where columns may be absent, T and t are two of them: a
 * temperature and a time. Price and price are still one. */
static inline bool trm_is_own_letter(const trm_spec *spec, const char *name)
{
    return spec->absent_is_null && name[0] && !name[1];
}

bool trm_is_directory(const trm_hive_path *hive, trm_field name); /* in just that case */
/* Like trm_find_variable, but a name in another case yields to such a directory. */
uint32_t trm_find_variable_in_path(const trm_contents *contents, const trm_hive_path *hive, trm_field name,
                                   size_t hint);
uint32_t trm_find_column(const trm_typed_names *self, trm_field name);
/* Returns the axis of the lead that a column is, or TRM_NOT_FOUND. */
uint32_t trm_axis_of_column(const trm_typed_names *names, uint32_t column);

/* Returns the part of a date or the list that a column is, or NULL. */
const trm_derived *trm_derived_of_column(const trm_typed_names *names, uint32_t column);

/* Returns the name of an axis, a variable or a directory as the file has it, or NULL. */
const char *trm_find_spelling(const trm_typed_names *names, const trm_format_file *file,
                              const trm_hive_path *hive, trm_field name);
/* Lists a name such as time.month in self->derived, and returns the copy there. Returns NULL if it is no part
 * of one of those, or the list is full. */
const char *trm_typed_names_derive(trm_typed_names *self, const trm_format_file *file,
                                   const trm_hive_path *hive, trm_field name);

/* For a name in an attribute of the array `owner`: looks in its group, then in those above. */
uint32_t trm_find_beside(const trm_contents *contents, const char *owner, trm_field name);

bool trm_is_coordinate(const trm_variable *array);
bool trm_have_same_axes(const trm_variable *one, const trm_variable *other);
/* Whether the array has the lead's axes, or can be repeated along those that it lacks. */
bool trm_fits_lead(const trm_variable *lead, const trm_variable *array, uint64_t whole);

/* Returns the end of the message for a name that the first file of a source lacks. */
const char *trm_absent_advice(const trm_format_context *context, const trm_plan_file *file);
/* These return TRM_ETEXT with their message. */
trm_status trm_refuse_absent(const trm_format_file *file, trm_field name, trm_err *err);
trm_status trm_refuse_unreadable(const trm_format_file *file, const trm_variable *variable, trm_err *err);
trm_status trm_refuse_shapes(const trm_format_file *file, const trm_typed_names *names,
                             const trm_variable *lead, const trm_variable *other, trm_err *err);

#endif
