/* What the first lines of a table show: where its records begin, its separator, and its decimal commas. Every
 * task that reads a part of the file derives the same from the same bytes. */
#ifndef TRM_WORKERS_FILE_HEAD_H
#define TRM_WORKERS_FILE_HEAD_H

#include "jobs/model/options/job_rules.h"
#include "workers/input/table_cells.h"
#include "workers/input/text_stream.h"

#define TRM_SURVEYED_ROWS 200u

/* How one source is read: its trm_source, completed by the command line. All zero: as bytes. */
typedef struct trm_text_rules {
    uint64_t reading;       /* trm_reading */
    const char *encoding;   /* the value of --encoding, if it applies; or NULL */
    const char *separators; /* the candidates, the most likely first; NULL: the source has no fields */
    const char *fields;     /* as in trm_source */
    const char *names;      /* likewise, if their names stand in for --header and --records csv; or NULL */
    bool batches;           /* the source has map_batch */
    bool csv, header;
    bool surveys;           /* set trm_file_head.cells and .width */
    uint32_t surveyed_from; /* the column that bit 0 of .cells stands for */
    uint32_t skip_lines;
    uint32_t of_job;    /* job_rules.h */
    bool accepts_bytes; /* of a binary file for which Trireme has no rows */
    const char *whole;  /* of the source */
    bool needs_filter;  /* --where applies, and some files are text, which the reader does not filter */
    bool takes_lists;   /* `fields` may name them */
    bool marks_empty;   /* rows of a file format have TRM_EMPTY_MARK */
} trm_text_rules;

typedef struct trm_file_head {
    uint64_t preamble;  /* bytes of the lines before the first record: titles, "sep=;", comments, blanks */
    uint64_t commas;    /* bit N: column N has decimal commas; the last bit stands for all further columns */
    uint64_t unsure;    /* likewise: a point in column N may separate thousands */
    uint64_t tolerated; /* those of them that are unsure only for another column, which may hold lists */
    bool mirrored;      /* a Matrix Market file that lists one triangle of its matrix */
    char separator;     /* 0 if the source has no fields */
    bool quotes;        /* fields may be quoted, although the source is not CSV */
    bool typed;         /* a format module reads the file */
    char rival;         /* a separator that fits as well as the comma, or 0 */
    bool fits;          /* the separator was detected, and every row has it */
    bool has_notes;     /* TRM_READ_TABLE_NOTES applies */
    bool begins_with_note; /* and has put a comment into the preamble of a file without a header */
    bool hides_row;        /* TRM_READ_MARKED_ROWS: a comment of the preamble may also be a row */
    uint64_t either;       /* columns whose points are all like that of 1.250 … */
    uint64_t doubtful;     /* … and those of them where something, but too little, speaks for thousands */
    uint64_t cells[TRM_CELL_KINDS]; /* the columns that have such a cell */
    size_t width;                   /* of the first row */
} trm_file_head;

static inline uint64_t trm_column_bit(size_t column)
{
    return 1ull << (column < 63 ? column : 63);
}

/* Examines the first `len` bytes of a file; `all`: it has no more. Returns TRM_AGAIN if they end before the
 * first record, or TRM_ENOMEM. */
trm_status trm_file_head_examine(trm_file_head *self, const trm_text_rules *rules, const char *text,
                                 size_t len, bool all);
/* Reads and examines the start of `file`. `memory_bytes` limits decompression. Fails like
 * trm_text_stream_begin. */
trm_status trm_file_head_read(trm_file_head *self, const trm_text_rules *rules, const trm_plan_file *file,
                              uint64_t memory_bytes, trm_err *err);

/* Counts the lines of one file, for rising offsets. `open` returns NULL without memory, which the others
 * accept.
 */
typedef struct trm_line_counter trm_line_counter;
trm_line_counter *trm_line_counter_open(const trm_plan_file *file, const trm_text_rules *rules,
                                        uint64_t memory_bytes);
uint64_t trm_line_counter_at(trm_line_counter *self, uint64_t offset); /* 0: the file is unreadable */
void trm_line_counter_close(trm_line_counter *self);
/* Returns the number, from 1, of the line at `offset`; 0 if the file is unreadable or the line too far in. */
uint64_t trm_file_line_at(const trm_plan_file *file, const trm_text_rules *rules, uint64_t offset,
                          uint64_t memory_bytes);

/* Whether `reading` leaves out this line, which has no line end, as blank or as a comment. */
bool trm_line_is_skipped(uint64_t reading, char separator, const char *line, size_t len);

/* For TRM_READ_MARKED_ROWS: whether a line that begins like a comment has as many fields as the file's rows,
 * and numbers where they have. Overwrites `fields`. */
bool trm_file_head_has_row(const trm_file_head *self, trm_field line, trm_splitter *fields);

/* Returns TRM_ETEXT for a file that has a `rival`. */
trm_status trm_file_head_refuse_rival(const trm_file_head *self, const char *path, trm_err *err);

#endif
