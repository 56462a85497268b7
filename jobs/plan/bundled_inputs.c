/* See bundled_inputs.h. */
#include "jobs/plan/bundled_inputs.h"

#include "jobs/model/identity/kernel_identity.h"
#include "jobs/plan/signatures.h"

#include <string.h>

static bool is_bundled(const trm_metadata *metadata, const char *name)
{
    return trm_kernel_revision(metadata->kernel_crc) && strcmp(metadata->name, name) == 0;
}

trm_status trm_bundled_inputs_check(const trm_plan *plan, const trm_metadata *metadata, trm_err *err)
{
    if (!(metadata->traits & TRM_TRAIT_MATRICES))
        return TRM_OK;
    for (uint32_t i = 0; i < plan->sources_count; i++)
        if (plan->source[i].form.form != TRM_FORM_BYTES && !plan->source[i].typed)
            return trm_err_set(err, TRM_EUSAGE,
                               "input %s is no .npy, HDF5 or NetCDF file: for raw doubles, give -p rows=N",
                               metadata->source[i].from);
    return TRM_OK;
}

bool trm_plan_file_may_hold_arrays(const trm_plan_file *file)
{
    const trm_signature *named = trm_signature_of_name(file->path, strlen(file->path));
    return file->typed && (!named || strcmp(named->name, "Parquet") != 0);
}

bool trm_plan_file_may_be_parquet(const trm_plan_file *file)
{
    const trm_signature *named = trm_signature_of_name(file->path, strlen(file->path));
    return file->typed && (!named || strcmp(named->name, "Parquet") == 0);
}

static bool is_given(const trm_spec *spec, const char *name)
{
    const char *value = trm_spec_param(spec, name);
    return value && *value;
}

/* At the revision before, kmeans took each cell of an array for a point, as it still does with -p fields.
 * group added decimals as doubles, sort took some numbers and dates for text, and join ignored the units of
 * times. */
unsigned trm_bundled_inputs_revisions(const trm_plan *plan, const trm_spec *spec,
                                      const trm_metadata *metadata)
{
    if (is_bundled(metadata, "group") || (is_bundled(metadata, "sort") && is_given(spec, "key")))
        return trm_plan_has_formats(plan);
    if (is_bundled(metadata, "join"))
        return plan->source[0].typed && plan->source[1].typed;
    if (!is_bundled(metadata, "kmeans") || is_given(spec, "fields"))
        return 0;
    for (uint32_t i = 0; i < plan->files_count; i++)
        if (trm_plan_file_may_hold_arrays(&plan->files[i]))
            return 1;
    return 0;
}
