/* Makes an array file from the parts of a finished job. Threads take its blocks in turn:
 *
 *     a block of missing cells ─▶ the runs of its segments, each cell at most once ─▶ the format's module
 *
 * The parts stay as they are, so it can be repeated. The bytes do not depend on how tasks divided the cells.
 */
#ifndef TRM_LAUNCHER_TYPED_ARRAY_ASSEMBLY_H
#define TRM_LAUNCHER_TYPED_ARRAY_ASSEMBLY_H

#include "jobs/model/spec.h"
#include "launcher/result_parts.h"

/* Replaces the file at `path`, and opens it for the caller, who syncs and closes it. Returns TRM_EREFUSED if
 * these parts can never give a file, as when a cell was put twice. */
trm_status trm_array_file_assemble(trm_file **out, const char *path, trm_written format,
                                   const trm_result_parts *parts, trm_err *err);

#endif
