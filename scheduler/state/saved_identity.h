/* STATE/identity, the file by which a launch recognises the job of a state directory:
 *
 *   u32 magic "TRMI" · u32 version · string release · string output directory · identity as in SUBMIT ·
 *   u64 hash of the parameters now · u64 hash of the maps · u32 rules · string settings · u32 CRC-32C
 *
 * Every later version keeps the first three fields and the checksum at the end, so that this release can name
 * the one that wrote it. Versions 1 and 2 have no release and no hashes; of version 1, only the output
 * directory is read, and all else is zero.
 * Version 3 has no rules, and version 4 no settings. */
#ifndef TRM_SCHEDULER_STATE_SAVED_IDENTITY_H
#define TRM_SCHEDULER_STATE_SAVED_IDENTITY_H

#include "jobs/table/command.h"
#include "jobs/model/options/settings.h"
#include "runtime/os/fs.h"

#define TRM_STATE_VERSION_WITH_SETTINGS 5u
#define TRM_SAVED_IDENTITY_BYTES_MAX (64ul * 1024u)

typedef struct trm_saved_identity {
    uint32_t version;
    trm_identity identity;
    /* The identity stays as the log has it, even if the parameters of the reduce are corrected. */
    uint64_t params_hash, maps_hash;
    uint32_t rules; /* jobs/model/options/job_rules.h */
    char settings[TRM_SETTINGS_BYTES];
    char output_dir[TRM_FS_PATH_BYTES_MAX];
} trm_saved_identity;

/* Appends the file. */
void trm_saved_identity_encode(const trm_saved_identity *self, trm_writer *out);

/* Reads any version up to the current one. Safe on arbitrary bytes. TRM_ECORRUPT; TRM_EVERSION: a newer
 * release wrote it, which the message names. *self is unspecified after a failure. */
trm_status trm_saved_identity_decode(trm_saved_identity *self, const void *bytes, size_t len, trm_err *err);

/* Reads and decodes the file in `state_dir`. TRM_ELOST: there is none; also the file system's errors. */
trm_status trm_saved_identity_load(trm_saved_identity *self, trm_fs *fs, const char *state_dir, trm_err *err);

#endif
