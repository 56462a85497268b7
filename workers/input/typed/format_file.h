/* An input that is open in its format's module (trireme_format.h). This is the only caller of modules: it
 * loads them, checks what they return, and lets the supervisor see that one hangs or crashes.
 *
 * A module's failure is TRM_EINPUT, which is retried, because a library cannot tell damage from a failed
 * read. After any failure only trm_format_file_close may follow. */
#ifndef TRM_WORKERS_INPUT_FORMAT_FILE_H
#define TRM_WORKERS_INPUT_FORMAT_FILE_H

#include "jobs/plan/plan.h"
#include "jobs/trireme_format.h"
#include "workers/input/progress_record.h"
#include "workers/input/typed/range_losses.h"

#define TRM_FORMAT_SHARE 4u /* modules get this fraction of an executor's memory */

struct trm_beside;
struct trm_format_context;
struct trm_format_file;
struct trm_naming;
struct trm_record_reader;
struct trm_survey;
struct trm_typed_names;

/* Moves *file, which is not the last of its source, to the next of which --where leaves a cell, if any. */
typedef trm_status trm_first_finder(const struct trm_format_context *context, uint32_t *file, uint32_t source,
                                    const struct trm_naming *naming, trm_err *err);

/* Gets the survey of column_survey.h, which is valid as long as the context. */
typedef trm_status trm_surveyor(const struct trm_format_context *context, struct trm_survey *out,
                                uint32_t source, const struct trm_typed_names *names, trm_err *err);

/* Stands in for a module for the files that are read `as_table` (text_table.h). They have one piece: the
 * task's bytes. */
typedef struct trm_text_module {
    trm_status (*open)(struct trm_format_file *file,
                       trm_err *err); /* sets `state` and `contents`; `close` follows in any case */
    trm_status (*choose)(struct trm_format_file *file, const uint32_t *variables, size_t count, trm_err *err);
    void (*begin)(struct trm_format_file *file, const trm_piece *bytes);
    /* TRM_EREFUSED stands for one bad row, and reading may go on. It occurs only if the reader numbers its
     * records. */
    trm_status (*read)(struct trm_format_file *file, trm_batch *batch, trm_err *err);
    trm_file_format rest; /* has `close` */
} trm_text_module;

/* What it tells besides, after each `read`. */
typedef struct trm_text_rows {
    const uint64_t *offset; /* of each row, in bytes */
    uint64_t bytes_in;
    const char *fault; /* of a bad row; else NULL */
    trm_string bad_line;
} trm_text_rows;

/* What all files of an executor share. */
typedef struct trm_format_context {
    const trm_spec *spec;
    const trm_plan *plan;
    trm_board *board;
    uint64_t memory_bytes;
    /* Only a job needs the rest. */
    const trm_metadata *metadata;
    trm_first_finder *find_first;
    trm_surveyor *survey;
    void *owner;         /* for those functions */
    bool takes_tiles;    /* the job sees only rows, so files may continue each other along any axis */
    bool checks_axes;    /* the job finds overlaps along axes itself */
    const char *periods; /* with TRM_TRAIT_PERIODS, their list; else NULL */
    const trm_text_module *text;
    const struct trm_record_reader *reader; /* for that */
    trm_fs *fs;                             /* of the state directory; NULL if there is none */
    struct trm_besides *besides;            /* beside_file.h */
} trm_format_context;

/* Describes a variable that --beside has added, or leaves *out if it does not lie on the chosen axes. It has
 * values, valid until the next call, if they are at most `cells_max`. */
typedef trm_status trm_whole_lender(struct trm_beside *self, trm_column *out, uint32_t variable,
                                    uint64_t cells_max, trm_err *err);

/* How step_times.h replaces a file's times. */
typedef struct trm_redating {
    bool (*apply)(struct trm_redating *self, trm_batch *box, trm_axis *axes); /* false: out of memory */
    void (*destroy)(struct trm_redating *self);
} trm_redating;

typedef struct trm_format_file {
    const trm_plan_file *file; /* NULL: closed */
    const trm_format_context *context;
    const trm_file_format *module;
    const char *format; /* its name */
    void *state;
    trm_contents contents;
    uint64_t whole;       /* as in trm_choice; the caller may set it before choosing */
    const bool *deferred; /* likewise */
    bool chosen;          /* the next two are set */
    trm_batch schema;
    uint64_t pieces;
    trm_axis axis[TRM_AXES_MAX]; /* of the last batch, with their sizes */
    trm_text_rows text_rows;
    trm_sieve sieve;         /* the caller may set it before reading */
    trm_range_losses losses; /* since the caller zeroed it */
    trm_redating *redating;  /* or NULL */
    /* --beside may add to the contents and the schema (beside_file.h). These count what the module has. */
    size_t own_variables, own_columns;
    struct trm_beside *beside; /* or NULL */
    trm_whole_lender *lend_whole;
} trm_format_file;

/* Checks that the file is as planned, and opens it. Borrows `context` and `file`. */
trm_status trm_format_file_open(trm_format_file *self, const trm_format_context *context,
                                const trm_plan_file *file, trm_err *err);
trm_status trm_format_file_choose(trm_format_file *self, const uint32_t *variables, size_t count,
                                  trm_err *err);
trm_status trm_format_file_read(trm_format_file *self, trm_batch *batch, uint64_t piece, bool begin,
                                trm_err *err);
/* These two need a module that has the function. */
trm_status trm_format_file_bounds(trm_format_file *self, trm_batch *bounds, uint64_t piece, size_t chosen,
                                  trm_err *err);
trm_status trm_format_file_pick(trm_format_file *self, trm_batch *batch, const uint64_t *rows, size_t count,
                                trm_err *err);
void trm_format_file_close(trm_format_file *self); /* safe on a zeroed one */

#endif
