/* The launches of a job, on disk: each is an epoch, with a group of voters and their logs.
 *
 *     LOG/epoch-<n>     launch n has begun: its initial voters. Written atomically, after their logs
 *     LOG/e<n>.r<rank>/ the log of that rank in that launch
 *         owner/        the register that decides which process owns launch n + 1
 *
 *     a launch begins:
 *       the newest epoch-<n> ─▶ lock the logs of a majority of its voters: launch n is dead
 *         ─▶ decide the owner of n + 1 in their registers (Paxos, consensus/paxos.h)
 *         ─▶ the longest of the logs (by Raft's election rule, so it has all committed entries)
 *         ─▶ the job table ─▶ logs of the new voters, which begin with it ─▶ epoch-<n + 1>
 *
 * A launch's voters are given by the membership in their logs, which changes as ranks die. If a launch
 * dies before it writes epoch-<n + 1>, that number is used up; the next launch takes the same locks and
 * uses the following number.
 *
 * epoch-<n>:
 *   u32 magic "TRME" · u32 version · u64 epoch · u32 ranks · blob members (raft.h) · u32 CRC-32C
 *
 * These calls block; they run before there is a master. */
#ifndef TRM_SCHEDULER_STATE_EPOCHS_H
#define TRM_SCHEDULER_STATE_EPOCHS_H

#include "runtime/consensus/raft.h"
#include "runtime/os/fs.h"

#define TRM_EPOCH_TRIES_MAX 1000u /* epochs used up by launches that died during start-up */

typedef struct trm_epochs_config {
    trm_fs *fs;
    const char *state_dir;
    uint32_t ranks;
    const trm_raft_members *voters;      /* of the new launch */
    const char *launch;                  /* this process, for messages: "process 17 on host a" */
    uint64_t entropy;                    /* unique to this launch */
    bool unsafe_recover;                 /* resume without a majority; loses entries only in missing logs */
    const struct trm_warnings *warnings; /* of planning, for the job table; NULL: none */
} trm_epochs_config;

typedef struct trm_epochs_begun {
    uint64_t epoch;
    bool resumed;    /* there was a launch before */
    unsigned stores; /* logs of the previous launch that were read */
    unsigned voters; /* voters of the previous launch */
} trm_epochs_begun;

/* Begins the next launch.
 *
 * TRM_EFENCED: another launch is running, or has won the next epoch. TRM_EIO: too few logs of the last launch
 * are readable; this may be temporary, and nothing is discarded. TRM_ELOST: too few logs are intact (the
 * message names the missing ones and --unsafe-recover), or no epoch-<n> exists although the state directory
 * records a launch. Also TRM_ECORRUPT, TRM_EVERSION, TRM_ENOSPACE, TRM_ENOMEM. */
trm_status trm_epochs_begin(const trm_epochs_config *config, trm_epochs_begun *out, trm_err *err);
/* Checks that no process has a log of this job open, from any launch. Call it before removing the job's
 * state: the output directory's lock is released when just one rank dies. Takes no lock. TRM_EFENCED: a log
 * is open; the message names the process. */
trm_status trm_epochs_check_idle(trm_fs *fs, const char *state_dir, trm_err *err);
/* Takes those locks away. Their holders must be fenced (takeover.h). */
trm_status trm_epochs_unlock(trm_fs *fs, const char *state_dir, trm_err *err);
/* Removes the files of launches before `epoch`. Call it once this launch is certain to proceed. */
void trm_epochs_forget(trm_fs *fs, const char *state_dir, uint64_t epoch);

/* Creates the Paxos register in the directory of a log that a rank has started during a launch. */
trm_status trm_epochs_join(trm_fs *fs, const char *store_dir, uint64_t entropy, trm_err *err);

/* LOG/e<n>.r<rank>; `out` has TRM_FS_PATH_BYTES_MAX. TRM_EOUTPUT: too long. */
trm_status trm_epoch_store_name(const char *state_dir, uint64_t epoch, uint32_t rank, char *out,
                                trm_err *err);

/* The format of epoch-<n>. Decoding is safe on any bytes: TRM_ECORRUPT, TRM_EVERSION. */
void trm_epoch_file_encode(uint64_t epoch, uint32_t ranks, const trm_raft_members *members, trm_writer *out);
trm_status trm_epoch_file_decode(const void *bytes, size_t len, uint64_t *epoch, uint32_t *ranks,
                                 trm_raft_members *members, trm_err *err);

#endif
