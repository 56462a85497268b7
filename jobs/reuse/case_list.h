/* The keys of a job's map tasks and the texts of their records, in DIR/trireme.versions:
 *
 *     task-keys[.STEP]    a trm_task_key for each task; in version 1 only `hash`, `place` and `content`
 *     task-texts[.STEP]   for each record: varint tasks since the last · varint line · blob file · blob text
 *
 * The files without STEP have the plan's tasks, and each launch writes them anew. A task that is not stored
 * has a key of zeros. A STEP is a source whose cases are the pairs of a data set. Its files are written once
 * that is computed, to the state directory and to the store. The store also has, as STEP + 1000, all cases
 * that the step has ever had. An empty file name repeats the last one.
 *
 * The functions with `fs` block, and return the errors of fs.h. */
#ifndef TRM_JOBS_REUSE_CASE_LIST_H
#define TRM_JOBS_REUSE_CASE_LIST_H

#include "jobs/model/identity/task_key.h"
#include "jobs/trireme.h"
#include "runtime/base/array.h"
#include "runtime/os/fs.h"

#define TRM_CASE_TEXT_BYTES_MAX 1000u
#define TRM_CASE_TEXTS_MAX 100u /* of a task with more records, only the first has a text */
#define TRM_NO_STEP 0u

static inline uint32_t trm_case_step(uint32_t job, uint32_t source)
{
    return 1 + job * TRM_SOURCES_MAX + source;
}

typedef struct trm_case_range {
    uint32_t first, job; /* it reaches to the next */
} trm_case_range;

/* All zero is empty. */
typedef struct trm_case_list {
    TRM_VEC(trm_task_key) keys;
    TRM_VEC(trm_case_range) ranges; /* not stored: loading a step adds its range */
    trm_writer texts;
    uint32_t last_task; /* of `texts` */
} trm_case_list;

/* The strings are borrowed. */
typedef struct trm_case_text {
    uint32_t task;
    uint64_t line; /* from 1; 0: it has none */
    trm_string file, text;
} trm_case_text;

/* The part of a record that names it: the start of its first line that is not empty. */
trm_string trm_case_text_of(const char *record, size_t len);
/* In the order of the tasks. */
void trm_case_list_put_text(trm_case_list *self, trm_case_text text);
/* Begin with zeros in `text`, and with `in` at the texts of a list of `tasks`. Returns false at the end. */
bool trm_case_text_next(trm_case_text *text, trm_reader *in, size_t tasks);

trm_status trm_case_list_save(const trm_case_list *self, trm_fs *fs, const char *dir, uint32_t step,
                              trm_err *err);
/* Appends. TRM_ELOST: there is no such list. TRM_ECORRUPT, TRM_ENOMEM. */
trm_status trm_case_list_load(trm_case_list *self, trm_fs *fs, const char *dir, uint32_t step,
                              bool with_texts, trm_err *err);
/* Appends those of all steps. */
trm_status trm_case_list_load_steps(trm_case_list *self, trm_fs *fs, const char *dir, bool with_texts,
                                    trm_err *err);
/* For --redo, which must also find a case that has left its data set and may come back. */
trm_status trm_case_list_remember(const trm_case_list *self, trm_fs *fs, const char *dir, uint32_t step,
                                  trm_err *err);
trm_status trm_case_list_load_ever(trm_case_list *self, trm_fs *fs, const char *dir, trm_err *err);
uint32_t trm_case_list_job_of(const trm_case_list *self, uint32_t task); /* by its ranges */
uint32_t trm_case_list_count_stored(const trm_case_list *self);          /* its tasks that have a key */
void trm_case_list_close(trm_case_list *self);

#endif
