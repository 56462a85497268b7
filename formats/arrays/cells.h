/* Cells as files store them, and their conversion to the values of a column. */
#ifndef TRM_FORMATS_CELLS_H
#define TRM_FORMATS_CELLS_H

#include <trireme.h>

#define CELL_FILLS_MAX 16u
#define CELL_BYTES_MAX (1u << 20)
#define CELL_STRING_BYTES 256u /* assumed for a string of any length */
#define HOST_IS_BIG_ENDIAN (__BYTE_ORDER__ == __ORDER_BIG_ENDIAN__)

/* A function with WIDE_VECTORS runs only if HAS_WIDE_VECTORS(). It and its portable twin share LOOPS. */
#ifdef __x86_64__
#define WIDE_VECTORS __attribute__((target("avx2")))
#define HAS_WIDE_VECTORS() __builtin_cpu_supports("avx2")
#else
#define WIDE_VECTORS
#define HAS_WIDE_VECTORS() false
#endif
#define LOOPS __attribute__((always_inline)) static inline

typedef enum cell_kind {
    CELL_SIGNED,   /* of 1, 2, 4 or 8 bytes */
    CELL_UNSIGNED, /* likewise */
    CELL_FLOAT,    /* of 2, 4 or 8 bytes */
    CELL_BOOL,     /* one byte */
    CELL_SECONDS,  /* since 1970, as int64_t */
    CELL_DAYS,
    CELL_MONTHS,
    CELL_BYTES,      /* text that is padded with zeros, */
    CELL_SPACED,     /* or with spaces, */
    CELL_TERMINATED, /* or ends at its first zero */
    CELL_UTF32,
    CELL_POINTER /* NULL, or a string from malloc() */
} cell_kind;

typedef struct cell_type {
    cell_kind kind;
    uint32_t bytes;
    bool swapped;           /* its byte order is not the host's */
    uint32_t factor, scale; /* a time counts in factor * 10^-scale of its kind */
} cell_type;

typedef union cell_number {
    int64_t i;
    uint64_t u;
    double f;
} cell_number;

/* Which numbers are missing, and how the others are unpacked. */
typedef struct cell_rules {
    cell_number fill[CELL_FILLS_MAX], low, high; /* each is a value of the cell's type */
    size_t fills;
    const char *text_fill;  /* or NULL */
    bool packed, has_range; /* the second: attributes have set limits */
    double scale, offset, unpacked_low, unpacked_high;
} cell_rules;

typedef struct cell_values {
    void *value; /* room for a trm_string or a number per cell */
    bool *missing;
} cell_values;

static inline bool cell_is_number(const cell_type *type)
{
    return type->kind <= CELL_FLOAT;
}

static inline bool cell_is_text(const cell_type *type)
{
    return type->kind >= CELL_BYTES;
}

static inline bool cell_is_float32(const cell_type *type)
{
    return type->kind == CELL_FLOAT && type->bytes == 4;
}

static inline uint64_t cell_memory_bytes(const cell_type *type)
{
    return type->kind == CELL_POINTER ? CELL_STRING_BYTES : type->bytes;
}

/* Frees and clears the strings that cells point to, if any. `cells` may be NULL. */
void cells_release(const cell_type *type, void *cells, uint64_t count);

trm_column_type cell_column_type(const cell_type *type, const cell_rules *rules);

/* Converts up to TRM_BATCH_ROWS_MAX aligned cells into `room`, sets the column's values and `missing`, and
 * adds to its `out_of_range`. It overwrites the cells, and text points into them. Returns NULL, or what is
 * wrong with a cell. */
const char *cells_convert(const cell_type *type, const cell_rules *rules, void *cells, size_t count,
                          const cell_values *room, trm_column *out);

/* Writes one cell that converts to a missing value or to empty text. Returns false if there is none. */
bool cell_make_missing(const cell_type *type, const cell_rules *rules, void *out);

#endif
