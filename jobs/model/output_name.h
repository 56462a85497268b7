/* The format that an output's name asks for, as x.csv.gz and x.parquet do. An option comes first. */
#ifndef TRM_JOBS_MODEL_OUTPUT_NAME_H
#define TRM_JOBS_MODEL_OUTPUT_NAME_H

#include "jobs/model/spec.h"

/* The values are part of stored jobs' identities. */
typedef enum trm_named_text {
    TRM_NAMED_NO_TEXT = 0,
    TRM_NAMED_CSV,
    TRM_NAMED_TSV,
    TRM_NAMED_JSON
} trm_named_text;

typedef struct trm_output_name {
    trm_pack pack; /* of the last suffix. The others are then of the one before it */
    trm_named_text text;
    trm_written written;
    bool is_foreign; /* a format that Trireme does not write */
} trm_output_name;

/* All zero for a farm, whose commands make its output. */
trm_output_name trm_output_name_of(const trm_spec *spec);
/* The name's text, unless an option has chosen the format. */
trm_named_text trm_output_named_text(const trm_spec *spec);

#endif
