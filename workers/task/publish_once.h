/* A small file in a rank's run store, which all its executors try to write. The first one wins, and no
 * reader sees a part of it. It is not synced, because it lasts for one launch. */
#ifndef TRM_WORKERS_TASK_PUBLISH_ONCE_H
#define TRM_WORKERS_TASK_PUBLISH_ONCE_H

#include "runtime/base/bytes.h"

/* Writes `content`, unless the file is there or `content` is empty. Returns 0 or an errno; ENOMEM if the
 * writer has failed. */
int trm_publish_once(const char *run_store, const char *name, const trm_writer *content);

#endif
