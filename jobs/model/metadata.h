/* The description of a program's jobs, without their code. A rank never runs user code, so an executor
 * loads the kernel, extracts this metadata and sends it to the rank. */
#ifndef TRM_JOBS_MODEL_METADATA_H
#define TRM_JOBS_MODEL_METADATA_H

#include "jobs/model/shape.h"
#include "jobs/model/spec.h"
#include "jobs/trireme_private.h"
#include "runtime/base/bytes.h"

#define TRM_JOB_NAME_BYTES 64u
#define TRM_TOTAL_NAME_BYTES 48u
#define TRM_INPUT_NAME_BYTES 64u
#define TRM_OUTPUT_NAME_BYTES 64u
#define TRM_SHADOWED_TEXT_BYTES 160u
#define TRM_FORM_BYTES_MAX (1u << 30) /* limit of a source's .bytes */
#define TRM_FORM_LINES_MAX (1u << 20) /* limit of a source's .lines */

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
    TRM_FORM_END, /* up to the delimiter in `begin` */
    TRM_FORM_PATH,
    TRM_FORM_SCIENCE /* `size` is a trm_science_format */
} trm_form;
#define TRM_FORM_LAST TRM_FORM_SCIENCE

/* In the order of trm_input. jobs/plan/science_records.h says what a record is. */
typedef enum trm_science_format {
    TRM_SCIENCE_NONE,
    TRM_SCIENCE_SDF,
    TRM_SCIENCE_MOL2,
    TRM_SCIENCE_PDB,
    TRM_SCIENCE_XYZ,
    TRM_SCIENCE_FASTA,
    TRM_SCIENCE_FASTQ
} trm_science_format;
#define TRM_SCIENCE_LAST TRM_SCIENCE_FASTQ

static inline const char *trm_science_format_name(trm_science_format format)
{
    static const char *const names[] = {"", "SDF", "MOL2", "PDB", "XYZ", "FASTA", "FASTQ"};
    return names[format];
}

#define TRM_BEGIN_BYTES 64u
#define TRM_NAMED_FIELDS_BYTES 64u

/* Whether records are made of lines. */
static inline bool trm_form_is_text(uint32_t form)
{
    return form <= TRM_FORM_BLOCK || form == TRM_FORM_LINES || form == TRM_FORM_BEGIN ||
           form == TRM_FORM_CSV || form == TRM_FORM_SCIENCE;
}

/* Whether --encoding applies to it. */
static inline bool trm_form_has_encoding(uint32_t form)
{
    return trm_form_is_text(form) || form == TRM_FORM_END || form == TRM_FORM_FILE;
}

/* Whether each file, even an empty one, is one record. */
static inline bool trm_form_is_per_file(uint32_t form)
{
    return form == TRM_FORM_FILE || form == TRM_FORM_PATH;
}

/* Whether its map tasks are cases (workers/task/cases.h), however they are cut. */
static inline bool trm_form_makes_cases(uint32_t form)
{
    return form == TRM_FORM_NONE || form == TRM_FORM_PATH;
}

typedef struct trm_record_form {
    uint32_t form;               /* trm_form */
    uint32_t size;               /* LINES, BYTES, SCIENCE; else 0 */
    char begin[TRM_BEGIN_BYTES]; /* for BEGIN and END (there "" means a zero byte); else "" */
} trm_record_form;

/* Of a source whose tasks are cut by records: what it takes to count them as its maps will read them. */
typedef struct trm_record_cut {
    uint32_t records; /* per task; 0: the source is cut by bytes, and the rest is zero */
    uint64_t reading;
    bool is_table, has_whole;
    char separator[16];
} trm_record_cut;

/* One job of a program. Its file sources, outputs and totals are ranges of the program's lists. */
typedef struct trm_metadata_job {
    char name[TRM_JOB_NAME_BYTES];
    bool map_only;     /* what map emits is the output */
    bool sorted;       /* needs split points before its maps run */
    bool one_group;    /* all pairs have the same key */
    bool by_records;   /* some source is cut by records */
    bool by_content;   /* as in trm_job */
    bool collects;     /* the kernel is map-only, but reduce tasks write the output of its many maps */
    bool reduces_data; /* its reduce reads a data set without a map */
    uint8_t sources_count;
    uint8_t data[TRM_SOURCES_MAX];   /* 1 + the data set that the source reads; 0: files */
    bool maps[TRM_SOURCES_MAX];      /* whether the source has a map */
    uint16_t pairs[TRM_SOURCES_MAX]; /* per task, if the source's cases are the pairs of a data set; else 0 */
    uint8_t stored;                  /* the sources whose tasks the store takes, as bits */
    uint8_t sides;                   /* number of data sets read as side inputs */
    uint8_t side[TRM_SIDES_MAX];     /* their indexes, from 0 */
    uint8_t files;                   /* index of its first file source */
    uint8_t data_sets;               /* number of data sets written; 0: it writes files */
    uint8_t writes[TRM_OUTPUTS_MAX]; /* their indexes, from 0 */
    uint8_t outputs, outputs_count;
    uint8_t totals, totals_count;
} trm_metadata_job;

/* Why Trireme does not see what user code reads and writes. */
typedef enum trm_unwatched {
    TRM_WATCHED = 0, /* or there is no user code */
    TRM_UNWATCHED_ASKED,
    TRM_UNWATCHED_FORBIDDEN,
    TRM_UNWATCHED_TRACED,
    TRM_UNWATCHED_LEAK_CHECK,
    TRM_UNWATCHED_PROGRAM /* a task has started one that cannot run under the watcher */
} trm_unwatched;

typedef struct trm_metadata {
    char name[TRM_JOB_NAME_BYTES]; /* of the last job */
    uint32_t jobs_count;
    trm_metadata_job job[TRM_JOBS_MAX]; /* writers of a data set come before its readers */
    uint32_t sources_count;
    struct {
        char from[TRM_INPUT_NAME_BYTES]; /* "": the inputs without a name */
        trm_record_form form;
        trm_record_cut cut;
        /* The start of .fields, if it has names and there is no --header: its files then need a format. */
        char named_fields[TRM_NAMED_FIELDS_BYTES];
    } source[TRM_SOURCES_MAX];
    uint32_t sides_count;
    char side[TRM_SIDES_MAX][TRM_INPUT_NAME_BYTES];
    uint32_t outputs_count;
    char output[TRM_OUTPUTS_MAX][TRM_OUTPUT_NAME_BYTES]; /* subdirectory; "": the output directory itself */
    uint32_t totals_count;
    char totals[TRM_TOTALS_MAX][TRM_TOTAL_NAME_BYTES];
    bool has_driver;    /* a driver decides which jobs run, and how often */
    bool drives_itself; /* that driver is Trireme's: it runs each job once, and counts the cases of data sets
                         */
    bool map_only;      /* true of all jobs */
    bool folds;         /* every source of files has a fold */
    bool sorted;        /* true of some job */
    bool one_group;     /* true of all jobs */
    uint32_t traits;    /* trireme_private.h */
    bool has_user_code; /* the kernel is not bundled; set by executors */
    uint64_t params_hash;       /* of names and values, set with them; must match on resume */
    uint64_t maps_hash;         /* see kernel_identity.h; 0: none */
    uint64_t typed_fields_hash; /* the term of params_hash for fields that were given at their defaults */
    /* CRC-32C of the shared object or program, or a bundled kernel's revision (kernel_identity.h); 0: unknown
     */
    uint32_t kernel_crc;
    uint32_t rows_crc; /* of what gives a stored transcript its meaning; 0: the job stores no tasks */
    /* Names of the kernel that stay with another definition, as a list for a message. Hosts may differ. */
    char shadowed_names[TRM_SHADOWED_TEXT_BYTES];
    uint32_t unwatched; /* trm_unwatched; set by executors, and hosts may differ */
} trm_metadata;

/* Returns the number that the command or the program asks for; 0: neither does. */
static inline uint32_t trm_partitions_asked(const trm_metadata *self, const trm_spec *spec)
{
    if (spec->partitions)
        return spec->partitions;
    return self->traits & TRM_TRAIT_ONE_PART ? 1 : 0;
}

/* Whether the job uses a store. spec->reuse.dir does not tell, because the default store is only an offer. */
static inline bool trm_metadata_stores_tasks(const trm_metadata *self)
{
    return self->rows_crc;
}

static inline bool trm_metadata_has_own_driver(const trm_metadata *self)
{
    return self->has_driver && !self->drives_itself;
}

/* Returns the number of a job's source among the program's sources of files. */
static inline uint32_t trm_job_file_source(const trm_metadata_job *self, uint32_t source)
{
    uint32_t number = self->files;
    for (uint32_t i = 0; i < source; i++)
        number += !self->data[i];
    return number;
}

/* Whether its map is the command of --map. */
static inline bool trm_metadata_has_map_command(const trm_metadata *self, const trm_spec *spec)
{
    return self->maps_hash && trm_spec_param(spec, "map");
}

/* A sample would map costly records twice, so a job that is sorted and cut by records has one reduce task. */
static inline bool trm_job_has_one_reduce(const trm_metadata_job *self)
{
    return (self->one_group && !self->reduces_data && !self->collects) || (self->sorted && self->by_records);
}

static inline bool trm_metadata_cuts_by_records(const trm_metadata *self)
{
    for (uint32_t i = 0; i < self->jobs_count; i++)
        if (self->job[i].by_records)
            return true;
    return false;
}

/* Validates `job`, whose shape is already known, and appends its metadata to the program's. Zero `self`
 * before the first job. On failure returns TRM_EJOB with the reason and leaves `self` unchanged. */
trm_status trm_metadata_add(trm_metadata *self, const trm_job *job, const trm_shape *shape, trm_err *err);
/* Checks that `job` was compiled for this library. Call it before reading any other field. */
trm_status trm_job_check_version(const trm_job *job, trm_err *err);

/* Prints one line of advice if there are shadowed names. */
void trm_metadata_advise(const trm_metadata *self);

bool trm_record_form_valid(const trm_record_form *self);
void trm_record_form_encode(const trm_record_form *self, trm_writer *out);
void trm_record_form_decode(trm_record_form *self, trm_reader *in);

/* The encoding is canonical. The decoder marks the reader failed on anything that trm_metadata_add could not
 * have produced. */
void trm_metadata_encode(const trm_metadata *self, trm_writer *out);
void trm_metadata_decode(trm_metadata *self, trm_reader *in);
/* Returns the CRC of the description without its parameters and its kernel, or 0 if out of memory. */
uint32_t trm_metadata_checksum(const trm_metadata *self);

/* The data sets that a job reads, as sources or side inputs, as bits. */
static inline uint32_t trm_job_data_read(const trm_metadata_job *of)
{
    uint32_t read = 0;
    for (uint32_t i = 0; i < of->sources_count; i++)
        read |= of->data[i] ? 1u << (of->data[i] - 1) : 0;
    for (uint32_t i = 0; i < of->sides; i++)
        read |= 1u << of->side[i];
    return read;
}

#endif
