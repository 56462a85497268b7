/* Writes the job's record for users and their tools: STATE/events.jsonl (the event history), STATE/stderr/
 * (the end of stderr of failed attempts), and files that are replaced in full, such as STATE/status.json.
 * See docs/events.md for the formats.
 *
 * Events are appended in batches. All writes run in the background, one at a time. If the journal cannot
 * write a record, it reports this once and stops writing it; the job does not fail.
 */
#ifndef TRM_SCHEDULER_JOURNAL_H
#define TRM_SCHEDULER_JOURNAL_H

#include "runtime/background.h"
#include "runtime/fs.h"
#include "runtime/json.h"

#define TRM_EVENTS_VERSION 1u
#define TRM_EVENTS_BYTES 65536u   /* gathered; then they are appended … */
#define TRM_EVENTS_FLUSH_MS 1000u /* … or after so long */
#define TRM_EVENTS_BYTES_MAX                                                                                 \
    (16u << 20) /* gathered while the file system does not answer; later ones are missed */
#define TRM_EVENT_TASKS_MAX                                                                                  \
    20000u                       /* attempts of a launch with an event each; beyond: counts once a second    \
                                  */
#define TRM_WORDS_FILES_MAX 100u /* files in stderr/ of a launch */

typedef struct trm_journal {
    trm_fs *fs;
    trm_background *background;
    const char *state_dir;
    trm_work *last; /* the last write that was submitted; NULL: none */
    uint64_t flush_ns;
    trm_writer gathered;
    trm_json json;
    bool given_up;  /* on events */
    unsigned words; /* files written */
} trm_journal;

/* Borrows fs, background and state_dir, which outlive the works in `background`. */
void trm_journal_init(trm_journal *self, trm_fs *fs, trm_background *background, const char *state_dir);
/* What is gathered is still appended, in the background. */
void trm_journal_close(trm_journal *self);

/* Begins an event; put its values into what is returned, then trm_journal_end. */
trm_json *trm_journal_begin(trm_journal *self, const char *what, uint64_t wall_ms);
void trm_journal_end(trm_journal *self);
/* Appends what is due; *wake_ns is lowered to when something will be. */
void trm_journal_step(trm_journal *self, uint64_t now_ns, uint64_t *wake_ns);
/* Appends what is gathered, whether it is due or not. */
void trm_journal_flush(trm_journal *self);
/* Whether everything that was submitted is written, or has failed. */
bool trm_journal_is_written(trm_journal *self);
/* STATE/stderr/NAME. Copies `text`. */
void trm_journal_words(trm_journal *self, const char *name, const char *text, size_t len);
/* Replaces STATE/NAME whole; with `durable` it is synced. Takes what is in `from`. */
void trm_journal_replace(trm_journal *self, const char *name, trm_writer *from, bool durable);

#endif
