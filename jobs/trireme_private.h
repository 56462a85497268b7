/* trireme_private.h: what the library does for the bundled jobs. It is installed so that copies of them
 * compile, and is no part of the interface for new kernels. Compiled copies must go on loading, so nothing
 * here is removed or changed. */
#ifndef TRIREME_PRIVATE_H
#define TRIREME_PRIVATE_H

#include "trireme_writer.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

/* ---- Traits: how a program differs from the usual kernel ---- */

enum {
    TRM_TRAIT_TILES = 1 << 0,      /* it sees only rows, so files may continue each other along any axis */
    TRM_TRAIT_INPUT_TEXT = 1 << 1, /* the bytes and types of its output are the input's, not its author's */
    TRM_TRAIT_NULLS = 1 << 2,    /* where it writes records to Parquet, it expects a mark for an empty text */
    TRM_TRAIT_NO_LISTS = 1 << 3, /* a name in .fields never stands for a list column */
    TRM_TRAIT_OWN_TIMES = 1 << 4,  /* it knows which times of its sources it compares */
    TRM_TRAIT_OWN_AXES = 1 << 5,   /* it checks itself whether files overlap */
    TRM_TRAIT_NAN = 1 << 6,        /* trm_field_try_f64() gives it NaN under --rule nan=number */
    TRM_TRAIT_MATRICES = 1 << 7,   /* it reads array files, or raw doubles with -p rows */
    TRM_TRAIT_ARRAY_FILE = 1 << 8, /* it takes -p format for an output named *.nc or *.npy */
    TRM_TRAIT_ONE_PART = 1 << 9,   /* --partitions is 1 unless it is given */
    TRM_TRAIT_WIDE_FOLD = 1 << 10, /* each map writes a table of many megabytes, however little it reads */
    TRM_TRAIT_PERIODS =
        1 << 11, /* it groups whole steps by the trm_periods of -p by, and adds up all files */
    /* These only spare refusals and choose warnings. A bundled job that declares nothing has them. */
    TRM_TRAITS_OF_TOOLS = TRM_TRAIT_TILES | TRM_TRAIT_INPUT_TEXT
};
#define TRM_DECLARE_TRAITS 1000 /* for trm_declare(), with the address of a uint32_t */

/* At file scope, once in a program. `configure` may add more with trm_add_traits(). */
#define TRM_TRAITS(bits) TRM_DECLARE(traits, TRM_DECLARE_TRAITS, NULL, NULL, &(const uint32_t){bits})

static inline void trm_add_traits(uint32_t bits)
{
    trm_declare(TRM_ABI, TRM_DECLARE_TRAITS, NULL, NULL, &bits);
}

/* ---- Drivers (workers/task/stages/driver_task.c) ---- */

/* For a loop that has used up its parameter `rounds` without converging. Returns whether the user has set
 * that limit, and so accepts the result. Otherwise it prints the remedy, and the driver must fail. */
TRM_API bool trm_private_accepts_limit(trm_driver *driver, uint64_t rounds);

/* ---- Tables (workers/task/tables/private_calls.c) ---- */

/* Whether the job has a NAME=VALUE of --rule. It is too slow to call for each record. */
TRM_API bool trm_private_has_rule(trm_task *task, const char *setting);
/* Whether the job has cases whose files Trireme watches one by one. */
TRM_API bool trm_private_is_watched(trm_task *task);
/* The kernel of --map defines it: what the files that its commands name add to its parameter `maps`. */
__attribute__((visibility("default"))) uint64_t trm_private_named_share(void);
/* Whether a column has a numeric type, or its first rows hold nothing but numbers and missing values. It
 * may read a file, so call it in `setup`. */
TRM_API bool trm_private_holds_numbers(trm_task *task, unsigned source, uint32_t column);
/* Counts pairs that a map has folded by itself, as if it had emitted them. */
TRM_API void trm_private_count_pairs(trm_task *task, uint64_t pairs, uint64_t bytes);

/* For `setup`: these tell what the job does with a column of source 0, so that the library warns where its
 * text misleads (workers/task/columns/column_uses.c). They ignore a source of text. */
TRM_API void trm_private_use_as_key(trm_task *task, uint32_t column);
TRM_API bool trm_private_is_untyped(trm_task *task,
                                    uint32_t column); /* only asks: text beside typed columns */
TRM_API void trm_private_show_column(trm_task *task, uint32_t column);
TRM_API bool trm_private_sort_as_text(trm_task *task,
                                      uint32_t column); /* returns whether it has dates or times */
/* Likewise for keys of sources 0 (right) and 1 (left) that must be equal. It converts times to one unit,
 * and returns whether both have types that write equal values alike. */
TRM_API bool trm_private_pair_keys(trm_task *task, const uint32_t column[2]);

/* For the `setup` of a job with one source that keeps few of its rows (workers/task/filter/late_rows.c): lets
 * a format read only the fields. */
TRM_API void trm_private_defer_rows(trm_task *task);
/* If it does so for this batch, gets a row's place and returns true. trm_batch_row() is then not allowed. */
TRM_API bool trm_private_row_place(trm_task *task, size_t row, uint64_t *file, uint64_t *number);
/* For reduce: gives `take` the lines of such rows of one file, whose numbers ascend. */
TRM_API void trm_private_read_rows(trm_task *task, uint64_t file, const uint64_t *numbers, size_t count,
                                   void (*take)(size_t index, trm_string line));

/* For `setup`: maps a file that the host's first caller writes in `make`, which returns as `setup` does. The
 * bytes are read only, and the caller unmaps them. They are NULL if scratch fails; `make` may have run then,
 * even twice. */
TRM_API trm_string trm_private_host_map(trm_task *task, const char *name, int (*make)(trm_task *task));
/* Writes to that file; outside `make` it does nothing. The others wait only while writes come every few
 * seconds. */
TRM_API void trm_private_host_write(uint64_t offset, const void *bytes, size_t len);

/* ---- An output in Parquet (workers/task/outputs/packed_rows.c) ----
 * trm_emit_record() needs none of this. Its fields get the types of the input's columns with their names. An
 * empty field is null, and an empty text has come to the kernel as a mark. */

/* Whether the output is such. Only then may the others be called. */
TRM_API bool trm_private_has_types(trm_task *task);
/* For `setup`: gives the output's next column a type as in .columns, or with NULL that of a source's column.
 */
TRM_API void trm_private_add_column(trm_task *task, const char *type, unsigned source, uint32_t column);
/* Ends that list, calls `header`, and returns the output's columns, of which only the types count. */
TRM_API const trm_column *trm_private_output_columns(trm_task *task);
/* Packs 1 to `rows` rows of a batch, from `first` on, as the output's first `count` columns. The result has
 * them in those types, and in column[count] each row as bytes. It is valid until the next call. */
TRM_API const trm_batch *trm_private_pack(trm_task *task, const trm_column *columns, size_t count,
                                          size_t first, size_t rows);
/* The same for map's record of a file format, and for some that follow. Map is not called for those. */
TRM_API const trm_batch *trm_private_take_rows(trm_task *task);
/* In a job without reduce: takes the same rows, and writes them to the output. */
TRM_API void trm_private_copy_rows(trm_task *task);
/* Returns a text as a record would have it. */
TRM_API trm_string trm_private_text_or_mark(const trm_column *column, size_t row);
/* Begins a row of the output with packed cells. One of the next two follows for each further column. */
TRM_API void trm_private_put_packed(trm_task *task, const void *cells, size_t len);
TRM_API void trm_private_put_number(trm_task *task, const void *number); /* 8 bytes in the column's type */
TRM_API void trm_private_put_field(trm_task *task, const char *text, size_t len);

/* ---- Arrays (workers/task/tables/private_arrays.c) ----
 * `of` stands for a file: it is the schema, or the batch that map has. */

/* Like trm_whole_array(), for that file. The array is valid while the task reads the file. */
TRM_API const trm_batch *trm_private_array_of(trm_task *task, const trm_batch *of, const char *name);

/* Returns an axis as that file stores it: with all its coordinates, in its own units. */
TRM_API const trm_axis *trm_private_stored_axis(trm_task *task, const trm_batch *of, size_t axis);
/* Returns where an index of what --where leaves lies along that axis. */
TRM_API uint64_t trm_private_stored_index(trm_task *task, const trm_batch *of, size_t axis, uint64_t index);
/* Converts times to the units that the axis has in the first file: from `units`, or if these are NULL or have
 * no date, from those of the axis in that file. Does nothing for other axes. */
TRM_API void trm_private_convert_times(trm_task *task, const trm_batch *of, size_t axis, const char *units,
                                       double *times, size_t count);
/* The inverse of trm_date_of(). A day beyond its month lies in the next one. NaN if the units have no date.
 */
TRM_API double trm_private_time_of(const char *const *attributes, trm_date date);

/* Loads the module that writes classic NetCDF or else .npy, or ends the attempt
 * (workers/task/outputs/array_streamer.c). */
TRM_API const trm_array_streamer *trm_private_array_streamer(trm_task *task, bool is_netcdf);

/* ---- Dates of steps (workers/task/tables/private_dates.c) ---- */

typedef enum trm_date_part {
    TRM_DATE_WHOLE = 0, /* no part */
    TRM_DATE_YEAR,
    TRM_DATE_MONTH,
    TRM_DATE_DAY,
    TRM_DATE_HOUR,
    TRM_DATE_SEASON /* as a number, DJF is 0 */
} trm_date_part;

static inline const char *trm_date_part_ending(trm_date_part part)
{
    static const char *const endings[] = {"", ".year", ".month", ".day", ".hour", ".season"};
    return endings[part];
}

#define TRM_DATE_PARTS 5u

typedef struct trm_periods {
    trm_string time; /* an axis, or an array along one, whose times that axis then has */
    size_t parts;
    trm_date_part part[TRM_DATE_PARTS];
    bool has[1 + TRM_DATE_PARTS];
} trm_periods;

/* Reads a list such as "time.year,time.month", and borrows it. Returns NULL or a message. */
TRM_API const char *trm_private_periods(trm_periods *out, const char *list);
/* With TRM_TRAIT_PERIODS: returns their axis, or SIZE_MAX if the input has none. */
TRM_API size_t trm_private_axis_of_periods(trm_task *task);
/* Sets the parts of the date of a time on this axis, as --where has them, or refuses the input. */
TRM_API void trm_private_date_parts(trm_task *task, int64_t out[1 + TRM_DATE_PARTS], const trm_axis *axis,
                                    double time);
TRM_API int trm_private_shift_months(trm_task *task); /* of --dates */
/* Sets the times at which the calendar month of a time begins and ends. Returns the length of a day,
 * or NaN if it has no date. */
TRM_API double trm_private_month_of(const trm_axis *axis, double time, double edges[2]);
/* Returns the type of dates for an axis: that of --column-types, or else timestamp(3). NULL if it has none.
 * The second spells a time in that type. Both results are valid until the next call. */
TRM_API const char *trm_private_date_type(trm_task *task, const trm_axis *axis);
TRM_API trm_string trm_private_date_text(trm_task *task, const trm_axis *axis, double time);
/* For `setup`: the files are meant to have the same coordinates, so that gives no warning. */
TRM_API void trm_private_expect_overlaps(trm_task *task);

/* ---- Describing an output array: the rules that collapse and trm_put() share ---- */

#define TRM_NETCDF_NAME_BYTES 257u /* its limit, and a zero byte */

/* Leaves out the group. */
static inline const char *trm_base_name(const char *name)
{
    const char *slash = strrchr(name, '/');
    return slash ? slash + 1 : name;
}

/* An axis in a group also goes by its name without the group. */
static inline bool trm_axis_is_called(const trm_axis *axis, const char *name, size_t len)
{
    size_t own = strlen(axis->name);
    return own >= len && !memcmp(axis->name + own - len, name, len) &&
           (own == len || axis->name[own - len - 1] == '/');
}

/* As trm_schema() means it. `units` may be NULL. */
static inline bool trm_is_time(const char *name, const char *units)
{
    for (; units && *units; units++)
        if (strncasecmp(units, " since ", strlen(" since ")) == 0)
            return true;
    return strcasecmp(name, "time") == 0;
}

/* Not those that describe the stored values, or name other variables. */
static inline bool trm_attribute_is_copied(const char *name)
{
    static const char *const dropped[] = {
        "actual_range",  "add_offset",   "ancillary_variables", "bounds",        "cell_measures",
        "climatology",   "compress",     "coordinates",         "formula_terms", "grid_mapping",
        "missing_value", "scale_factor", "valid_max",           "valid_min",     "valid_range"};
    for (size_t i = 0; i < sizeof dropped / sizeof *dropped; i++)
        if (!strcmp(name, dropped[i]))
            return false;
    return isalnum((uint8_t)*name) && !strchr(name, '/') && strlen(name) < TRM_NETCDF_NAME_BYTES;
}

/* Returns the next array of a source that an attribute's text names, and moves past it; NULL at the end, or
 * if *names is NULL. */
static inline const trm_batch *trm_next_named_array(trm_task *task, unsigned source, const char **names)
{
    const trm_batch *array = NULL;
    while (!array && *names && **names) {
        char name[TRM_NETCDF_NAME_BYTES];
        size_t len = strcspn(*names, " ,:");
        snprintf(name, sizeof name, "%.*s", (int)len, *names);
        *names += len + strspn(*names + len, " ,:");
        array = trm_whole_array(task, source, name);
    }
    return array;
}

/* ---- The output of a farm (workers/task/stages/farm_tasks.c) ---- */

enum { TRM_FARM_OUTPUT, TRM_FARM_LOG, TRM_FARM_FAILED, TRM_FARM_ERRORS }; /* also the first byte of a value */
enum { TRM_FARM_COMMANDS_TOTAL, TRM_FARM_FAILED_TOTAL, TRM_FARM_SKIPPED_TOTAL };

typedef struct trm_farm_source {
    const char *queue;
    uint64_t id;    /* of a submission that has ended */
    uint64_t guard; /* TRM_FARM_GUARD_… */
    bool is_shown;  /* the launcher prints the output, so only the totals are wanted */
} trm_farm_source;

/* Emits the task's share of the results, each under its number. */
TRM_API int trm_private_farm_map(trm_task *task, const trm_farm_source *submission);
/* Fails the job, so that it does not replace an older result, unless the new one is worth that. */
TRM_API int trm_private_farm_guard(trm_task *task, const trm_farm_source *submission);

#endif
