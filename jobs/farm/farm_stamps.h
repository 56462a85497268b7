/* Tells whether the files that a finished command names have changed. Its result holds a *stamp* for each:
 *
 *     u32 hash of the path · u32 its state at the command's start, or 0, or 2
 *
 * 0 marks a file that the command is taken to have written, because it changed meanwhile and is no script.
 * Such a file counts for no command of the farm: a shared log stays the same while some of them run.
 * 2 marks a file after > or `tee` that was there at the command's end. Only its removal counts, and only if
 * no other command writes it.
 *
 * A list of uses (farm_uses.h) says more, but a command may have none, and none has what a daemon reads. */
#ifndef TRM_JOBS_FARM_FARM_STAMPS_H
#define TRM_JOBS_FARM_FARM_STAMPS_H

#include "jobs/farm/farm_names.h"
#include "jobs/reuse/use_check.h"

#define TRM_FARM_CHANGES_NAMED 3u
#define TRM_FILE_ABSENT 2u

/* An odd hash of what tells a plain file's versions apart (runtime/os/file_changes.h), or TRM_FILE_ABSENT.
 * Cast it to uint32_t to store it. */
typedef uint64_t trm_farm_state;
trm_farm_state trm_farm_file_state(const char *path);
bool trm_farm_state_is(trm_farm_state now, uint32_t stored);
/* What a stamp holds: for a file of up to 1 MiB an odd hash of its content, so that `touch` and a copy cost
 * nothing. Otherwise the state above, which earlier releases stored for all files. */
uint32_t trm_farm_file_stamp(const char *path, trm_farm_state now);

/* Call these before and after the command runs. `names` belongs to them in between. */
void trm_farm_stamps_begin(trm_farm_names *names, trm_queue_result *result, const trm_queue_command *command);
void trm_farm_stamps_end(const trm_farm_names *names, trm_queue_result *result);

/* Zero it to begin. */
typedef struct trm_farm_changes {
    const trm_use_world *world; /* set it before the first check */
    bool only_read;             /* only files that are surely inputs count, for which nothing need be noted */
    uint64_t commands, files;   /* that are concerned; that have changed */
    uint64_t checked, widest;   /* commands: all; the most that one changed file concerns */
    char named[TRM_FARM_CHANGES_NAMED][256]; /* the first files, as trm_use_say names them */
    char widest_file[256]; /* that of `widest`; "" if it is a directory or such, or does not fit between
                              quotes */
    bool lacks_memory;

    /* Private. */
    trm_farm_names names;
    trm_int_map written, writers, states, stamps, counted; /* by the hash of a path */
} trm_farm_changes;

/* Call it for all results that count, also failures, before the first check. */
void trm_farm_changes_note(trm_farm_changes *self, const trm_queue_result *result);
/* Returns whether one of the command's files has changed; an input that is gone has not. Examines a file only
 * once, however many commands name it. */
bool trm_farm_changes_check(trm_farm_changes *self, const trm_queue_command *command,
                            const trm_queue_result *result);
/* Counts a changed input, once for each command that it concerns. */
void trm_farm_changes_count(trm_farm_changes *self, const trm_use *input);
void trm_farm_changes_close(trm_farm_changes *self);

#endif
