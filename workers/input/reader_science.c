/* Cuts the open piece into molecules, models, frames or reads (jobs/plan/science_records.h). */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/input/reader_self.h"

#include "jobs/plan/science_records.h"

#include <string.h>

static trm_status refuse(const trm_record_reader *self, const char *fault, uint64_t offset, trm_err *err)
{
    return trm_err_set(err, TRM_ETEXT,
                       "input '%s' is not valid %s at byte %llu, because %s: correct the file, or choose "
                       "another form of records",
                       self->record.path, trm_science_format_name(self->form->size),
                       (unsigned long long)(position(self, self->at) + offset), fault);
}

/* The scan's offsets count from `at`. At the end of the file, `next` is there. */
static trm_status scan_record(trm_record_reader *self, trm_science_scan *scan, trm_err *err)
{
    for (size_t line = 0, searched = 0;;) {
        size_t have = (size_t)(self->end - self->at);
        const char *newline = memchr(self->at + searched, '\n', have - searched);
        searched = newline ? (size_t)(newline - self->at) : have;
        if (!newline && !self->ended) {
            trm_status status = trm_record_reader_read_on(self, searched, err);
            if (status != TRM_OK)
                return status;
            continue;
        }
        bool has_line = newline || line < have;
        if (has_line && trm_science_scan_line(scan, self->at + line, searched - line, line))
            return scan->fault ? refuse(self, scan->fault, line, err) : TRM_OK;
        if (!newline) {
            trm_science_scan_end(scan);
            scan->next = have;
            return scan->fault ? refuse(self, scan->fault, 0, err) : TRM_OK;
        }
        line = ++searched;
    }
}

trm_status trm_record_reader_advance_science(trm_record_reader *self, trm_err *err)
{
    trm_science_scan scan;
    uint64_t from = position(self, self->at), end = piece_end(self);
    if (from >= end)
        return TRM_EOF;
    trm_science_scan_begin(&scan, self->form->size, false);
    trm_status status = scan_record(self, &scan, err);
    if (status != TRM_OK)
        return status;
    if (scan.begin == TRM_SCIENCE_NOWHERE || from + scan.begin >= end)
        return TRM_EOF;
    bool has_successor = end < piece_of(self)->file->bytes || piece_of(self)->window_end;
    if (from + scan.next > end && has_successor) /* the planner's search was deceived */
        return refuse(self, "a record goes on where another seems to begin", scan.begin, err);
    self->at += scan.begin;
    return trm_record_reader_give_lines(self, scan.end - scan.begin, scan.next - scan.end, err);
}
