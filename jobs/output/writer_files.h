/* The files of the modules that write formats (trireme_writer.h). Nothing here loads one. */
#ifndef TRM_JOBS_OUTPUT_WRITER_FILES_H
#define TRM_JOBS_OUTPUT_WRITER_FILES_H

#include "jobs/plan/module_files.h"

typedef enum trm_writer_module {
    TRM_MODULE_PARQUET,
    TRM_MODULE_PARQUET_JOINER,
    TRM_MODULE_NETCDF,
    TRM_MODULE_NETCDF4,
    TRM_MODULE_NPY
} trm_writer_module;

trm_writer_module trm_writer_module_for(trm_written format, bool has_chunks);
/* Writes the module's path. Returns TRM_EOUTPUT with the remedy if this build lacks it. */
trm_status trm_writer_module_find(char out[TRM_MODULE_PATH_BYTES], trm_writer_module module, trm_err *err);

#endif
