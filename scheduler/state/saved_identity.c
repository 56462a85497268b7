#include "config.h" /* PACKAGE_VERSION */

#include "scheduler/state/saved_identity.h"

#include "jobs/model/options/job_rules.h"
#include "jobs/model/names.h"
#include "runtime/base/frame.h"

#include <stdlib.h>
#include <string.h>

#define RELEASE_BYTES 32u
#define VERSION_WITHOUT_RULES 3u

void trm_saved_identity_encode(const trm_saved_identity *self, trm_writer *out)
{
    size_t begin = trm_frame_begin(out, TRM_FRAME_IDENTITY);
    trm_put_string(out, PACKAGE_VERSION);
    trm_put_string(out, self->output_dir);
    trm_identity_encode(&self->identity, out);
    trm_put_u64(out, self->params_hash);
    trm_put_u64(out, self->maps_hash);
    trm_put_u32(out, self->rules);
    trm_put_string(out, self->settings);
    trm_frame_end(out, begin);
}

/* Orders releases by their first two numbers: a third one only mends faults, and changes no format. */
static uint64_t series_of(const char *release)
{
    char *rest;
    uint64_t major = strtoul(release, &rest, 10);
    return major << 32 | (*rest == '.' ? (uint32_t)strtoul(rest + 1, NULL, 10) : 0);
}

/* For a state of version 2 or 3, which has no rules. */
static uint32_t rules_of(const char *release)
{
    const uint32_t later = TRM_RULE_SKIP_MARKED_ROWS | TRM_RULE_TEXT_IS_BAD;
    if (series_of(release) < series_of("0.2"))
        return TRM_RULES_OF_RELEASE | (TRM_RULES_NAMED & ~later);
    if (series_of(release) < series_of("0.3"))
        return TRM_RULES_OF_RELEASE | TRM_RULES_NAMED;
    return 0;
}

trm_status trm_saved_identity_decode(trm_saved_identity *self, const void *bytes, size_t len, trm_err *err)
{
    char release[RELEASE_BYTES] = "";
    trm_reader in;
    trm_status status = trm_frame_open(&in, &self->version, TRM_FRAME_IDENTITY, bytes, len, err);
    if (status == TRM_ECORRUPT)
        return status;
    if (status == TRM_EVERSION) /* every later version begins with its release */
        trm_reader_init(&in, (const uint8_t *)bytes + TRM_FRAME_HEAD_BYTES, len - TRM_FRAME_BYTES);
    if (status == TRM_EVERSION || self->version >= 3)
        trm_get_string(&in, release, sizeof release);
    if (!trm_reader_ok(&in))
        return trm_err_set(err, TRM_ECORRUPT, "it is damaged");
    if (status == TRM_EVERSION || series_of(release) > series_of(PACKAGE_VERSION))
        return trm_err_set(err, TRM_EVERSION,
                           "Trireme %s wrote it, and this is " PACKAGE_VERSION
                           ": use that release or a later one, or name another output",
                           release);
    trm_get_string(&in, self->output_dir, sizeof self->output_dir);
    self->settings[0] = 0;
    if (self->version == 1) {
        memset(&self->identity, 0, sizeof self->identity);
        self->params_hash = self->maps_hash = self->rules = 0;
        return trm_reader_ok(&in) ? TRM_OK : trm_err_set(err, TRM_ECORRUPT, "it is damaged");
    }
    trm_identity_decode(&self->identity, &in);
    self->params_hash = self->version >= 3 ? trm_get_u64(&in) : self->identity.params_hash;
    self->maps_hash = self->version >= 3 ? trm_get_u64(&in) : 0;
    self->rules = self->version > VERSION_WITHOUT_RULES ? trm_get_u32(&in) : rules_of(release);
    if (self->version >= TRM_STATE_VERSION_WITH_SETTINGS)
        trm_get_string(&in, self->settings, sizeof self->settings);
    return trm_reader_done(&in) ? TRM_OK : trm_err_set(err, TRM_ECORRUPT, "it is damaged");
}

trm_status trm_saved_identity_load(trm_saved_identity *self, trm_fs *fs, const char *state_dir, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    uint8_t *bytes = NULL;
    size_t len = 0;
    trm_fs_path(path, "%s/" TRM_IDENTITY_NAME, state_dir);
    trm_status status = trm_fs_read_whole(fs, path, TRM_SAVED_IDENTITY_BYTES_MAX, &bytes, &len, err);
    if (status != TRM_OK)
        return status == TRM_ELIMIT ? TRM_ECORRUPT : status;
    status = trm_saved_identity_decode(self, bytes, len, err);
    if (status != TRM_OK)
        trm_err_wrap(err, "%s", path);
    free(bytes);
    return status;
}
