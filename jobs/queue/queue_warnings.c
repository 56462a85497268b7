#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/queue_warnings.h"

#include "jobs/queue/queue_entry.h"
#include "jobs/queue/queue_scan.h"

#include <inttypes.h>
#include <stdlib.h>

#define FOLDER "output/warnings"
#define NOTICE_NAME FOLDER "/%" PRIu64 ".%u"

void trm_queue_annex_encode(const trm_queue_annex *self, trm_writer *out)
{
    size_t stamps_len = trm_reader_left(&self->stamps);
    if (!self->policy.is_strict && !self->policy.allowed[0] && !self->warnings.len && !stamps_len &&
        !self->limits.rule)
        return;
    trm_put_u8(out, self->policy.is_strict);
    trm_put_string(out, self->policy.allowed);
    trm_put_blob(out, self->warnings.bytes, self->warnings.len);
    trm_put_blob(out, self->stamps.at, stamps_len);
    if (self->limits.rule)
        trm_queue_limits_encode(&self->limits, out);
}

bool trm_queue_annex_decode(trm_queue_annex *self, trm_reader in)
{
    size_t len = 0;
    memset(self, 0, sizeof *self);
    if (!trm_reader_left(&in))
        return true;
    self->policy.is_strict = trm_get_u8(&in);
    trm_get_string(&in, self->policy.allowed, sizeof self->policy.allowed);
    const uint8_t *bytes = trm_get_blob(&in, TRM_WARNINGS_BYTES_MAX, &len);
    if (!trm_reader_ok(&in) || !trm_warnings_merge(&self->warnings, bytes, len))
        return false;
    bytes = trm_get_blob(&in, SIZE_MAX, &len);
    if (bytes && len)
        trm_reader_init(&self->stamps, bytes, len);
    if (trm_reader_left(&in))
        trm_queue_limits_decode(&self->limits, &in);
    len = strlen(self->policy.allowed);
    return trm_reader_done(&in) && (!len || self->policy.allowed[len - 1] == ',');
}

trm_status trm_queue_annex_read(trm_queue_annex *self, trm_queue_list *list, trm_err *err)
{
    trm_reader body;
    trm_status status = trm_queue_list_annex(list, &body, err);
    if (status == TRM_OK && !trm_queue_annex_decode(self, body))
        return trm_queue_damaged(list->path, err);
    return status;
}

trm_status trm_queue_warnings_recall(trm_warnings *out, trm_fs *fs, const char *path, uint64_t id,
                                     trm_err *err)
{
    trm_queue_dir dir;
    trm_queue_scan scan;
    trm_queue_annex annex;
    trm_status status = trm_queue_dir_open_to_read(&dir, fs, path, err);
    if (status != TRM_OK)
        return status;
    status = trm_queue_scan_open(&scan, &dir, &(trm_queue_summary){.id = id}, err);
    if (status == TRM_OK)
        status = trm_queue_annex_read(&annex, &scan.list, err);
    if (status == TRM_OK)
        trm_warnings_merge(out, annex.warnings.bytes, annex.warnings.len);
    trm_queue_scan_close(&scan);
    return status;
}

/* ---- Notices ---- */

trm_status trm_queue_notice_write(const trm_queue_dir *dir, uint64_t id, trm_notice_source source,
                                  const trm_queue_annex *notice, trm_err *err)
{
    trm_queue_path folder, path;
    trm_writer out = {0};
    if (dir->fs->ops->check_owner(dir->fs, trm_queue_name(dir, path, NOTICE_NAME, id, source), NULL) ==
        TRM_OK)
        return TRM_OK;
    trm_queue_frame_begin(&out, TRM_FRAME_QUEUE_WARNINGS);
    trm_queue_annex_encode(notice, &out);
    trm_status status = trm_queue_frame_end(&out, err);
    if (status == TRM_OK)
        status = dir->fs->ops->make_dir(dir->fs, trm_queue_name(dir, folder, FOLDER), 0, err);
    if (status == TRM_OK)
        status = trm_fs_sync_name(dir->fs, folder, err);
    if (status == TRM_OK || status == TRM_AGAIN)
        status = trm_fs_write_whole(dir->fs, path, out.data, out.len, TRM_FS_CONCURRENT, err);
    trm_writer_close(&out);
    return status;
}

typedef struct latest_ids {
    uint64_t of[TRM_NOTICE_SOURCES][TRM_QUEUE_NOTICES_MAX]; /* descending, and then zeros */
} latest_ids;

static trm_status keep_if_late(const char *name, void *context)
{
    latest_ids *latest = context;
    char *end;
    uint64_t id = strtoull(name, &end, 10);
    if (end[0] != '.' || end[1] < '0' || end[1] >= '0' + TRM_NOTICE_SOURCES || end[2])
        return TRM_OK;
    uint64_t *ids = latest->of[end[1] - '0'];
    unsigned at = TRM_QUEUE_NOTICES_MAX - 1;
    if (id <= ids[at])
        return TRM_OK;
    for (; at && ids[at - 1] < id; at--)
        ids[at] = ids[at - 1];
    ids[at] = id;
    return TRM_OK;
}

static trm_status read_notice(const trm_queue_dir *dir, uint64_t id, unsigned source,
                              trm_queue_notice_visitor *visit, void *context, trm_err *err)
{
    trm_queue_path path;
    trm_queue_annex notice;
    trm_writer bytes = {0};
    trm_reader body;
    trm_status status = trm_queue_file_load(dir, trm_queue_name(dir, path, NOTICE_NAME, id, source),
                                            TRM_FRAME_QUEUE_WARNINGS, &bytes, &body, err);
    if (status == TRM_OK && !trm_queue_annex_decode(&notice, body))
        status = trm_queue_damaged(path, err);
    if (status == TRM_OK)
        visit(context, id, &notice);
    trm_writer_close(&bytes);
    return status == TRM_ELOST ? TRM_OK : status;
}

trm_status trm_queue_notices_read(const trm_queue_dir *dir, uint64_t id, trm_notice_source first,
                                  trm_queue_notice_visitor *visit, void *context, trm_err *err)
{
    trm_queue_path path;
    latest_ids latest = {0};
    trm_status status = trm_queue_refresh(dir, trm_queue_name(dir, path, "output"), err);
    if (status == TRM_OK)
        status = trm_queue_refresh(dir, trm_queue_name(dir, path, FOLDER), err);
    if (status == TRM_OK && !id)
        status = dir->fs->ops->list(dir->fs, path, keep_if_late, &latest, err);
    for (unsigned source = first; source < TRM_NOTICE_SOURCES; source++) {
        if (id)
            latest.of[source][0] = id;
        for (unsigned i = 0; i < TRM_QUEUE_NOTICES_MAX && latest.of[source][i] && status == TRM_OK; i++)
            status = read_notice(dir, latest.of[source][i], source, visit, context, err);
    }
    return status == TRM_ELOST ? TRM_OK : status;
}
