/* See scan.h. */
#include "workers/input/scan.h"

#include "jobs/plan/blocks.h"
#include "jobs/plan/record_begins.h"

#include <stdlib.h>

#define BUFFER_BYTES (256u * 1024u)

/* Returns the planned offset of the previous start in the file of `piece`, the first of `task`; 0 if none. */
static uint64_t planned_before(const trm_plan *plan, uint32_t task, const trm_piece *piece)
{
    uint64_t begin = plan->begin[task - 1];
    return begin > piece->file->begin ? begin - piece->file->begin : 0;
}

static void show_progress(const trm_scanner *self, uint64_t bytes)
{
    __atomic_store_n(self->bytes_read, *self->bytes_read + bytes, __ATOMIC_RELAXED);
}

/* Reads [from, to) of the file, and sets the counts of *range. */
static trm_status count(const trm_scanner *self, trm_scanned *range, const trm_plan_file *file, uint64_t from,
                        uint64_t to, trm_err *err)
{
    trm_input_stream *stream = self->stream;
    uint8_t *buffer = malloc(BUFFER_BYTES);
    if (!buffer)
        return trm_err_set(err, TRM_ENOMEM, "no memory to scan input '%s'", file->path);
    trm_status status =
        trm_input_stream_open(stream, &(trm_piece){.file = file, .offset = from}, from, false, err);
    stream->end = to;
    range->bytes = 0;
    for (size_t got = BUFFER_BYTES; status == TRM_OK && got == BUFFER_BYTES; from = stream->at) {
        status = trm_input_stream_read(stream, buffer, BUFFER_BYTES, &got, err);
        if (status != TRM_OK)
            break;
        range->bytes += got;
        range->newlines += trm_count_newlines(buffer, got);
        show_progress(self, stream->at - from);
    }
    if (status == TRM_OK)
        status = trm_input_stream_check(stream, err);
    trm_input_stream_close(stream);
    free(buffer);
    return status;
}

/* Moves *range, which has its planned offsets, to blocks if the file is in BGZF. Sets *is_bgzf. */
static trm_status follow(const trm_scanner *self, trm_scanned *range, bool *is_bgzf,
                         const trm_plan_file *file, bool guess, trm_err *err)
{
    trm_input_stream *stream = self->stream;
    trm_status status = trm_input_stream_open(stream, &(trm_piece){.file = file}, 0, false, err);
    *is_bgzf = status == TRM_OK && stream->compression == TRM_BGZF;
    if (*is_bgzf) {
        trm_blocks_span span = {.from = range->from};
        status = trm_blocks_follow(&span, file, stream->fd, range->to, guess, err);
        trm_status changed = trm_input_stream_check(stream, err); /* the better reason for a short read */
        status = changed != TRM_OK ? changed : status;
        show_progress(self, range->to > range->from ? range->to - range->from : 0);
        *range = (trm_scanned){.from = span.from, .to = span.to, .bytes = span.held};
    }
    trm_input_stream_close(stream);
    return status;
}

/* Scans from `from` to the start of `task`, whose first planned piece is `piece`. */
static trm_status scan(const trm_scanner *self, trm_scanned *out, uint32_t task, const trm_piece *piece,
                       uint64_t from, bool guess, trm_err *err)
{
    const trm_plan_file *file = piece->file;
    bool is_bgzf = false;
    *out = (trm_scanned){.from = from, .to = piece->offset};
    if (!file->blocks) /* a reader of a plain file begins one byte early */
        return count(self, out, file, from ? from - 1 : 0, piece->offset - 1, err);
    trm_status status = follow(self, out, &is_bgzf, file, guess, err);
    bool counts = !is_bgzf || trm_plan_counts_lines(self->plan, trm_plan_source_of_task(self->plan, task));
    if (status != TRM_OK || !counts || out->to == file->bytes)
        return status;
    status = count(self, out, file, out->from, out->to, err);
    if (status != TRM_EINPUT || !is_bgzf || !guess)
        return status;
    *out = (trm_scanned){0}; /* a wrong guess, or damage: the sum finds out which */
    return TRM_OK;
}

trm_status trm_scan_range(const trm_scanner *self, trm_scanned *out, uint32_t task, trm_err *err)
{
    trm_piece piece;
    *out = (trm_scanned){0};
    if (!trm_plan_needs_scan(self->plan, task, &piece))
        return TRM_OK;
    uint64_t from = planned_before(self->plan, task, &piece);
    return scan(self, out, task, &piece, from, from > 0, err);
}

trm_status trm_scan_sum(const trm_scanner *self, trm_task_start *starts, const trm_scanned *ranges,
                        trm_err *err)
{
    const trm_plan *plan = self->plan;
    trm_task_start at = trm_plan_start(plan, plan->scan_first - 1);
    uint64_t newlines = 0;
    for (uint32_t task = plan->scan_first; task < plan->scan_end; task++, ranges++, *starts++ = at) {
        trm_piece piece;
        if (!trm_plan_needs_scan(plan, task, &piece)) {
            at = trm_plan_start(plan, task);
            continue;
        }
        const trm_plan_file *file = piece.file;
        if (!planned_before(plan, task, &piece)) {
            at = (trm_task_start){.begin = file->begin};
            newlines = 0;
        }
        trm_scanned range = *ranges;
        uint64_t from = at.begin - file->begin;
        if (from >= piece.offset) /* the previous task begins here or later, so it is empty */
            continue;
        trm_status status =
            range.from == from && range.to ? TRM_OK : scan(self, &range, task, &piece, from, false, err);
        if (status != TRM_OK)
            return status;
        uint32_t source = trm_plan_source_of_task(plan, task), lines = plan->source[source].form.size;
        newlines += range.newlines;
        at.begin = file->begin + range.to;
        at.unpacked += range.bytes;
        at.lines = trm_plan_counts_lines(plan, source) ? lines - 1 - (uint32_t)(newlines % lines) : 0;
    }
    return TRM_OK;
}
