/* An output whose name promises a format that the job was not asked for. */
#ifndef TRM_CLI_RUN_OUTPUT_NAME_H
#define TRM_CLI_RUN_OUTPUT_NAME_H

#include "jobs/model/spec.h"

/* Warns of a name such as x.parquet or x.gz, and says what would write that format. */
void trm_output_name_check(const trm_spec *spec);

#endif
