/* A source of files as one table: trm_fields and its relatives of trireme.h.
 *
 *     record ─▶ split in its file's dialect ─▶ checked against the header ─▶ arranged ─▶ chosen fields
 *
 * The source's first file that has a record sets the separator and the order of the columns. Rows of other
 * files are rearranged to match, so a kernel sees one layout. */
#ifndef TRM_WORKERS_INPUT_TABLE_H
#define TRM_WORKERS_INPUT_TABLE_H

#include "workers/task/task_context.h"

#define TRM_NAME_MARKS 1024u

/* The separator and header of one file. */
typedef struct trm_layout {
    const trm_plan_file *file; /* NULL: none */
    trm_file_head head;
    trm_dialect dialect;
    char *header;                    /* NULL without --header */
    trm_splitter names;              /* its fields */
    bool name_marks[TRM_NAME_MARKS]; /* the trm_name_mark of each */
} trm_layout;

typedef struct trm_input_table {
    bool ready; /* `first`, `chosen` and `columns` are set */
    const trm_text_rules *rules;
    uint32_t source; /* in the plan */
    trm_layout first, own;
    const char *absent_advice; /* if `first` has a format */
    trm_splitter chosen;       /* the fields that the source asks for */
    trm_field *asked;          /* the same of the header */
    size_t needed;             /* fields that a row must have */
    size_t allowed;            /* and may have, if "*" stands for those of the first row */
    trm_parsed columns, row;
    bool prefers_names;    /* TRM_READ_NAMES; set before trm_input_table_prepare */
    bool takes_all_arrays; /* numbers in `fields` mean "*" for whole rows of arrays; likewise */
    bool has_names;        /* a column was chosen by its name */
    uint32_t overruled;    /* a number that was taken as the name of another column, or 0 */
    bool renames;          /* `own` has other names than `first`, and is read by position */
    uint32_t surveyed;     /* 1 + the column at which first.head.cells begin; 0: not set */
    bool rearranges;       /* `own` differs from `first` */
    uint32_t *order;       /* then, with a header: for each column of `first`, its index in `own` */
    trm_splitter split, arranged;
    trm_writer line;
    struct trm_batches *batches;    /* batch_state.h; NULL until needed */
    struct trm_text_filter *filter; /* text_filter.h; or NULL */
    /* Parts of dates and lists among the fields. Their columns lie beyond the width of the header and of a
     * row. */
    size_t hidden; /* columns there */
    size_t derived_count;
    const trm_typed_names *typed_names; /* during trm_input_table_prepare, if the reader makes the parts */
    trm_splitter extended;              /* else: a row with them */
    trm_derived derived[TRM_DERIVED_MAX];
} trm_input_table;

/* Returns the part of a date that a column beyond the header is, or NULL. */
static inline const trm_derived *trm_input_table_derived(const trm_input_table *self, uint32_t column)
{
    for (size_t i = 0; i < self->derived_count; i++)
        if (self->derived[i].column == column)
            return &self->derived[i];
    return NULL;
}

/* Returns the position in the current file of text of a column, or of the date that it is a part of. */
static inline uint32_t trm_input_table_in_file(const trm_input_table *self, uint32_t column)
{
    const trm_derived *derived = trm_input_table_derived(self, column);
    if (derived)
        column = derived->base;
    return self->own.header ? self->order[column] : column;
}

/* An executor's state for the sources of its current job. */
typedef struct trm_tables {
    trm_input_table of[TRM_SOURCES_MAX];
    trm_input_table *written; /* the table whose dialect the output has; NULL: not known yet */
    trm_splitter converted;
    trm_writer joined, number;
} trm_tables;

/* Returns the index in the plan of a source of files of the job. */
uint32_t trm_attempt_source_in_plan(const trm_attempt *self, unsigned source);

/* Lets a zeroed attempt with `job`, `shape` and `about` read inputs while `user` is within its own. Close its
 * tables and its reader afterwards. */
void trm_attempt_read_beside(trm_attempt *self, const trm_attempt *user);

/* These end the attempt on failure, so only user code may be their caller. */
trm_tables *trm_attempt_tables(trm_attempt *self);
/* `source` is a source of the job that has .fields, or text to filter. */
trm_input_table *trm_attempt_table(trm_attempt *self, unsigned source);
/* If all files of the source have a format: settles which columns are read, and returns the first file's
 * schema (typed_file.h). Otherwise returns NULL. */
const trm_batch *trm_attempt_typed_schema(trm_attempt *self, unsigned source);
/* The same for the start of a map, which repeats the warnings: those of a failed attempt are lost. */
void trm_attempt_begin_source(trm_attempt *self, unsigned source);
/* Like trm_fields, but does not set the chosen fields. */
const trm_parsed *trm_attempt_split_record(trm_attempt *self, const trm_record *record);
/* Returns the dialect of trm_join. */
trm_dialect trm_attempt_written_dialect(trm_attempt *self);
/* Ends the attempt because of the current record. Such a failure is not retried. */
[[noreturn]] void trm_attempt_reject(trm_attempt *self, const char *format, ...) TRM_PRINTF(2, 3);
[[noreturn]] void trm_attempt_lack_memory(trm_attempt *self);

/* Returns the attempt behind a handle, if this thread may use it. */
static inline trm_attempt *trm_attempt_of(trm_task *task)
{
    trm_attempt *self = (trm_attempt *)task;
    if (__builtin_expect(self->thread != trm_thread_mark() || !self->escape, 0))
        trm_called_outside("called a Trireme function outside its task's thread");
    return self;
}

/* The length at which messages cut a field or a line. */
static inline int trm_shown_len(size_t len)
{
    return len < 80 ? (int)len : 80;
}

/* table_layout.c. Reads the layout of a file of the table; layout->file stays NULL if it has no record. */
trm_status trm_layout_read(trm_layout *self, trm_attempt *attempt, const trm_input_table *table,
                           const trm_plan_file *file);
void trm_layout_close(trm_layout *self);
/* Sets table->own, ->rearranges and ->order for a file. Returns TRM_ETEXT if its columns are not the first
 * file's. */
trm_status trm_input_table_turn_to(trm_input_table *self, trm_attempt *attempt, const trm_plan_file *file);
/* Reads the first file's layout, finds the columns that `fields` names, and compares the next files. */
trm_status trm_input_table_prepare(trm_input_table *self, trm_attempt *attempt, const char *fields);
/* Afterwards: finds a column of the first file by its name or number, which a part of a date may follow.
 * Returns TRM_ETEXT if there is none. */
trm_status trm_input_table_find(trm_input_table *self, uint32_t *column, trm_date_part *part, trm_field name,
                                trm_err *err);

/* A hash that ignores case. The field is not empty. */
static inline size_t trm_name_mark(const trm_field *name)
{
    size_t first = (unsigned char)name->data[0] | 0x20u,
           last = (unsigned char)name->data[name->len - 1] | 0x20u;
    return (first * 33 + last + name->len * 257) % TRM_NAME_MARKS;
}

/* Returns false for nearly every cell that is no name of the header. */
static inline bool trm_layout_may_name(const trm_layout *self, const trm_field *cell)
{
    return cell->len && self->name_marks[trm_name_mark(cell)];
}

/* other_header.c. Sets ->name_marks. */
void trm_layout_index_names(trm_layout *self);
/* Whether the line, which ends with a NUL, begins with two of the header's names. */
bool trm_layout_is_other_header(const trm_layout *self, const char *line);
/* Warns if the record is such a line. */
void trm_layout_warn_of_header(const trm_layout *self, trm_attempt *attempt, const trm_record *record);
#define TRM_OTHER_HEADER_ADVICE                                                                              \
    "it looks like the header of another table: if cat joined several files, name those instead"

/* table_warnings.c. Shows what was guessed about the file that the table has turned to. `record` is the first
 * that the task has of it. */
void trm_input_table_warn(const trm_input_table *self, trm_attempt *attempt, const trm_record *record);

#endif
