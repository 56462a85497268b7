/* Finds a conflict with another task of this host before it does harm. In the watcher.
 *
 *     HOST_STORE/written/HASH    for a shared file: u64 task · u64 stage of each attempt that has written it
 *
 * An attempt holds a shared lock on its marks until it ends. They are only an early warning, and are not
 * synced: the lists decide (jobs/reuse/use_check.h). So a failure here is no error.
 *
 * It also writes the notes of jobs/reuse/created_names.h, and asks them which files are *leftovers*. */
#ifndef TRM_WORKERS_WATCH_WRITE_MARKS_H
#define TRM_WORKERS_WATCH_WRITE_MARKS_H

#include "workers/watch/watcher.h"

#define TRM_WRITE_MARKS_OPEN_MAX 256u

/* All zero: the attempt has not written the file. */
typedef struct trm_write_mark {
    int fd; /* 0: it is not marked */
    uint64_t seen_bytes;
    bool has_company;
} trm_write_mark;

/* `real` is a path without links. */
void trm_write_mark_set(trm_write_mark *self, const char *real);
/* Whether another task has written the file while this attempt had it. */
bool trm_write_mark_has_company(trm_write_mark *self);
/* With `removes`, nobody will use that name again. */
void trm_write_mark_close(trm_write_mark *self, const char *real, bool removes);
/* Whether another task of the attempt's stage has written the file last. */
bool trm_write_mark_is_foreign(const char *real);

/* Set `kind`, and zero the rest. */
typedef struct trm_name_notes {
    const char *kind; /* as in trm_created_names, or "" */
    int fd;
    char path[TRM_FS_PATH_BYTES_MAX];
} trm_name_notes;

/* Without keys, it only renews the file's time. */
void trm_name_notes_append(trm_name_notes *self, const void *keys, size_t len);

/* Call it before the name is made. */
void trm_leftovers_note_creation(const char *name);
void trm_leftovers_note_removal(const char *name);
/* Call it when an attempt writes a file in the launch directory, and when that attempt ends. */
void trm_leftovers_note_writing(void);
/* Call it instead before the attempt writes a file that was there. */
void trm_leftovers_note_old_file(const char *name);
/* Whether a task has made this file, and the user has not changed it since. */
bool trm_leftovers_have(const char *name, const struct stat *about);
/* For the names of a directory that has just been read: call the first with its attributes. */
void trm_leftovers_catch_up(const struct stat *about);
bool trm_leftovers_may_have(const char *name);

/* Notes that a task changes a file that was there before, with its value (uses.h), or 0 if that is unknown.
 */
void trm_leftovers_note_change(const char *name, uint64_t old_value);
/* Whether such a file is still as tasks have left it. */
bool trm_leftovers_spoil(const char *name, const char *path, uint64_t value);

#endif
