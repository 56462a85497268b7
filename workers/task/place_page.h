/* Finds out whether map has read its *place*: `index`, `count`, `path` or `offset`.
 *
 *     … record.source │ record.path record.offset … task.index task.count │ task.source … the attempt
 *
 * The four lie on one shared page, which is not mapped until somebody reads it. Trireme writes them through a
 * second mapping. For TRM_PATH, the path is content, and lies before the page. */
#ifndef TRM_WORKERS_TASK_PLACE_PAGE_H
#define TRM_WORKERS_TASK_PLACE_PAGE_H

#include "workers/task/task_context.h"
#include "workers/watch/place_forks.h"

/* Returns a zeroed attempt with such a page, or NULL without memory. */
trm_attempt *trm_place_page_create(void);
void trm_place_page_destroy(trm_attempt *self);

/* The rest does nothing for another attempt. Call this before the first user code. */
void trm_place_page_hide(trm_attempt *self);
/* Returns the copy of the record that map is to get. */
const trm_record *trm_place_page_show(trm_attempt *self, const trm_record *record);

/* Takes the word of .by_content in place of a doubt. */
trm_place_use trm_place_page_find_use(const trm_attempt *self);

#endif
