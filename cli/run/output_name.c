#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/output_name.h"

#include "runtime/base/diag.h"

#include <string.h>
#include <strings.h>

#define NO_TABLES "Trireme does not write it, so give --format csv and convert that"
#define ONLY_ARRAYS "that needs collapse or a job with .arrays, and --format netcdf or npy"

static const struct promise {
    const char *suffix, *remedy;
    trm_pack pack;
    trm_written written;
} promises[] = {
    {".parquet", "give --format parquet", .written = TRM_WRITES_PARQUET},
    {".pq", "give --format parquet", .written = TRM_WRITES_PARQUET},
    {".nc4", "name it *.nc", .written = TRM_WRITES_NETCDF},
    {".zarr", .remedy = NO_TABLES},
    {".xlsx", .remedy = NO_TABLES},
    {".h5", .remedy = NO_TABLES},
    {".hdf5", .remedy = NO_TABLES},
    {".nc", ONLY_ARRAYS, .written = TRM_WRITES_NETCDF},
    {".npy", ONLY_ARRAYS, .written = TRM_WRITES_NPY},
    {".gz", "give --gzip", .pack = TRM_PACK_GZIP},
    {".zst", "give --zstd", .pack = TRM_PACK_ZSTD},
    {".xz", "give --xz", .pack = TRM_PACK_XZ},
    {".bz2", "give --bzip2", .pack = TRM_PACK_BZIP2},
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
    if (spec->is_misnamed || spec->written)
        return false;
    return spec->farm || spec->own_program || strchr(spec->kernel_name, '/');
}

static bool keeps(const trm_spec *spec, const struct promise *promise)
{
    if (spec->written)
        return spec->written == promise->written;
    if (spec->array_format && !promise->pack)
        return promise->written ==
               (strcmp(spec->array_format, "npy") == 0 ? TRM_WRITES_NPY : TRM_WRITES_NETCDF);
    if (promise->pack != TRM_PACK_NONE)
        return spec->pack == promise->pack;
    return promise->written > TRM_WRITES_PARQUET && trm_spec_param(spec, "format");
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
