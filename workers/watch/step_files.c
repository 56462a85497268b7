/* See step_files.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/watch/step_files.h"

#include "jobs/reuse/created_names.h"
#include "runtime/os/shared_files.h"
#include "workers/watch/private_dir.h"
#include "workers/watch/use_log.h"
#include "workers/watch/write_marks.h"

#include <fcntl.h>
#include <stdio.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define ANY_NAME ""

/* The notes are a set of keys. So that they tell one case from several, each case writes under one of many
 * tags. */
enum { CASE_TAGS = 256, TAG_MADE = CASE_TAGS, TAG_HANDED };

typedef struct notes {
    trm_name_notes out;
    trm_created_names in;
    uint32_t read_for; /* 1 + a stage */
} notes;

static notes handed = {.out.kind = "handed.", .in.kind = "handed."};
static notes hidden = {.out.kind = "hidden.", .in.kind = "hidden."};

static struct {
    trm_int_map handed, own, is_sought; /* by the keys of names */
    trm_writer sought;                  /* hidden names, each with its zero byte */
} attempt;

static uint64_t key_of(const char *name, uint32_t job, unsigned tag)
{
    return trm_hash_text((trm_hash){job, tag}, trm_use_file_name(name)).low | 1;
}

static bool is_in(const trm_int_map *names, const char *name)
{
    return trm_int_map_get(names, trm_watcher_key(trm_use_file_name(name)));
}

static void put_in(trm_int_map *names, const char *name)
{
    trm_watcher_needs(trm_int_map_put(names, trm_watcher_key(trm_use_file_name(name)), 1));
    trm_watcher.shared->is_touched = 1;
}

/* The earlier stages are over, so one look serves all attempts of this one. */
static const trm_created_names *read_notes(notes *self)
{
    uint32_t stage = trm_watcher.shared->attempt.stage + 1;
    self->in.spec = trm_watcher.of.spec;
    if (self->read_for != stage)
        trm_created_names_update(&self->in);
    self->read_for = stage;
    return &self->in;
}

static unsigned count_cases(const char *name, uint32_t job)
{
    unsigned count = 0;
    for (unsigned tag = 0; tag < CASE_TAGS && count < 2; tag++)
        count += trm_created_names_have(&hidden.in, key_of(name, job, tag));
    return count;
}

typedef struct hiding {
    bool is_hidden, is_of_one_case, is_made;
} hiding;

static hiding find_hiding(const char *name)
{
    hiding found = {};
    for (uint32_t job = 0; job < trm_watcher.shared->attempt.hiding_jobs && read_notes(&hidden)->keys.count;
         job++) {
        unsigned cases = count_cases(name, job);
        found.is_hidden |= cases > 0;
        found.is_of_one_case |= cases == 1 && count_cases(ANY_NAME, job) > 1;
        found.is_made |= trm_created_names_have(&hidden.in, key_of(name, job, TAG_MADE));
    }
    return found;
}

/* ---- Handing on ---- */

void trm_step_files_note_handing(const char *name)
{
    const trm_watched_attempt *own = &trm_watcher.shared->attempt;
    uint64_t key = key_of(name, own->job, TAG_HANDED);
    if (own->has_later_job && !is_in(&attempt.handed, name))
        trm_name_notes_append(&handed.out, &key, sizeof key);
    put_in(&attempt.handed, name);
}

/* A launch without private directories may have left a name that the cases now have for themselves. */
bool trm_step_files_is_handed_on(const char *name)
{
    for (uint32_t job = 0; job < trm_watcher.shared->attempt.job; job++)
        if (trm_created_names_have(read_notes(&handed), key_of(name, job, TAG_HANDED)))
            return !find_hiding(name).is_hidden;
    return false;
}

/* ---- Hiding ---- */

/* `path` is where the file would be without private directories. */
static bool find_name(char out[PATH_BYTES], const char *path, bool is_relative)
{
    trm_path_access access = {.is_relative = is_relative};
    snprintf(access.path, sizeof access.path, "%s", path);
    return trm_watched_path_name(out, &access) && !trm_path_is_log(out);
}

static void judge(const char *name, const trm_path_access *access, bool is_shared, hiding found)
{
    bool is_there = is_shared && trm_shared_stat(access->path, true, &(struct stat){}) == 0;
    bool empties = access->how == TRM_ACCESS_WRITE || access->flags & (O_TRUNC | O_EXCL);
    bool creates = access->flags & O_CREAT && !is_there;
    if (empties || creates || access->how == TRM_ACCESS_REPLACE || access->how == TRM_ACCESS_MAKE_DIR) {
        put_in(&attempt.own, name);
    } else if (access->how > TRM_ACCESS_LOOK) {
        if (found.is_of_one_case || (is_there && found.is_made))
            trm_watcher_stop(TRM_WATCH_HIDDEN, trm_use_file_name(name));
    } else if (found.is_of_one_case && !is_in(&attempt.is_sought, name)) {
        trm_put_bytes(&attempt.sought, name, strlen(name) + 1);
        trm_watcher_needs(trm_writer_ok(&attempt.sought));
        put_in(&attempt.is_sought, name);
    }
}

void trm_step_files_note(const trm_path_access *access, bool is_shared)
{
    char name[PATH_BYTES];
    const trm_watched_attempt *own = &trm_watcher.shared->attempt;
    const char *path = access->path;
    if (!own->hiding_jobs)
        return;
    if (!is_shared && own->private_root[0] && trm_path_is_under(path, own->private_root))
        path += strlen(own->private_root);
    if (!find_name(name, path, access->is_relative || !is_shared) || is_in(&attempt.own, name))
        return;
    hiding found = find_hiding(name);
    if (found.is_hidden)
        judge(name, access, is_shared, found);
}

static void put_key(trm_writer *keys, const char *name, unsigned tag)
{
    trm_put_u64(keys, key_of(name, trm_watcher.shared->attempt.job, tag));
}

static void note_hidden_files(void)
{
    char name[PATH_BYTES];
    const trm_watched_attempt *own = &trm_watcher.shared->attempt;
    unsigned tag = (unsigned)(own->task % CASE_TAGS);
    trm_writer left = {}, keys = {};
    trm_private_dir_list_left(&left);
    const char *all = (const char *)left.data;
    for (size_t at = 0; at < left.len; at += strlen(all + at) + 1) {
        const char *path = all + at + strlen(own->private_root);
        if (!find_name(name, path, true) || is_in(&attempt.handed, name))
            continue;
        put_key(&keys, name, tag);
        if (!trm_use_log_has_read(path))
            put_key(&keys, name, TAG_MADE);
    }
    if (keys.len)
        put_key(&keys, ANY_NAME, tag);
    trm_watcher_needs(trm_writer_ok(&left) && trm_writer_ok(&keys));
    if (keys.len)
        trm_name_notes_append(&hidden.out, keys.data, keys.len);
    trm_writer_close(&left);
    trm_writer_close(&keys);
}

void trm_step_files_end(void)
{
    const trm_watched_attempt *own = &trm_watcher.shared->attempt;
    const char *all = (const char *)attempt.sought.data;
    for (size_t at = 0; at < attempt.sought.len; at += strlen(all + at) + 1)
        if (!is_in(&attempt.own, all + at))
            trm_watcher_stop(TRM_WATCH_HIDDEN, trm_use_file_name(all + at));
    if (own->private_root[0] && own->has_later_stage)
        note_hidden_files();
    trm_writer_reset(&attempt.sought);
    trm_int_map_close(&attempt.handed);
    trm_int_map_close(&attempt.own);
    trm_int_map_close(&attempt.is_sought);
}
