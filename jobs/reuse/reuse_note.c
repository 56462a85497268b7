/* See reuse_note.h. */
#include "jobs/reuse/reuse_note.h"

#include "jobs/model/identity/version_files.h"
#include "runtime/os/shared_files.h"

#include <stdlib.h>

#define NOTE_NAME "reuse"
#define NOTE_BYTES_MAX (16u << 20)

trm_status trm_reuse_note_open_file(uint8_t **bytes, trm_reader *body, uint32_t *version, trm_fs *fs,
                                    const char *state_dir, const char *name, trm_frame_format format,
                                    size_t bytes_max, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    size_t len;
    trm_shared_refresh(fs, trm_version_file_path(path, state_dir, name)); /* each launch replaces the file */
    trm_status status = trm_version_file_read(bytes, &len, fs, state_dir, name, bytes_max, err);
    if (status != TRM_OK)
        return status;
    if (!*bytes)
        return trm_err_set(err, TRM_ELOST, "the job in '%s' lacks its file '%s'", state_dir, name);
    trm_frame_open(body, version, format, *bytes, len, NULL);
    return TRM_OK;
}

trm_status trm_reuse_note_refuse_file(const char *state_dir, const char *name, trm_err *err)
{
    return trm_err_set(err, TRM_ECORRUPT,
                       "'%s/" TRM_VERSIONS_NAME "/%s' is damaged: run the same command again", state_dir,
                       name);
}

trm_status trm_reuse_note_save(const trm_reuse_note *self, trm_fs *fs, const char *state_dir, trm_err *err)
{
    trm_writer out = {0};
    trm_frame_begin(&out, TRM_FRAME_REUSE_NOTE);
    trm_put_string(&out, self->dir);
    trm_put_u64(&out, self->dir_id);
    trm_put_u64(&out, self->version);
    trm_put_u64(&out, self->job);
    trm_put_u64(&out, self->token);
    trm_put_u64(&out, self->life);
    trm_put_u64(&out, self->goal);
    trm_put_blob(&out, self->variables.data, self->variables.len);
    trm_code_version_encode(&self->code, &out);
    trm_frame_end(&out, 0);
    trm_status status = trm_version_file_write(fs, state_dir, NOTE_NAME, &out, err);
    trm_writer_close(&out);
    return status;
}

static bool decode_note(trm_reuse_note *self, trm_reader *in, uint32_t version)
{
    size_t len = 0;
    trm_get_string(in, self->dir, sizeof self->dir);
    self->dir_id = trm_get_u64(in);
    self->version = trm_get_u64(in);
    self->job = trm_get_u64(in);
    self->token = trm_get_u64(in);
    if (version == 1)
        trm_get_blob(in, NOTE_BYTES_MAX, &len);
    else
        self->life = trm_get_u64(in);
    self->goal = version < 3 ? self->job : trm_get_u64(in);
    const uint8_t *variables = trm_get_blob(in, NOTE_BYTES_MAX, &len);
    trm_code_version_decode(&self->code, in);
    if (!trm_reader_done(in) || version == 1 || !len)
        return trm_reader_done(in);
    trm_put_bytes(&self->variables, variables, len);
    return trm_writer_ok(&self->variables) && !variables[len - 1];
}

trm_status trm_reuse_note_load(trm_reuse_note *self, trm_fs *fs, const char *state_dir, trm_err *err)
{
    uint8_t *bytes;
    trm_reader body;
    uint32_t version = 0;
    trm_status status = trm_reuse_note_open_file(&bytes, &body, &version, fs, state_dir, NOTE_NAME,
                                                 TRM_FRAME_REUSE_NOTE, NOTE_BYTES_MAX, err);
    if (status == TRM_OK && !decode_note(self, &body, version))
        status = trm_reuse_note_refuse_file(state_dir, NOTE_NAME, err);
    free(bytes);
    return status;
}

bool trm_reuse_note_exists(trm_fs *fs, const char *state_dir)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    return trm_fs_find(fs, trm_version_file_path(path, state_dir, NOTE_NAME), NULL) == TRM_OK;
}

void trm_reuse_note_close(trm_reuse_note *self)
{
    trm_writer_close(&self->variables);
    trm_code_version_close(&self->code);
}
