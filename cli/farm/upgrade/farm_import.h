/* Moves the farm of an earlier release into the queue, and keeps 0.2.0 away from a farm of today.
 *
 *     copy the output ─▶ fence `passes` ─▶ append results and submissions ─▶ append the note
 *         ─▶ remove the old files
 *
 * The note commits the import. One that is killed before it is repeated, and its entries do not count, as
 * they precede the submissions' `since`. Importers take turns by a lock. Where that does not work, the log
 * decides: one whose entries are not consecutive begins again. */
#ifndef TRM_CLI_FARM_FARM_IMPORT_H
#define TRM_CLI_FARM_FARM_IMPORT_H

#include "cli/farm/farm.h"

/* Call it on the open queue before anything else is appended. TRM_ELAUNCH: the earlier release is at work.
 * TRM_EOUTPUT, TRM_EVERSION: its state cannot be used. No error loses a result. */
trm_status trm_farm_import(trm_farm *farm, trm_err *err);

/* Removes the copied output that an entry refers to, once its results no longer count. */
void trm_farm_import_tidy(const trm_queue_dir *dir, const trm_queue_entry *entry);

#endif
