/* The successes of a farm's earlier submissions, by the key of their commands. */
#ifndef TRM_CLI_FARM_FARM_SUCCESSES_H
#define TRM_CLI_FARM_FARM_SUCCESSES_H

#include "jobs/queue/queue_entry.h"
#include "jobs/queue/queue_list.h"
#include "runtime/base/array.h"

/* Zero it to begin. */
typedef struct trm_farm_successes {
    TRM_VEC(struct trm_farm_success) index;
    trm_writer results;
} trm_farm_successes;

/* Reads the entries from `since` to `last`. */
trm_status trm_farm_successes_load(trm_farm_successes *self, const trm_queue_dir *dir, uint64_t since,
                                   uint64_t last, trm_err *err);
void trm_farm_successes_close(trm_farm_successes *self);
/* Returns an encoded success that no command has taken yet, or an empty reader: a command that is listed
 * twice runs twice. It lasts as long as `self`. */
trm_reader trm_farm_successes_take(trm_farm_successes *self, const trm_queue_command *command);
/* Iterates over all that count, from *at = 0. */
bool trm_farm_successes_next(const trm_farm_successes *self, size_t *at, trm_queue_result *out);
/* Undoes one take of this key. Returns false if there was none. */
bool trm_farm_successes_put_back(trm_farm_successes *self, trm_queue_key key);

#endif
