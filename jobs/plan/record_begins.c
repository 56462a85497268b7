/* See record_begins.h. */
#include "jobs/plan/record_begins.h"

#include "jobs/plan/input_file.h"
#include "jobs/plan/science_records.h"
#include "runtime/base/min_max.h"
#include "runtime/os/parallel.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define WINDOW_BYTES (64u << 10)
#define MARK_BYTES 3u   /* a byte order mark … */
#define MARK_END '\xbf' /* … and its last byte */
#define LANES 64u
#define LARGE_BYTES (16u << 20)     /* total input that is worth several threads */
#define UNDECIDED_BYTES (64u << 20) /* give up a CSV split after this much ambiguous data */
#define LINE_START_BYTES 256u
#define SCIENCE_CONTEXT_BYTES (1u << 20) /* after the start of a record, to be sure of it */

typedef struct begins {
    const trm_plan *plan;
    uint64_t *begin;
} begins;

/* A sequential reader of [at, end) of a file. */
typedef struct window {
    int fd;
    uint64_t at, end;
    uint8_t bytes[WINDOW_BYTES];
} window;

static window *open_window(const trm_plan_file *file, uint64_t at, uint64_t end)
{
    window *self = malloc(sizeof *self);
    if (!self)
        return NULL;
    self->fd = trm_input_file_open(file);
    self->at = at;
    self->end = end;
    return self;
}

static void close_window(window *self)
{
    if (self && self->fd >= 0)
        close(self->fd);
    free(self);
}

/* Refills the window. Returns the bytes read; 0 at the end or on error. */
static size_t read_on(window *self)
{
    uint64_t left = self->end - self->at;
    ssize_t got = self->fd < 0 ? 0
                               : trm_shared_read(self->fd, self->bytes,
                                                 left < WINDOW_BYTES ? left : WINDOW_BYTES, self->at);
    self->at += got > 0 ? (uint64_t)got : 0;
    return got > 0 ? (size_t)got : 0;
}

/* ---- Lines -------------------------------------------------------------------------------------- */

uint64_t trm_count_newlines(const uint8_t *bytes, size_t len)
{
    uint64_t count = 0;
    size_t i = 0;
    while (len - i >= LANES) { /* written so that the compiler vectorizes it */
        uint8_t lane[LANES] = {0};
        for (unsigned turn = 0; turn < UINT8_MAX && len - i >= LANES; turn++, i += LANES)
            for (unsigned k = 0; k < LANES; k++)
                lane[k] = (uint8_t)(lane[k] + (bytes[i + k] == '\n'));
        for (unsigned k = 0; k < LANES; k++)
            count += lane[k];
    }
    for (; i < len; i++)
        count += bytes[i] == '\n';
    return count;
}

/* ---- CSV ------------------------------------------------------------------------------------------ */

/* Steps the states, outside and inside quotes at first, for each separator and for a reader that knows none.
 * Returns whether all are outside quotes now. */
static bool step_all(trm_csv state[sizeof TRM_CSV_SEPARATORS][2], char before, char byte)
{
    bool open = true;
    for (size_t i = 0; i < sizeof TRM_CSV_SEPARATORS; i++)
        for (size_t inside = 0; inside < 2; inside++) {
            state[i][inside] = trm_csv_step(state[i][inside], TRM_CSV_SEPARATORS[i], before, byte);
            open &= state[i][inside] == TRM_CSV_OPEN;
        }
    return open;
}

static uint64_t find_row(window *on)
{
    trm_csv state[sizeof TRM_CSV_SEPARATORS][2];
    uint64_t begin = on->at, first = 0; /* the first row, if there are no quotes */
    char before = '"';                  /* skip leading quotes: they may be half of a pair */
    bool quiet = true, open = false;
    for (size_t i = 0; i < sizeof TRM_CSV_SEPARATORS; i++) {
        state[i][0] = TRM_CSV_OPEN;
        state[i][1] = TRM_CSV_QUOTED;
    }
    for (size_t got; (got = read_on(on)) > 0;) {
        bool idle = quiet && first && !memchr(on->bytes, '"', got);
        for (size_t i = idle ? got - 1 : 0; i < got; i++) {
            char byte = (char)on->bytes[i];
            uint64_t next = on->at - got + i + 1;
            if (next == MARK_BYTES + 1 && before == MARK_END && byte == '"')
                before = '"'; /* only some readers open a field after a byte order mark */
            if ((before != '"' || !quiet) && (byte == '"' || before == '"')) {
                open = step_all(state, before, byte);
                quiet = false;
            }
            before = byte;
            if (byte == '\n' && open)
                return next;
            first = first || byte != '\n' ? first : next;
        }
        if (quiet && first && on->at - begin >= TRM_CSV_QUIET_BYTES)
            return first;
        if (on->at - begin >= UNDECIDED_BYTES)
            break;
    }
    return on->end;
}

/* ---- Molecules and reads --------------------------------------------------------------------------- */

/* Gives the scan the start of each line, from the window's first newline on unless `is_at_line`. Returns
 * whether it has ended the scan. */
static bool scan_lines(window *on, trm_science_scan *scan, bool is_at_line)
{
    char line[LINE_START_BYTES];
    size_t len = 0;
    uint64_t begin = on->at;
    for (size_t got; (got = read_on(on)) > 0;) {
        for (const uint8_t *at = on->bytes, *end = at + got; at < end;) {
            const uint8_t *newline = memchr(at, '\n', (size_t)(end - at));
            size_t more = trm_smaller((size_t)((newline ? newline : end) - at), sizeof line - len);
            memcpy(line + len, at, more);
            len += more;
            if (!newline)
                break;
            if (is_at_line && trm_science_scan_line(scan, line, len, begin))
                return true;
            at = newline + 1;
            begin = on->at - (uint64_t)(end - at);
            len = 0;
            is_at_line = true;
        }
    }
    return false;
}

/* A cloud of points has the extension of frames too, but no count. */
static bool is_cloud_of_points(window *on)
{
    trm_science_scan scan;
    trm_science_scan_begin(&scan, TRM_SCIENCE_XYZ, false);
    on->at = 0;
    on->end = WINDOW_BYTES;
    return scan_lines(on, &scan, true) && scan.begin == TRM_SCIENCE_NOWHERE;
}

/* What lies further on is for the next task to find. */
static uint64_t find_science_record(window *on, const trm_piece *piece, bool reads_lines)
{
    const trm_plan_file *file = piece->file;
    trm_science_scan scan;
    if (reads_lines && file->science == TRM_SCIENCE_XYZ && is_cloud_of_points(on))
        return piece->offset;
    on->at = piece->offset - 1;
    on->end = trm_smaller(piece->offset + piece->bytes + SCIENCE_CONTEXT_BYTES, file->bytes);
    trm_science_scan_begin(&scan, file->science, true);
    return scan_lines(on, &scan, false) ? scan.next : file->bytes;
}

/* ---- All of them ----------------------------------------------------------------------------------- */

static trm_status find_begin(void *context, uint32_t task, trm_err *err)
{
    const begins *self = context;
    const trm_plan *plan = self->plan;
    uint32_t form = plan->source[trm_plan_source_of_task(plan, task)].form.form;
    trm_piece piece;
    if (!trm_plan_pieces(plan, task, 0, &piece, 1) || !piece.offset || piece.file->whole || piece.file->typed)
        return TRM_OK;
    if (form != TRM_FORM_CSV && !piece.file->science)
        return TRM_OK;
    window *on = open_window(piece.file, piece.offset - 1, piece.file->bytes);
    if (!on)
        return trm_err_set(err, TRM_ENOMEM, "no memory to look for records in input '%s'", piece.file->path);
    uint64_t found =
        form == TRM_FORM_CSV ? find_row(on) : find_science_record(on, &piece, form != TRM_FORM_SCIENCE);
    self->begin[task] = piece.file->begin + found;
    close_window(on);
    return TRM_OK;
}

trm_status trm_record_begins_find(const trm_plan *plan, uint64_t *begin, trm_err *err)
{
    begins self = {.plan = plan, .begin = begin};
    trm_status status =
        (plan->bytes < LARGE_BYTES ? trm_parallel : trm_parallel_long)(plan->tasks, find_begin, &self, err);
    for (uint32_t task = plan->tasks; task-- > 1;) /* a later start may find an earlier row */
        if (begin[task] > begin[task + 1])
            begin[task] = begin[task + 1];
    return status;
}
