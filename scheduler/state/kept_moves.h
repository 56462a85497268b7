/* Publishes the files that tasks have kept (jobs/model/results/kept_files.h).
 *
 *     attempts/kept-… ── one rename each ─▶ attempts/_files/NAME ── sync, one rename ─▶ OUT/_files/NAME
 *
 * So OUT/_files appears whole. Every step can be interrupted and repeated, also by another leader. */
#ifndef TRM_SCHEDULER_STATE_KEPT_MOVES_H
#define TRM_SCHEDULER_STATE_KEPT_MOVES_H

#include "runtime/base/bytes.h"
#include "runtime/base/json.h"
#include "runtime/os/fs.h"

/* `lists` is from trm_table_kept_encode; without a list it does nothing. Blocks, and counts its steps in
 * *moved for another thread to watch. TRM_EOUTPUT: a file has been removed or changed, or something else is
 * called _files. Also the file system's errors. */
trm_status trm_kept_publish(const trm_writer *lists, trm_fs *fs, const char *output_dir, uint64_t *moved,
                            trm_err *err);

/* Writes the manifest's member "kept_files", unless there is no list. */
void trm_kept_put_json(const trm_writer *lists, trm_json *json);

#endif
