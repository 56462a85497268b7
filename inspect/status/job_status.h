/* `trireme status DIR`: derives a job's status from its record (docs/reference/events.md) and from whether a
 * launch is active. Read-only; works on any machine that sees the directory.
 *
 *     record               active launch   status                                     exit status
 *     done, failed         ·               ended                                      the job's
 *     any other            yes             running                                    0
 *     running, recent      not seen        running (a lock may be invisible here)     0
 *     any other, or none   no              resumable; done if _SUCCESS exists         4; 0
 */
#ifndef TRM_INSPECT_JOB_STATUS_H
#define TRM_INSPECT_JOB_STATUS_H

#include "runtime/base/json_reader.h"
#include "scheduler/master/master.h"
#include "scheduler/state/state_look.h"

#include <stdio.h>

#define TRM_RECORD_VERSION 1u
#define TRM_RECORD_OLD_MS 10000u /* a running job writes its status every second */
#define TRM_STATUS_RANKS_MAX 64u /* ranks listed in the text output */

/* Reads STATE/status.json; the caller calls json_decref and frees *bytes. TRM_ELOST: the file does not exist.
 * TRM_ECORRUPT, TRM_EVERSION, TRM_EIO, …: `err` has a one-sentence message. There is nothing to close after a
 * failure. */
trm_status trm_record_read(const char *state_dir, trm_fs *fs, json_t **record, uint8_t **bytes, size_t *len,
                           trm_err *err);
/* Returns the exit status from the table above. `record` is NULL if there is no status record. */
int trm_record_judge(const json_t *record, const trm_state_look *look, uint64_t now_ms);
/* Whether `trireme each` started the job. `record`: a status record or a `launch` event. */
bool trm_record_is_farm(const json_t *record);

/* Replaces the record of an unfinished farm, as trm_record_read has returned it, by one that is up to date
 * (farm_record.h). Changes nothing for other jobs, or after a failure. */
void trm_record_update(json_t **record, uint8_t **bytes, size_t *len, const trm_state_look *look);

typedef struct trm_standing { /* a snapshot of a job's status */
    trm_state_look look;
    json_t *record; /* the parsed status.json; NULL: there is none */
    uint8_t *bytes;
    size_t len;
    uint64_t failed; /* failed commands of `trireme each` */
    uint64_t now_ms;
} trm_standing;

/* `dir` is as for trm_state_look_at. Returns its errors and those of reading the record or the manifest;
 * there is nothing to close after a failure. */
trm_status trm_standing_read(trm_standing *self, const char *dir, trm_err *err);
void trm_standing_close(trm_standing *self);
int trm_standing_exit_status(const trm_standing *self);
bool trm_standing_runs(const trm_standing *self);
/* Fills `out` from the status record, whose strings it borrows. */
void trm_standing_progress(const trm_standing *self, trm_progress *out);
/* Prints the status as text. `now`: one line with progress and speed, or NULL if unknown. `more`, unless
 * NULL, prints before the rank list, which may fill a screen. */
void trm_standing_print(const trm_standing *self, const char *now, void (*more)(const trm_standing *, FILE *),
                        FILE *out);

#endif
