/* A farm is a queue in OUT/.each. Each `trireme each` that finds nobody at work makes a submission: the
 * commands that have no success yet. The queue's note says which submissions matter. */
#ifndef TRM_JOBS_FARM_FARM_SUBMISSIONS_H
#define TRM_JOBS_FARM_FARM_SUBMISSIONS_H

#include "jobs/queue/queue.h"

#define TRM_FARM_NAME ".each" /* as in jobs/model/names.h, which this layer may not include */

/* When a submission must not replace the result before it. */
enum {
    TRM_FARM_GUARD_FAILED = 1, /* no command has succeeded, or failures have halted it */
    TRM_FARM_GUARD_PARTIAL = 2 /* a halt has left out a command */
};

typedef struct trm_farm_submission {
    uint64_t id;                      /* in the queue; 0: there is none */
    uint64_t since;                   /* successes count from this entry on */
    uint64_t command;                 /* hash of the command with its placeholders */
    uint64_t list;                    /* hash of all its commands; 0: not known */
    uint32_t shell;                   /* hash of --shell; 0: not known */
    uint32_t layout;                  /* hash of the options that shape the output; 0: not known */
    uint32_t directory, redo, limits; /* hashes of the working directory; of --redo and --redo-changed; of
                                         --retries, --timeout and --halt */
    uint8_t guard;
    bool has_old_rules; /* an earlier release may have read its command line otherwise */
    bool began_plainly; /* without --overwrite, so that option does not resume it */
    bool has_ended;     /* --overwrite no longer resumes it */
} trm_farm_submission;

/* Whether it stands for a run in one of the formats before the queue (cli/farm/upgrade/old_formats.h). */
static inline bool trm_farm_is_imported(const trm_farm_submission *self)
{
    return self->id && !self->shell;
}

typedef struct trm_farm_submissions {
    trm_farm_submission latest;
    trm_farm_submission
        previous; /* stands for `latest` if that is discarded, or given up before its first command */
    trm_farm_submission published; /* its output is in OUT */
} trm_farm_submissions;

void trm_farm_submissions_encode(const trm_farm_submissions *self, trm_writer *out);
/* Reads the note, and the summary of the latest submission, which is zeros if there is none. */
trm_status trm_farm_submissions_read(trm_farm_submissions *self, trm_queue_summary *latest,
                                     const trm_queue *queue, trm_err *err);
/* Opens the queue in `output` without changing anything. TRM_ELOST: there is none. Close it in any case. */
trm_status trm_farm_queue_open(trm_queue *queue, const char *output, trm_err *err);

uint64_t trm_farm_text_hash(const char *text);

#endif
