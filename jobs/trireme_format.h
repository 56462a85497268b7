/* trireme_format.h: a module that reads a file format as a table or as arrays.
 *
 *     TRM_FILE_FORMAT(.open = open_file, .choose = choose, .read = read_batch, .close = close_file);
 *
 *     cc -O2 -fPIC -shared $(pkg-config --cflags trireme) bam.c -lhts -o bam.so
 *     trireme run --file-format .bam=./bam.so group -p by=chrom reads/ -o out
 *
 * Executors and `trireme describe` call a module; ranks never do. For each file they call `open`, then
 * `choose` at most once, then `read` any number of times, then `close`. Several files may be open at once.
 *
 * Rules for your functions
 *  - Return NULL, or the cause and the remedy as a message that is valid until the next call. Trireme puts
 *    "input 'PATH' cannot be read as FORMAT: " before it, and the job ends with status 3 after its retries.
 *    Nothing follows a failed `open`, and only `close` any other failure.
 *  - Call nothing of Trireme's but a trm_sieve, use one thread, and let no exception escape. A module whose
 * libraries clash with the executor's is loaded with a C library of its own.
 *  - Results start zeroed. What they point to belongs to the module, and stays valid until `close`; a batch
 *    only until the next call for its file. */
#ifndef TRIREME_FORMAT_H
#define TRIREME_FORMAT_H

#include "trireme.h"

#ifdef __cplusplus
extern "C" {
#endif

/* A column of a table, or an array. An array whose only axis has its name holds that axis's coordinates. */
typedef struct trm_variable {
    const char *name;
    const char *unreadable; /* NULL, or what it is, such as "a list"; it is then never chosen */
    const trm_axis *axis;   /* their names and sizes alone */
    size_t axes;
    bool auxiliary; /* it describes other arrays, as bounds do, and is read only if a job names it */
    const void *reserved[3];
} trm_variable;

typedef struct trm_contents {
    const trm_variable *variable;
    size_t count;
    bool arrays; /* else the file is one table */
    /* Of a table: how many lists follow the `count` variables. Only a kernel that names one gets it, as a
     * TRM_COLUMN_LIST with `items`. Its `u64` has where each row begins among those, and where the last ends.
     */
    size_t lists;
    const void *reserved[4];
} trm_contents;

/* Lets `read` skip rows of a table that --where would drop, before it decodes their other columns. A module
 * need not use it. */
typedef struct trm_sieve {
    const uint32_t *tested; /* indexes among the chosen columns */
    size_t count;           /* 0: skip nothing */
    /* Takes all chosen columns, of which the tested ones have 1 to TRM_BATCH_ROWS_MAX rows. If the choice has
     * `sieve_takes_bounds`, `rows` may be 0: each tested column is then all zero, or has a lower and an upper
     * bound as `bounds` below gives them. The answer is whether a row within those could match. */
    bool (*any_matches)(void *context, const trm_column *columns, size_t rows);
    void *context;
} trm_sieve;

typedef struct trm_choice {
    /* Different indexes into trm_contents.variable. Of arrays there is at least one, and the first gives the
     * axes. Another may have only some of these, in any order: repeat its values, or fail. Of a table there
     * may be none: its batches then only count rows. Valid only during the call. */
    const uint32_t *variable;
    size_t count;
    uint64_t memory_bytes; /* set aside for reading; it must not change the pieces or batches */
    /* Bit a is set if no batch may cut axis a. If any is, a batch may have up to 2^31 cells, in up to
     * TRM_BATCH_ROWS_MAX records that are consecutive along the other axes. Trireme refuses other boxes. */
    uint64_t whole;
    uint64_t *needed_bytes; /* unless NULL: before you fail for lack of memory_bytes, set what would do */
    /* NULL, or a flag per chosen column, valid until `close`, which may change before a piece begins. If the
     * module has `pick`, `read` may leave the flagged columns without values. */
    const bool *deferred;
    bool ignores_ranges; /* --valid-range off */
    bool reserved_flags[3];
    bool sieve_takes_bounds;
    const trm_sieve *sieve; /* NULL, or valid until `close`, and filled in before the first `read` */
} trm_choice;

#if defined(__cplusplus) && __cplusplus >= 201402L
#define TRM_OPTIONAL = nullptr /* so that a module without it compiles without a warning */
#else
#define TRM_OPTIONAL
#endif

typedef struct trm_file_format {
    uint32_t abi, bytes; /* TRM_FILE_FORMAT sets these two */
    /* Sets *file to a state of your own, and lists what the file holds. */
    const char *(*open)(void **file, const char *path, trm_contents *contents);
    /* Sets the schema's `column` and `count`, without values, and for arrays `axis` and `axes`, with whole
     * axes. Sets the number of pieces: parts of similar size that different tasks can read, and that together
     * hold every row once. They must depend only on the file and the chosen variables. */
    const char *(*choose)(void *file, const trm_choice *choice, trm_batch *schema, uint64_t *pieces);
    /* Gives the next batch of a piece, or its first if `begin` is true, which may happen at any time. Sets
     * `rows`, 0 at the piece's end; `column` and `count`; `first`, if it is known; and for arrays `axis` and
     * `axes`. An axis without coordinates needs no `at`, and only the schema needs `label`. A column's
     * `dictionary` need only be unique within the file. */
    const char *(*read)(void *file, uint64_t piece, bool begin, trm_batch *batch);
    void (*close)(void *file);
    /* The last two are optional, and only save time. They follow `choose`, and end the piece being read.
     *
     * Tells what a piece holds, so that --where can skip it. The answer must be the same on every host; leave
     * `bounds` zeroed if you have none. For arrays, sets `axes`, and in `axis` the `first` and `count` of a
     * box around the piece. For a table, sets `count` to 1, and `column` to two `rows`: a lower and an upper
     * bound of the `chosen`th column, without nulls and NaN, and of text by its bytes. No rows mean only
     * nulls. */
    const char *(*bounds)(void *file, uint64_t piece, size_t chosen, trm_batch *bounds)TRM_OPTIONAL;
    /* Gives a batch of a table with just these rows, in all chosen columns. They ascend, are numbered as by
     * `first`, which `read` must then set, and are from 1 to TRM_BATCH_ROWS_MAX in number. */
    const char *(*pick)(void *file, const uint64_t *rows, size_t count, trm_batch *batch)TRM_OPTIONAL;
    const void *reserved[5];
} trm_file_format;

#undef TRM_OPTIONAL

extern TRM_API const trm_file_format trm_module_format;

/* Declares the module's format at file scope. */
#define TRM_FILE_FORMAT(...)                                                                                 \
    const trm_file_format trm_module_format = {                                                              \
        .abi = TRM_ABI, .bytes = sizeof(trm_file_format), __VA_ARGS__, .reserved = {NULL}}

#ifdef __cplusplus
}
#endif

#endif
