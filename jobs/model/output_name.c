#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/output_name.h"

#include <string.h>
#include <strings.h>

static const struct {
    const char *suffix;
    trm_output_name means;
} suffixes[] = {
    {".gz", {.pack = TRM_PACK_GZIP}},
    {".zst", {.pack = TRM_PACK_ZSTD}},
    {".xz", {.pack = TRM_PACK_XZ}},
    {".bz2", {.pack = TRM_PACK_BZIP2}},
    {".csv", {.text = TRM_NAMED_CSV}},
    {".tsv", {.text = TRM_NAMED_TSV}},
    {".json", {.text = TRM_NAMED_JSON}},
    {".jsonl", {.text = TRM_NAMED_JSON}},
    {".ndjson", {.text = TRM_NAMED_JSON}},
    {".parquet", {.written = TRM_WRITES_PARQUET}},
    {".pq", {.written = TRM_WRITES_PARQUET}},
    {".nc", {.written = TRM_WRITES_NETCDF}},
    {".nc4", {.written = TRM_WRITES_NETCDF}},
    {".npy", {.written = TRM_WRITES_NPY}},
    {".zarr", {.is_foreign = true}},
    {".xlsx", {.is_foreign = true}},
    {".h5", {.is_foreign = true}},
    {".hdf5", {.is_foreign = true}},
};

/* Takes a known suffix off *len. */
static trm_output_name take_suffix(const char *path, size_t *len)
{
    for (size_t i = 0; i < sizeof suffixes / sizeof suffixes[0]; i++) {
        size_t own = strlen(suffixes[i].suffix);
        if (own > *len || strncasecmp(path + *len - own, suffixes[i].suffix, own) != 0)
            continue;
        *len -= own;
        return suffixes[i].means;
    }
    return (trm_output_name){};
}

trm_output_name trm_output_name_of(const trm_spec *spec)
{
    const char *path = spec->result ? spec->result : spec->output_dir;
    if (!path || spec->farm)
        return (trm_output_name){};
    size_t len = strlen(path);
    trm_output_name last = take_suffix(path, &len);
    if (!last.pack)
        return last;
    trm_output_name inner = take_suffix(path, &len);
    inner.pack = last.pack;
    return inner;
}

trm_named_text trm_output_named_text(const trm_spec *spec)
{
    if (spec->format || spec->written || spec->array_format)
        return TRM_NAMED_NO_TEXT;
    return trm_output_name_of(spec).text;
}
