/* `trireme clean OUT`: see scheduler/state/reuse/store_clean.h. */
#include "cli/query/campaign_commands.h"

#include "cli/query/campaign_view.h"
#include "jobs/model/exit_code.h"
#include "jobs/reuse/launch_list.h"
#include "runtime/base/diag.h"
#include "runtime/base/human.h"
#include "scheduler/state/reuse/store_clean.h"

#include <stdio.h>

static trm_status clean(trm_campaign_view *view, const char *dir, trm_err *err)
{
    static trm_state_look look;
    char size[TRM_HUMAN_BYTES];
    trm_store_cleaned cleaned;
    trm_status status = trm_state_look_at(&look, dir, trm_fs_posix(), err);
    if (status == TRM_OK && look.in_use)
        return trm_err_set(err, TRM_EOUTPUT, "a launch is using '%.600s': clean it when that has ended", dir);
    if (status == TRM_OK)
        status = trm_campaign_view_open(view, &look, TRM_CAMPAIGN_ALL_KEYS, err);
    if (status == TRM_OK)
        status = trm_store_clean(&cleaned, &view->stored, trm_launch_output_hash(look.output_dir), err);
    if (status != TRM_OK)
        return status;
    trm_human_bytes((double)cleaned.bytes, size);
    printf("freed %s%s, with %" PRIu64 " unused result%s and %" PRIu64 " earlier version%s\n", size,
           cleaned.bytes < 1000 && !strchr(size, 'B') ? " B" : "", cleaned.results,
           cleaned.results == 1 ? "" : "s", cleaned.versions, cleaned.versions == 1 ? "" : "s");
    return TRM_OK;
}

int trm_clean_output(const char *dir)
{
    static trm_campaign_view view;
    trm_err err = {};
    trm_status status = clean(&view, dir, &err);
    trm_campaign_view_close(&view);
    if (status == TRM_OK)
        return TRM_EXIT_DONE;
    trm_error("%s", err.text);
    return status == TRM_ENOSPACE || status == TRM_EIO ? (int)trm_exit_code_of(status) : TRM_EXIT_REFUSED;
}
