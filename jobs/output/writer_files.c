/* See writer_files.h. */
#include "config.h"

#include "jobs/output/writer_files.h"

#include "jobs/plan/input_file.h"

#include <assert.h>
#include <errno.h>

#define INSTALL "install trireme again"

static const struct {
    const char *file, *format, *remedy;
} modules[] = {
    [TRM_MODULE_PARQUET] =
        {"write_parquet", "Parquet",
         "give --format csv, or install libparquet 25 or later and configure with --with-parquet=PREFIX"},
    [TRM_MODULE_PARQUET_JOINER] = {"join_parquet", "Parquet", INSTALL},
    [TRM_MODULE_NETCDF] = {"write_netcdf", "NetCDF", INSTALL},
    [TRM_MODULE_NETCDF4] = {"write_netcdf4", "NetCDF-4",
                            "leave out .chunks, or install the NetCDF library and build trireme again"},
    [TRM_MODULE_NPY] = {"write_npy", ".npy", INSTALL},
};

trm_writer_module trm_writer_module_for(trm_written format, bool has_chunks)
{
    assert(format != TRM_WRITES_PLAIN);
    if (format == TRM_WRITES_NETCDF)
        return has_chunks ? TRM_MODULE_NETCDF4 : TRM_MODULE_NETCDF;
    return format == TRM_WRITES_NPY ? TRM_MODULE_NPY : TRM_MODULE_PARQUET;
}

trm_status trm_writer_module_find(char out[TRM_MODULE_PATH_BYTES], trm_writer_module module, trm_err *err)
{
    char dir[TRM_OWN_DIR_BYTES];
    struct stat about;
    trm_own_dir(dir, "formats", TRM_FORMAT_DIR_VARIABLE);
    if (trm_shared_stat(trm_fs_path(out, "%s/%s.so", dir, modules[module].file), true, &about) != ENOENT)
        return TRM_OK;
    return trm_err_set(err, TRM_EOUTPUT, "the output is %s, but trireme was built without it: %s",
                       modules[module].format, modules[module].remedy);
}
