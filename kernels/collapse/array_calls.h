/* What the library does for collapse (workers/task/tables/private_arrays.c). It is no part of the interface.
 * `of` stands for a file: it is the schema, or the batch that map has. */
#ifndef TRM_COLLAPSE_ARRAY_CALLS_H
#define TRM_COLLAPSE_ARRAY_CALLS_H

#include <trireme_writer.h>

/* Like trm_whole_array(), for that file. The array is valid while the task reads the file. */
TRM_API const trm_batch *trm_private_array_of(trm_task *task, const trm_batch *of, const char *name);

/* Returns an axis as that file stores it: with all its coordinates, in its own units. */
TRM_API const trm_axis *trm_private_stored_axis(trm_task *task, const trm_batch *of, size_t axis);
/* Returns where an index of what --where leaves lies along that axis. */
TRM_API uint64_t trm_private_stored_index(trm_task *task, const trm_batch *of, size_t axis, uint64_t index);
/* Converts times to the units that the axis has in the first file: from `units`, or if these are NULL or have
 * no date, from those of the axis in that file. Does nothing for other axes. */
TRM_API void trm_private_convert_times(trm_task *task, const trm_batch *of, size_t axis, const char *units,
                                       double *times, size_t count);
/* The inverse of trm_date_of(). A day beyond its month lies in the next one. NaN if the units have no date.
 */
TRM_API double trm_private_time_of(const char *const *attributes, trm_date date);

/* Loads the module that writes classic NetCDF or else .npy, or ends the attempt
 * (workers/task/outputs/array_streamer.c). */
TRM_API const trm_array_streamer *trm_private_array_streamer(trm_task *task, bool is_netcdf);

#endif
