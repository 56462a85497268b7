#include "jobs/plan/plan.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Paths are stored in chunks of this size, so that hundreds of thousands of files need few allocations and
 * paths never move. */
#define TEXT_BYTES (64u * 1024u)

typedef struct trm_plan_text {
    struct trm_plan_text *next;
    size_t used, room;
    char bytes[];
} trm_plan_text;

static char *keep_text(trm_plan *self, const char *text)
{
    size_t bytes = strlen(text) + 1;
    if (!self->texts || self->texts->room - self->texts->used < bytes) {
        size_t room = bytes > TEXT_BYTES ? bytes : TEXT_BYTES;
        trm_plan_text *chunk = malloc(sizeof *chunk + room);
        if (!chunk)
            return NULL;
        *chunk = (trm_plan_text){.next = self->texts, .room = room};
        self->texts = chunk;
    }
    char *at = self->texts->bytes + self->texts->used;
    memcpy(at, text, bytes);
    self->texts->used += bytes;
    return at;
}

trm_status trm_plan_add_file(trm_plan *self, const trm_plan_file *file, trm_err *err)
{
    if (self->files_count == TRM_PLAN_FILES_MAX)
        return trm_err_set(err, TRM_EINPUT,
                           "there are more than %u input files; '%s' is the first over the limit",
                           TRM_PLAN_FILES_MAX, file->path);
    if (!TRM_RESERVE(self->files, self->files_room, self->files_count + 1))
        return trm_err_set(err, TRM_ENOMEM, "no memory for a plan of %u files", self->files_count + 1);
    char *kept = keep_text(self, file->path);
    if (!kept)
        return trm_err_set(err, TRM_ENOMEM, "no memory for a plan of %u files", self->files_count + 1);
    self->files[self->files_count] = *file;
    self->files[self->files_count++].path = kept;
    return TRM_OK;
}

trm_status trm_plan_lay_files(trm_plan *self, trm_err *err)
{
    uint64_t end = 0;
    uint32_t mapped = self->source[self->sources_count - 1].files_end;
    for (uint32_t i = 0; i < self->files_count; i++) {
        trm_plan_file *file = &self->files[i];
        if (file->bytes > INT64_MAX - end)
            return trm_err_set(err, TRM_EINPUT, "the size of input '%s' is invalid", file->path);
        file->begin = end;
        bool is_path = self->source[trm_plan_source_of_file(self, i)].form.form == TRM_FORM_PATH;
        file->fixed = file->typed || is_path;
        const trm_plan_source *source = &self->source[trm_plan_source_of_file(self, i)];
        bool is_counted = is_path || (source->task_records && source->form.form == TRM_FORM_FILE);
        end += file->bytes + (is_counted && !file->bytes && end < INT64_MAX);
    }
    self->bytes = mapped < self->files_count ? self->files[mapped].begin : end;
    return TRM_OK;
}

uint32_t trm_plan_source_of_task(const trm_plan *self, uint32_t task)
{
    uint32_t source = 0;
    while (source + 1 < self->sources_count && task >= self->source[source].tasks_end)
        source++;
    return source;
}

uint32_t trm_plan_source_of_file(const trm_plan *self, uint32_t file)
{
    uint32_t source = 0;
    while (source + 1 < self->sources_count + self->sides_count && file >= self->source[source].files_end)
        source++;
    return source;
}

void trm_plan_close(trm_plan *self)
{
    free(self->files);
    free(self->begin);
    free(self->unpacked);
    for (trm_plan_text *chunk = self->texts, *next; chunk; chunk = next) {
        next = chunk->next;
        free(chunk);
    }
    *self = (trm_plan){0};
}

/* ---- Pieces ----------------------------------------------------------------- */

/* Returns the first file in [low, high) that begins at or after `at`. */
static uint32_t first_file_from(const trm_plan *self, uint32_t low, uint32_t high, uint64_t at)
{
    return TRM_BISECT(i, low, high, self->files[i].begin < at);
}

trm_task_start trm_plan_start(const trm_plan *self, uint32_t task)
{
    return (trm_task_start){.begin = self->begin[task],
                            .unpacked = self->unpacked ? self->unpacked[task] : 0};
}

unsigned trm_plan_pieces_between(const trm_plan *self, uint32_t task, const trm_task_start starts[2],
                                 unsigned first, trm_piece *out, unsigned max)
{
    uint32_t source = trm_plan_source_of_task(self, task);
    uint32_t files = trm_plan_first_file(self, source), files_end = self->source[source].files_end;
    uint64_t begin = starts[0].begin, end = starts[1].begin;
    uint32_t low = first_file_from(self, files, files_end, begin);
    if (low > files && self->files[low - 1].begin + self->files[low - 1].bytes > begin)
        low--;
    /* Empty files at the very end belong to the last task. */
    bool last = task + 1 == self->source[source].tasks_end;
    uint32_t high = last ? files_end : first_file_from(self, files, files_end, end);
    bool has_windows = self->source[source].task_records;
    bool ends_in_window = has_windows && !last && starts[1].unpacked;
    if (ends_in_window) { /* empty files may begin at the same place */
        high = first_file_from(self, files, files_end, end + 1);
        end += self->files[high - 1].bytes;
    }
    unsigned count = 0;
    for (uint64_t i = (uint64_t)low + first; i < high && count < max; i++) {
        const trm_plan_file *file = &self->files[i];
        uint64_t from = file->begin > begin ? file->begin : begin;
        uint64_t to = file->begin + file->bytes < end ? file->begin + file->bytes : end;
        out[count] = (trm_piece){.file = file, .offset = from - file->begin, .bytes = to - from};
        if (from > file->begin) {
            out[count].unpacked = file->blocks ? starts[0].unpacked : 0;
            out[count].lines = starts[0].lines;
        }
        if (file->blocks && to < file->begin + file->bytes)
            out[count].unpacked_end = starts[1].unpacked + 1;
        if (has_windows && file->begin == begin)
            out[count].window = starts[0].unpacked;
        if (ends_in_window && i + 1 == high)
            out[count].window_end = starts[1].unpacked;
        count++;
    }
    return count;
}

unsigned trm_plan_pieces(const trm_plan *self, uint32_t task, unsigned first, trm_piece *out, unsigned max)
{
    assert(task < self->tasks);
    if (!self->begin)
        return 0;
    const trm_task_start starts[2] = {trm_plan_start(self, task), trm_plan_start(self, task + 1)};
    return trm_plan_pieces_between(self, task, starts, first, out, max);
}

/* ---- Starts that a scan finds ------------------------------------------------- */

bool trm_plan_needs_scan(const trm_plan *self, uint32_t task, trm_piece *piece)
{
    if (task < self->scan_first || task >= self->scan_end || !trm_plan_pieces(self, task, 0, piece, 1) ||
        !piece->offset)
        return false;
    if (self->source[trm_plan_source_of_task(self, task)].task_records)
        return false;
    return piece->file->blocks ? piece->unpacked == TRM_UNPACKED_UNKNOWN
                               : trm_plan_counts_lines(self, trm_plan_source_of_task(self, task));
}

void trm_plan_find_scans(trm_plan *self)
{
    trm_piece piece;
    self->scan_first = 0;
    self->scan_end = self->tasks;
    while (self->scan_end && !trm_plan_needs_scan(self, self->scan_end - 1, &piece))
        self->scan_end--;
    while (self->scan_first < self->scan_end && !trm_plan_needs_scan(self, self->scan_first, &piece))
        self->scan_first++;
}
