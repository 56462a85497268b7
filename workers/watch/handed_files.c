/* See handed_files.h. */
#include "workers/watch/handed_files.h"

#include "workers/watch/write_marks.h"

static trm_int_map of_attempt;

bool trm_handed_files_have(const char *name)
{
    return trm_int_map_get(&of_attempt, trm_watcher_key(trm_use_file_name(name)));
}

void trm_handed_files_forget(void)
{
    trm_int_map_close(&of_attempt);
}

/* The earlier stages are over, so one look serves all attempts of this one. */
static trm_step_notes *notes(void)
{
    static trm_step_notes all;
    static uint32_t stage;
    if (stage != trm_watcher.shared->attempt.stage)
        trm_step_notes_update(&all);
    stage = trm_watcher.shared->attempt.stage;
    return &all;
}

trm_hiding trm_handed_files_find_hiding(const char *name)
{
    return trm_step_notes_find_hiding(notes(), trm_watcher.of.spec, name,
                                      trm_watcher.shared->attempt.hiding_steps);
}

static void note_name(const char *name)
{
    static trm_name_notes file = {.kind = TRM_NOTES_HANDED};
    const trm_watched_attempt *own = &trm_watcher.shared->attempt;
    uint64_t key = trm_step_key(name, own->step, TRM_STEP_TAG_HANDED);
    bool matters = own->has_later_job || own->private_root[0];
    if (matters && !trm_handed_files_have(name))
        trm_name_notes_append(&file, &key, sizeof key);
    trm_watcher_needs(trm_int_map_put(&of_attempt, trm_watcher_key(trm_use_file_name(name)), 1));
}

/* A folder may be an earlier launch's leftover, and would then hide all that is in it. */
void trm_handed_files_note(const char *name)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_fs_path(path, "%s", trm_use_file_name(name));
    note_name(path);
    for (char *slash; path[0] != '/' && (slash = strrchr(path, '/'));) {
        *slash = 0;
        note_name(path);
    }
}

/* A launch without private directories may have left a name that the cases now have for themselves. A folder
 * may hold files of both kinds. */
bool trm_is_handed_on(const char *name, bool is_folder)
{
    if (!trm_step_notes_has_handing(notes(), trm_watcher.of.spec, name, trm_watcher.shared->attempt.step))
        return false;
    return is_folder || !trm_handed_files_find_hiding(name).is_made;
}
