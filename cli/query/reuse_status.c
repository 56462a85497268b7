/* See reuse_status.h. */
#include "cli/query/reuse_status.h"

#include "cli/query/campaign_view.h"
#include "jobs/reuse/launch_list.h"

#include <stdlib.h>

typedef struct view {
    const trm_reuse_note *note;
    const trm_reuse_tasks *stored;
    FILE *out;
} view;

static uint32_t count_claimed(const view *self, const trm_u64_vec *ids)
{
    uint32_t count = 0;
    TRM_FOR_EACH (id, ids) {
        uint32_t task = trm_reuse_tasks_find_id(self->stored, *id);
        count += task != TRM_NO_SUCH_KEY && !self->stored->at[task].file;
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
    else if (launch->claims.job != self->note->goal)
        fprintf(self->out, ", with other records or another version\n");
    else
        fprintf(self->out, ", and has claimed %u\n", count_claimed(self, &launch->claims.ids));
}

void trm_reuse_status_print(const trm_standing *standing, FILE *out)
{
    trm_campaign_view *all = calloc(1, sizeof *all);
    trm_err why = {0};
    if (!all)
        return;
    trm_status status = trm_campaign_view_open(all, &standing->look, TRM_CAMPAIGN_KEYS, &why);
    if (status == TRM_OK) {
        fprintf(out, "campaign: %u of %u map tasks are stored in %s\n", all->stored.found,
                trm_case_list_count_stored(&all->list), all->dir.path);
        trm_launch_list_visit(&all->dir, NULL, print_launch, &(view){&all->note, &all->stored, out}, NULL);
    } else if (status != TRM_EINPUT) {
        fprintf(out, "campaign: %s\n", why.text);
    }
    trm_campaign_view_close(all);
    free(all);
}
