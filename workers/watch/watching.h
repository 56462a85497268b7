/* The watcher: a process that sees each call with a path that an executor, or any descendant, makes.
 *
 *     a task ── open("pot.eam") ─▶ seccomp stops it ─▶ the watcher notes the use (jobs/reuse/uses.h)
 *            ◀───────── the call goes on, unchanged ─┘
 *
 * It attaches with ptrace before the kernel is loaded, so it also sees constructors, threads and static
 * programs. It never changes an argument or a result. If an attempt must not go on, the watcher writes the
 * reason on the board and exits, which kills all that it watches. Any other death of it does the same, and
 * the executor's death ends the watcher.
 *
 * This header is the executor's side. A process has at most one watcher, which its forks share. */
#ifndef TRM_WORKERS_WATCH_WATCHING_H
#define TRM_WORKERS_WATCH_WATCHING_H

#include "jobs/model/metadata.h"
#include "jobs/reuse/uses.h"
#include "runtime/os/fs.h"
#include "workers/input/progress_record.h"
#include "workers/watch/place_forks.h"

#define TRM_WATCH_NAMES_BYTES (1u << 20)
#define TRM_CASE_NAME_BYTES 64u
#define TRM_WATCH_OFF_NAME "unwatched" /* in the run store: its executors start without a watcher */
#define TRM_LOCALE_VARIABLES "LANG\0LC_ALL\0LC_COLLATE\0LC_CTYPE\0LC_NUMERIC\0LC_TIME\0" /* "" ends them */

/* The executor sets it before an attempt. */
typedef struct trm_watched_attempt {
    uint64_t task;        /* tells it from the other tasks of its stage */
    uint32_t stage, step; /* the second is that of jobs/reuse/step_notes.h */
    bool is_second, has_store;
    bool has_succeeded;                  /* set before TRM_WATCH_END */
    bool has_products;                   /* a later job may read the files that it makes */
    bool has_later_job, has_later_stage; /* the second may also be a reduce */
    bool is_one_of_several;
    uint32_t hiding_steps; /* so many of the first steps may have left files in private directories */
    bool is_command;       /* of a farm: it lists what it has made, and may go on unseen */
    char host_store[TRM_FS_PATH_BYTES_MAX];   /* for write_marks.h; "": no task is running yet */
    char private_root[TRM_FS_PATH_BYTES_MAX]; /* for private_dir.h; or "" */
    char name[TRM_CASE_NAME_BYTES];           /* this and the next: workers/task/files/private_files.h */
    bool is_kept_by_kernel;
} trm_watched_attempt;

typedef enum trm_watch_command {
    TRM_WATCH_END = 1, /* writes the uses since the last END to `bytes`, and forgets them */
    TRM_WATCH_SO_FAR,  /* writes those that a saved state depends on */
    TRM_WATCH_INHERIT, /* adds the uses in `bytes` */
    TRM_WATCH_LEFT,    /* writes the paths of the files that are new or changed in the private directory */
    TRM_WATCH_REMOVED, /* writes the paths of the inputs that are gone from it, children before parents */
    TRM_WATCH_LEAVE    /* for trm_watch_leave */
} trm_watch_command;

/* The memory that both sides see. */
typedef struct trm_watch {
    trm_watched_attempt attempt;
    uint32_t is_touched;         /* END has something to do */
    uint32_t is_paused;          /* own_calls.h */
    bool is_blind;               /* a command has gone on unseen, so its list is not whole */
    bool names_task, names_file; /* a command may have read the variables for its place; for its input file */
    char company[TRM_PLACE_BYTES]; /* after END: a file that another task has written too; or "" */
    trm_place_forks forks;
    size_t names_len;
    char names[TRM_WATCH_NAMES_BYTES]; /* that getenv was asked for, each with its zero byte */
    size_t len;                        /* SIZE_MAX: there was no room */
    uint8_t bytes[TRM_USES_BYTES_MAX];
} trm_watch;

typedef struct trm_watch_config {
    const trm_spec *spec;
    const trm_use_world *world;
    const char *run_store;
    trm_board *board;
    bool may_leave; /* a filter is for good, so the watcher stops at every call instead, which is slower */
} trm_watch_config;

/* Starts the watcher of this process. Returns NULL, and sets *why, if that is impossible. */
trm_watch *trm_watch_start(const trm_watch_config *config, trm_unwatched *why);
/* With `may_leave`, in a process without other threads: ends the watching, so that each fork can start its
 * own.
 */
void trm_watch_leave(void);
/* Returns once the watcher has carried it out. Keeps errno. */
void trm_watch_ask(trm_watch_command command);

/* For the program's getenv (cli/load_hook.c). Any thread. */
TRM_API void trm_private_variable_asked(const char *name);

#endif
