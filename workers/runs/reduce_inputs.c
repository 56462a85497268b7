/* Writing and reading the list of a reduce's inputs; format in reduce_inputs.h. */
#include "workers/runs/reduce_inputs.h"

#include "runtime/base/crc32c.h"
#include "runtime/base/frame.h"
#include "runtime/os/process_memory.h"
#include "workers/runs/run_reader.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#define FILES_AT 16u
#define CRC_BYTES 4u
#define FILE_BYTES_MIN 7u /* smallest encoded entry of a file */
#define MAP_BYTES_MIN 2u  /* and of any input */
#define KEPT_FILES_MAX 512u
#define KEPT_FILES_SHARE 4u /* of the limit of open files; a merge takes up to half */

/* ---- Writing ---------------------------------------------------------------------------- */

void trm_reduce_list_begin(trm_reduce_list *self, uint32_t task, uint32_t attempt)
{
    trm_writer_reset(&self->out);
    self->task = task;
    self->attempt = attempt;
    self->files = self->maps = 0;
    self->next = 0;
    self->read_attempts = 0;
    trm_frame_begin(&self->out, TRM_FRAME_REDUCE_LIST);
    trm_put_u16(&self->out, 0);
    trm_put_u32(&self->out, task);
    trm_put_u32(&self->out, attempt);
    trm_put_u32(&self->out, 0); /* the number of inputs, filled in at the end */
}

static uint64_t place_of(uint32_t edge, const trm_output_at *output)
{
    return (uint64_t)edge << 32 | output->task;
}

uint32_t trm_reduce_list_file(trm_reduce_list *self, uint32_t edge, const char *path,
                              const trm_output_at *output, bool fetched)
{
    assert(place_of(edge, output) >= self->next && strlen(path) < TRM_REDUCE_LIST_PATH_BYTES);
    self->next = place_of(edge, output) + 1;
    self->maps++;
    trm_put_varint(&self->out, fetched);
    trm_put_u8(&self->out, (uint8_t)(2 * edge + output->empty));
    trm_put_varint(&self->out, output->task);
    trm_put_varint(&self->out, output->attempt);
    trm_put_varint(&self->out, output->rank);
    trm_put_string(&self->out, path);
    return self->files++;
}

void trm_reduce_list_run(trm_reduce_list *self, uint32_t edge, trm_partition_set run,
                         const trm_output_at *output)
{
    char path[sizeof TRM_LOGGED_RUN_PATH + 10];
    assert(run.is_run);
    snprintf(path, sizeof path, TRM_LOGGED_RUN_PATH "%u", self->files);
    trm_reduce_list_file(self, edge, path, output, false);
    trm_put_blob(&self->out, run.bytes, run.len);
}

void trm_reduce_list_again(trm_reduce_list *self, uint32_t file, uint32_t task, bool fetched)
{
    uint32_t before = (uint32_t)self->next - 1;
    assert(file < self->files && task > before);
    self->next += task - before;
    self->maps++;
    trm_put_varint(&self->out, 2 * (file + 1ull) + fetched);
    trm_put_varint(&self->out, task - before);
}

/* Fills in the number of inputs, and the checksum after `len` bytes. */
static void seal(const trm_reduce_list *self, uint8_t *bytes, size_t len)
{
    trm_store_u32(bytes + FILES_AT, self->maps);
    trm_store_u32(bytes + len, trm_crc32c(0, bytes, len));
}

size_t trm_reduce_list_copy(const trm_reduce_list *self, uint8_t *out, size_t room)
{
    if (!trm_writer_ok(&self->out) || self->out.len + CRC_BYTES > room)
        return 0;
    memcpy(out, self->out.data, self->out.len);
    seal(self, out, self->out.len);
    return self->out.len + CRC_BYTES;
}

trm_status trm_reduce_list_write(trm_reduce_list *self, trm_fs *fs, const char *path, trm_err *err)
{
    trm_writer *out = &self->out;
    trm_put_u32(out, 0);
    if (!trm_writer_ok(out))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the list of inputs of reduce %u", self->task);
    seal(self, out->data, out->len - CRC_BYTES);
    if (out->len > TRM_REDUCE_LIST_BYTES_MAX)
        return trm_err_set(err, TRM_ELIMIT, "reduce %u has too many inputs (%u)", self->task, self->files);
    trm_status status = trm_fs_write_file(fs, path, out->data, out->len, TRM_FS_TRUNCATE, err);
    if (status != TRM_OK)
        fs->ops->remove(fs, path, NULL);
    return status;
}

void trm_reduce_list_close(trm_reduce_list *self)
{
    trm_writer_close(&self->out);
    *self = (trm_reduce_list){0};
}

/* ---- Reading ----------------------------------------------------------------------------- */

/* Decodes one file entry and copies its path to *paths, which must have room. */
static void get_file(trm_reduce_input *file, trm_reader *in, char **paths, uint64_t *next)
{
    size_t len = 0;
    uint8_t how = trm_get_u8(in);
    file->edge = how / 2;
    file->output = (trm_output_at){.task = (uint32_t)trm_get_varint_max(in, TRM_TASK_NUMBERS_MAX - 1)};
    file->output.empty = how & 1;
    file->output.attempt = (uint32_t)trm_get_varint_max(in, UINT32_MAX);
    file->output.rank = (uint32_t)trm_get_varint_max(in, TRM_RANKS_MAX - 1);
    const uint8_t *path = trm_get_blob(in, TRM_REDUCE_LIST_PATH_BYTES - 1, &len);
    if (!trm_reader_ok(in) || len == 0 || memchr(path, 0, len) ||
        place_of(file->edge, &file->output) < *next) {
        trm_reader_fail(in);
        return;
    }
    memcpy(*paths, path, len);
    (*paths)[len] = 0;
    file->path = *paths;
    *paths += len + 1;
    *next = place_of(file->edge, &file->output) + 1;
    file->run = NULL;
    if (strncmp(file->path, TRM_LOGGED_RUN_PATH, sizeof TRM_LOGGED_RUN_PATH - 1) != 0)
        return;
    const uint8_t *run = trm_get_blob(in, TRM_LOGGED_RUN_BYTES_MAX, &file->run_len);
    if (!trm_reader_ok(in))
        return;
    file->run = memcpy(*paths, run, file->run_len);
    *paths += file->run_len;
}

static void get_map(trm_reduce_inputs *self, trm_reader *in, char **paths, uint64_t *next)
{
    uint64_t how = trm_get_varint_max(in, 2 * (uint64_t)self->files_count + 1);
    trm_reduce_map map = {.file = how < 2 ? self->files_count : (uint32_t)(how / 2 - 1), .fetched = how & 1};
    trm_reduce_input *file = &self->files[map.file];
    if (how < 2) {
        file->fetched = map.fetched;
        get_file(file, in, paths, next);
        map.task = file->output.task;
        self->files_count++;
    } else {
        uint32_t before = (uint32_t)*next - 1;
        map.task = before + (uint32_t)trm_get_varint_max(in, TRM_TASK_NUMBERS_MAX - 1 - before);
        if (map.task == before || !file->output.empty || file->edge != *next >> 32)
            trm_reader_fail(in);
        *next += map.task - before;
    }
    self->maps[self->maps_count++] = map;
}

/* Decodes everything after the header. The caller frees the allocations, even on failure. */
static trm_status decode_files(trm_reduce_inputs *self, trm_reader *in, uint32_t maps)
{
    size_t files = trm_reader_left(in) / FILE_BYTES_MIN;
    if (maps > trm_reader_left(in) / MAP_BYTES_MIN)
        return TRM_ECORRUPT;
    /* The paths fit: each one's NUL takes the place of its length prefix. */
    self->paths = malloc(trm_reader_left(in) + 1);
    self->files = malloc(((files < maps ? files : maps) + 1) * sizeof *self->files);
    self->maps = malloc((maps + 1ul) * sizeof *self->maps);
    if (!self->paths || !self->files || !self->maps)
        return TRM_ENOMEM;
    char *paths = self->paths;
    uint64_t next = 0;
    while (self->maps_count < maps && trm_reader_ok(in))
        get_map(self, in, &paths, &next);
    return trm_reader_done(in) ? TRM_OK : TRM_ECORRUPT;
}

trm_status trm_reduce_inputs_decode(trm_reduce_inputs *self, const void *bytes, size_t len, const char *name,
                                    trm_err *err)
{
    trm_reader in;
    trm_status status = trm_frame_open(&in, NULL, TRM_FRAME_REDUCE_LIST, bytes, len, err);
    if (status != TRM_OK) {
        trm_err_wrap(err, "%s", name);
        return status;
    }
    trm_get_u16(&in);
    trm_reduce_inputs found = {.task = trm_get_u32(&in), .attempt = trm_get_u32(&in)};
    uint32_t files = trm_get_u32(&in);
    status = decode_files(&found, &in, files);
    if (status != TRM_OK) {
        trm_reduce_inputs_close(&found);
        return status == TRM_ENOMEM
                   ? trm_err_set(err, status, "no memory for the %u inputs of %s", files, name)
                   : trm_err_set(err, status, "%s: malformed list of inputs", name);
    }
    *self = found;
    return TRM_OK;
}

/* ---- Open files ---------------------------------------------------------------------------- */

trm_status trm_reduce_inputs_keep_open(trm_reduce_inputs *self, trm_err *err)
{
    assert(!self->kept);
    if (!self->files_count || self->files_count > KEPT_FILES_MAX)
        return TRM_OK;
    if (self->files_count > trm_process_limit(RLIMIT_NOFILE) / KEPT_FILES_SHARE)
        return TRM_OK;
    self->kept = calloc(self->files_count, sizeof(trm_file *));
    return self->kept ? TRM_OK
                      : trm_err_set(err, TRM_ENOMEM, "no memory for the files of reduce %u", self->task);
}

/* The paths lie in the order of the files. */
static int by_path_address(const void *path, const void *file)
{
    uintptr_t wanted = (uintptr_t)path, own = (uintptr_t)((const trm_reduce_input *)file)->path;
    return (wanted > own) - (wanted < own);
}

trm_file *trm_reduce_inputs_take_file(const trm_reduce_inputs *self, const char *path)
{
    if (!self->kept)
        return NULL;
    const trm_reduce_input *found =
        bsearch(path, self->files, self->files_count, sizeof *found, by_path_address);
    if (!found)
        return NULL;
    trm_file *file = self->kept[found - self->files];
    self->kept[found - self->files] = NULL;
    return file;
}

static trm_status read_index(trm_run_index *out, const trm_reduce_inputs *self, trm_fs *fs, uint32_t number,
                             uint32_t first, uint32_t last, trm_err *err)
{
    const char *path = self->files[number].path;
    trm_file *file;
    trm_status status = fs->ops->open(fs, path, TRM_FS_READ, &file, err);
    if (status != TRM_OK)
        return status;
    status = trm_run_index_read(out, file, path, first, last, err);
    if (status == TRM_OK && out->count && self->kept && !self->kept[number])
        self->kept[number] = file;
    else
        fs->ops->close(file);
    return status;
}

/* ---- Segments ------------------------------------------------------------------------------ */

/* The segments that the files have for the partition, one file after the other. */
typedef struct findings {
    trm_reduce_window window;
    trm_writer segments; /* of trm_segment */
    struct span {
        size_t at, end;
    } * spans; /* by file: its segments that no map has been compared with */
} findings;

static int compare(uint32_t a, uint32_t b)
{
    return (a > b) - (a < b);
}

static int by_map(const void *a, const void *b)
{
    const trm_segment *x = a, *y = b;
    return x->task != y->task ? compare(x->task, y->task) : compare(x->spill, y->spill);
}

static int by_partition(const void *a, const void *b)
{
    const trm_segment *x = &((const trm_segment_at *)a)->segment, *y = &((const trm_segment_at *)b)->segment;
    return x->partition != y->partition ? compare(x->partition, y->partition) : by_map(x, y);
}

static trm_status find_in_file(const trm_reduce_inputs *self, trm_fs *fs, uint32_t partition, uint32_t number,
                               findings *out, trm_err *err)
{
    trm_run_index index;
    const trm_reduce_input *file = &self->files[number];
    uint32_t end = partition + out->window.width;
    trm_status status = read_index(&index, self, fs, number, partition, end, err);
    if (status == TRM_ENOMEM)
        return status;
    if (status != TRM_OK) /* the run is recomputed after any disk error */
        return status == TRM_ECORRUPT || status == TRM_EVERSION ? TRM_ECORRUPT : TRM_ELOST;
    size_t at = out->segments.len / sizeof *index.segments;
    out->spans[number] = (struct span){at, at + index.count};
    if (index.count && out->window.width > 1)
        qsort(index.segments, index.count, sizeof *index.segments, by_map);
    if (index.count)
        trm_put_bytes(&out->segments, index.segments, index.count * sizeof *index.segments);
    if ((file->output.empty ? index.task != TRM_RUN_PACK
                            : index.task != file->output.task || index.attempt != file->output.attempt) ||
        partition < index.first || end > index.last)
        status = trm_err_set(err, TRM_ECORRUPT, "%s: not the run of task %u, attempt %u", file->path,
                             file->output.task, file->output.attempt);
    else if (!trm_writer_ok(&out->segments))
        status = trm_err_set(err, TRM_ENOMEM, "no memory for the segments of reduce %u", self->task);
    trm_run_index_close(&index);
    return status;
}

/* Files are often lost together. Checks them all, so that the reduce does not fail once per missing file. */
static trm_status find_in_files(const trm_reduce_inputs *self, trm_fs *fs, const trm_stage *stage,
                                uint32_t number, findings *out, trm_writer *lost, trm_err *err)
{
    trm_status first = TRM_OK;
    for (uint32_t i = 0; i < self->files_count; i++) {
        trm_err why;
        if (self->files[i].edge >= stage->edges)
            return trm_err_set(err, TRM_EPEER, "the list of inputs of task %u belongs to another stage",
                               self->task);
        trm_status status =
            find_in_file(self, fs, stage->edge[self->files[i].edge].partition + number, i, out, &why);
        if (status != TRM_OK && first == TRM_OK) {
            first = status;
            *err = why;
        }
        if (status == TRM_ENOMEM)
            return status;
        if (out->window.width > 1 && out->segments.len / sizeof(trm_segment) > out->window.segments_max)
            return first == TRM_OK ? TRM_ELIMIT : first;
        size_t len = lost->len;
        if (status != TRM_OK && status == first)
            trm_output_at_encode(&self->files[i].output, lost);
        if (lost->len > TRM_UNREADABLE_BYTES_MAX) {
            lost->len = len;
            break;
        }
    }
    return first;
}

/* Takes the segments in the order of the maps, which does not depend on the files that hold them. */
static trm_status order_segments(trm_reduce_inputs *self, const trm_stage *stage, findings *from,
                                 trm_err *err)
{
    const trm_segment *all = (const trm_segment *)(void *)from->segments.data;
    if (!all)
        return TRM_OK;
    self->segments = malloc(from->segments.len / sizeof *all * sizeof *self->segments);
    if (!self->segments)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the segments of reduce %u", self->task);
    for (const trm_reduce_map *map = self->maps; map < self->maps + self->maps_count; map++) {
        const trm_reduce_input *file = &self->files[map->file];
        struct span *span = &from->spans[map->file];
        for (; span->at < span->end && all[span->at].task <= map->task; span->at++) {
            const trm_segment *s = &all[span->at];
            if (s->task != map->task)
                continue;
            self->segments[self->count++] =
                (trm_segment_at){file->path, *s, s->task, s->attempt, stage->edge[file->edge].data};
            *(map->fetched ? &self->remote_bytes : &self->local_bytes) += s->stored_bytes;
            self->raw_bytes += s->raw_bytes;
        }
    }
    if (from->window.width > 1)
        qsort(self->segments, self->count, sizeof *self->segments, by_partition);
    return TRM_OK;
}

trm_status trm_reduce_inputs_find(trm_reduce_inputs *self, trm_fs *fs, const trm_stage *stage,
                                  uint32_t number, trm_writer *lost, trm_err *err)
{
    return trm_reduce_inputs_find_window(self, fs, stage, (trm_reduce_window){.first = number, .width = 1},
                                         lost, err);
}

trm_status trm_reduce_inputs_find_window(trm_reduce_inputs *self, trm_fs *fs, const trm_stage *stage,
                                         trm_reduce_window window, trm_writer *lost, trm_err *err)
{
    assert(window.width == 1 || (window.width && stage->edges == 1));
    free(self->segments);
    self->segments = NULL;
    self->count = 0;
    findings all = {.window = window, .spans = calloc(self->files_count + 1ul, sizeof *all.spans)};
    if (!all.spans)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the segments of reduce %u", self->task);
    trm_status status = find_in_files(self, fs, stage, window.first, &all, lost, err);
    if (status == TRM_OK)
        status = order_segments(self, stage, &all, err);
    trm_writer_close(&all.segments);
    free(all.spans);
    return status;
}

trm_status trm_reduce_inputs_load(trm_reduce_inputs *self, trm_fs *fs, const char *path, uint32_t task,
                                  uint32_t attempt, trm_err *err)
{
    uint8_t *bytes;
    size_t len;
    trm_status status = trm_fs_read_whole(fs, path, TRM_REDUCE_LIST_BYTES_MAX, &bytes, &len, err);
    if (status != TRM_OK)
        return status;
    trm_reduce_inputs found;
    status = trm_reduce_inputs_decode(&found, bytes, len, path, err);
    free(bytes);
    if (status != TRM_OK)
        return status;
    if (found.task != task || found.attempt != attempt) {
        status = trm_err_set(err, TRM_ECORRUPT, "%s: the list of reduce %u, attempt %u, not of %u, %u", path,
                             found.task, found.attempt, task, attempt);
        trm_reduce_inputs_close(&found);
        return status;
    }
    *self = found;
    return TRM_OK;
}

void trm_reduce_inputs_close(trm_reduce_inputs *self)
{
    for (uint32_t i = 0; self->kept && i < self->files_count; i++)
        if (self->kept[i])
            self->kept[i]->fs->ops->close(self->kept[i]);
    free(self->kept);
    free(self->files);
    free(self->maps);
    free(self->segments);
    free(self->paths);
    *self = (trm_reduce_inputs){0};
}
