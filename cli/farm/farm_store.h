/* OUT/.each, where a farm keeps the result of every command that it has run (jobs/farm/farm_files.h).
 *
 * Each `trireme each` resumes the unfinished pass if it has the same commands, and otherwise begins a new
 * one, whose list notes which commands have succeeded before. --overwrite only stops earlier passes from
 * counting. The file `passes` describes the latest pass and the one whose output is in OUT:
 *
 *     u32 magic "TRMF" · u32 version · u32 highest pass number · two trm_farm_pass · u32 CRC-32C */
#ifndef TRM_CLI_FARM_FARM_STORE_H
#define TRM_CLI_FARM_FARM_STORE_H

#include "cli/farm/farm_template.h"
#include "runtime/os/fs.h"

typedef struct trm_farm_pass {
    uint32_t number;  /* from 1; 0: there is none */
    uint32_t since;   /* successes count from this pass on */
    uint64_t command; /* hash of the command with its placeholders */
    uint64_t list;    /* hash of all its commands; 0: not known */
    bool ended;       /* the next `trireme each` does not resume it */
    bool complete;    /* all its commands have succeeded */
} trm_farm_pass;

typedef struct trm_farm_store {
    char dir[TRM_FS_PATH_BYTES_MAX];
    trm_farm_pass latest, published;
    uint32_t highest;
    uint64_t tasks, done; /* of the latest pass; `done` commands have succeeded in earlier ones */
    uint64_t stale;       /* of `done`: they need bash, but had /bin/sh */
    trm_file *lock;
    bool made_output;
    bool resumed; /* the latest pass keeps the results of an interrupted one */
} trm_farm_store;

/* Reads `passes`, if it exists, and changes nothing. Errors: TRM_EOUTPUT, TRM_EVERSION, TRM_EIO. */
trm_status trm_farm_store_look(trm_farm_store *self, const char *output, trm_err *err);
/* The same, after creating and locking the directory. TRM_ELAUNCH: it is in use. Close `self` in any case. */
trm_status trm_farm_store_open(trm_farm_store *self, const char *output, trm_err *err);
/* Removes the directory again if no command has ever run in it. */
void trm_farm_store_close(trm_farm_store *self);

uint64_t trm_farm_command_hash(const char *command);

/* Chooses the pass for these commands, and makes it `latest`. TRM_EOUTPUT: the farm has another command, and
 * `anew` (--overwrite) is not set. A new pass has at most `tasks_max` tasks, which is at most
 * TRM_FARM_TASKS_MAX. */
trm_status trm_farm_store_begin(trm_farm_store *self, trm_farm_template *commands, bool anew,
                                uint64_t tasks_max, trm_err *err);
/* Writes `passes` durably. */
trm_status trm_farm_store_save(const trm_farm_store *self, trm_err *err);
/* Notes that the latest pass's output is in place, and removes the results that no longer count. */
trm_status trm_farm_store_publish(trm_farm_store *self, bool complete, trm_err *err);
/* Forgets the latest pass and its results, and returns to the published one. */
trm_status trm_farm_store_discard(trm_farm_store *self, trm_err *err);

#endif
