/* The stored cases of the job in an output, as its last launch has listed them. */
#ifndef TRM_CLI_QUERY_CAMPAIGN_VIEW_H
#define TRM_CLI_QUERY_CAMPAIGN_VIEW_H

#include "jobs/reuse/case_list.h"
#include "jobs/reuse/reuse_note.h"
#include "jobs/reuse/reuse_tasks.h"
#include "scheduler/state/state_look.h"

/* It is too large for a stack. */
typedef struct trm_campaign_view {
    trm_reuse_note note;
    trm_reuse_dir dir;
    bool is_default; /* the store is the output's own */
    trm_case_list list;
    trm_reuse_tasks stored; /* no input is compared */
} trm_campaign_view;

typedef enum trm_campaign_depth {
    TRM_CAMPAIGN_KEYS,
    TRM_CAMPAIGN_TEXTS,
    TRM_CAMPAIGN_ALL_KEYS /* also those that data sets had in the last launch that has computed them */
} trm_campaign_depth;

/* Fills the zeroed `self`. Blocks. TRM_EINPUT: the job has no such list. Close it in any case. */
trm_status trm_campaign_view_open(trm_campaign_view *self, const trm_state_look *look,
                                  trm_campaign_depth depth, trm_err *err);
void trm_campaign_view_close(trm_campaign_view *self);

#endif
