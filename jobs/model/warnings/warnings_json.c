#include "jobs/model/warnings/warnings_json.h"

#include "jobs/model/names.h"
#include "runtime/base/json_reader.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TAIL_BYTES (8ul * TRM_WARNINGS_BYTES_MAX) /* JSON may spend six bytes on one */

void trm_warnings_put_json(const trm_warnings *self, const trm_warning_policy *policy, trm_json *json)
{
    trm_named_warning one;
    trm_json_list(json, "warnings");
    for (uint32_t at = 0; trm_warnings_next(self, &at, &one);) {
        trm_json_object(json, NULL);
        trm_json_string(json, "name", one.name);
        trm_json_string(json, "text", one.text);
        trm_json_bool(json, "allowed", trm_warning_is_allowed(policy, one.name));
        trm_json_close(json);
    }
    trm_json_close(json);
}

static bool take_list(trm_warnings *self, const trm_json_doc *doc)
{
    const trm_json_value *item = trm_json_first(doc, trm_json_find(doc, trm_json_root(doc), "warnings"));
    for (trm_named_warning one; item; item = trm_json_next(doc, item)) {
        snprintf(one.name, sizeof one.name, "%s", trm_json_get_string(doc, item, "name", ""));
        snprintf(one.text, sizeof one.text, "%s", trm_json_get_string(doc, item, "text", ""));
        one.kind = trm_warning_kind(one.text);
        if (!trm_is_warning_name(one.name, strlen(one.name)))
            return false;
        trm_warnings_add(self, &one);
    }
    return true;
}

/* No string holds this text, because its quotes would be escaped. */
static bool take_tail(trm_warnings *self, char *tail)
{
    trm_json_doc doc;
    char *member = strstr(tail, ",\"warnings\":[");
    if (!member)
        return false;
    *member = '{';
    if (trm_json_parse(&doc, member, strlen(member), NULL) != TRM_OK)
        return false;
    bool is_sound = take_list(self, &doc);
    trm_json_doc_close(&doc);
    return is_sound;
}

static trm_status read_tail(trm_fs *fs, const char *path, char *tail, trm_err *err)
{
    trm_file *file;
    uint64_t size = 0, from = 0;
    size_t got = 0;
    trm_status status = fs->ops->open(fs, path, TRM_FS_READ, &file, err);
    if (status != TRM_OK)
        return status;
    status = fs->ops->size(file, &size, err);
    if (size > TAIL_BYTES)
        from = size - TAIL_BYTES;
    if (status == TRM_OK)
        status = fs->ops->read_at(file, from, tail, (size_t)(size - from), &got, err);
    fs->ops->close(file);
    return status;
}

trm_status trm_warnings_read_result(trm_warnings *self, trm_fs *fs, const char *dir, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX + sizeof TRM_SUCCESS_NAME];
    char *tail = calloc(1, TAIL_BYTES + 1);
    if (!tail)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the warnings of '%s'", dir);
    snprintf(path, sizeof path, "%s/" TRM_SUCCESS_NAME, dir);
    trm_status status = read_tail(fs, path, tail, err);
    if (status == TRM_OK && !take_tail(self, tail))
        trm_warnings_add_unrecorded(self);
    free(tail);
    return status;
}
