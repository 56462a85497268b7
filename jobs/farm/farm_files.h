/* The files in which a farm (`trireme each`) keeps its commands and their results. The command writes a list
 * for each *pass* over the values; the kernel `each` runs it. They share this module, which uses only libc.
 *
 *     P.list         pass P's commands, cut into tasks
 *     P.T.A.log      a line for each command that attempt A of task T has finished
 *     P.T.A.out/err  those commands' standard output and error, one after the other
 *     P.0.bash       exists if bash stood in for /bin/sh; named like a result, so that it is kept as long
 *     P.error        a message about the first command that failed
 *     P.halt         a byte for each command that counts towards --halt
 *     P.ok           exists once a command has succeeded
 *
 * A list is a trm_farm_head, a trm_farm_place for each task, and the commands. A command is strings with zero
 * bytes: those of trm_farm_command from `earlier` to `results`, the number of words, and the words.
 *
 * A result is known by a hash of its command's words, so a later pass finds it at any position. */
#ifndef TRM_JOBS_FARM_FARM_FILES_H
#define TRM_JOBS_FARM_FARM_FILES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define TRM_FARM_NAME ".each" /* in the output directory */
#define TRM_FARM_MAGIC "TRMFARM1"
#define TRM_FARM_SHELL "/bin/sh" /* the default shell's name in a command's words */
#define TRM_FARM_BASH "/bin/bash"
#define TRM_FARM_BASH_MARK "0.bash"
#define TRM_FARM_TASKS_MAX 2000u /* their files share one directory */
#define TRM_FARM_ATTEMPTS_MAX 1000u
#define TRM_FARM_LINE_BYTES 384u

/* When a pass must not replace the result before it: the bits of the kernel's parameter `guard`. */
enum {
    TRM_FARM_GUARD_FAILED = 1, /* no command has succeeded, or failures have halted it */
    TRM_FARM_GUARD_PARTIAL = 2 /* a halt has left out a command */
};

typedef struct trm_farm_key {
    uint64_t half[2];
} trm_farm_key;

/* Adds bytes to a hash that began as zeros. */
void trm_farm_key_add(trm_farm_key *self, const void *bytes, size_t len);

typedef struct trm_farm_head {
    char magic[8];
    uint64_t commands, tasks;
} trm_farm_head;

typedef struct trm_farm_place {
    uint64_t offset, bytes; /* of a task's commands in the list */
    uint64_t hash;          /* of those bytes: the first half of their key */
} trm_farm_place;

/* The number, from 0, of a task's first command. */
static inline uint64_t trm_farm_first(const trm_farm_head *self, uint64_t task)
{
    return self->commands * task / self->tasks;
}

typedef struct trm_farm_attempt {
    unsigned pass, task, number;
} trm_farm_attempt;

typedef struct trm_farm_result {
    uint64_t number; /* of the command in the pass that ran it */
    trm_farm_key key;
    trm_farm_attempt by;    /* whose files hold the output */
    uint64_t at[2], len[2]; /* of its standard output and error in them */
    int status, signal;
    double began, seconds;
    char host[64];
} trm_farm_result;

static inline bool trm_farm_succeeded(const trm_farm_result *self)
{
    return !self->status && !self->signal;
}

/* Writes a log line with its checksum and newline, and returns its length. */
size_t trm_farm_result_write(const trm_farm_result *self, char out[TRM_FARM_LINE_BYTES]);
/* Returns false unless `line` is such a line. Safe on any string. */
bool trm_farm_result_read(trm_farm_result *self, const char *line);

typedef struct trm_farm_command {
    const char *earlier; /* the log line of its success in an earlier pass, or "" */
    const char *text;    /* for people: the command with its values unquoted */
    const char *values;  /* separated by TABs */
    const char *tag;     /* precedes each line of its output, or "" */
    const char *results; /* its directory under --results, or "" */
    const char *words;   /* `words_count` strings in `words_bytes` */
    size_t words_count, words_bytes;
    bool done; /* `result` is set */
    trm_farm_result result;
} trm_farm_command;

trm_farm_key trm_farm_command_key(const trm_farm_command *self);

typedef struct trm_farm_task {
    trm_farm_head head;
    uint64_t first, count;
    trm_farm_command *command;
    unsigned attempts; /* that have a log */
    char *bytes;       /* private */
} trm_farm_task;

/* All that follow return false or -1, with errno set, if a file fails them; EBADMSG means that it is damaged.
 * They retry the passing errors of a busy file server. */

/* Opens DIR/PASS.KIND, or DIR/PASS.TASK.ATTEMPT.KIND. */
int trm_farm_open(const char *dir, unsigned pass, const char *kind, int flags);
int trm_farm_open_of(const char *dir, trm_farm_attempt of, const char *kind, int flags);
bool trm_farm_read(int fd, void *out, size_t len, uint64_t offset);
bool trm_farm_write(int fd, const void *bytes, size_t len);

/* Loads a task's commands with the results so far. Close `self` even after a failure. */
bool trm_farm_task_load(trm_farm_task *self, const char *dir, unsigned pass, unsigned task);
void trm_farm_task_close(trm_farm_task *self);

/* Calls `use` for each whole line of an attempt's log whose output is still there. ENOENT: it has no log. */
bool trm_farm_log_read(const char *dir, trm_farm_attempt of,
                       void (*use)(const trm_farm_result *result, void *context), void *context);

/* Passes a saved stream (0: output, 1: error) to `use` in pieces. Stops with false if that returns false. */
bool trm_farm_output_read(const char *dir, const trm_farm_result *result, unsigned stream,
                          bool (*use)(const char *bytes, size_t len, void *context), void *context);

/* Describes a failure in one line: "'./sim 3' ended with status 7: no licence". */
void trm_farm_say_failure(const char *dir, const trm_farm_command *command, char *out, size_t out_bytes);

#endif
