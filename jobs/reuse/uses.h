/* What an attempt has done with files and variables: its *uses*, as the watcher lists them.
 *
 *     a list:  u64 life · u64 parent · u64 began_us · u64 ended_us · u32 stage · uses up to the end
 *     a use:   u8 kind · u64 value · u64 stamp · blob name, with its zero byte
 *
 * A list is the body of an entry (entries.h). Uses that many attempts share are in a list of their own, which
 * the others name as their parent.
 *
 * A file is named as the task named it, relative to the launch directory, so that a project may move. If the
 * task gave an absolute path in that directory, "/./" marks where the directory ends. Stores keep these
 * values, so they never change. */
#ifndef TRM_JOBS_REUSE_USES_H
#define TRM_JOBS_REUSE_USES_H

#include "runtime/base/bytes.h"
#include "runtime/base/siphash.h"

#include <string.h>
#include <sys/stat.h>

#define TRM_USES_BYTES_MAX (32u << 20)      /* of a list */
#define TRM_USE_READ_BYTES_MAX (16u << 20)  /* a larger file counts by its size, its time and a sample */
#define TRM_USE_LOOKED_BYTES_MAX (1u << 20) /* a larger file counts by its size */
#define TRM_USE_LAUNCH_MARK "/./"
#define TRM_USE_VARIABLES_NAME "variables" /* in a run store: the table of its executors */
#define TRM_USE_STAGE_STORED 0u /* of the first job; otherwise 1 + the stage's number, or one of the next */
#define TRM_USE_STAGE_STEPS (1u << 30) /* plus a later job, for its stored tasks */
#define TRM_USE_STAGE_LOADING UINT32_MAX

typedef enum trm_use_kind {
    TRM_USE_READ = 0, /* bytes that the attempt had not written */
    TRM_USE_UPDATED, /* the same, or its absence, but it then wrote the file; `stamp` is the value that it has
                        left, or 0 if it has removed it, or replaced it in place of a hidden one
                        (step_notes.h) */
    TRM_USE_LOOKED,  /* the attributes of a file, as Python does before it takes a compiled module */
    TRM_USE_SOUGHT,  /* whether a name exists: 1 or 0; for 0, `stamp` is a trm_miss */
    TRM_USE_LISTED,  /* the names in a directory (listings.h) */
    TRM_USE_LINKED,  /* where a name with a symbolic link leads */
    TRM_USE_VARIABLE,
    TRM_USE_FOUND,     /* where a search path leads for a name, as in "PATH=xtb" */
    TRM_USE_LOCATION,  /* the result has the path of the launch directory */
    TRM_USE_TAKEN,     /* no input: the stamp that an updated file had before */
    TRM_USE_WRITTEN,   /* the value is 0, or the machine if the file is on its own disk */
    TRM_USE_READ_BACK, /* written, and also read */
    TRM_USE_MADE, /* no input: a farm's command has left it, and not as a temporary file; a value as above */
    TRM_USE_PRODUCT /* a stored task has made it, and a later job may read it; a value as if it were read */
} trm_use_kind;

typedef enum trm_miss {
    TRM_MISS_LOOKED = 0,
    TRM_MISS_REPLACED, /* the attempt then made its own in place of a hidden one (step_notes.h), or may yet */
    TRM_MISS_OPENED
} trm_miss;

typedef struct trm_use {
    trm_use_kind kind;
    uint64_t value; /* of the input, 0 if it is missing */
    uint64_t stamp; /* of the file that was read or left, or 0 */
    const char *name;
} trm_use;

typedef struct trm_use_list {
    uint64_t life;               /* of the job whose attempt it is (reuse_note.h); 0: none */
    uint64_t parent;             /* the key of a shared list, or 0 */
    uint64_t began_us, ended_us; /* by the wall clock */
    uint32_t stage;
} trm_use_list;

static inline uint32_t trm_use_stage_of_stored(uint32_t job)
{
    return job ? TRM_USE_STAGE_STEPS + job : TRM_USE_STAGE_STORED;
}

static inline bool trm_use_is_write(trm_use_kind kind)
{
    return kind == TRM_USE_WRITTEN || kind == TRM_USE_READ_BACK;
}

/* People tidy logs away, and do not mean to repeat the work by that. */
static inline bool trm_path_is_log(const char *path)
{
    const char *suffix = strrchr(path, '.');
    return suffix && (strcmp(suffix, ".log") == 0 || strcmp(suffix, ".err") == 0);
}

void trm_use_encode(const trm_use *self, trm_writer *out);
/* Borrows the name from `in`. Returns false at the end, and if it has marked `in` failed. */
bool trm_use_next(trm_use *out, trm_reader *in);
/* Identifies a use with all its fields. Never 0. */
uint64_t trm_use_hash(const trm_use *self);

/* Appends a whole entry with the flag TRM_ENTRY_USES or TRM_ENTRY_SHARED among `flags`. */
void trm_use_list_encode(const trm_use_list *self, trm_hash key, uint32_t flags, const trm_writer *uses,
                         trm_writer *out);
/* Leaves `in` at the first use. */
void trm_use_list_decode(trm_use_list *self, trm_reader *in);

/* Returns the part of a name that is the same wherever the project is. */
const char *trm_use_file_name(const char *name);
/* Writes the name of an absolute path, which may be `out` only if it is not in the launch directory. */
void trm_use_name_of(char *out, size_t room, const char *path, const char *launch_dir);

/* What the present values of inputs depend on. Relative names are those of `launch_dir`. */
typedef struct trm_use_world {
    const char *launch_dir;
    trm_writer variables; /* from trm_use_variables_describe */
    const char *exempt;   /* as spec->unwatched.names */
    const struct trm_spec *spec;
    struct trm_created_names *created;
} trm_use_world;

/* Appends a table of this process's environment. Only search paths can be read from it. */
void trm_use_variables_describe(trm_writer *out);
/* Whether the variable says something about the computation, and not about a host, a login or a launch. */
bool trm_use_variable_counts(const char *name);
/* Returns its entry's value in the table, or NULL. */
const char *trm_use_variable_find(const trm_use_world *world, const char *name);
bool trm_use_is_exempt(const trm_use_world *world, const trm_use *use);
/* Whether an absolute path belongs to Trireme, or to a runtime system's cache or session. */
bool trm_use_is_never_data(const trm_use_world *world, const char *path);

static inline bool trm_path_is_under(const char *path, const char *dir)
{
    size_t len = strlen(dir);
    return len && strncmp(path, dir, len) == 0 && (!path[len] || path[len] == '/');
}

/* The variables for which TRM_USE_FOUND is noted; NULL ends them. */
extern const char *const trm_use_search_paths[];
/* Writes the first file that a search finds, or returns false. Blocks. */
bool trm_use_search(char *out, const trm_use_world *world, const char *name);

/* Stands for this host in the value of a written file. */
uint64_t trm_use_machine(void);
/* Its upper half tells one writing of a file from another, on any host. */
uint64_t trm_use_stamp(const struct stat *about);
/* Sets the value and the stamp of an input to what they are now. Keeps the value of a file that still has the
 * stamp. Blocks. */
void trm_use_renew(trm_use *self, const trm_use_world *world);
/* Whether an input is as it was. Blocks. */
bool trm_use_holds(const trm_use *self, const trm_use_world *world);

#endif
