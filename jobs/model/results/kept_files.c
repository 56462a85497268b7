/* See kept_files.h. */
#include "jobs/model/results/kept_files.h"

#include "jobs/model/names.h"

#include <stdio.h>

#define COMPONENT_BYTES_MAX 255u
#define FOLDERS_MAX 32u /* leaves room below TRM_FS_DEPTH_MAX, so that a result can be removed */

static const char *component_fault(const char *at, size_t len)
{
    if (len == 2 && at[0] == '.' && at[1] == '.')
        return "has '..', which may lead outside " TRM_KEPT_NAME;
    if (len == 0 || (len == 1 && at[0] == '.'))
        return "has an empty part, or '.'";
    if (len > COMPONENT_BYTES_MAX)
        return "has a part of more than 255 bytes";
    return NULL;
}

const char *trm_kept_name_fault(const char *name)
{
    if (name[0] == '/')
        return "begins with '/', which leads outside " TRM_KEPT_NAME;
    if (strlen(name) >= TRM_KEPT_NAME_BYTES)
        return "has more than 1023 bytes";
    if (strchr(name, '\r'))
        return "has a carriage return";
    for (const char *at = name; *at; at++)
        if ((unsigned char)*at < ' ' || *at == 0x7f)
            return "has a TAB or another control character";
    for (unsigned folders = 0; folders <= FOLDERS_MAX; folders++) {
        size_t len = strcspn(name, "/");
        const char *fault = component_fault(name, len);
        if (fault || !name[len])
            return fault;
        name += len + 1;
    }
    return "has more than 32 folders";
}

bool trm_kept_names_clash(const char *one, const char *other)
{
    for (; *one && *one == *other; one++)
        other++;
    if (*one)
        return *one == '/' && !*other;
    return *other == '/' || !*other;
}

void trm_kept_file_encode(const trm_kept_file *self, trm_writer *out)
{
    trm_put_string(out, self->name);
    trm_put_varint(out, self->bytes);
    trm_put_u32(out, self->crc);
}

bool trm_kept_file_next(trm_kept_file *out, trm_reader *in)
{
    if (!trm_reader_left(in))
        return false;
    trm_get_string(in, out->name, sizeof out->name);
    out->bytes = trm_get_varint(in);
    out->crc = trm_get_u32(in);
    if (trm_reader_ok(in) && trm_kept_name_fault(out->name))
        trm_reader_fail(in);
    return trm_reader_ok(in);
}

const uint8_t *trm_kept_files_get(uint32_t *len, trm_reader *in)
{
    size_t blob_len = 0;
    const uint8_t *blob = trm_get_blob(in, TRM_KEPT_LIST_BYTES_MAX, &blob_len);
    trm_kept_file file;
    trm_reader list;
    unsigned count = 0;
    trm_reader_init(&list, blob, blob_len);
    while (trm_kept_file_next(&file, &list))
        count++;
    *len = 0;
    if (!trm_reader_done(&list) || count == 0 || count > TRM_KEPT_FILES_MAX) {
        trm_reader_fail(in);
        return NULL;
    }
    *len = (uint32_t)blob_len;
    return blob;
}

void trm_kept_list_encode(const trm_kept_list *self, trm_writer *out)
{
    trm_put_varint(out, self->task);
    trm_put_varint(out, self->epoch);
    trm_put_varint(out, self->attempt);
    trm_put_blob(out, self->bytes, self->len);
}

void trm_kept_list_decode(trm_kept_list *self, trm_reader *in)
{
    self->task = (uint32_t)trm_get_varint_max(in, UINT32_MAX);
    self->epoch = (uint32_t)trm_get_varint_max(in, UINT32_MAX);
    self->attempt = (uint32_t)trm_get_varint_max(in, UINT32_MAX);
    self->bytes = trm_kept_files_get(&self->len, in);
}

trm_status trm_kept_attempt_name(const trm_kept_list *self, char *out, size_t out_bytes,
                                 const char *output_dir, uint32_t number, trm_err *err)
{
    int len = snprintf(out, out_bytes, "%s/" TRM_STATE_DIR_NAME "/" TRM_ATTEMPTS_NAME "/kept-%u.f%u.e%u.a%u",
                       output_dir, self->task, number, self->epoch, self->attempt);
    if (len < 0 || (size_t)len >= out_bytes)
        return trm_err_set(err, TRM_EOUTPUT, "the path of the output directory is too long: %s", output_dir);
    return TRM_OK;
}
