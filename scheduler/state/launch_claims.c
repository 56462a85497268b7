#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/state/launch_claims.h"

#include "runtime/base/clock.h"
#include "runtime/os/claim.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define PREFIX "claim-"
#define PATH_BYTES (TRM_FS_PATH_BYTES_MAX + 64)

typedef struct content {
    char line[TRM_LAUNCH_CLAIM_BYTES];
    uint64_t token; /* tells equal lines apart */
} content;

static const char *name_of(const char *dir, uint64_t number, const char *suffix, char out[PATH_BYTES])
{
    return trm_fs_path(out, "%s/" PREFIX "%" PRIu64 "%s", dir, number, suffix);
}

typedef struct bounds {
    uint64_t lowest, highest;
} bounds;

static trm_status note_name(const char *name, void *context)
{
    bounds *self = context;
    uint64_t number =
        strncmp(name, PREFIX, strlen(PREFIX)) == 0 ? strtoull(name + strlen(PREFIX), NULL, 10) : 0;
    if (number > self->highest)
        self->highest = number;
    if (number && (!self->lowest || number < self->lowest))
        self->lowest = number;
    return TRM_OK;
}

static trm_status find(bounds *out, trm_fs *fs, const char *dir, trm_err *err)
{
    *out = (bounds){0};
    return fs->ops->list(fs, dir, note_name, out, err);
}

trm_status trm_launch_claim_read(trm_launch_claim *out, trm_fs *fs, const char *dir, trm_err *err)
{
    char path[PATH_BYTES];
    bounds there;
    uint8_t *bytes = NULL;
    size_t len;
    trm_status status = find(&there, fs, dir, err);
    *out = (trm_launch_claim){.number = there.highest};
    if (status != TRM_OK || !out->number)
        return status;
    status = trm_fs_read_whole(fs, name_of(dir, out->number, TRM_CLAIM_DATA, path), sizeof(content), &bytes,
                               &len, err);
    if (status == TRM_OK && len == sizeof(content))
        memcpy(out->line, bytes, TRM_LAUNCH_CLAIM_BYTES);
    free(bytes);
    return status == TRM_ELOST ? TRM_OK : status;
}

/* A late claim may get a number that has been removed, but then finds a higher one. */
trm_status trm_launch_claim_make(const trm_launch_claim *self, trm_fs *fs, const char *dir, trm_err *err)
{
    char path[PATH_BYTES];
    content own = {.token = trm_clock_entropy()};
    trm_claim claim = {
        .fs = fs, .dir = dir, .by_rename = true, .token = own.token, .bytes = &own, .len = sizeof own};
    bounds there;
    uint8_t *winner = NULL;
    size_t len = 0;
    memcpy(own.line, self->line, sizeof own.line);
    trm_status status =
        trm_claim_settle(&claim, name_of(dir, self->number, "", path), sizeof own, &winner, &len, err);
    if (status == TRM_OK && (len != sizeof own || memcmp(winner, &own, len) != 0))
        status = TRM_AGAIN;
    free(winner);
    if (find(&there, fs, dir, NULL) == TRM_OK && there.highest > self->number)
        return TRM_AGAIN;
    if (status == TRM_OK && there.lowest < self->number)
        trm_launch_claims_remove(fs, dir, self->number);
    return status;
}

void trm_launch_claims_remove(trm_fs *fs, const char *dir, uint64_t end)
{
    char path[PATH_BYTES];
    bounds there;
    for (uint64_t last = 0;
         find(&there, fs, dir, NULL) == TRM_OK && there.lowest > last && there.lowest < end;
         last = there.lowest)
        trm_fs_remove_tree(fs, name_of(dir, there.lowest, "", path), NULL);
}
