/* Writes the job's record for users and their tools: STATE/events.jsonl (the event history), STATE/stderr/
 * (the end of stderr of failed attempts), and files that are replaced in full, such as STATE/status.json.
 * See docs/reference/events.md for the formats.
 *
 * Events are appended in batches. All writes run in the background, one at a time. If the journal cannot
 * write a record, it reports this once and stops writing it; the job does not fail.
 */
#ifndef TRM_SCHEDULER_STATE_JOURNAL_H
#define TRM_SCHEDULER_STATE_JOURNAL_H

#include "runtime/os/background.h"
#include "runtime/os/fs.h"
#include "runtime/base/json.h"

#define TRM_EVENTS_VERSION 1u
#define TRM_EVENTS_BYTES 65536u          /* append when this many bytes are buffered */
#define TRM_EVENTS_FLUSH_MS 1000u        /* append buffered events after this time */
#define TRM_EVENTS_BYTES_MAX (16u << 20) /* if writes stall, a buffer beyond this size is discarded */
#define TRM_EVENT_TASKS_MAX                                                                                  \
    20000u                         /* attempts of a launch with an event each; beyond: counts once a second  \
                                    */
#define TRM_INTERIM_AFTER_MS 1000u /* a later leader waits so long for the usual files */
#define TRM_WORDS_FILES_MAX 100u   /* files in stderr/ per launch */

typedef struct trm_journal {
    trm_fs *fs;
    trm_background *background;
    const char *state_dir;
    trm_work *last; /* the last write that was submitted; NULL: none */
    uint64_t flush_ns;
    trm_writer gathered;
    trm_json json;
    bool given_up;         /* an append failed: no more events are written */
    unsigned words;        /* files written to stderr/ */
    trm_work *awaiting;    /* ends when the usual files can be written; NULL: they can */
    uint64_t interim_term; /* meanwhile; otherwise 0 */
    bool is_patient;       /* writes that can wait for that do so */
    uint64_t patient_until_ns;
} trm_journal;

/* Borrows fs, background and state_dir, which must outlive the work items in `background`. */
void trm_journal_init(trm_journal *self, trm_fs *fs, trm_background *background, const char *state_dir);
/* For a leader that follows another in its launch, before it writes anything (interim.h). */
void trm_journal_follow(trm_journal *self, uint64_t term, uint64_t now_ns);
/* Still appends any buffered events, in the background. */
void trm_journal_close(trm_journal *self);

/* Begins an event. Add its values to the returned JSON writer, then call trm_journal_end. */
trm_json *trm_journal_begin(trm_journal *self, const char *what, uint64_t wall_ms);
void trm_journal_end(trm_journal *self);
/* Appends the buffered events if they are due; otherwise lowers *wake_ns to their deadline. */
void trm_journal_step(trm_journal *self, uint64_t now_ns, uint64_t *wake_ns);
/* Appends the buffered events, even if they are not due. */
void trm_journal_flush(trm_journal *self);
/* Whether everything that was submitted is written, or has failed. */
bool trm_journal_is_written(trm_journal *self);
/* Writes a copy of `text` to STATE/stderr/NAME. */
void trm_journal_words(trm_journal *self, const char *name, const char *text, size_t len);
/* Replaces STATE/NAME atomically, and syncs it if `durable`. Takes ownership of the bytes in `from`. */
void trm_journal_replace(trm_journal *self, const char *name, trm_writer *from, bool durable);

#endif
