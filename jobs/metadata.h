/* The description of a program's jobs, without their code. A rank never runs user code, so an executor
 * loads the kernel, extracts this metadata and sends it to the rank. */
#ifndef TRM_JOBS_METADATA_H
#define TRM_JOBS_METADATA_H

#include "jobs/shape.h"
#include "jobs/spec.h"
#include "runtime/bytes.h"

#define TRM_JOB_NAME_BYTES 64u
#define TRM_TOTAL_NAME_BYTES 48u
#define TRM_INPUT_NAME_BYTES 64u
#define TRM_OUTPUT_NAME_BYTES 64u
#define TRM_FORM_BYTES_MAX (1u << 30) /* of `bytes` */
#define TRM_FORM_LINES_MAX (1u << 20) /* of `lines` */

/* How a source's files are cut into records. */
typedef enum trm_form {
    TRM_FORM_LINE = 0,
    TRM_FORM_BLOCK,
    TRM_FORM_FILE,
    TRM_FORM_NONE,
    TRM_FORM_LINES, /* `size` lines */
    TRM_FORM_BYTES, /* `size` bytes */
    TRM_FORM_BEGIN, /* lines that begin with `begin` */
    TRM_FORM_CSV,
    TRM_FORM_END /* up to the delimiter in `begin` */
} trm_form;
#define TRM_FORM_LAST TRM_FORM_END
#define TRM_BEGIN_BYTES 64u

typedef struct trm_record_form {
    uint32_t form;               /* trm_form */
    uint32_t size;               /* LINES, BYTES; else 0 */
    char begin[TRM_BEGIN_BYTES]; /* BEGIN; END, where "" is a zero byte; else "" */
} trm_record_form;

/* A job of a program. Its sources of files, outputs and totals are those of the program from a number on. */
typedef struct trm_metadata_job {
    char name[TRM_JOB_NAME_BYTES];
    bool map_only;     /* what map emits is the output */
    bool sorted;       /* wants split points before its maps */
    bool one_group;    /* all pairs have the same key */
    bool reduces_data; /* its reduce reads a data set as it is */
    uint8_t sources_count;
    uint8_t data[TRM_SOURCES_MAX];   /* 1 + the data set that the source reads; 0: files */
    bool maps[TRM_SOURCES_MAX];      /* … with a map */
    uint8_t sides;                   /* data sets that all of its tasks can read whole … */
    uint8_t side[TRM_SIDES_MAX];     /* … and which, from 0 */
    uint8_t files;                   /* the first of its sources of files */
    uint8_t data_sets;               /* that it writes; 0: it leaves files … */
    uint8_t writes[TRM_OUTPUTS_MAX]; /* … and which they are, from 0 */
    uint8_t outputs, outputs_count;
    uint8_t totals, totals_count;
} trm_metadata_job;

typedef struct trm_metadata {
    char name[TRM_JOB_NAME_BYTES]; /* of the last job */
    uint32_t jobs_count;
    trm_metadata_job job[TRM_JOBS_MAX]; /* each behind those whose data sets it reads */
    uint32_t sources_count;
    struct {
        char from[TRM_INPUT_NAME_BYTES]; /* "": the inputs without a name */
        trm_record_form form;
    } source[TRM_SOURCES_MAX];
    uint32_t sides_count;
    char side[TRM_SIDES_MAX][TRM_INPUT_NAME_BYTES];
    uint32_t outputs_count;
    char output[TRM_OUTPUTS_MAX][TRM_OUTPUT_NAME_BYTES]; /* the directory; "": the output's own */
    uint32_t totals_count;
    char totals[TRM_TOTALS_MAX][TRM_TOTAL_NAME_BYTES];
    bool has_driver;      /* it decides which jobs run, and how often */
    bool map_only;        /* all jobs are */
    bool folds;           /* every source of files has a fold */
    bool sorted;          /* a job is */
    bool one_group;       /* all are */
    uint64_t params_hash; /* of names and values, filled in by whoever sets them: a resumed job must match */
    uint32_t kernel_crc;  /* CRC-32C of the shared object, or the program, filled in by whoever loads it; 0:
                             unknown */
} trm_metadata;

/* Checks a description, whose shape is known already, and adds its facts to those of the program's jobs
 * before it; `self` is zeroed for the first. TRM_EJOB with the reason; then it is as it was. */
trm_status trm_metadata_add(trm_metadata *self, const trm_job *job, const trm_shape *shape, trm_err *err);
/* Whether the description was made for this library: must be asked before anything else of it is looked at.
 */
trm_status trm_job_check_version(const trm_job *job, trm_err *err);

bool trm_record_form_valid(const trm_record_form *self);
void trm_record_form_encode(const trm_record_form *self, trm_writer *out);
void trm_record_form_decode(trm_record_form *self, trm_reader *in);

/* One encoding of one metadata. The decoder marks the reader failed on anything that trm_metadata_of would
 * not have made. */
void trm_metadata_encode(const trm_metadata *self, trm_writer *out);
void trm_metadata_decode(trm_metadata *self, trm_reader *in);

#endif
