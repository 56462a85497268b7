#include "jobs/model/options/old_defaults.h"

#include "jobs/model/options/job_rules.h"
#include "jobs/trireme_private.h"
#include "runtime/host/environment.h"

#include <assert.h>
#include <string.h>

const trm_old_default_row trm_old_defaults[TRM_OLD_DEFAULTS] = {
    [TRM_OLD_WORDS] = {"a word of `wordcount`", "wordcount", "ascii"},
    [TRM_OLD_INDEX_WORDS] = {"a word of `invertedindex`", "invertedindex", "ascii"},
    [TRM_OLD_SAMPLE] = {"the draw of `sample`", "sample", "by_offset"},
    [TRM_OLD_CENTRES] = {"the first centres of `kmeans`", "kmeans", "by_offset"},
    [TRM_OLD_COUNT] = {"a built-in `--reduce` with `--records csv`", "stream", "tab_keys"},
    [TRM_OLD_COLUMNS] = {"a line of `distinct` with `--format`", "distinct", "one_column"},
    [TRM_OLD_BRACES] = {.subject = "`{1}` and `{%}` in `each` with one plain list"},
    [TRM_OLD_RANKS] = {.subject = "ranks under Open MPI without `-n`"},
    [TRM_OLD_THREADS] = {.subject = "`OMP_NUM_THREADS`, unless you set it"},
};

static const char *selected_release(void)
{
    const char *release = trm_environment_value(TRM_DEFAULTS_VARIABLE);
    return release ? release : "";
}

/* "0.1.0", as `trireme version` printed it, is "0.1" too. */
static bool selects(const char *release)
{
    const char *given = selected_release();
    size_t len = strlen(release);
    return strncmp(given, release, len) == 0 && (!given[len] || strcmp(given + len, ".0") == 0);
}

trm_status trm_old_defaults_check(trm_err *err)
{
    if (!selected_release()[0] || selects("0.1") || selects("0.2") || selects("0.3") || selects("0.4"))
        return TRM_OK;
    return trm_err_set(err, TRM_EUSAGE,
                       TRM_DEFAULTS_VARIABLE
                       " is '%.80s': set it to 0.1 or 0.2 for that release's defaults, or unset it",
                       selected_release());
}

bool trm_old_defaults_precede_0_3(void)
{
    return selects("0.1") || selects("0.2");
}

uint32_t trm_old_defaults_rules(void)
{
    if (selects("0.1"))
        return TRM_RULES_OF_0_1;
    return selects("0.2") ? TRM_RULES_OF_0_2 : 0;
}

bool trm_old_default_is_on(trm_old_default which)
{
    assert(which < TRM_OLD_DEFAULTS && !trm_old_defaults[which].param);
    return selects("0.1");
}

uint64_t trm_old_defaults_params(const trm_declared *declared)
{
    uint64_t found = 0;
    for (const trm_old_default_row *row = trm_old_defaults; row < trm_old_defaults + TRM_OLD_DEFAULTS;
         row++) {
        if (!row->job || strcmp(row->job, trm_declared_name(declared)) != 0)
            continue;
        for (uint32_t i = 0; i < declared->params_count; i++)
            if (declared->param[i].type == TRM_DECLARE_BOOL &&
                strcmp(declared->param[i].name, row->param) == 0)
                found |= 1ull << i;
    }
    return found;
}

void trm_old_defaults_apply(const trm_declared *declared)
{
    if (!selects("0.1"))
        return;
    uint64_t params = trm_old_defaults_params(declared);
    for (uint32_t i = 0; i < declared->params_count; i++)
        if (params >> i & 1)
            *(bool *)declared->param[i].variable = true;
}

uint32_t trm_old_defaults_traits(const trm_declared *declared)
{
    const char *name = trm_declared_name(declared);
    return strcmp(name, "mean") == 0 || strcmp(name, "stream") == 0 ? TRM_TRAIT_NAN : 0;
}
