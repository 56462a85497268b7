/* Writes a part as text, binary pairs or raw bytes, optionally compressed. gzip and zstd use independently
 * readable blocks (jobs/plan/blocks.h). The rank makes the finished part durable.
 *
 *     pair ─▶ formatted into one buffer ─▶ [compressed] ─▶ CRC-32C ─▶ file ─▶ write-back ─▶ drop
 *
 * Text: key TAB value NEWLINE, without the TAB if either row is "". Numbers are decimal and separated by
 * TABs; doubles have 15, 16 or 17 significant digits, the first count that round-trips. A newline, or a TAB
 * in a key, is written as \n or \t, and a backslash in that column as \\. Pairs: u32 key length · u32 value
 * length · key · value. Raw: key, value.
 */
#ifndef TRM_WORKERS_PART_WRITER_H
#define TRM_WORKERS_PART_WRITER_H

#include "jobs/model/names.h"
#include "jobs/model/output_name.h"
#include "jobs/model/row.h"
#include "runtime/os/fs.h"
#include "workers/sort/sort.h"
#include "workers/task/part_codec.h"

/* Write-back starts after every so many bytes, so that the final sync has little left to do. */
#define TRM_PART_WRITE_BACK_BYTES (4u << 20)
/* The first so many bytes of a part stay in the page cache for its next reader; the rest are evicted. */
#define TRM_PART_CACHED_BYTES (64u << 20)
#define TRM_PART_KEPT_BYTES (1u << 30) /* the same after trm_part_writer_keep_cached */

typedef struct trm_part_writer trm_part_writer;

typedef struct trm_part_totals {
    uint64_t records;
    uint64_t escaped;    /* records with an escaped newline or TAB */
    uint64_t formulas;   /* cells that `guards_formulas` has changed */
    uint64_t pair_bytes; /* keys and values as given */
    uint64_t file_bytes;
    uint32_t crc; /* CRC-32C of the file */
} trm_part_totals;

/* What the output's name adds to the format. All zero is nothing. */
typedef struct trm_part_style {
    trm_named_text named; /* no option has asked for it, so a line may have that format already */
    bool guards_formulas; /* a cell of CSV that a spreadsheet would run gets an apostrophe */
    bool may_be_packed;   /* a part that begins like compressed data is not compressed again */
} trm_part_style;

/* A writer is reused for successive parts; the first open allocates its buffers. Borrows `fs` and the
 * rows. */
trm_status trm_part_writer_create(trm_part_writer **out, trm_fs *fs, trm_format format, const trm_row *key,
                                  const trm_row *value, trm_pack pack, trm_err *err);
void trm_part_writer_destroy(trm_part_writer *self); /* aborts; NULL is fine */
void trm_part_writer_set_style(trm_part_writer *self, trm_part_style style);
trm_part_style trm_part_writer_style(const trm_part_writer *self);
/* Says that the parts that are opened from now on will be read again at once. */
void trm_part_writer_keep_cached(trm_part_writer *self);
/* Lets its large parts bypass the cache where they can (runtime/os/direct_writer.h). `fs` must be the real
 * one. */
void trm_part_writer_allow_bypass(trm_part_writer *self);

/* Begins a part at `path` (copied), as a user-visible file (TRM_FS_SHARED). No other part may be open. */
trm_status trm_part_writer_open(trm_part_writer *self, const char *path, trm_err *err);
bool trm_part_writer_is_open(const trm_part_writer *self);
/* Writes a header line, which does not count as a record. */
trm_status trm_part_writer_put_header(trm_part_writer *self, const char *line, trm_err *err);
/* These write bytes and their delimiter, or texts as a line of CSV or JSON. They count no record:
 * trm_part_writer_count does, for one of `len` bytes. */
trm_status trm_part_writer_put_record(trm_part_writer *self, const char *data, size_t len, const char *end,
                                      size_t end_len, trm_err *err);
trm_status trm_part_writer_put_columns(trm_part_writer *self, const trm_field *fields, size_t count,
                                       trm_err *err);
/* The same for a line of CSV that keeps its quotes and its separator. */
trm_status trm_part_writer_put_csv(trm_part_writer *self, const char *data, size_t len, char separator,
                                   trm_err *err);
/* The same for a line of unknown form: it is copied if it has the format, and else split at its TABs. */
trm_status trm_part_writer_put_any_line(trm_part_writer *self, const char *data, size_t len, trm_err *err);
void trm_part_writer_count(trm_part_writer *self, size_t len);
/* Writes bytes and a newline, and counts them as a record. */
trm_status trm_part_writer_put_line(trm_part_writer *self, const char *data, size_t len, trm_err *err);
/* Returns TRM_EREFUSED if a length does not fit its row, TRM_ERECORD for pairs of 4 GiB or more, or a write
 * error. The caller must then abort. */
trm_status trm_part_writer_put(trm_part_writer *self, const void *key, size_t key_len, const void *value,
                               size_t value_len, trm_err *err);
/* For raw pairs of text, as trm_pair_sink.some (workers/sort/merge.h): takes short pairs while the buffer has
 * room, and their values are shorter than `values_below`. */
const trm_sort_entry *trm_part_writer_put_sorted(trm_part_writer *self, const uint8_t *base,
                                                 const trm_sort_entry *at, const trm_sort_entry *end,
                                                 size_t values_below);
bool trm_part_writer_takes_sorted(const trm_part_writer *self);
/* Writes the rest, and closes. The rank syncs the file (worker_parts.c). On failure the file is removed. */
trm_status trm_part_writer_finish(trm_part_writer *self, trm_part_totals *totals, trm_err *err);
/* Closes and removes the file; nothing when none is open. */
void trm_part_writer_abort(trm_part_writer *self);

#define TRM_NUMBER_BYTES_MAX TRM_NUMBER_BYTES
/* A native 8-byte number, of type 'u', 'i' or 'f', as text; returns its length. */
size_t trm_number_format(char type, const void *number, char out[TRM_NUMBER_BYTES_MAX]);

#endif
