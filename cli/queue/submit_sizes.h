/* Groups a submission's commands by their sizes, which may come from columns: --cores '{cores}'. */
#ifndef TRM_CLI_QUEUE_SUBMIT_SIZES_H
#define TRM_CLI_QUEUE_SUBMIT_SIZES_H

#include "cli/lists/farm_values.h"

enum { TRM_SIZE_CORES, TRM_SIZE_MEMORY, TRM_SIZE_GPUS, TRM_SIZES };

/* Zero it, and set `text`. */
typedef struct trm_submit_sizes {
    const char *text[TRM_SIZES]; /* of the options; NULL: not given */
    trm_writer groups;           /* as in a request */
    uint64_t *order;             /* private */
} trm_submit_sizes;

bool trm_submit_sizes_have_column(const trm_submit_sizes *self);
/* There is at least one command. TRM_EUSAGE, TRM_ENOMEM. */
trm_status trm_submit_sizes_read(trm_submit_sizes *self, const trm_farm_values *values, trm_err *err);
/* The number of the command at a position of the list. */
uint32_t trm_submit_sizes_number(const trm_submit_sizes *self, uint32_t position);
/* Sets the sizes that are given, which name no column, and leaves the others. */
trm_status trm_submit_sizes_change(const trm_submit_sizes *self, trm_needs *needs, trm_err *err);
void trm_submit_sizes_close(trm_submit_sizes *self);

#endif
