/* Compares lists of uses (uses.h) with the present, and with each other. Each distinct input is looked at
 * once.
 *
 * A list *holds* if its inputs are as they were, and it is in no *conflict*. Two tasks of one stage conflict
 * if one has read what the other has left in a file, or if both wrote a file at the same time and one read
 * it. So does a later stage that reads a product which one task has overwritten for another, or misses one
 * that it has removed.
 *
 * What the job itself writes is no input: a name that some task writes counts as unchanged for those that
 * only sought it, and for other stages. A list whose files a later attempt of its task has replaced counts as
 * changed. But the stored tasks of a later job outlast the files of other stages, and so compare them. For
 * their sake a *product* of an earlier job must be as its task has left it, unless other tasks write that
 * file too. Logs count only if another stage has wanted one with their suffix.
 *
 * The job *relies* on the lists of its own life, and on those that it has accepted. Functions that compare
 * block. Lists have numbers from 1. */
#ifndef TRM_JOBS_REUSE_USE_CHECK_H
#define TRM_JOBS_REUSE_USE_CHECK_H

#include "jobs/reuse/entries.h"
#include "jobs/reuse/step_notes.h"
#include "jobs/reuse/uses.h"
#include "runtime/base/array.h"
#include "runtime/base/int_map.h"

#define TRM_CONFLICT_TEXT                                                                                    \
    "tasks get in each other's way through the file '%.400s': give --private-dir and use a relative path, "  \
    "or give a name of its own to "                                                                          \
    "each; if they share it on purpose, give --unwatched=%.400s"

typedef struct trm_checked_use {
    trm_use use;   /* owns its name */
    uint64_t task; /* that has made it, or 0 for several */
    uint32_t stage;
    uint8_t verdict;
    bool is_relied_on, is_renewed;
} trm_checked_use;

typedef struct trm_checked_list {
    uint64_t parent, renewed_key;
    uint32_t first, count; /* in `members` */
    uint32_t stage, users;
    uint32_t extended; /* the list that is its parent in place of `parent`; or 0 */
    uint8_t verdict;
    bool is_relied_on;
    bool is_superseded; /* a later attempt of its task has written one of its files */
    const char *clash;  /* a file that another task wrote while this one needed it; or NULL */
} trm_checked_list;

typedef struct trm_file_writing {
    uint64_t file, task, began_us, ended_us;
    uint32_t list;
    bool reads;
    const char *name;
} trm_file_writing;

typedef struct trm_use_successor {
    char old_name[256]; /* "": unknown, so that all lists get it */
    trm_use use;
} trm_use_successor;

typedef struct trm_use_check {
    /* Set these, and zero the rest. */
    trm_use_world world; /* borrowed */
    uint64_t life;
    uint64_t *moved; /* if not NULL, counts its work for another thread */
    /* A renewed list that has read a file of the same base name as one of these gets its successor too. */
    const struct trm_use_successor *successors;
    size_t successors_count;
    bool is_running; /* leaves out what a running job may not notice: variables, and names that were sought */

    TRM_VEC(trm_checked_use) uses;
    TRM_VEC(trm_checked_list) lists;
    TRM_VEC(trm_file_writing) writings;
    trm_u32_vec members;
    trm_int_map use_numbers, shared_lists, written, writers, refreshed, life_writers;
    trm_int_map makers, making_stages; /* by file: the task and 1 + the stage that have it as a product */
    trm_int_map last_writers, last_writings_us; /* by file */
    trm_int_map log_readers;                    /* by file: 1 + the stage */
    trm_int_map missed;                         /* the files that a later step has sought in vain */
    bool is_log_wanted[2];                      /* by its suffix */
    trm_step_notes steps;
    size_t swept; /* writings that are compared */
    bool lacks_memory;
} trm_use_check;

void trm_use_check_close(trm_use_check *self);

/* Takes an entry with TRM_ENTRY_USES or TRM_ENTRY_SHARED. Returns its list, or 0 for bad bytes or without
 * memory. With `is_relied_on`, the job relies on it whatever its life. */
uint32_t trm_use_check_add(trm_use_check *self, const trm_entry_head *head, const uint8_t *body,
                           bool is_relied_on);

typedef enum trm_use_verdict { TRM_USES_HOLD = 1, TRM_USES_CHANGED, TRM_USES_CONFLICT } trm_use_verdict;

/* Call it once all known lists are added. A list whose parent is missing counts as a conflict: nothing can
 * bring it back. */
trm_use_verdict trm_use_check_judge(trm_use_check *self, uint32_t list);
/* Returns a new list of the inputs of `list` whose names `old` lacks, or 0 if there are none. */
uint32_t trm_use_check_subtract(trm_use_check *self, uint32_t list, uint32_t old);
/* Likewise of those whose names `other` has too. */
uint32_t trm_use_check_intersect(trm_use_check *self, uint32_t list, uint32_t other);
/* Returns a new list that has the uses of both. `more` is from one of the last two functions. */
uint32_t trm_use_check_extend(trm_use_check *self, uint32_t list, uint32_t more);
/* Forgets the changes that it has found, so that only those of the lists that are judged next are named. */
void trm_use_check_forget_changes(trm_use_check *self);
/* For a list that it has judged. */
bool trm_use_check_has_changed_product(const trm_use_check *self, uint32_t list);
/* Names an input in a message: "'a.dat'", "$T". */
void trm_use_say(const trm_use_world *world, const trm_use *use, char *out, size_t room);
/* Says what the first changes are that trm_use_check_judge has found: "'a.dat' and $T have changed". */
void trm_use_check_say_changes(const trm_use_check *self, char *out, size_t room);
/* The same for the first change of one list that it has judged. */
void trm_use_check_say_change(const trm_use_check *self, uint32_t list, char *out, size_t room);

/* Makes the job rely on a list, and appends those of its inputs and products on which it did not rely yet. */
void trm_use_check_accept(trm_use_check *self, uint32_t list, trm_writer *uses);
/* TRM_EUSAGE: there is a conflict in what the job relies on. Looks at no file. */
trm_status trm_use_check_find_conflict(trm_use_check *self, trm_err *err);
/* Returns how many of the inputs on which the job relies have changed. */
size_t trm_use_check_count_changes(trm_use_check *self);

/* For --adopt. Chooses the changed inputs that all these lists have. If there are none, it chooses all
 * changed ones with `or_all`. Returns whether it has chosen any. */
bool trm_use_check_choose_renewals(trm_use_check *self, const trm_u32_vec *lists, bool or_all);
/* From now on the chosen inputs hold, and are no longer named as changes. */
void trm_use_check_end_choice(trm_use_check *self);
/* Appends the list as an entry of `key`, with the present values of the chosen inputs, after those of its
 * parents that it has not appended yet. */
void trm_use_check_put_renewed(trm_use_check *self, uint32_t list, trm_hash key, uint32_t flags,
                               trm_writer *out);

#endif
