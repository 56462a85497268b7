/* See hidden_files.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/watch/hidden_files.h"

#include "runtime/os/shared_files.h"
#include "workers/watch/handed_files.h"
#include "workers/watch/private_dir.h"
#include "workers/watch/use_log.h"
#include "workers/watch/write_marks.h"

#include <fcntl.h>
#include <stdio.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define STEPS_MAX 20000u

static struct {
    /* By the keys of names. */
    trm_int_map own, is_sought;
    trm_int_map is_template; /* it has read the original, or appended to it */
    trm_int_map is_stepped;  /* an older file is open for reading and writing */
    trm_int_map is_extended; /* a log to which it has appended, without the hidden lines */
    unsigned steps;
    trm_writer sought; /* hidden names, each with its zero byte */
} attempt;

static bool is_in(const trm_int_map *names, const char *name)
{
    return trm_int_map_get(names, trm_watcher_key(trm_use_file_name(name)));
}

static void put_in(trm_int_map *names, const char *name)
{
    trm_watcher_needs(trm_int_map_put(names, trm_watcher_key(trm_use_file_name(name)), 1));
    trm_watcher.shared->is_touched = 1;
}

/* `path` is where the file would be without private directories. */
static bool find_name(char out[PATH_BYTES], const char *path, bool is_relative)
{
    trm_path_access access = {.is_relative = is_relative};
    snprintf(access.path, sizeof access.path, "%s", path);
    return trm_watched_path_name(out, &access);
}

[[noreturn]] static void stop(const char *name)
{
    trm_watcher_stop(TRM_WATCH_HIDDEN, trm_use_file_name(name));
}

static void note_miss(const char *name)
{
    if (is_in(&attempt.is_sought, name))
        return;
    trm_put_bytes(&attempt.sought, name, strlen(name) + 1);
    trm_watcher_needs(trm_writer_ok(&attempt.sought));
    put_in(&attempt.is_sought, name);
}

/* A program that has failed has not come to write its fixed names. */
static bool has_wanted(const char *name)
{
    if (is_in(&attempt.own, name) || is_in(&attempt.is_extended, name))
        return false;
    return trm_watcher.shared->attempt.has_succeeded || trm_handed_files_find_hiding(name).is_of_one_case;
}

static const char *without_root(const char *path)
{
    const char *root = trm_watcher.shared->attempt.private_root;
    return root[0] && trm_path_is_under(path, root) ? path + strlen(root) : path;
}

static void judge(const char *name, const trm_path_access *access, bool is_shared, trm_hiding found)
{
    bool is_there = trm_shared_stat(access->path, true, &(struct stat){}) == 0;
    bool is_restored = is_there && !is_shared && !is_in(&attempt.is_extended, name);
    bool empties = access->how == TRM_ACCESS_WRITE || access->flags & (O_TRUNC | O_EXCL);
    bool creates = access->flags & O_CREAT && !is_there;
    bool is_log = trm_path_is_log(name) && !is_restored;
    bool extends =
        is_log && access->how == TRM_ACCESS_APPEND && !empties && (is_there || found.is_of_one_case);
    if (is_restored || empties || creates || extends || access->how == TRM_ACCESS_REPLACE ||
        access->how == TRM_ACCESS_MAKE_DIR) {
        put_in(extends ? &attempt.is_extended : &attempt.own, name);
        if (found.is_made || found.is_of_one_case) /* otherwise it may have read a template */
            trm_use_log_note_replacing(without_root(access->path));
    } else if (access->how <= TRM_ACCESS_LOOK) {
        if (found.is_of_one_case)
            note_miss(name);
    } else if (found.is_of_one_case) {
        stop(name);
    } else if (!is_there) {
        note_miss(name);
    } else if (found.is_made && access->how == TRM_ACCESS_UPDATE) {
        note_miss(name);
        put_in(&attempt.is_stepped, name);
    } else if (found.is_made) {
        stop(name);
    }
}

/* Fortran also opens a file for reading and writing to replace it, so only its next call tells. */
static void note_template(const trm_path_access *access)
{
    char name[PATH_BYTES];
    bool builds_on_it = access->how == TRM_ACCESS_READ || access->how == TRM_ACCESS_APPEND;
    bool may_read = access->how == TRM_ACCESS_UPDATE && trm_use_log_has_read(access->path);
    if ((builds_on_it || may_read) && find_name(name, access->path, true))
        put_in(may_read ? &attempt.is_stepped : &attempt.is_template, name);
}

void trm_hidden_files_note(const trm_path_access *access, bool is_shared)
{
    char name[PATH_BYTES];
    const trm_watched_attempt *own = &trm_watcher.shared->attempt;
    if (access->is_private && own->has_later_stage)
        note_template(access);
    if (!own->hiding_steps)
        return;
    const char *path = is_shared ? access->path : without_root(access->path);
    if (!find_name(name, path, access->is_relative || !is_shared) || is_in(&attempt.own, name))
        return;
    trm_hiding found = trm_handed_files_find_hiding(name);
    if (found.is_hidden)
        judge(name, access, is_shared, found);
}

bool trm_hidden_files_want_step(void)
{
    return attempt.is_stepped.count && ++attempt.steps < STEPS_MAX;
}

bool trm_hidden_files_follow(const char *real)
{
    char name[PATH_BYTES];
    const char *path = without_root(real);
    return attempt.is_stepped.count && find_name(name, path, path != real) &&
           is_in(&attempt.is_stepped, name);
}

void trm_hidden_files_step(const char *real, trm_access how)
{
    char name[PATH_BYTES];
    const char *path = without_root(real);
    if (!find_name(name, path, path != real))
        return;
    bool is_hidden = is_in(&attempt.is_sought, name) && !is_in(&attempt.own, name);
    bool writes = how == TRM_ACCESS_WRITE || how == TRM_ACCESS_APPEND;
    bool may_build_on_it = how == TRM_ACCESS_READ || how == TRM_ACCESS_APPEND;
    if (may_build_on_it && is_hidden)
        stop(name);
    if (how == TRM_ACCESS_READ)
        put_in(&attempt.is_template, name);
    if (writes)
        put_in(&attempt.own, name);
    if (writes && is_hidden)
        trm_use_log_note_replacing(path);
    trm_int_map_remove(&attempt.is_stepped, trm_watcher_key(trm_use_file_name(name)));
}

void trm_hidden_files_inherit(const uint8_t *uses, size_t len)
{
    trm_use use;
    trm_reader in;
    trm_reader_init(&in, uses, len);
    while (trm_use_next(&use, &in))
        if (trm_use_is_write(use.kind))
            put_in(&attempt.own, use.name);
}

static void put_key(trm_writer *keys, const char *name, unsigned tag)
{
    trm_put_u64(keys, trm_step_key(name, trm_watcher.shared->attempt.step, tag));
}

static void put_hidden(trm_writer *keys, trm_int_map *done, const char *own_path, unsigned tag)
{
    char name[PATH_BYTES];
    const char *path = own_path + strlen(trm_watcher.shared->attempt.private_root);
    if (!find_name(name, path, true) || trm_handed_files_have(name) || is_in(done, name))
        return;
    put_in(done, name);
    put_key(keys, name, tag);
    put_key(keys, name, TRM_STEP_TAG_HIDDEN);
    trm_put_u64(keys, trm_step_key(name, TRM_STEP_ANY, TRM_STEP_TAG_HIDDEN));
    if (!is_in(&attempt.is_template, name) || !trm_use_log_has_read(path))
        put_key(keys, name, TRM_STEP_TAG_MADE);
}

static void note_hidden_files(void)
{
    static trm_name_notes file = {.kind = TRM_NOTES_HIDDEN};
    char path[PATH_BYTES];
    unsigned tag = (unsigned)(trm_watcher.shared->attempt.task % TRM_STEP_CASE_TAGS);
    trm_writer left = {}, keys = {};
    trm_int_map done = {};
    trm_private_dir_list_left(&left);
    const char *all = (const char *)left.data;
    for (size_t at = 0; at < left.len; at += strlen(all + at) + 1) {
        snprintf(path, sizeof path, "%s", all + at);
        do { /* the file, and the folders that the attempt has made for it */
            put_hidden(&keys, &done, path, tag);
            *strrchr(path, '/') = 0;
        } while (trm_private_dir_is_own(path));
    }
    trm_int_map_close(&done);
    if (keys.len && trm_watcher.shared->attempt.is_one_of_several)
        put_key(&keys, TRM_STEP_ANY_NAME, TRM_STEP_TAG_SEVERAL);
    trm_watcher_needs(trm_writer_ok(&left) && trm_writer_ok(&keys));
    if (keys.len)
        trm_name_notes_append(&file, keys.data, keys.len);
    trm_writer_close(&left);
    trm_writer_close(&keys);
}

void trm_hidden_files_end(void)
{
    const trm_watched_attempt *own = &trm_watcher.shared->attempt;
    const char *all = (const char *)attempt.sought.data;
    for (size_t at = 0; at < attempt.sought.len; at += strlen(all + at) + 1)
        if (has_wanted(all + at))
            stop(all + at);
    if (own->private_root[0] && own->has_later_stage && own->has_succeeded)
        note_hidden_files();
    trm_writer_reset(&attempt.sought);
    trm_int_map_close(&attempt.own);
    trm_int_map_close(&attempt.is_sought);
    trm_int_map_close(&attempt.is_template);
    trm_int_map_close(&attempt.is_stepped);
    trm_int_map_close(&attempt.is_extended);
    attempt.steps = 0;
}
