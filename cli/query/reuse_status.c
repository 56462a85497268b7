/* See reuse_status.h. */
#include "cli/query/reuse_status.h"

#include "jobs/reuse/launch_list.h"
#include "jobs/reuse/reuse_note.h"
#include "jobs/reuse/reuse_tasks.h"

#include <stdlib.h>

typedef struct view {
    const trm_reuse_note *note;
    const trm_reuse_tasks *stored;
    FILE *out;
} view;

static uint32_t count_claimed(const view *self, const trm_task_ranges *ranges)
{
    uint32_t count = 0;
    TRM_FOR_EACH (range, ranges) {
        for (uint32_t task = range->first; task < self->stored->count && task - range->first < range->count;
             task++)
            count += !self->stored->at[task].file;
    }
    return count;
}

static void print_launch(void *context, const trm_listed_launch *launch)
{
    const view *self = context;
    if (!launch->is_live)
        return;
    fprintf(self->out, "  %s %s", launch->about.label,
            launch->about.role == TRM_ROLE_HELPER ? "helps" : "holds an output");
    if (!launch->claims.wall_ms)
        fprintf(self->out, ", and is starting\n");
    else if (launch->claims.job != self->note->job)
        fprintf(self->out, ", with other records or another version\n");
    else
        fprintf(self->out, ", and has claimed %u\n", count_claimed(self, &launch->claims.ranges));
}

static void print_store(const trm_reuse_note *note, const trm_task_keys *keys, FILE *out)
{
    const trm_reuse_dir dir = {.fs = trm_fs_posix(), .path = note->dir};
    trm_reuse_tasks stored = {.dir = &dir, .version = note->version, .keys = keys->at, .count = keys->count};
    trm_err why = {0};
    if (trm_reuse_tasks_scan(&stored, NULL, &why) == TRM_OK) {
        fprintf(out, "campaign: %u of %u map tasks are stored in %s\n", stored.found, stored.count, dir.path);
        trm_launch_list_visit(&dir, NULL, print_launch, &(view){note, &stored, out}, NULL);
    } else {
        fprintf(out, "campaign: %s\n", why.text);
    }
    trm_reuse_tasks_close(&stored);
}

void trm_reuse_status_print(const trm_standing *standing, FILE *out)
{
    const char *state_dir = standing->look.state_dir;
    trm_reuse_note *note = calloc(1, sizeof *note);
    trm_task_keys keys = {0};
    if (!note)
        return;
    if (trm_reuse_note_load(note, trm_fs_posix(), state_dir, NULL) == TRM_OK &&
        trm_task_keys_load(&keys, trm_fs_posix(), state_dir, NULL) == TRM_OK)
        print_store(note, &keys, out);
    trm_task_keys_close(&keys);
    trm_reuse_note_close(note);
    free(note);
}
