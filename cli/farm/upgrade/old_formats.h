/* What the farms of earlier releases have stored. The decoders are safe on any bytes.
 *
 * 0.2.0 made a *pass* over the values for each `trireme each`, and kept in OUT/.each:
 *
 *     passes          u32 "TRMF" · u32 1 · u32 highest pass · the latest and the published pass · u32 CRC-32C
 *     P.list          "TRMFARM1" · u64 commands · u64 tasks · u64 offset, length and hash per task · commands
 *     P.T.A.log       a line for each command that attempt A of task T has finished in pass P
 *     P.T.A.out, err  those commands' standard output and error, with their tags
 *     P.0.bash        exists if bash stood in for /bin/sh
 *
 * 0.1.0 kept the latest run in OUT.each/run, and the one that it was going to replace in OUT.each/old:
 *
 *     command, lines  "command=" and the command; the values
 *     round           exists once the run has written the output
 *     T.A.log, out, err
 *
 * A farm of today has `passes` of version 2, which 0.2.0 refuses. It begins like version 1, and then says
 * which old files are still there: u8 trm_old_release · the latest and the published pass. */
#ifndef TRM_CLI_FARM_OLD_FORMATS_H
#define TRM_CLI_FARM_OLD_FORMATS_H

#include "jobs/queue/queue_result.h"
#include "runtime/base/status.h"

typedef enum trm_old_release { TRM_OLD_NONE, TRM_OLD_0_1, TRM_OLD_0_2 } trm_old_release;

typedef struct trm_old_pass {
    uint32_t number;        /* from 1; 0: there is none */
    uint32_t since;         /* successes count from this pass on */
    uint64_t command, list; /* as in trm_farm_submission */
    bool has_ended;
} trm_old_pass;

typedef struct trm_old_passes {
    trm_old_release release;
    bool is_fenced; /* it has version 2 */
    trm_old_pass latest, published;
} trm_old_passes;

/* Errors: TRM_ECORRUPT, TRM_EVERSION. */
trm_status trm_old_passes_decode(trm_old_passes *self, const uint8_t *bytes, size_t len);
/* Writes version 2. */
void trm_old_passes_encode(const trm_old_passes *self, trm_writer *out);

typedef struct trm_old_attempt {
    uint32_t pass, task, number;
} trm_old_attempt;

typedef struct trm_old_result {
    trm_old_attempt by;
    uint32_t number; /* of the command in that pass */
    trm_queue_key key;
    uint64_t at[2], len[2]; /* of its standard output and error in the attempt's files */
    uint64_t began_ms, took_ms;
    uint8_t status, signal, flags;
    char host[64];
    trm_queue_place copy; /* of its output, once imported */
} trm_old_result;

/* These return false unless they get the name, or a whole line, of a log. For 0.1 they leave the pass and
 * the key zero. */
bool trm_old_log_name_decode(trm_old_attempt *out, trm_old_release release, const char *name);
bool trm_old_result_decode(trm_old_result *out, trm_old_release release, const char *line);

/* Takes the next command of a task in a list. *earlier is the log line of a success that it has taken over,
 * or "". Returns false at the end, or if `in` has failed. */
bool trm_old_command_next(const char **earlier, const char **text, trm_reader *in);

#endif
