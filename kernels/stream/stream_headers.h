/* The input's header, which stream.c gives to each process of --map. */
#ifndef TRM_KERNELS_STREAM_HEADERS_H
#define TRM_KERNELS_STREAM_HEADERS_H

#include <trireme.h>

extern char *columns;        /* the current file's column names (--header), or NULL */
extern bool awaits_first;    /* the program was given those, and has written no line yet */
extern bool repeats_columns; /* the job's first process was given them too */
extern char *first_columns;  /* of the first file, or NULL */

/* Whether to leave out the first line of a program that was given the header. */
bool is_surplus_header(trm_task *task, const char *line, const char *reduce, bool per_file);
const char *current_header(trm_task *task);
/* As in tables, a single name or a line of numbers may also be data. */
bool has_several_names(const char *header);

#endif
