/* trireme.h: batch jobs for clusters, in C.
 *
 *     #include <trireme.h>
 *     static int map(trm_task *task, const trm_record *line) { … trm_emit_u64(task, word, len, 1); … }
 *     TRM_JOB(words, .in = {{.map = map, .value = "u", .fold = trm_sum}});
 *
 *     cc -O2 -fPIC -shared $(pkg-config --cflags trireme) words.c -o words.so
 *     trireme run -n 4 ./words.so data -o out
 *
 * A job maps records to key-value pairs, groups the pairs by key, and writes the pairs that its reduce
 * function emits:
 *
 *     records → map → pairs → [fold | combine] → sort, shuffle → [fold | combine] → [reduce] → outputs
 *
 * A program is one job, or several jobs connected by named data sets: one job writes a data set (`.to`) and
 * others read it (`.from`). By default each job runs once, after the jobs it depends on. An optional driver,
 * written in C, decides instead which jobs run, how often and with which parameters.
 *
 * Link the same file with -ltrireme, without a main function, to get a standalone command that takes the
 * options of `trireme run`.
 *
 * Rules for your functions
 *  - A process runs one task at a time on one thread, so you need no locks and can use globals.
 *  - A *case* is a map task that is cut by records, or has TRM_NONE or TRM_PATH. It runs in a fork of the
 *    loaded kernel, which then calls exit, and rand(), random() and drand48() start from its seed. For other
 *    tasks, globals persist from one to the next: initialise per-task state in `setup`.
 *  - A task may run more than once, even twice at the same time; only one attempt counts. It must depend only
 *    on its records, parameters and side inputs, and have no effects other than emitting pairs, adding to
 *    totals and keeping files.
 *  - Return 0 for success. Any other value, a crash or a timeout fails the attempt, and Trireme retries the
 *    task. Use trm_fail() for errors that a retry cannot fix.
 *  - Trireme copies the data you pass before the call returns.
 *  - You may modify the data you receive. It is followed by a zero byte, not included in its length, so C
 *    string functions work. Keys and values are aligned to 8 bytes. The data is valid until your function
 *    returns; a record from trm_next() is valid until the next call on the same cursor.
 *  - An invalid call does not return: it ends the attempt with an error message. Trireme checks as much as it
 *    can before the job starts. */
#ifndef TRIREME_H
#define TRIREME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define TRM_API __attribute__((visibility("default")))
#define TRM_PRINTF(text, first) __attribute__((format(printf, text, first)))

#define TRM_ABI 2u      /* the interface; it only grows, so later releases run a job without recompiling */
#define TRM_VERSION 700 /* the release of this header: major * 10000 + minor * 100 + patch */

/* Returns the release of the running library, such as "0.2.0". */
TRM_API const char *trm_version(void);

#define TRM_KEY_BYTES_MAX (64u << 10) /* limit for a key plus the marked numbers of its value */
#define TRM_FOLD_BYTES_MAX 256u       /* folds up to this size are quickest; no limit */
#define TRM_PAD_BYTES 64u             /* readable bytes after a map's record; contents unspecified */
#define TRM_TASK_RECORDS_MAX 65535u
#define TRM_SOURCES_MAX 8
#define TRM_OUTPUTS_MAX 8
#define TRM_SIDES_MAX 8
#define TRM_TOTALS_MAX 64
#define TRM_JOBS_MAX 16 /* per program; the limits above apply to all its jobs together */

/* ---- What your functions get ----------------------------------------------------------------------- */

typedef struct trm_records trm_records; /* a cursor over records */
typedef struct trm_driver trm_driver;   /* a program's driver */
typedef struct trm_batch trm_batch;     /* rows of a table or cells of an array, by column */

typedef struct trm_task { /* the running attempt of a task; read only */
    uint64_t index;       /* 0-based, among the map tasks of this source or the reduce tasks */
    uint64_t count;       /* the number of those tasks */
    uint32_t source;      /* the source that a map task reads */
    bool reducing;        /* true in a reduce task */
    bool joined;          /* the parts will be concatenated: `-o -`, --single or `trireme test` */
} trm_task;

typedef struct trm_record {
    union {
        char *data;  /* a line without its newline, a block, a file … */
        void *value; /* … or the value of a pair: the same address */
    };
    size_t len;
    void *key; /* a pair's key, valid while the cursor stays at this key; NULL for other records */
    size_t key_len;
    uint32_t source;  /* index of the record's source */
    const char *path; /* the input file; "" for pairs */
    uint64_t offset;  /* byte offset of the record in the uncompressed file */
} trm_record;

/* ---- Rows: the layout of keys and values -------------------------------------------------------------
 *
 *     u  uint64_t        i  int64_t        f  double        s  all remaining bytes; last field only
 *
 * "fu" is struct { double sum; uint64_t n; }, "16f" is double[16], "us" is a number followed by bytes, and ""
 * is empty. Numbers are in native format. A length that does not match the row is an error. Numbers sort by
 * value (-0 equals 0; all NaNs are equal and larger than any number). Bytes sort as in memcmp, and a prefix
 * sorts before a longer string.
 *
 * A value's row may end with "*u", "*i" or "*f": any count of such numbers. With a fold, all values of one
 * key must have the same length.
 *
 * You can mark leading numbers with '<' (ascending) or '>' (descending). In a key, marks set the order of the
 * output. In a value, they set the order in which a key's values arrive (secondary sort): for example, "<is"
 * orders events by a leading timestamp.
 *
 * A key's values are ordered by their marked numbers (unmarked values first), then by source, then by input
 * order. The order is the same in every attempt and after any failure. All sources that use marks must mark
 * the same numbers. */

/* ---- A job ----------------------------------------------------------------------------------------- */

/* The record type of an input file, unless `lines`, `bytes`, `begin` or `end` is set. */
typedef enum trm_input {
    TRM_LINE = 0,
    TRM_BLOCK, /* many whole lines with their newlines, for kernels that scan the text themselves */
    TRM_FILE,  /* a whole file, up to --record-max */
    TRM_NONE,  /* no input files: --tasks N tasks, with one empty record each */
    TRM_CSV,   /* a CSV row; it spans several lines if a quoted field does */
    TRM_PATH,  /* the absolute path of a file, which map opens itself. The file must not change */
    /* One molecule, model, frame or read: all of its lines, with LF between them. */
    TRM_SDF,
    TRM_MOL2,
    TRM_PDB,
    TRM_XYZ,
    TRM_FASTA,
    TRM_FASTQ
} trm_input;

/* How a source of files tolerates the ways in which text is saved; combine them with '|'. Any of them also
 * makes a tar archive an error. Blocks and records of several lines honour only the first two, and records of
 * `bytes`, `end` or TRM_FILE none, except as TRM_READ_LF says. */
typedef enum trm_reading {
    TRM_READ_UTF16 = 1,  /* UTF-16 with a byte order mark arrives as UTF-8; otherwise lines refuse it */
    TRM_READ_MARKS = 2,  /* a byte order mark is left out, and a file whose lines end with CR is refused */
    TRM_READ_CRLF = 4,   /* a CR at the end of a record is left out; with MARKS, a mark at its start */
    TRM_READ_BLANKS = 8, /* blank lines and a first line "sep=;" are left out */
    TRM_READ_TEXT = 7,
    TRM_READ_TABLE = 15,
    TRM_READ_NOTES = 16, /* skips rows of empty `fields`, and lines with '#' or '%' first and no separator */
    TRM_READ_COMMENTS = 32, /* also lines that begin with "# " or "% ", and Matrix Market's line of sizes */
    TRM_READ_ANY_COMMENTS = 64, /* also all other lines that begin with '#' or '%' */
    TRM_READ_RAGGED = 128,      /* a row may lack some of `fields` even without --header */
    TRM_READ_TABLE_NOTES = 256, /* NOTES, but only in a file whose first row has several fields */
    TRM_READ_MARKED_ROWS = 512, /* with COMMENTS: keeps a line that has the fields and numbers of a row */
    TRM_READ_NAMES = 1024,      /* a number in `fields` means the column of that name, if there is one */
    /* TEXT, also for blocks and for records of `lines`, `begin` or `end`: each CRLF in a record becomes LF,
     * and matches an LF in the delimiter. With BLANKS, a record of `begin` or `end` is left out if it is
     * blank. */
    TRM_READ_LF = 8192,
    TRM_READ_BYTES = 16384, /* alone: records keep their CR, a byte order mark, and blank lines among cases */
    /* These two leave the default of `reading` as it is. */
    TRM_READ_CHOSEN = 2048,    /* map uses only trm_parsed.field, so a file format may skip other columns */
    TRM_READ_WHOLE_ROWS = 4096 /* map_batch calls trm_batch_row(), so it may not */
} trm_reading;

typedef struct trm_source {
    /* The name of a data set of this program, or of an input on the command line (`users=FILE`). NULL selects
     * the unnamed inputs. Several jobs may read the same input. */
    const char *from;
    /* Called once per record. May be NULL for a data set: its pairs then pass through without being sorted
     * again, and stay on their rank if a reduce emitted them with the key it was called for. */
    int (*map)(trm_task *task, const trm_record *record);
    const char *value; /* row of map's values. Default: "s", or the data set's row if map is NULL */
    /* Aggregates a key's values from this source in place, by adding `value` to `into`. The row must contain
     * only numbers, as many as fit in memory, and the result must not depend on order or grouping. Built in:
     * trm_sum, trm_min, trm_max. */
    void (*fold)(void *into, const void *value);
    /* An alternative to `fold`: receives some of a key's values and emits fewer, with the same key and row
     * and in the same order. Trireme calls it from inside map's emit calls when memory is full, and again
     * after cleanup, so map must not rely on a variable that combine changes. */
    int (*combine)(trm_task *task, const void *key, size_t key_len, trm_records *values);
    trm_input input;
    /* A file that ends within a record of `lines` or `bytes` is an error. */
    uint32_t lines; /* a record is this many lines … */
    uint64_t bytes; /* … or this many bytes … */
    /* … or a line with this prefix and everything up to the next one. Any text before the first such line is
     * also a record. "\n" matches a blank line. */
    const char *begin;
    const char *end; /* Or everything up to this delimiter, which is left out; "" is a zero byte */
    /* Makes the source a table for trm_fields(). Lists the fields that map wants, by number from 1 or, with
     * --header, by name: "1,amount". "" chooses none. "3-40", "jan:dec" and "jan-dec" are ranges, and "*" is
     * all fields, unless a column has that name. Quote a name that contains a comma. If this is a parameter's
     * value from the command line, TRM_READ_NAMES applies. With --header, map gets no line that repeats a
     * header of several names. */
    const char *fields;
    /* The separator of a table, or several of which each file's first lines choose one. " " is any run of
     * blanks. Default: TAB; for TRM_CSV a comma, semicolon, TAB or '|'. --separator overrides it. */
    const char *separator;
    /* trm_reading. Default: TRM_READ_TABLE with `fields`, else TRM_READ_LF, and for cases also
     * TRM_READ_BLANKS. An `end` without an LF, or with a CR, defaults to the bytes. A source with `fields`
     * always has TRM_READ_TABLE for CSV and with --header. */
    uint64_t reading;
    /* Run in each map task of this source, before its first record and after its last, between the job's own
     * `setup` and `cleanup`. They may emit as map does. */
    int (*setup)(trm_task *task);
    int (*cleanup)(trm_task *task);
    /* In place of `map`, for a table or an array: called with the `fields` of many rows at once.
     * A data set's values must be doubles, which trm_batch_matrix() returns. Its keys are column[0]: numbers
     * if their row is one number, else their bytes as text. */
    int (*map_batch)(trm_task *task, const trm_batch *batch);
    union {
        /* For map_batch: the axes of an array that no batch cuts, such as "lat,lon", or "*" for all but the
         * first. A record is then all cells along them, and a batch may exceed TRM_BATCH_ROWS_MAX cells. In
         * `fields`, "*" leaves out the axes, and numbers are refused; with TRM_READ_WHOLE_ROWS they mean "*".
         * In a table, "*" then leaves out the empty fields that end the first line. Outside CSV, the default
         * `separator` becomes "\t;, ". */
        const char *whole;
        /* For `map`, if records are costly: the default of --task-records, up to TRM_TASK_RECORDS_MAX. Each
         * task gets so many records of text, bytes, files or a data set, and tasks start in input order. */
        uintptr_t task_records;
    };
} trm_source;

typedef enum trm_format {
    /* Key, TAB, value, newline. Numbers are decimal and TAB-separated; an empty row ("") gets no TAB. A
     * newline, or a TAB in a key, is written as \n or \t, and a warning counts the affected pairs.
     * Backslashes are not escaped, so lines of code or JSON pass through unchanged. Use TRM_TEXT_CSV if you
     * need to read arbitrary data back exactly. */
    TRM_TEXT = 0,
    TRM_PAIRS, /* uint32_t key length, uint32_t value length (little-endian), key, value */
    TRM_RAW,   /* the key's bytes, the value's bytes, nothing else */
    /* The next two are lossless, and equivalent to TRM_TEXT with --format. Each number and each "s" field of
     * the key and value is one column. If there is no key and the value is just "s", the value is split into
     * columns at TABs. */
    TRM_TEXT_CSV,  /* RFC 4180 quoting, with a newline after each row */
    TRM_TEXT_JSON, /* an RFC 8259 array; an invalid UTF-8 byte becomes the character \udc00 + byte */
    /* CSV in which a text that a spreadsheet would run as a formula gets a leading "'". Not lossless. */
    TRM_TEXT_SHEET,
    /* For trm_emit_record() and trm_emit_row(): records that can be read as the job's last source of files is
     * read, with its separator, quoting and delimiter. --format converts them, and the header. */
    TRM_RECORDS
} trm_format;

typedef struct trm_output {
    const char *file; /* subdirectory of --output for the files. Default: --output itself */
    /* Alternatively, the name of a data set for other jobs to read: pairs sorted by key, stored in the ranks'
     * scratch directories. A job writes either files or data sets, not both. */
    const char *to;
    /* Rows of this output. `key` defaults to the job's key; `value` defaults to "s", or to the source's row
     * if the job has no reduce. */
    const char *key, *value;
    trm_format format;
    /* Called at the start of each output file. Returns the header line without its newline, or NULL. If the
     * parts are concatenated into one file, the header appears only once. It runs inside the file's first
     * emit, which has copied its data by then. */
    const char *(*header)(trm_task *task);
    /* The names of the fields of key and value, or of a record, for Parquet and for the header of CSV:
     * "vertex,distance". Further names divide a last "s" at its TABs. A name may have a type for Parquet, as
     * in "day:date,price:decimal(9,2)". */
    const char *columns;
    /* Alternatively, the arrays that trm_put() fills, for NetCDF and .npy. Output 0 alone may have them. */
    const char *arrays;
    const char *chunks; /* such as "lat=30,lon=30", which makes it NetCDF-4; other axes are not cut */
    const void *reserved[7];
} trm_output;

typedef struct trm_job {
    uint32_t abi, bytes; /* TRM_JOB sets these two and `name` */
    const char *name, *help;
    trm_source in[TRM_SOURCES_MAX];
    trm_output out[TRM_OUTPUTS_MAX];    /* default: one output, text files in --output */
    const char *side[TRM_SIDES_MAX];    /* inputs or data sets that every task can read: trm_side() */
    const char *totals[TRM_TOTALS_MAX]; /* names of the totals for trm_add() */
    /* Row of the keys. Default: "s", or the key row of a data set that is read without a map. "" puts all
     * values in one group. */
    const char *key;
    /* Run at the start and the end of each task. That includes the reduce tasks, which a job with a fold has
     * even without `reduce`; what they emit there goes straight to the output. For maps alone, use the
     * source's. */
    int (*setup)(trm_task *task);
    int (*cleanup)(trm_task *task);
    /* Called once per key, in key order, with the values that remain after fold and combine (one value from a
     * source with a fold). It need not read them all. If NULL, those values are the output, and all sources
     * must have the same row and the same fold or combine. If there is no fold or combine either and `sorted`
     * is false, the output files receive map's pairs in input order. */
    int (*reduce)(trm_task *task, const void *key, size_t key_len, trm_records *values);
    bool sorted; /* sort by key across all files of an output, not just within each file */
    /* For a job whose description depends on its parameters. Called once per process, after the parameters
     * are set, with a copy of the job. It may modify the copy and the parameters, and must give the same
     * result in every process. Returns NULL, or an error message that stops the job from running. */
    const char *(*configure)(struct trm_job *job);
    /* For a `sorted` job with one source: a very frequent key may be divided among reduce
     * tasks, each of which gets a consecutive range of its values. Set it only if concatenating what they
     * emit gives the same result as one call of `reduce`. */
    bool divisible;
    /* The keys, of the row "u" or "i", number things from 0 up. They are then dealt evenly over the
     * partitions. In the data sets that the job writes with them, row i of trm_side_matrix() is key i. */
    bool dense __attribute__((aligned(8)));
    /* Each task of the program, and not only each case, starts from the freshly loaded kernel in a process of
     * its own. Trireme does not seed `rand`, and if an exit handler fails, so does the attempt. */
    bool new_process __attribute__((aligned(8)));

    /* What a case emits does not depend on its place in the input. Trireme sees whether map reads `index`,
     * `count`, `path` or `offset`, and needs this word only where it cannot, as in a map whose forks start no
     * program. A task of TRM_NONE may then use its index, and sees 0 as `count`. Not for `map_batch`. */
    bool by_content __attribute__((aligned(8)));
    /* Cases share their executor's process and its globals, as other tasks do, and are stored only with
     * --reuse. For very short cases, or a model that the first one loads. */
    bool same_process __attribute__((aligned(8)));
    /* Each case starts in a directory of its own, where it finds the files of the launch directory. What it
     * leaves there is kept in OUT/_files. For code that writes files with fixed names. */
    bool private_dir __attribute__((aligned(8)));
    /* No call of map or reduce depends on an earlier one or shares a file with it: each seeds its own random
     * numbers, for example. After a loss, a loop may then divide a task's calls among several processes. */
    bool stateless;

    /* Reads a model or an index into global variables: once for each working rank, after `configure`. The
     * rank's executors are forks of that process, and share its memory as long as they only read it. It must
     * leave no thread running, and must not start CUDA or MPI. Returns NULL, or an error message. */
    const char *(*load)(void);
} trm_job;

/* Declares a job at file scope: TRM_JOB(words, .in = …, .reduce = …); `words` is both the job's name and a
 * variable of type `static const trm_job`. */
#define TRM_JOB(id, ...)                                                                                     \
    TRM_DEFINE_JOB(id, __VA_ARGS__)                                                                          \
    TRM_DECLARE(id, TRM_DECLARE_JOB, #id, NULL, &id)

/* Built-in functions for `fold`. They treat each number of the row separately; u and i wrap around. The last
 * bits of a sum of doubles depend on how the input was split and on --memory; trm_add() is exact. */
TRM_API void trm_sum(void *into, const void *value);
TRM_API void trm_min(void *into, const void *value);
TRM_API void trm_max(void *into, const void *value);

/* Declares a file-scope variable that `-p name=value` sets: TRM_PARAM(double, damping, 0.85, "…"); `type` is
 * uint64_t (accepts 4K, 1M …), int64_t, double, bool or const char * (required if `initial` is NULL). On the
 * command line you may write '-' for '_'. Trireme sets the variable in every process before any of your
 * functions runs. */
#define TRM_PARAM(type, id, initial, help)                                                                   \
    static type id = initial;                                                                                \
    TRM_CHECK_KIND(&id)                                                                                      \
    TRM_DECLARE(id, TRM_KIND_OF(&id), #id, help, &id)

/* ---- Inside a task ---------------------------------------------------------------------------------
 * Call these functions only while the task runs, and only on its thread. */

/* Emits a pair. Pairs from map and combine go to the shuffle. Pairs from reduce, or from map in a map-only
 * job, go to output 0. */
TRM_API void trm_emit(trm_task *task, const void *key, size_t key_len, const void *value, size_t value_len);

/* Like trm_emit(), for one number. The value's row must be "u", or "f". */
TRM_API void trm_emit_u64(trm_task *task, const void *key, size_t key_len, uint64_t value);
TRM_API void trm_emit_f64(trm_task *task, const void *key, size_t key_len, double value);

/* Return the key's value of `count` numbers, which a map of a source with a fold updates in place:
 *
 *     trm_vector_u64(task, name, len, 1000)[bin]++;        with .value = "1000u" or "*u", .fold = trm_sum
 *
 * The pointer is valid until the next of these calls or the next emit. Trireme emits the value when memory is
 * full or the task ends. So any call may return a new value: zeros, or for trm_min and trm_max the largest
 * and the smallest number of each type, which for doubles are infinite. trm_vector() takes mixed rows too. */
TRM_API double *trm_vector_f64(trm_task *task, const void *key, size_t key_len, size_t count);
TRM_API int64_t *trm_vector_i64(trm_task *task, const void *key, size_t key_len, size_t count);
TRM_API uint64_t *trm_vector_u64(trm_task *task, const void *key, size_t key_len, size_t count);
TRM_API void *trm_vector(trm_task *task, const void *key, size_t key_len, size_t count);

/* Like trm_emit(), for a text value formatted as by printf. */
TRM_API void trm_emitf(trm_task *task, const void *key, size_t key_len, const char *format, ...)
    TRM_PRINTF(4, 5);

/* Emits a pair to the given output. Call it from reduce, or from map in a map-only job that writes files. */
TRM_API void trm_emit_to(trm_task *task, unsigned output, const void *key, size_t key_len, const void *value,
                         size_t value_len);

/* Returns the next record, or NULL after the last. Memory use is bounded for any number of records. */
TRM_API const trm_record *trm_next(trm_records *records);

/* Returns the next value from `source`, or NULL if it has no more. Skips unread values of lower-numbered
 * sources and does not consume those of higher-numbered ones. Call it only in reduce, and only if no source
 * except the last has marked values. */
TRM_API const trm_record *trm_next_from(trm_records *values, unsigned source);

/* Returns a new cursor over the lines of a side input or the pairs of a data set. Pairs are ordered by
 * partition, then by key. The cursor is valid until the task ends. */
TRM_API trm_records *trm_side(trm_task *task, const char *name);

/* Calls `function` for each record of one of the job's sources of files, as if it were that source's map, so
 * it may use trm_fields(). Call it in the setup of a map task that reads files, unless the job is `sorted`. A
 * bad record fails the task, even with --skip-bad-records. */
TRM_API void trm_visit(trm_task *task, unsigned source,
                       int (*function)(trm_task *task, const trm_record *record));

/* The same for a sample: the first records of up to 64 of the source's map tasks. All tasks of the job get
 * the same sample. It passes over malformed rows and those that trm_fail() refuses, so map must report them.
 */
TRM_API void trm_visit_sample(trm_task *task, unsigned source, uint64_t records_max,
                              int (*function)(trm_task *task, const trm_record *record));

/* Lets a map of lines take the lines after its record as one block of up to `bytes_max`, each with its
 * newline; no zero byte follows. Map is not called for them. Returns their number, on which the result must
 * not depend. It is 0, and *block is not set, where lines must come singly: in a table, for example. */
TRM_API size_t trm_take_lines(trm_task *task, trm_record *block, size_t bytes_max);

/* Returns the header record of the file of `source` that map is reading, or otherwise of the source's first
 * file. The string is valid while map reads that file. Returns NULL without --header. */
TRM_API const char *trm_header(trm_task *task, unsigned source);

/* Returns the number of partitions into which the keys are divided (--partitions). */
TRM_API uint32_t trm_task_partitions(const trm_task *task);

/* Returns how much memory a kernel may take for a table or cache of its own. It grows with --memory. In a
 * job with a fold, all attempts get the same, unless the job is resumed with less than half the memory. */
TRM_API uint64_t trm_task_spare_bytes(const trm_task *task);

/* Returns a seed for random numbers, in a map task of one record. It depends only on the record's bytes and
 * its source, or with TRM_NONE on the task's index, and is the same in every attempt, job and release. Equal
 * records get different seeds, by their order among each other. For TRM_PATH, the bytes are the absolute
 * path. */
TRM_API uint64_t trm_seed(trm_task *task);

/* Adds a finite amount to one of the job's totals. Each task counts once. The total is the exact sum, rounded
 * once to a double, so it does not depend on order, partitioning or failures. */
TRM_API void trm_add(trm_task *task, unsigned total, double amount);

/* Records an error message and returns -1. Return that value to fail the task without a retry (or to skip the
 * record, with --skip-bad-records):
 *
 *     return trm_fail(task, "no tab in \"%s\"", line->data);
 *
 * To allow a retry, call trm_fail() and then `return 1;`. */
TRM_API int trm_fail(trm_task *task, const char *format, ...) TRM_PRINTF(2, 3);

/* Ends the job with status 3, because an input as a whole does not suit it. Name the file in the message. */
TRM_API __attribute__((noreturn)) void trm_refuse_input(trm_task *task, const char *format, ...)
    TRM_PRINTF(2, 3);

/* Warns the user if this attempt succeeds. Of all tasks' warnings with the same `format` only the first is
 * shown. The result keeps it, and --strict refuses it. A format that ends like " [odd-line]" gives it that
 * name for --allow; otherwise its name is "kernel". After 16 formats, only new names are kept.
 * Warn in every task, not once per process: the warnings of a sample or a failed attempt are dropped. */
TRM_API void trm_warning(trm_task *task, const char *format, ...) TRM_PRINTF(2, 3);

/* ---- A task that saves itself --------------------------------------------------------------------------
 *
 *     const model *saved = trm_saved(task, NULL);
 *     for (model m = saved ? *saved : first_state(record); m.step < steps; advance(&m))
 *         if (trm_save_due(task))
 *             trm_save(task, &m, sizeof m);
 *
 * These are for a map task of one record, whose source has TRM_NONE or .task_records = 1, until it emits or
 * adds to a total. The next attempt goes on from the last state, on any host and in any launch. So the state
 * must hold all that the rest depends on, random generators too, and no pointers. */

/* Returns the state that an earlier attempt has saved, and sets *len unless that is NULL. Returns NULL and 0
 * if there is none. The state is aligned as by malloc, and stays as it is until the task ends. */
TRM_API const void *trm_saved(trm_task *task, size_t *len);
/* Whether to save now, because the unsaved work far outweighs a save or the launch is about to stop. It takes
 * a few nanoseconds. */
TRM_API bool trm_save_due(trm_task *task);
/* Replaces the task's state, atomically and durably. If that fails, Trireme warns and keeps the last one. */
TRM_API void trm_save(trm_task *task, const void *state, size_t len);

/* ---- A directory and files for a task ------------------------------------------------------------------
 *
 *     trm_enter_dir(task);
 *     trm_keep_file(task, "fort.7", line->data);
 *     simulate_();
 *
 * These are for code that writes files with fixed names, or a file for each record. */

/* Makes an empty directory in scratch the working directory, and returns the absolute path of the one that
 * the task has left, valid until the task ends. A further call enters another empty directory, and returns
 * the same path. When the attempt ends, however it ends, Trireme goes back and removes the directories. For a
 * task that goes on from a saved state, the directory holds the kept files as they were at that trm_save().
 */
TRM_API const char *trm_enter_dir(trm_task *task);
/* Publishes `file` as OUTPUT/_files/`name` if this attempt counts. A relative `file` starts from the present
 * working directory, so call trm_enter_dir() first. It need not exist yet: Trireme flushes the buffers of C
 * and Fortran, and copies it, when the attempt has ended, which with `new_process` is after the exit
 * handlers. It keeps its mode and time. A directory stands for the files below it then. `name` may have
 * folders, but no other task may use it. A task may keep 1000 files. Repeating a call has no effect.
 *
 * Each trm_save() stores the kept files with the state. So call this before the first save, for files in the
 * task's directory. */
TRM_API void trm_keep_file(trm_task *task, const char *file, const char *name);

/* ---- Fields and numbers ------------------------------------------------------------------------------
 *
 *     static int map(trm_task *task, const trm_record *line)
 *     {
 *         const trm_field *field = trm_fields(task, line)->field;
 *         double amount = trm_field_f64(task, &field[1]);
 *         trm_emit(task, field[0].data, field[0].len, &amount, sizeof amount);
 *         return 0;
 *     }
 *     TRM_JOB(sums, .in = {{.map = map, .fields = "city,amount", .value = "f", .fold = trm_sum}});
 *
 * The functions that take a task do not return if the input is malformed: the task fails as with trm_fail(),
 * and the message names the file, the line and the cause. */

typedef struct trm_field {
    const char *data; /* without CSV quotes; no zero byte follows */
    size_t len;
    uint32_t column; /* from 0 */
    bool missing;    /* the row ends before this field, which is then empty */
    bool comma;      /* the first numbers of its column in this file have decimal commas */
    bool unsure;     /* its file suggests decimal commas, and its column shows no decimal point */
    bool continues;  /* in trm_columns(): `fields` chose it by the same range as the field before */
} trm_field;

/* A row with the separator and the order of columns of its source's first file, whichever file it is from. */
typedef struct trm_parsed {
    const trm_field *field; /* those that the source's `fields` lists, in that order */
    size_t count;
    const trm_field *all; /* all fields; with --header as many as the header has */
    size_t width;
    const char *line; /* the row as text, followed by a zero byte */
    size_t len;
    char separator;
    bool quoted;   /* `line` has a field in quotes */
    bool is_table; /* the source is read with TRM_READ_TABLE */
    bool
        mirrored; /* the row is from a symmetric Matrix Market file, so it also stands for its mirror image */
} trm_parsed;

/* Splits the record that map was given; its source must have `fields`. The result is valid until map returns.
 * Fails for a stray quote, a row that is wider than the header, or without --header a missing field. */
TRM_API const trm_parsed *trm_fields(trm_task *task, const trm_record *record);

/* Returns the header of a source that has `fields`, valid until the task ends. Without --header, or if the
 * source has no record, `line` is NULL, `width` is 0 and the chosen fields are missing. */
TRM_API const trm_parsed *trm_columns(trm_task *task, unsigned source);

/* Return a field's number, which may have blanks around it, and a decimal comma unless commas separate the
 * fields. They fail for anything else, for a number out of range, and for one like "1,250" unless --decimal
 * or its column shows what it means. Fortran's 1.5D+02 is a number, but 1D66 is not. */
TRM_API double trm_field_f64(trm_task *task, const trm_field *field);
TRM_API int64_t trm_field_i64(trm_task *task, const trm_field *field);
TRM_API uint64_t trm_field_u64(trm_task *task, const trm_field *field);
/* The same, but returns the number with all its digits, as text that trm_read_f64() accepts. The text is
 * valid as long as the field, and until the next call that reads a field's number. */
TRM_API trm_field trm_field_number(trm_task *task, const trm_field *field);

/* Whether the field is a missing value, if its column has numbers: empty, NA, N/A, #N/A, NULL, NaN or \N,
 * in any case and with any blanks around it. */
TRM_API bool trm_field_is_null(const trm_field *field);
/* Like trm_field_f64(), but returns false, and leaves *out unchanged, for a missing value and for text. */
TRM_API bool trm_field_try_f64(trm_task *task, const trm_field *field, double *out);

typedef enum trm_content {
    TRM_CONTENT_OTHER = 0, /* dates, times, or only missing values */
    TRM_CONTENT_NUMBERS,   /* at least one number */
    TRM_CONTENT_TEXT
} trm_content;

/* Returns what a column, from 0, holds in the first 200 rows or 32 KiB of a source that has `fields`. All
 * tasks get the same answer. It may read the file, so call it in `setup`. */
TRM_API trm_content trm_column_content(trm_task *task, unsigned source, uint32_t column);

/* Rewrites a number in place, so that a job reads it back from a TRM_RECORDS output: it gets the mark of
 * --decimal, and a fourth decimal where 1.125 could mean 1125. `text` needs room for one more byte. Returns
 * the new length, and writes no zero byte. */
TRM_API size_t trm_spell_number(trm_task *task, char *text, size_t len);

/* Returns the fields as one row of a TRM_RECORDS output, without a line end. A zero byte follows. It is valid
 * until the next trm_join() or trm_emit_row(). Fails if a field needs quotes and the source is not CSV. */
TRM_API trm_field trm_join(trm_task *task, const trm_field *fields, size_t count);

/* Write a record, given without its delimiter, or a row of fields to output 0, which must have the format
 * TRM_RECORDS. Call them from reduce, or from map in a map-only job. */
TRM_API void trm_emit_record(trm_task *task, const void *data, size_t len);
TRM_API void trm_emit_row(trm_task *task, const trm_field *fields, size_t count);

/* Convert exactly `len` bytes, in any locale and on any thread. They return false, and leave *out unchanged,
 * unless the text is one number within the type's range, without blanks. trm_read_f64() accepts what strtod
 * does, and rounds as it does. */
TRM_API bool trm_read_f64(const char *text, size_t len, double *out);
TRM_API bool trm_read_i64(const char *text, size_t len, int64_t *out);
TRM_API bool trm_read_u64(const char *text, size_t len, uint64_t *out);

/* Write a number and a zero byte, in any locale and on any thread, and return the length. A double is laid
 * out as by %g, with 15, 16 or 17 digits: the first that read back as the same number. */
#define TRM_NUMBER_BYTES 32u
TRM_API size_t trm_write_f64(char out[TRM_NUMBER_BYTES], double value);
TRM_API size_t trm_write_i64(char out[TRM_NUMBER_BYTES], int64_t value);
TRM_API size_t trm_write_u64(char out[TRM_NUMBER_BYTES], uint64_t value);

/* ---- Batches -----------------------------------------------------------------------------------------
 *
 *     static int add(trm_task *task, const trm_batch *batch)
 *     {
 *         const trm_string *city = trm_column_text(task, &batch->column[0]);
 *         const double *amount = trm_column_f64(task, &batch->column[1]);
 *         for (size_t i = 0; i < batch->rows; i++)
 *             if (amount[i] > 100)
 *                 trm_emit_f64(task, city[i].data, city[i].len, amount[i]);
 *         return 0;
 *     }
 *     TRM_JOB(large, .in = {{.map_batch = add, .fields = "city,amount", .value = "f", .fold = trm_sum}});
 *
 * This reads text, Parquet, NetCDF, HDF5 and .npy alike. A batch has 1 to TRM_BATCH_ROWS_MAX rows of one
 * file, the same in every attempt. It is read only. It and what these functions return are valid until
 * map_batch returns. */

#define TRM_BATCH_ROWS_MAX 4096u
#define TRM_AXES_MAX 32u
#define TRM_COORDINATES_MAX (1u << 20) /* of a whole axis */

typedef enum trm_column_type {
    TRM_COLUMN_TEXT = 0, /* also every column of a text file */
    TRM_COLUMN_U64,
    TRM_COLUMN_F64,
    TRM_COLUMN_I64,       /* the next six use `i64` too */
    TRM_COLUMN_DECIMAL,   /* in units of 10^-scale */
    TRM_COLUMN_BOOL,      /* 0 or 1 */
    TRM_COLUMN_DATE,      /* days since 1970 */
    TRM_COLUMN_TIME,      /* since midnight, in units of 10^-scale seconds */
    TRM_COLUMN_TIMESTAMP, /* since 1970 in the same units, without a time zone */
    TRM_COLUMN_UTC,       /* the same in UTC */
    TRM_COLUMN_LIST       /* read it with trm_column_list() */
} trm_column_type;

typedef struct trm_string {
    const char *data; /* never NULL; no zero byte follows */
    size_t len;
} trm_string;

typedef struct trm_numeric_attribute {
    const char *name;
    const double *number;
    size_t count;
} trm_numeric_attribute;

typedef struct trm_column {
    const char *name;     /* "" in text without --header */
    uint32_t type, scale; /* trm_column_type, which may differ between files; up to 18 */
    union {               /* one value per row. A missing one is "", 0 or NaN */
        const trm_string *text;
        const uint64_t *u64;
        const int64_t *i64;
        const double *f64;
    };
    const bool *missing; /* one per row, or NULL. In an array every NaN is missing too */
    const char *units;   /* or NULL */
    /* The attributes that are text: a name, its value, the next name and so on up to a NULL; or NULL. */
    const char *const *attributes;
    /* NULL, or for each row a number below `codes`. Rows with the same number have the same value, in all
     * batches of a task in which this column has the same `dictionary`. That is never 0. */
    const uint32_t *code;
    uint64_t codes, dictionary;
    const trm_numeric_attribute *numeric; /* the other attributes, up to one without a name; or NULL */
    bool is_float32;                      /* it is stored so */
    bool is_broadcast;     /* an array that lacks some axes and repeats along them, or has another order */
    uint32_t out_of_range; /* for format modules: so many values are missing only by a valid range */
    const struct trm_column *items; /* of a list */
    const void *reserved[2];
} trm_column;

typedef enum trm_places { TRM_PLACES_SAME = 0, TRM_PLACES_DIFFER, TRM_PLACES_UNKNOWN } trm_places;

typedef struct trm_axis {
    const char *name;      /* dim_0, dim_1 … if the file has none */
    uint64_t size;         /* in this file */
    uint64_t first, count; /* the batch has the indexes from `first` to first + count - 1 */
    /* Their `count` coordinates, or else the indexes. Times have one unit in all sources. A
     * whole axis has NULL if it has no coordinates, or more than TRM_COORDINATES_MAX. */
    const double *at;
    bool has_coordinates, is_float32;
    /* trm_places. Of an axis that is otherwise as in the first file, and was not refused: whether the
     * auxiliary coordinates along it, such as the names of stations, are those of that file. */
    uint32_t places;
    const char *units;             /* as in trm_column */
    const char *const *attributes; /* likewise */
    const trm_string *label;       /* NULL, or `count` texts that it has in place of coordinates */
    const void *reserved[2];
} trm_axis;

struct trm_batch {
    size_t rows;
    const trm_column *column; /* those that `fields` lists, in that order */
    size_t count;
    /* A batch of an array is a box of cells, in which the last axis runs fastest. Boxes follow the file's
     * chunks, so they have any shape and order. A table has no axes. */
    const trm_axis *axis;
    size_t axes;
    const trm_axis *whole; /* the same axes over the whole file */
    /* The number of the first row in its file, from 0; in an array row-major. In text, its byte offset.
     * With --where, a table's rows may have gaps, and an array counts only the cells that remain. */
    uint64_t first;
    const char *path;
    bool is_sample; /* its pairs only choose the partitions of a sorted job */
    const void *reserved[4];
};

/* Return a column of the batch in the type that the kernel wants. A missing value becomes NaN or "", and
 * trm_column_i64() fails for it. They read text, and fail, as trm_field_f64() and trm_field_i64() do. */
TRM_API const double *trm_column_f64(trm_task *task, const trm_column *column);
TRM_API const int64_t *trm_column_i64(trm_task *task, const trm_column *column);
TRM_API const trm_string *trm_column_text(trm_task *task, const trm_column *column);

/* Returns the column as U64, F64, I64 or DECIMAL, whichever is cheapest and keeps every 64-bit integer exact.
 * Returns NULL if some value is neither a plain number nor missing: go by trm_batch_field() then. */
TRM_API const trm_column *trm_column_numbers(trm_task *task, const trm_column *column);

typedef struct trm_list {
    const uint64_t *start;   /* row i has the items from start[i] to start[i + 1] - 1; start[0] is 0 */
    const trm_column *items; /* the four functions above take it like a column of the batch */
} trm_list;

/* Returns a list that `fields` names, such as "Jet.pt" in Parquet, and refuses the input for any other
 * column. A missing list is empty. */
TRM_API trm_list trm_column_list(trm_task *task, const trm_column *column);

/* Return one value, or with TRM_READ_WHOLE_ROWS one row, as trm_fields() would. From then on a failure names
 * that row. The result of trm_batch_row() is valid until its next call. */
TRM_API trm_field trm_batch_field(trm_task *task, const trm_column *column, size_t row);
TRM_API const trm_parsed *trm_batch_row(trm_task *task, size_t row);

/* Returns for each row what trm_join() makes of `count` columns from `column` on: a key of several fields.
 * The result is valid until the next call, which also counts as one of trm_join(). */
TRM_API const trm_string *trm_batch_join(trm_task *task, const trm_column *column, size_t count);

/* Returns the `line` of each row, with its cells inside it and TRM_PAD_BYTES readable after it. Returns NULL
 * unless all are complete rows of text without quotes, and may for others: go by trm_batch_row() then.
 * Like that, it needs TRM_READ_WHOLE_ROWS. */
TRM_API const trm_string *trm_batch_lines(trm_task *task);

/* Returns the `fields` and the whole axes of a source's first file, without rows and valid until the task
 * ends; or NULL if the source is text. Other files have the same axes and units, except that the first axis
 * and an axis of time may have other coordinates, labels and sizes. */
TRM_API const trm_batch *trm_schema(trm_task *task, unsigned source);

/* Returns a whole array of that file, such as one that an attribute names, as one column of doubles or text
 * with any number of rows; its axes have only names and sizes. It is valid until the task ends. Returns NULL
 * if there is no such array. It has no rows if these arrays would exceed half the memory for reading. */
TRM_API const trm_batch *trm_whole_array(trm_task *task, unsigned source, const char *name);

/* Returns the text of that name among the `attributes` of a column or an axis, or NULL. */
static inline const char *trm_attribute(const char *const *attributes, const char *name)
{
    for (; attributes && *attributes; attributes += 2)
        if (__builtin_strcmp(*attributes, name) == 0)
            return attributes[1];
    return NULL;
}

typedef struct trm_date {
    int64_t year, month, day; /* the last two from 1 */
    double second;            /* since midnight in UTC, rounded to milliseconds */
} trm_date;

/* Returns the date of a time, by the CF units ("days since 1850-01-01") and calendar among the `attributes`
 * of its axis or column. Refuses the input if they give it none, and for NaN. It follows the zone and the
 * shift of --dates. */
TRM_API trm_date trm_date_of(trm_task *task, const char *const *attributes, double time);

/* ---- Matrices -------------------------------------------------------------------------------------- */

typedef struct trm_matrix { /* read only */
    const double *at;       /* row i, column j is at[i * columns + j]. A missing value is NaN */
    size_t rows, columns;
    const void *reserved[4];
} trm_matrix;

/* Returns the batch with one row per record, and its `fields` side by side; valid until map_batch returns.
 * Arrays need `whole`: each gives its numbers along those of the whole axes that it has, the last running
 * fastest. Reads text, and fails, as trm_column_f64() does. */
TRM_API const trm_matrix *trm_batch_matrix(trm_task *task);

/* Returns how many records of all files of its source precede the batch: row i of its matrix is record
 * place + i. For that, each host opens every file once, and reads all text. Arrays need `whole`. In a sample
 * of text the place is an estimate. A data set has no places. */
TRM_API uint64_t trm_batch_place(trm_task *task);

/* Returns all of a side input, valid until the task ends. A table or an array is read as by .whole = "*",
 * once per host. "name:x,y" chooses its fields. The rows of a data set are its values, in the order of
 * trm_side(), or of their keys if a `dense` job writes it; they must be doubles, and equally long. */
TRM_API const trm_matrix *trm_side_matrix(trm_task *task, const char *name);

/* ---- Arrays as the output ------------------------------------------------------------------------------
 *
 *     .out = {{.arrays = "float mean(month=12, lat, lon) like sst; mean:long_name = 'monthly mean'"}}
 *
 * An array is float, double or int. It has the attributes of the source's variable after `like`, or else of
 * the one with its own name; without parentheses it has that variable's axes too. An array with the name of
 * its only axis holds the coordinates of that axis. An axis is one of these:
 *  - new, with a size;
 *  - that of a source of the job, with its coordinates and attributes, joined over all files;
 *  - new, without a size. As an array's first axis it ends with the last cell that is put. Elsewhere each box
 *    must span it.
 *
 * A cell that is NaN, or that no task puts, is missing. A cell that is put twice fails the job. */

/* Writes a box of cells, in which the last axis runs fastest. `first` and `count` have a number for each axis
 * of the array. Call it from reduce, or from map in a map-only job, with boxes of any shape and order. */
TRM_API void trm_put(trm_task *task, const char *array, const uint64_t *first, const uint64_t *count,
                     const double *cells);

/* The same for the place of the batch that map_batch was given. The array has some or all of the batch's
 * axes, in their order. The box spans any others. */
TRM_API void trm_put_batch(trm_task *task, const char *array, const double *cells);

/* Returns a whole axis that the output takes from a source, over all files; valid until the task ends. */
TRM_API const trm_axis *trm_output_axis(trm_task *task, const char *name);

/* ---- A driver ----------------------------------------------------------------------------------------
 *
 * A driver decides which jobs run. Trireme replays it from the start repeatedly, on any rank. A call whose
 * result is known returns immediately; the first call that has to wait aborts the driver until its result is
 * ready. This lets a driver survive any failure, provided that it depends only on parameters, its local
 * variables and the results of the functions below. It must not depend on the time, random numbers, files,
 * the environment or globals that it has modified. Trireme may spare a replay by keeping the driver alive. It
 * compares each replay's calls with the earlier ones, and fails the program and shows the difference if they
 * do not match.
 *
 * The driver's standard output appears once among the messages. If it runs no job that writes files, that
 * output is also the program's result. If a job fails, the program fails, so the driver has no errors to
 * handle. Return 0 for success; any other value fails the program, which then writes no output files. */

/* Declares the program's driver at file scope: TRM_DRIVER(pagerank, "ranks pages by their links"); */
#define TRM_DRIVER(function, help)                                                                           \
    static int (*const trm_driver_##function)(trm_driver *) = TRM_GUARDED(function);                         \
    TRM_DECLARE(driver_##function, TRM_DECLARE_DRIVER, #function, help, &trm_driver_##function)

/* Runs a declared job on the data sets written by earlier calls; writing a data set again replaces it. The
 * job sees the current parameter values, including the driver's assignments (numbers only). The call does not
 * wait, so independent jobs run concurrently. A job that writes files can be run only once, and starts after
 * the driver has returned. */
TRM_API void trm_run(trm_driver *driver, const trm_job *job);

/* Gives the tasks of later trm_run() calls a copy of `rows` times `columns` numbers, for trm_side_matrix().
 * Sharing a name again replaces its array. A driver has up to TRM_SIDES_MAX names, which no job lists in
 * `side`. */
TRM_API void trm_share(trm_driver *driver, const char *name, const double *numbers, size_t rows,
                       size_t columns);

/* Waits for the last run of a job that writes data sets, and returns one of its totals. */
TRM_API double trm_total(trm_driver *driver, const trm_job *job, unsigned total);

/* Waits for a data set and returns a cursor over it, ordered by partition, then by key. The cursor is valid
 * for this replay of the driver, and holds the current partition in memory. */
TRM_API trm_records *trm_read(trm_driver *driver, const char *name);

/* ---- Behind the macros ----------------------------------------------------------------------------- */

#include "trireme_macros.h"

#ifdef __cplusplus
}
#endif

#endif
