/* See interim.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/state/interim.h"

#include "jobs/model/names.h"
#include "runtime/base/json_reader.h"
#include "runtime/os/shared_files.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define FILE_BYTES_MAX (64u << 20)
#define USUAL 0u /* in place of a term */

/* ---- Names ---- */

const char *trm_interim_path(char out[PATH_BYTES], const char *state_dir, uint64_t term, const char *name)
{
    if (term == USUAL)
        trm_fs_path(out, "%s/%s", state_dir, name);
    else
        trm_fs_path(out, "%s/" TRM_INTERIM_NAME "/%" PRIu64 "%s%s", state_dir, term, name[0] ? "/" : "",
                    name);
    return out;
}

typedef struct search {
    uint64_t after, found;
} search;

static trm_status note_term(const char *name, void *context)
{
    search *self = context;
    uint64_t term = strtoull(name, NULL, 10);
    if (term > self->after && (!self->found || term < self->found))
        self->found = term;
    return TRM_OK;
}

uint64_t trm_interim_next(trm_fs *fs, const char *state_dir, uint64_t after)
{
    char path[PATH_BYTES];
    search terms = {.after = after};
    fs->ops->list(fs, trm_interim_path(path, state_dir, USUAL, TRM_INTERIM_NAME), note_term, &terms, NULL);
    if (terms.found)
        trm_fs_refresh(fs, trm_interim_path(path, state_dir, terms.found, ""), NULL);
    return terms.found;
}

void trm_interim_make(trm_fs *fs, const char *state_dir, uint64_t term)
{
    char dir[PATH_BYTES], above[PATH_BYTES];
    if (fs->ops->make_dir(fs, trm_interim_path(dir, state_dir, term, ""), 0, NULL) != TRM_ELOST)
        return;
    fs->ops->make_dir(fs, trm_interim_path(above, state_dir, USUAL, TRM_INTERIM_NAME), 0, NULL);
    fs->ops->make_dir(fs, dir, 0, NULL);
}

/* ---- The status ---- */

typedef struct status_file {
    uint8_t *bytes; /* NULL: it was not read */
    size_t len;
} status_file;

static trm_status read_status(status_file *out, trm_fs *fs, const char *state_dir, uint64_t term,
                              trm_err *err)
{
    char path[PATH_BYTES];
    *out = (status_file){0};
    trm_interim_path(path, state_dir, term, TRM_STATUS_NAME);
    return trm_fs_read_whole(fs, path, FILE_BYTES_MAX, &out->bytes, &out->len, err);
}

/* Orders the leaders of all launches. A deposed one may write later than its successor. */
static uint64_t writer_of(const status_file *file)
{
    json_t *doc;
    if (!file->bytes || trm_json_parse(&doc, file->bytes, file->len, NULL) != TRM_OK)
        return 0;
    uint64_t writer = trm_json_get_u64(doc, "epoch", 0) << 32 | trm_json_get_u64(doc, "term", 0);
    json_decref(doc);
    return writer;
}

static void keep_newer(status_file *best, status_file other)
{
    if (best->bytes && writer_of(best) > writer_of(&other)) {
        free(other.bytes);
        return;
    }
    free(best->bytes);
    *best = other;
}

/* The usual file comes last, because settling moves the status there. */
trm_status trm_interim_read_status(trm_fs *fs, const char *state_dir, uint8_t **bytes, size_t *len,
                                   trm_err *err)
{
    status_file best = {0}, one;
    if (trm_fs_refresh(fs, state_dir, NULL) == TRM_ELOST)
        trm_shared_refresh(fs, state_dir);
    for (uint64_t term = 0; (term = trm_interim_next(fs, state_dir, term));)
        if (read_status(&one, fs, state_dir, term, NULL) == TRM_OK)
            keep_newer(&best, one);
    trm_status status = read_status(&one, fs, state_dir, USUAL, err);
    if (status == TRM_OK)
        keep_newer(&best, one);
    if (!best.bytes)
        return status;
    *bytes = best.bytes;
    *len = best.len;
    return TRM_OK;
}

/* ---- Settling ---- */

static void await_files(trm_fs *fs, const char *state_dir, uint64_t term)
{
    static const char *const names[] = {TRM_EVENTS_NAME, TRM_STATUS_NAME, (TRM_STATUS_NAME ".new"),
                                        TRM_BINDINGS_NAME, TRM_REPORT_NAME};
    char path[PATH_BYTES];
    trm_file *file;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (fs->ops->open(fs, trm_interim_path(path, state_dir, term, names[i]),
                          TRM_FS_WRITE | TRM_FS_CONTESTED, &file, NULL) == TRM_OK)
            fs->ops->close(file);
}

void trm_interim_await(trm_fs *fs, const char *state_dir, uint64_t term)
{
    await_files(fs, state_dir, USUAL);
    for (uint64_t earlier = 0; (earlier = trm_interim_next(fs, state_dir, earlier)) && earlier < term;)
        await_files(fs, state_dir, earlier);
}

trm_status trm_lines_append(trm_fs *fs, const char *path, const void *bytes, size_t len, trm_err *err)
{
    trm_file *file;
    uint64_t at = 0;
    uint8_t last = '\n';
    size_t got;
    trm_status status = fs->ops->open(fs, path, TRM_FS_WRITE | TRM_FS_CREATE, &file, err);
    if (status != TRM_OK)
        return status;
    status = fs->ops->size(file, &at, err);
    if (status == TRM_OK && at)
        status = fs->ops->read_at(file, at - 1, &last, 1, &got, err);
    if (status == TRM_OK && last != '\n')
        status = fs->ops->write_at(file, at++, "\n", 1, err);
    if (status == TRM_OK)
        status = fs->ops->write_at(file, at, bytes, len, err);
    fs->ops->close(file);
    return status;
}

static bool settle_events(trm_fs *fs, const char *state_dir, uint64_t term)
{
    char from[PATH_BYTES], to[PATH_BYTES];
    uint8_t *bytes = NULL;
    size_t len;
    trm_status status = trm_fs_read_whole(fs, trm_interim_path(from, state_dir, term, TRM_EVENTS_NAME),
                                          FILE_BYTES_MAX, &bytes, &len, NULL);
    if (status == TRM_OK)
        status =
            trm_lines_append(fs, trm_interim_path(to, state_dir, USUAL, TRM_EVENTS_NAME), bytes, len, NULL);
    free(bytes);
    if (status == TRM_OK)
        status = fs->ops->remove(fs, from, NULL);
    return status == TRM_OK || status == TRM_ELOST;
}

static bool move(trm_fs *fs, const char *state_dir, uint64_t term, const char *name)
{
    char from[PATH_BYTES], to[PATH_BYTES];
    trm_interim_path(from, state_dir, term, name);
    trm_status status = fs->ops->rename(fs, from, trm_interim_path(to, state_dir, USUAL, name), NULL);
    return status == TRM_OK || status == TRM_ELOST;
}

static bool settle_status(trm_fs *fs, const char *state_dir, uint64_t term)
{
    status_file interim, usual;
    read_status(&interim, fs, state_dir, term, NULL);
    read_status(&usual, fs, state_dir, USUAL, NULL);
    bool is_outdated = interim.bytes && writer_of(&interim) <= writer_of(&usual);
    free(interim.bytes);
    free(usual.bytes);
    return is_outdated ||
           (move(fs, state_dir, term, TRM_BINDINGS_NAME) && move(fs, state_dir, term, TRM_STATUS_NAME));
}

void trm_interim_settle(trm_fs *fs, const char *state_dir, uint64_t last_term)
{
    char path[PATH_BYTES];
    for (uint64_t term = 0; (term = trm_interim_next(fs, state_dir, term)) && term <= last_term;) {
        if (!settle_events(fs, state_dir, term) || !settle_status(fs, state_dir, term))
            return;
        trm_fs_remove_tree(fs, trm_interim_path(path, state_dir, term, ""), NULL);
        fs->ops->remove(fs, trm_interim_path(path, state_dir, USUAL, TRM_INTERIM_NAME),
                        NULL); /* if it is empty */
    }
}
