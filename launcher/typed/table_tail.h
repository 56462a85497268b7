/* The bytes that must follow the parts of a table to make them one file. */
#ifndef TRM_LAUNCHER_TYPED_TABLE_TAIL_H
#define TRM_LAUNCHER_TYPED_TABLE_TAIL_H

#include "jobs/model/spec.h"
#include "launcher/result_parts.h"

/* Gives them to `sink`; text and a single part need none. Reads the parts from `whole`, or if that is NULL
 * from their own files. */
trm_status trm_table_tail_write(const trm_spec *spec, const trm_result_parts *parts, trm_file *whole,
                                trm_result_sink *sink, void *context, trm_err *err);

#endif
