/* Decides which files of a plan are read by format modules.
 *
 *     a source's files                      they are read
 *     all have a format                     by modules, as CSV with a header
 *     some have, with --header              each in its own way
 *     some have, without                    as text; their reader warns, or refuses them in a table
 *     the same with --file-format           not at all
 *     none in the job has, with --header    in typed columns, if --columns or --column-types is given
 *
 * Records of bytes, of a delimiter, whole files and paths are never read by a module. */
#ifndef TRM_JOBS_PLAN_TYPED_SOURCES_H
#define TRM_JOBS_PLAN_TYPED_SOURCES_H

#include "jobs/plan/signatures.h"

typedef struct trm_file_look {
    bool examined;
    trm_recognised format;
    const trm_signature *as_bytes; /* in place of `format`, if the job gets the bytes for want of rows */
} trm_file_look;

/* Sets `typed` of the sources and their files, and formats_crc. `looks` has one entry per file. Returns
 * TRM_AGAIN if it needs all files examined, TRM_EINPUT for files that cannot be read, or TRM_EJOB. */
trm_status trm_typed_sources_decide(trm_plan *plan, const trm_spec *spec, const trm_file_look *looks,
                                    trm_err *err);

/* Afterwards: returns TRM_EUSAGE for options that do not suit the kinds of files. */
trm_status trm_typed_sources_check(const trm_plan *plan, const trm_spec *spec, const trm_metadata *metadata,
                                   trm_err *err);

/* Reads as CSV each source of lines whose fields have names but no header. Returns whether there is one: its
 * files must then be examined again. */
bool trm_typed_sources_take_tables(trm_plan *plan, const trm_metadata *metadata);

#endif
