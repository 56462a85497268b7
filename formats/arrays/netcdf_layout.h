/* Where the variables of a classic NetCDF file lie. libnetcdf does not tell, and it reads whatever a
 * truncated file lacks as zeros, in the header too. */
#ifndef TRM_FORMATS_NETCDF_LAYOUT_H
#define TRM_FORMATS_NETCDF_LAYOUT_H

#include "flat_file.h"

typedef struct netcdf_variable {
    flat_layout layout;
    bool has_records;
} netcdf_variable;

/* Walks the header of CDF-1, CDF-2 or CDF-5, and fails unless the file holds every value. The variables are
 * in the order of their ids, and belong to `owner`. */
const char *netcdf_layout_read(array_file *owner, netcdf_variable **out, size_t *count,
                               const flat_file *from);

#endif
