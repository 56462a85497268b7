#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/output_name.h"

#include "runtime/base/diag.h"

#include <string.h>
#include <strings.h>

#define NO_TABLES "Trireme does not write it, so give --format csv and convert that"
#define ONLY_COLLAPSE "among the bundled jobs only collapse writes it"

static const struct promise {
    const char *suffix, *remedy;
    trm_pack pack;
} promises[] = {
    {".parquet", NO_TABLES, TRM_PACK_NONE}, {".xlsx", NO_TABLES, TRM_PACK_NONE},
    {".h5", NO_TABLES, TRM_PACK_NONE},      {".hdf5", NO_TABLES, TRM_PACK_NONE},
    {".nc", ONLY_COLLAPSE, TRM_PACK_NONE},  {".npy", ONLY_COLLAPSE, TRM_PACK_NONE},
    {".gz", "give --gzip", TRM_PACK_GZIP},  {".zst", "give --zstd", TRM_PACK_ZSTD},
    {".xz", "give --xz", TRM_PACK_XZ},      {".bz2", "give --bzip2", TRM_PACK_BZIP2},
};

static const struct promise *find_promise(const char *path)
{
    const char *suffix = strrchr(path, '.');
    for (size_t i = 0; suffix && i < sizeof promises / sizeof promises[0]; i++)
        if (strcasecmp(suffix, promises[i].suffix) == 0)
            return &promises[i];
    return NULL;
}

/* The commands of a farm, and a kernel of the user's, may write any bytes. */
static bool chooses_its_format(const trm_spec *spec)
{
    return spec->farm || spec->own_program || strchr(spec->kernel_name, '/');
}

static bool keeps(const trm_spec *spec, const struct promise *promise)
{
    if (promise->pack != TRM_PACK_NONE)
        return spec->pack == promise->pack;
    bool is_array = strcmp(promise->remedy, ONLY_COLLAPSE) == 0;
    return is_array && strcmp(spec->kernel_name, "collapse") == 0;
}

void trm_output_name_check(const trm_spec *spec)
{
    if (spec->quiet || chooses_its_format(spec))
        return;
    const struct promise *promise = find_promise(spec->result ? spec->result : spec->output_dir);
    if (promise && !keeps(spec, promise))
        trm_warn("the output's name ends in %s, but that does not choose its format: %s", promise->suffix,
                 promise->remedy);
}
