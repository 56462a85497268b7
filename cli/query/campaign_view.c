/* See campaign_view.h. */
#include "cli/query/campaign_view.h"

#include "jobs/model/names.h"
/* An output may have been moved or copied with its store. */
static void find_store(trm_campaign_view *self, const trm_state_look *look)
{
    char own[TRM_FS_PATH_BYTES_MAX];
    trm_reuse_dir inner = {.fs = trm_fs_posix(),
                           .path = trm_fs_path(own, "%s/" TRM_DEFAULT_STORE_PATH, look->output_dir)};
    self->is_default = trm_reuse_dir_open(&inner, false, &(trm_err){}) == TRM_OK &&
                       inner.id == self->note.dir_id && strlen(own) < sizeof self->note.dir;
    if (self->is_default)
        memcpy(self->note.dir, own, strlen(own) + 1);
    self->dir = (trm_reuse_dir){.fs = trm_fs_posix(), .path = self->note.dir};
}

trm_status trm_campaign_view_open(trm_campaign_view *self, const trm_state_look *look,
                                  trm_campaign_depth depth, trm_err *err)
{
    trm_fs *fs = trm_fs_posix();
    char farm[TRM_FS_PATH_BYTES_MAX];
    bool with_texts = depth == TRM_CAMPAIGN_TEXTS;
    trm_status status = trm_reuse_note_load(&self->note, fs, look->state_dir, err);
    trm_fs_path(farm, "%s/" TRM_FARM_NAME, look->output_dir);
    if (status == TRM_ELOST && trm_fs_find(fs, farm, NULL) == TRM_OK)
        return trm_err_set(
            err, TRM_EINPUT,
            "'%.600s' is a farm: its folder 'failed' has the values that have failed, and 'log' "
            "has all commands",
            look->output_dir);
    if (status == TRM_ELOST)
        return trm_err_set(
            err, TRM_EINPUT,
            "the job in '%.600s' stores no cases: those need .task_records or --task-records, and no driver",
            look->output_dir);
    if (status != TRM_OK)
        return status;
    find_store(self, look);
    status = trm_case_list_load(&self->list, fs, look->state_dir, TRM_NO_STEP, with_texts, err);
    if (status == TRM_ELOST)
        return trm_err_set(
            err, TRM_EINPUT,
            "the job in '%.600s' has not listed its records: it is starting, or an earlier release has "
            "launched it last, and its next launch will",
            look->output_dir);
    if (status == TRM_OK)
        status = trm_case_list_load_steps(&self->list, fs, look->state_dir, with_texts, err);
    if (status == TRM_OK && depth == TRM_CAMPAIGN_ALL_KEYS && !look->done)
        status = trm_case_list_load_steps(&self->list, fs, self->dir.path, false, err);
    self->stored = (trm_reuse_tasks){.dir = &self->dir,
                                     .version = self->note.version,
                                     .keys = self->list.keys.at,
                                     .count = (uint32_t)self->list.keys.count};
    return status == TRM_OK ? trm_reuse_tasks_scan(&self->stored, nullptr, err) : status;
}

void trm_campaign_view_close(trm_campaign_view *self)
{
    trm_reuse_tasks_close(&self->stored);
    trm_case_list_close(&self->list);
    trm_reuse_note_close(&self->note);
}
