#include "jobs/model/warnings/warnings_json.h"

#include "jobs/model/results/manifest.h"

#include <stdio.h>
#include <string.h>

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

static trm_status take_warning(const json_t *item, void *warnings)
{
    trm_named_warning one;
    snprintf(one.name, sizeof one.name, "%s", trm_json_get_string(item, "name", ""));
    snprintf(one.text, sizeof one.text, "%s", trm_json_get_string(item, "text", ""));
    one.kind = trm_warning_kind(one.text);
    if (!trm_is_warning_name(one.name, strlen(one.name)))
        return TRM_ECORRUPT;
    trm_warnings_add(warnings, &one);
    return TRM_OK;
}

trm_status trm_warnings_read_result(trm_warnings *self, trm_fs *fs, const char *dir, trm_err *err)
{
    trm_manifest manifest;
    trm_status status = trm_manifest_load(&manifest, fs, dir, err);
    if (status != TRM_OK && status != TRM_ECORRUPT && status != TRM_ELIMIT)
        return status;
    if (status == TRM_OK)
        status = trm_json_visit_list(manifest.text, manifest.len, "warnings", take_warning, self);
    trm_manifest_close(&manifest);
    if (status == TRM_ENOMEM)
        return trm_err_set(err, status, "no memory for the warnings of '%s'", dir);
    return TRM_OK;
}
