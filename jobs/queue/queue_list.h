/* A submission's commands, and how to run them: lists/TOKEN.
 *
 *     u32 length · a frame of the settings · u64 offset of each block and of the end · the blocks · an annex
 *
 * A block is a frame of its first position and TRM_QUEUE_BLOCK_COMMANDS commands. Commands of one size are
 * adjacent, so a position may differ from a command's number. Those with an earlier result come last, and are
 * not submitted. The annex is an optional frame (queue_warnings.h). */
#ifndef TRM_JOBS_QUEUE_QUEUE_LIST_H
#define TRM_JOBS_QUEUE_QUEUE_LIST_H

#include "jobs/commands/pipelines.h"
#include "jobs/queue/queue_dir.h"
#include "jobs/queue/queue_result.h"

#include <inttypes.h>

#define TRM_QUEUE_LIST_NAME "lists/%016" PRIx64
#define TRM_QUEUE_BLOCK_COMMANDS 32u
#define TRM_QUEUE_SHELL "/bin/sh" /* the default shell's name in a command's words */

typedef struct trm_queue_settings {
    uint32_t commands;
    uint32_t retries;          /* after a first failure */
    uint64_t timeout_ms;       /* 0: none */
    bool bash, xpg_echo;       /* the default shell is bash; only in stored lists: with this option */
    bool stamps_files;         /* results note the files that their commands name */
    trm_queue_key environment; /* zeros: the launch's */
    uint32_t umask;            /* applies with a directory */
    char directory[TRM_FS_PATH_BYTES_MAX]; /* "": the launch's */
    trm_reader annex;                      /* its body, only for writing; empty: none */
} trm_queue_settings;

typedef struct trm_queue_command {
    uint32_t number;     /* in the order of the values, from 0 */
    const char *text;    /* for people: the command with its values unquoted */
    const char *values;  /* separated by TABs */
    const char *tag;     /* precedes each line of its output, or "" */
    const char *results; /* its directory under --results, or "" */
    const char *words;   /* `words_count` strings in `words_bytes` */
    size_t words_count, words_bytes;
    trm_reader earlier; /* the encoded result that it takes over, or empty */
} trm_queue_command;

/* Identifies a command at any position. `tag` is "" except for results that are TRM_RESULT_TAGGED. */
trm_queue_key trm_queue_command_key(const trm_queue_command *self, const char *tag);

/* Sets *out, whose strings must last until the next call. */
typedef trm_status trm_queue_command_source(void *context, uint32_t position, trm_queue_command *out,
                                            trm_err *err);

/* Writes a list durably, under a new random *token. Leaves nothing after a failure. */
trm_status trm_queue_list_write(const trm_queue_dir *dir, const trm_queue_settings *settings,
                                trm_queue_command_source *source, void *context, uint64_t *token,
                                trm_err *err);
void trm_queue_list_remove(const trm_queue_dir *dir, uint64_t token);

/* Zero it to begin. */
typedef struct trm_queue_list {
    uint64_t token; /* 0: closed */
    trm_queue_settings settings;

    /* Private. */
    trm_queue_path path;
    trm_file *file;
    uint64_t index_offset;
    trm_writer bytes;
    uint32_t first, count; /* of the block at hand */
    trm_queue_command block[TRM_QUEUE_BLOCK_COMMANDS];
} trm_queue_list;

/* Closes any other list that `self` has open. */
trm_status trm_queue_list_open(trm_queue_list *self, const trm_queue_dir *dir, uint64_t token, trm_err *err);
void trm_queue_list_close(trm_queue_list *self);
/* Sets *body, which is empty without an annex, and valid until the next call. */
trm_status trm_queue_list_annex(trm_queue_list *self, trm_reader *body, trm_err *err);
/* The strings of *out are valid until the next call. */
trm_status trm_queue_list_get(trm_queue_list *self, uint32_t position, trm_queue_command *out, trm_err *err);

#endif
