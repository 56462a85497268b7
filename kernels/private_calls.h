/* What the library does for the bundled jobs on tables (workers/task/tables/private_calls.c). It is no part
 * of the interface. */
#ifndef TRM_KERNELS_PRIVATE_CALLS_H
#define TRM_KERNELS_PRIVATE_CALLS_H

#include <trireme.h>

/* Whether the job has a NAME=VALUE of --rule. It is too slow to call for each record. */
TRM_API bool trm_private_has_rule(trm_task *task, const char *setting);
/* Whether the first rows of two columns, of sources 0 and 1 that are text, have a value in common. Always
 * false in a job that 0.3.0 began. It reads files, so call it in `setup`. */
TRM_API bool trm_private_columns_meet(trm_task *task, const uint32_t column[2]);
/* Counts pairs that a map has folded by itself, as if it had emitted them. */
TRM_API void trm_private_count_pairs(trm_task *task, uint64_t pairs, uint64_t bytes);

/* For `setup`: these tell what the job does with a column of source 0, so that the library warns where its
 * text misleads (workers/task/columns/column_uses.c). They ignore a source of text. */
TRM_API void trm_private_use_as_key(trm_task *task, uint32_t column);
TRM_API void trm_private_show_column(trm_task *task, uint32_t column);
TRM_API bool trm_private_sort_as_text(trm_task *task, uint32_t column); /* returns whether it has dates */
/* Likewise for keys of sources 0 (right) and 1 (left) that must be equal. It converts times to one unit. */
TRM_API void trm_private_pair_keys(trm_task *task, const uint32_t column[2]);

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
/* Returns a text as a record would have it. */
TRM_API trm_string trm_private_text_or_mark(const trm_column *column, size_t row);
/* Begins a row of the output with packed cells. One of the next two follows for each further column. */
TRM_API void trm_private_put_packed(trm_task *task, const void *cells, size_t len);
TRM_API void trm_private_put_number(trm_task *task, const void *number); /* 8 bytes in the column's type */
TRM_API void trm_private_put_field(trm_task *task, const char *text, size_t len);

#endif
