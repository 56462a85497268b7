/* What has become of each attempt at a case, for `trireme cases`. No result depends on it.
 *
 *     DIR/notes.ID   entries (entries.h) with TRM_ENTRY_NOTES, whose `job` is the version; one leader appends
 *     a note:        u64 trm_task_key_id · u8 kind · varint wall_ms · varint took_ms · blob host · blob text
 *
 * The upper half of ID is the number of the launch, and later leaders have higher IDs. */
#ifndef TRM_JOBS_REUSE_CASE_NOTES_H
#define TRM_JOBS_REUSE_CASE_NOTES_H

#include "jobs/reuse/reuse_dir.h"

#define TRM_NOTES_PREFIX "notes."

typedef enum trm_case_event {
    TRM_CASE_OUTDATED = 0, /* its stored result does not count any more */
    TRM_CASE_BEGAN,
    TRM_CASE_RETURNED, /* the attempt has ended by no fault of the case */
    TRM_CASE_FAILED,   /* the text is the reason, and the end of what it has printed */
    TRM_CASE_SKIPPED,
    TRM_CASE_DONE /* the text is the folder of its kept files, below the output; or "" */
} trm_case_event;

/* The strings are borrowed. */
typedef struct trm_case_note {
    uint64_t id, wall_ms, took_ms;
    trm_case_event kind;
    trm_string host, text;
    /* Only a reader gets these. */
    uint32_t launch;
    uint64_t version;
} trm_case_note;

void trm_case_note_encode(const trm_case_note *self, trm_writer *out);
/* Returns false at the end, and if it has marked `in` failed. */
bool trm_case_note_next(trm_case_note *self, trm_reader *in);

/* These block, and return the errors of fs.h. */
trm_status trm_case_notes_append(const trm_reuse_dir *dir, uint64_t file, uint64_t version,
                                 const trm_writer *notes, trm_err *err);
typedef void trm_case_note_visit(void *context, const trm_case_note *note);
/* Visits them launch by launch. Passes over what is damaged. */
trm_status trm_case_notes_read(const trm_reuse_dir *dir, trm_case_note_visit *visit, void *context,
                               trm_err *err);

#endif
