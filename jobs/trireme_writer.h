/* trireme_writer.h: the modules that write file formats. It is private, as trireme_private.h is.
 *
 *     a table    executors: trm_table_writer, a file per part ─▶ launcher: trm_table_joiner, for one file
 *     arrays     executors: cells, by block (jobs/output/cell_parts.h) ─▶ launcher: trm_array_writer
 *     collapse   one executor, which has all cells in order: trm_array_streamer, into its part
 *
 * A module exports the structs of its format. Its functions return NULL, or the cause and the remedy of a
 * failure. They call nothing of Trireme's but what they are given, and let no exception escape. */
#ifndef TRIREME_WRITER_H
#define TRIREME_WRITER_H

#include "trireme.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Appends to the output. After it has returned false, the module must fail; its message is ignored. */
typedef bool trm_append_call(void *context, const void *bytes, size_t len);

/* ---- Tables ---- */

typedef enum trm_spelling {
    TRM_SPELLS_UTF8 = 0,
    TRM_SPELLS_BYTES,
    TRM_SPELLS_UUID,
    TRM_SPELLS_DECIMAL /* of more than 18 digits */
} trm_spelling;

typedef struct trm_stored_column {
    const char *name;
    uint32_t type, scale; /* as in trm_column; times have the scale 3, 6 or 9 */
    uint32_t bits;        /* of an integer, a date or a floating-point number */
    uint32_t digits;      /* of a decimal */
    uint32_t spelling;    /* trm_spelling: what a text stands for */
} trm_stored_column;

typedef struct trm_stored_table {
    const trm_stored_column *column;
    size_t count;
    const char *codec;     /* "gzip", "zstd", or NULL for the format's usual one */
    uint64_t memory_bytes; /* for rows that are not yet appended */
    trm_append_call *append;
    void *context;
} trm_stored_table;

typedef struct trm_table_writer {
    /* Sets *file to a state of its own, unless it fails. Borrows the columns until `destroy`. */
    const char *(*create)(void **file, const trm_stored_table *table);
    /* Takes the values and `missing` of 0 to TRM_BATCH_ROWS_MAX rows, at least once. Numbers fit their types.
     */
    const char *(*write)(void *file, const trm_column *columns, size_t rows);
    const char *(*finish)(void *file);
    void (*destroy)(void *file); /* appends nothing */
} trm_table_writer;

/* Finished files of one table that lie one after the other. */
typedef struct trm_joined_files {
    size_t count;
    const uint64_t *bytes; /* of each */
    bool (*read)(void *context, size_t file, uint64_t offset, void *out, size_t len);
    trm_append_call *append;
    void *context;
} trm_joined_files;

typedef struct trm_table_joiner {
    /* Appends the bytes that make one file of them. */
    const char *(*join)(const trm_joined_files *files);
} trm_table_joiner;

/* ---- Arrays ---- */

/* The values are stored, and are NetCDF's. */
typedef enum trm_stored_type {
    TRM_STORED_CHAR = 2,
    TRM_STORED_INT = 4,
    TRM_STORED_FLOAT = 5,
    TRM_STORED_DOUBLE = 6
} trm_stored_type;

#define TRM_STORED_INT_MISSING (-2147483647) /* the other types have NaN, and characters 0 */
#define TRM_STORED_AXES_MAX 128u
#define TRM_STORED_ARRAYS_MAX 384u
#define TRM_OF_FILE TRM_STORED_ARRAYS_MAX /* in place of an attribute's array */

static inline size_t trm_stored_bytes(uint32_t type)
{
    if (type == TRM_STORED_CHAR)
        return 1;
    return type == TRM_STORED_DOUBLE ? sizeof(double) : sizeof(float);
}

typedef struct trm_stored_axis {
    const char *name;
    uint64_t size;
    bool is_unlimited; /* at most one is, and it comes first in all arrays that have it */
} trm_stored_axis;

typedef struct trm_stored_array {
    const char *name;
    uint32_t type; /* trm_stored_type */
    uint32_t axes, axis[TRM_AXES_MAX];
    uint64_t block[TRM_AXES_MAX]; /* the shape of the boxes that `put` gets, except at the ends of axes */
    bool is_chunked;              /* blocks are its chunks. Otherwise each is contiguous in row-major order */
    bool is_auxiliary;            /* it describes others, as coordinates and bounds do */
} trm_stored_array;

typedef struct trm_stored_attribute {
    uint32_t array;
    const char *name;
    const char *text; /* NULL: it has numbers */
    const double *number;
    size_t count;
} trm_stored_attribute;

typedef struct trm_stored_arrays {
    uint32_t axes, arrays;
    trm_stored_axis axis[TRM_STORED_AXES_MAX];
    trm_stored_array array[TRM_STORED_ARRAYS_MAX];
    const trm_stored_attribute *attribute;
    size_t attributes;
} trm_stored_arrays;

typedef struct trm_array_writer {
    /* Replaces the file at `path`, and borrows `all` until `close`, which follows if *file is set. Sets
     * *is_concurrent if several threads may put at once; otherwise blocks come in order. */
    const char *(*create)(void **file, bool *is_concurrent, const char *path, const trm_stored_arrays *all);
    /* Gets each block of each array once, and may change its cells. */
    const char *(*put)(void *file, uint32_t array, const uint64_t *first, const uint64_t *count, void *cells);
    const char *(*close)(void *file); /* Trireme syncs the file */
} trm_array_writer;

/* All cells of an array, or with both NULL none. */
typedef struct trm_held_cells {
    const double *number;
    const trm_string *text; /* of TRM_STORED_CHAR: each is padded to the size of the last axis */
} trm_held_cells;

typedef struct trm_array_stream {
    const trm_stored_arrays *all; /* none is empty, and blocks do not count */
    const trm_held_cells *held;   /* by array; .npy takes none. The other arrays have TRM_STORED_DOUBLE */
    void (*append)(void *context, const void *bytes, size_t len); /* on failure it does not return */
    void *context;
} trm_array_stream;

/* Writes a file from front to back. A process has one such file at a time, and may abandon it. */
typedef struct trm_array_streamer {
    /* Borrows what `stream` points at until the last `write`. */
    const char *(*begin)(const trm_array_stream *stream);
    /* Takes the next cells that are not held, and may change them. The last one completes the file, and
     * the caller must discard a file that got more or fewer. In .npy, the arrays take turns cell by cell. In
     * NetCDF they follow each other: first those without the unlimited axis, then the others for each index.
     */
    void (*write)(double *cells, size_t count);
} trm_array_streamer;

extern TRM_API const trm_table_writer trm_module_table_writer;
extern TRM_API const trm_table_joiner trm_module_table_joiner;
extern TRM_API const trm_array_writer trm_module_array_writer;
extern TRM_API const trm_array_streamer trm_module_array_streamer;

#ifdef __cplusplus
}
#endif

#endif
