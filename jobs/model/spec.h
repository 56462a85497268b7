/* The validated options of one job. They are identical on all ranks, which share one command line. The
 * spec lives as long as the process and owns its strings. */
#ifndef TRM_JOBS_MODEL_SPEC_H
#define TRM_JOBS_MODEL_SPEC_H

#include "jobs/model/names.h"
#include "jobs/model/tables/date_choice.h"
#include "jobs/model/warnings/warning_policy.h"
#include "jobs/trireme.h"
#include "runtime/base/diag.h"
#include "runtime/os/file_calls.h"
#include "runtime/base/status.h"

#include <stdio.h>
#include <string.h>

typedef enum trm_compress_mode {
    TRM_COMPRESS_AUTO = 0,
    TRM_COMPRESS_NONE,
    TRM_COMPRESS_ZLIB,
    TRM_COMPRESS_ZSTD
} trm_compress_mode;
typedef enum trm_bind_mode { TRM_BIND_CORE = 0, TRM_BIND_NUMA, TRM_BIND_NONE } trm_bind_mode;
/* The file format that a module writes (trireme_writer.h). The values are part of a job's identity. */
typedef enum trm_written {
    TRM_WRITES_PLAIN = 0,
    TRM_WRITES_PARQUET,
    TRM_WRITES_NETCDF,
    TRM_WRITES_NPY
} trm_written;

#define TRM_ATTEMPTS_DEFAULT 4u
#define TRM_IO_TIMEOUT_MS_DEFAULT 330000u /* a file server may need five minutes to recover */
#define TRM_IO_TIMEOUT_HINT " (--io-timeout allows more time)" /* ends a message */
#define TRM_SKIPS_DEFAULT 100u                                 /* --skip-bad-records without a number */
#define TRM_SKIPS_MAX 65536u
#define TRM_LINE_BYTES_DEFAULT (16ull << 20)
#define TRM_RECORD_BYTES_DEFAULT (64ull << 20)
#define TRM_SPLIT_BYTES_MIN (1ull << 20)
#define TRM_SPLIT_BYTES_MAX (256ull << 20)
#define TRM_MEMORY_BYTES_MIN (16ull << 20)
#define TRM_FEW_EXECUTORS 8u /* even the smallest job gets so many, if there are */
#define TRM_EXECUTORS_MAX 256u
#define TRM_RANKS_MAX 65536u
#define TRM_PARTITIONS_MAX 65536u
#define TRM_TASKS_MAX (1u << 30)

/* -p name=value as given; converted to the declared type when the job is loaded. */
typedef struct trm_param_arg {
    char *name;
    char *value;
} trm_param_arg;

/* --file-format SUFFIX=MODULE */
typedef struct trm_own_format {
    char *suffix;
    char *module; /* absolute */
} trm_own_format;

#define TRM_OWN_FORMATS_MAX 8u
#define TRM_PIPES_MAX 64u /* inputs such as <(command) */
#define TRM_SPEC_TEXTS_MAX 32u
#define TRM_REPLICAS_MAX 2u
#define TRM_VOTERS_MAX 15u /* ranks that vote on the log */

typedef struct trm_spec {
    /* Which job: a built-in or installed kernel's name resolved to a path, a path, or
     * the program itself, whose functions are only called in executors. */
    char *kernel_name;      /* as given */
    char *kernel_path;      /* NULL with own_program */
    bool own_program;       /* the job is the one that this program declares */
    bool maps_by_command;   /* --map */
    bool has_commands;      /* --map, --combine or --reduce: they are among `params` */
    bool farm;              /* `trireme each` started the job: its total "failed" counts commands */
    uint64_t farm_commands; /* in its list */
    bool transient;         /* a farm without -o: it shows only warnings and errors, and keeps nothing */
    trm_param_arg *params;
    unsigned params_count;
    char *settings;         /* settings.h; NULL: none */
    uint64_t settings_hash; /* of those that are not frozen */

    /* The queue whose commands the launch runs before any task. */
    struct {
        char *dir; /* absolute; NULL: none */
        uint64_t allocation;
        uint64_t farm;      /* the submission with whose end the dealing ends; 0: it serves all */
        uint64_t idle_ms;   /* without a farm: it ends after so long without work */
        bool writes_output; /* the job's tasks run afterwards */
    } queue;

    /* --reuse (jobs/reuse/reuse_dir.h). */
    struct {
        char *dir;       /* absolute; NULL: not given */
        char *output;    /* the command's -o, also where this launch has another; or NULL */
        uint32_t launch; /* its number in the store; 0: it has none */
        bool helps;      /* another launch holds the output */
        char *redo;      /* the records of --redo, each with a newline; or NULL */
        uint64_t token;  /* with `redo`: the same in all launches of one command */
        bool adopts, is_dry_run;
        bool is_partial; /* --finished */
        bool is_joined;  /* the command's own output is one file or stream */
        bool is_default; /* no option has named `dir`, which is in the output */
    } reuse;

    bool same_process, private_dir; /* as in trm_job */
    /* --unwatched (workers/watch/watching.h). */
    struct {
        bool is_all;
        char *names; /* of variables, and absolute paths, each followed by a newline; or NULL */
    } unwatched;

    /* --records: the record format for sources that read lines; fields as in trm_source. All zero: not
     * given. */
    struct {
        uint32_t lines;
        uint64_t bytes;
        char *begin, *end;
        bool file, csv, path;
        uint8_t science; /* trm_science_format */
    } records;
    char *encoding;      /* of text without a byte order mark, as iconv names it; NULL: not given */
    bool header;         /* the first record of each file is left out */
    uint32_t skip_lines; /* lines before the first record of each file */
    char separator[2];   /* of the fields of tables; "": the source's own */
    char decimal[2];     /* "." or ","; "": not given */
    uint64_t skip_bytes; /* before the first record of each file, if records have a fixed size */
    char *columns;       /* those that files with a format show; NULL: all */
    char *where;         /* the conditions of --where, each followed by a newline (conditions.h); or NULL */
    char *column_types;  /* NAME:TYPE,… for files with a format; or NULL */
    bool absent_is_null; /* --absent-as-null */
    bool common_times;   /* --common-times */
    trm_date_choice dates;
    trm_own_format own_formats[TRM_OWN_FORMATS_MAX];
    unsigned own_formats_count;
    bool ignores_ranges;         /* --valid-range off */
    uint32_t rules, rules_given; /* --rule (job_rules.h): its values, and which it names */

    char **inputs; /* patterns, files, directories, as given */
    unsigned inputs_count;
    char *beside[TRM_SIDES_MAX]; /* --beside, likewise */
    unsigned besides_count;
    char *output_dir;  /* absolute */
    char *state_dir;   /* absolute; output_dir/.trireme unless --state */
    char *scratch_dir; /* absolute; where private directories are made */
    char *stdin_path;  /* absolute; the ranks' copy of standard input; NULL: not an input */
    /* The descriptors that are inputs. The first is copied to stdin_path: see trm_spec_pipe_path. */
    int pipes[TRM_PIPES_MAX];
    unsigned more_pipes; /* how many follow the first */
    char *result;        /* final destination: "-" (standard output) or a --single file; NULL: output_dir */
    bool overwrite;
    trm_pack pack;            /* --gzip, --zstd, --xz, --bzip2 */
    trm_format format;        /* of outputs that are text: TRM_TEXT_CSV, _JSON or _SHEET; 0: not given */
    const char *array_format; /* --format netcdf or npy, which is also among `params`; static, or NULL */
    trm_written written;      /* in place of those two; `pack` then applies inside the file */

    uint32_t partitions;   /* 0: chosen from the total number of executors */
    uint64_t tasks;        /* --tasks; 0: not given */
    uint32_t task_records; /* --task-records; 0: not given */
    uint64_t split_bytes;  /* 0: chosen by trm_plan_build */
    uint64_t line_bytes_max;
    uint64_t record_bytes_max;

    uint32_t executors;      /* per rank; 0: the rank's cores / executor_cores */
    uint32_t executor_cores; /* 0 means 1 */
    uint32_t gpus;           /* per executor */
    uint32_t gpu_shares;     /* read it with trm_spec_gpu_shares; 0: not given */
    trm_bind_mode bind;
    uint64_t memory_bytes;  /* per rank; 0: its share of the machine */
    uint64_t command_bytes; /* --memory of a farm, per executor; 0: not given */
    uint32_t attempts_max;
    uint64_t task_timeout_ms; /* 0: none */
    uint64_t io_timeout_ms;   /* read it with trm_spec_io_timeout_ms; 0: the default */
    uint32_t skips_max;       /* --skip-bad-records, per job; 0: none */
    bool never_twice;         /* --speculate off */
    bool is_restartable;      /* --restartable */
    bool no_overcommit;       /* --memory-overcommit off */
    bool no_checkpoints;      /* --checkpoints off */
    uint32_t replicas;        /* hosts on which a finished map output is kept: 1 or 2 */
    trm_compress_mode compress;
    int compress_level; /* zlib's, 1 … 9 */

    uint64_t election_timeout_ms; /* silence of a leader after which another is elected; 0: the default */
    uint32_t voters;              /* maximum number of voters; 0: the default */
    bool unsafe_recover;          /* go on without a majority of the last launch's logs */

    /* These apply to this launch, not to the job. */
    uint64_t deadline_ns;   /* on this host's clock (runtime/base/clock.h); 0: no limit */
    uint64_t began_wall_ms; /* when this rank began; 0: unknown */
    bool has_full_time;     /* no later launch will have much more time */

    trm_warning_policy warnings;
    bool quiet, verbose, report_bindings;

    uint16_t text_at[TRM_SPEC_TEXTS_MAX]; /* for spec_memory.h */
    unsigned texts_count;
} trm_spec;

/* Returns the value of -p NAME: "" if it has none, and NULL if it is not given. */
static inline const char *trm_spec_param(const trm_spec *self, const char *name)
{
    for (unsigned i = 0; i < self->params_count; i++)
        if (strcmp(self->params[i].name, name) == 0)
            return self->params[i].value ? self->params[i].value : "";
    return NULL;
}

/* How many commands may use one GPU at a time. */
static inline uint32_t trm_spec_gpu_shares(const trm_spec *self)
{
    return self->gpu_shares ? self->gpu_shares : 1;
}

/* How long one of Trireme's file calls may make no progress before the job warns, and turns to other ranks.
 */
static inline uint64_t trm_spec_io_notice_ms(const trm_spec *spec)
{
    return spec->io_timeout_ms ? spec->io_timeout_ms : TRM_FILE_CALL_NOTICE_MS;
}

/* How long it may do so before the job stops waiting for it. */
static inline uint64_t trm_spec_io_timeout_ms(const trm_spec *spec)
{
    return spec->io_timeout_ms ? spec->io_timeout_ms : TRM_IO_TIMEOUT_MS_DEFAULT;
}

static inline bool trm_spec_runs_commands(const trm_spec *spec)
{
    return spec->farm || spec->has_commands;
}

/* Whether each command brings its own size. Those of a farm all have the size of an executor. */
static inline bool trm_spec_serves(const trm_spec *spec)
{
    return spec->queue.dir && !spec->queue.farm;
}

/* Whether executors have a memory limit. For commands it is `ulimit -d`. */
static inline bool trm_spec_limits_memory(const trm_spec *spec)
{
    if (trm_spec_serves(spec))
        return false;
    return !trm_spec_runs_commands(spec) || spec->memory_bytes || spec->command_bytes;
}

/* Writes the path of the copy of pipe `number`, from 0 to more_pipes. Returns false if it is too long. */
static inline bool trm_spec_pipe_path(const trm_spec *spec, unsigned number, char *out, size_t room)
{
    int len = number ? snprintf(out, room, "%s-%u", spec->stdin_path, number)
                     : snprintf(out, room, "%s", spec->stdin_path);
    return len >= 0 && (size_t)len < room;
}

/* Whether the result goes to standard output. Such a job keeps no state and cannot be resumed. */
static inline bool trm_spec_is_passed_on(const trm_spec *spec)
{
    return spec->result && spec->result[0] == '-';
}

static inline bool trm_spec_writes_arrays(const trm_spec *spec)
{
    return spec->written == TRM_WRITES_NETCDF || spec->written == TRM_WRITES_NPY;
}

static inline bool trm_spec_can_resume(const trm_spec *spec)
{
    return !trm_spec_is_passed_on(spec) && !spec->transient;
}

static inline trm_diag_level trm_spec_diag_level(const trm_spec *spec)
{
    if (spec->quiet)
        return TRM_DIAG_ERROR;
    if (spec->verbose)
        return TRM_DIAG_DEBUG;
    return spec->transient ? TRM_DIAG_WARN : TRM_DIAG_INFO;
}

/* Whether --reuse names the store. --overwrite is then refused. */
static inline bool trm_spec_names_store(const trm_spec *spec)
{
    return spec->reuse.dir && !spec->reuse.is_default;
}

/* Whether the command leaves the job's output alone. */
static inline bool trm_spec_only_looks(const trm_spec *spec)
{
    return spec->reuse.adopts || spec->reuse.is_partial || spec->reuse.is_dry_run;
}

/* How to discard the job in an output directory, for messages. */
static inline const char *trm_spec_discard_remedy(const trm_spec *spec)
{
    return trm_spec_names_store(spec) ? "remove it" : "use --overwrite";
}

/* The location of the result, for messages. */
static inline const char *trm_spec_result(const trm_spec *spec)
{
    return trm_spec_is_passed_on(spec) ? "standard output" : spec->result ? spec->result : spec->output_dir;
}

#endif
