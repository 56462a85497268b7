#include "config.h" /* system extensions, before any header of the system */

#include "jobs/plan/inputs.h"

#include "jobs/plan/input_file.h"
#include "jobs/plan/input_names.h"
#include "jobs/plan/result_doubts.h"
#include "jobs/model/results/manifest.h"
#include "jobs/model/names.h"
#include "jobs/plan/text_encoding.h"
#include "runtime/base/array.h"
#include "runtime/os/background.h"
#include "runtime/base/diag.h"
#include "runtime/os/parallel.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PART_PREFIX "part-"

/* A directory or file, identified by device and inode rather than by path. */
typedef struct place {
    bool there;
    dev_t dev;
    ino_t ino;
} place;

/* A path from the command line, a pattern or a list. */
typedef struct named {
    char *path;       /* absolute; owned */
    const char *list; /* the list that names it, or NULL */
    uint32_t line;
    bool matched; /* by a pattern */
    bool linked;  /* a symbolic link; the fields below describe its target */
    mode_t mode;
    place place;
    trm_plan_file file;
} named;

typedef struct expansion {
    const trm_spec *spec;
    char *const *inputs;
    unsigned inputs_count;
    trm_plan *plan;
    named *named;
    uint32_t named_count, named_room;
    char here[PATH_MAX]; /* the working directory; "": not looked up yet */
    char path[PATH_MAX]; /* absolute path of the current entry */
    size_t len;
    place output, state, scratch;
    place store, reuse_output; /* of --reuse; a helper has an output of its own */
    place result;         /* this command's single file from an earlier run: read only if named explicitly */
    char asked[PATH_MAX]; /* the last directory that find_container checked */
    const place *container; /* the cached result for it */
    uint64_t outputs_left_out, names_left_out;
    char data_left_out[PATH_MAX]; /* the first skipped name that may hold data */
    bool state_left_out, result_left_out, result_named;
    const struct entry_list *result_above; /* of the directory above the current one, if that is a job's */
    char checked[PATH_MAX];                /* the last directory whose part was named */
    uint64_t results;                      /* job manifests seen; a result may have no other file */
    trm_err *err;
    trm_int_map fresh; /* the directories that have been refreshed */
} expansion;

trm_status trm_inputs_refuse(const char *path, int number, trm_err *err)
{
    if (number == ENOENT || number == ENOTDIR)
        return trm_err_set(err, TRM_EINPUT, "input '%s' does not exist", path);
    if (number == ENOMEM)
        return trm_err_set(err, TRM_ENOMEM, "no memory to examine input '%s'", path);
    return trm_err_errno(err, TRM_EINPUT, number, "input '%s' cannot be read", path);
}

/* ---- Directory identity ------------------------------------------------------------------------ */

static place place_of(const struct stat *about)
{
    return (place){.there = true, .dev = about->st_dev, .ino = about->st_ino};
}

/* A missing or unset path gives a place that matches nothing. An inaccessible path is an error, because it
 * may be a directory that must not be read. */
static trm_status find_place(place *out, const char *path, trm_err *err)
{
    struct stat about;
    int number = path && path[0] ? trm_shared_stat(path, true, &about) : ENOENT;
    *out = number == 0 ? place_of(&about) : (place){.there = false};
    if (number == 0 || number == ENOENT || number == ENOTDIR)
        return TRM_OK;
    return trm_err_errno(err, TRM_EOUTPUT, number, "'%s' cannot be accessed", path);
}

static bool is_same_place(const place *a, const place *b)
{
    return a->there && b->there && a->dev == b->dev && a->ino == b->ino;
}

/* Removes the last component of a path; the root stays. */
static void go_up(char *path)
{
    char *slash = strrchr(path, '/');
    slash[slash == path] = 0;
}

/* Finds the innermost of the job's own directories at or above `dir`, a path without links. Truncates `dir`.
 */
static trm_status search_upward(const expansion *self, char *dir, const place **out)
{
    for (;; go_up(dir)) {
        place here;
        trm_status status = find_place(&here, dir, self->err);
        if (status != TRM_OK)
            return status;
        *out = is_same_place(&here, &self->output)  ? &self->output
               : is_same_place(&here, &self->state) ? &self->state
                                                    : NULL;
        if (*out || !dir[1])
            return TRM_OK;
    }
}

/* Sets *out to the output or state directory that contains the input, or to NULL. Caches the result for
 * consecutive files in the same directory. */
static trm_status find_container(expansion *self, const named *at, const place **out)
{
    char dir[PATH_MAX], found[PATH_MAX];
    *out = NULL;
    if (!self->output.there && !self->state.there)
        return TRM_OK;
    strcpy(dir, at->path);
    if (at->linked && !realpath(at->path, dir))
        return trm_inputs_refuse(at->path, errno, self->err);
    if (!S_ISDIR(at->mode))
        go_up(dir);
    if (strcmp(dir, self->asked) != 0) {
        self->asked[0] = 0;
        if (!realpath(dir, found))
            return trm_inputs_refuse(dir, errno, self->err);
        trm_status status = search_upward(self, found, &self->container);
        if (status != TRM_OK)
            return status;
        strcpy(self->asked, dir);
    }
    *out = self->container;
    return TRM_OK;
}

/* ---- Files that are not data --------------------------------------------------------------------- */

/* A shell glob over a directory also matches a job's manifest. Other programs write an empty _SUCCESS. */
static trm_status find_manifest(const named *at, bool *out, trm_err *err)
{
    char head[TRM_MANIFEST_HEAD_BYTES + 1] = "";
    const char *name = strrchr(at->path, '/') + 1;
    *out = false;
    if (strncmp(name, TRM_SUCCESS_NAME, sizeof TRM_SUCCESS_NAME - 1) != 0)
        return TRM_OK;
    int fd = trm_shared_open(at->path, 0);
    ssize_t got = fd < 0 ? -1 : trm_shared_read(fd, head, sizeof head - 1, 0);
    trm_status status = got < 0 ? trm_inputs_refuse(at->path, errno, err) : TRM_OK;
    if (fd >= 0)
        close(fd);
    *out = got == 0 || trm_is_manifest(head);
    return status;
}

/* Whether the component `name` of `path` holds the kept files of a finished job. */
static bool is_kept_dir(const char *path, const char *name)
{
    struct stat about;
    char manifest[PATH_MAX + sizeof TRM_SUCCESS_NAME];
    if (strcspn(name, "/") != sizeof TRM_KEPT_NAME - 1 ||
        strncmp(name, TRM_KEPT_NAME, sizeof TRM_KEPT_NAME - 1) != 0)
        return false;
    snprintf(manifest, sizeof manifest, "%.*s" TRM_SUCCESS_NAME, (int)(name - path), path);
    return trm_shared_stat(manifest, true, &about) == 0;
}

/* Decides on a path whose component `name`, which points into it, looks hidden or unfinished. */
static bool skips(expansion *self, const char *path, const char *name)
{
    struct stat about;
    char upto[PATH_MAX];
    /* If it cannot be examined, it stays among the inputs, and so gets its error. */
    if (trm_input_is_partition(name) && (trm_shared_stat(path, true, &about) != 0 || S_ISDIR(about.st_mode)))
        return false;
    self->names_left_out++;
    if (self->data_left_out[0] || trm_input_is_bookkeeping(name) || is_kept_dir(path, name))
        return true;
    snprintf(upto, sizeof upto, "%.*s", (int)(strchrnul(name, '/') - path), path);
    place found = {.there = false};
    if (trm_shared_stat(upto, true, &about) == 0)
        found = place_of(&about);
    if (!is_same_place(&found, &self->output) && !is_same_place(&found, &self->state) &&
        !is_same_place(&found, &self->result) && !is_same_place(&found, &self->scratch))
        strcpy(self->data_left_out, upto);
    return true;
}

/* ---- Directories ----------------------------------------------------------------------------------- */

typedef struct entry {
    char *name;
    unsigned char type; /* DT_REG, DT_DIR, DT_LNK or DT_UNKNOWN */
} entry;

typedef struct entry_list {
    entry *entries;
    size_t count, room;
    bool has_state, has_manifest, has_part, has_farm; /* as the output directory of a job has */
} entry_list;

static void free_entries(entry_list *self)
{
    for (size_t i = 0; i < self->count; i++)
        free(self->entries[i].name);
    free(self->entries);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const entry *)a)->name, ((const entry *)b)->name);
}

static bool keep_entry(entry_list *self, const struct dirent *found)
{
    if (!TRM_RESERVE(self->entries, self->room, self->count + 1))
        return false;
    char *name = strdup(found->d_name);
    if (!name)
        return false;
    self->entries[self->count++] = (entry){name, found->d_type};
    return true;
}

/* A rank's own directory in scratch, as mkdtemp names it. */
static bool is_scratch(const struct dirent *found)
{
    return strncmp(found->d_name, TRM_SCRATCH_PREFIX, sizeof TRM_SCRATCH_PREFIX - 1) == 0 &&
           strlen(found->d_name) == sizeof TRM_SCRATCH_PREFIX + 5 && found->d_type != DT_REG;
}

static bool is_left_out(expansion *self, const struct dirent *found, bool in_scratch)
{
    const char *name = found->d_name;
    bool manifest = strcmp(name, TRM_SUCCESS_NAME) == 0;
    self->results += manifest;
    if (manifest || name[0] == '.' || (in_scratch && is_scratch(found)))
        return true;
    if (!trm_input_is_hidden(name) && !trm_input_is_unfinished(name))
        return false;
    char path[PATH_MAX + NAME_MAX + 2];
    snprintf(path, sizeof path, "%s/%s", self->path, name);
    return skips(self, path, path + self->len + 1);
}

static trm_status list_directory(expansion *self, DIR *stream, bool in_scratch, entry_list *out)
{
    for (;;) {
        trm_blocking("list", self->path);
        errno = 0;
        struct dirent *found = readdir(stream);
        if (!found && errno)
            return trm_inputs_refuse(self->path, errno, self->err);
        if (!found)
            break;
        unsigned char type = found->d_type;
        out->has_state |= strcmp(found->d_name, TRM_STATE_DIR_NAME) == 0;
        out->has_farm |= strcmp(found->d_name, TRM_FARM_NAME) == 0;
        out->has_manifest |=
            strcmp(found->d_name, TRM_SUCCESS_NAME) == 0 && (type == DT_REG || type == DT_UNKNOWN);
        if (is_left_out(self, found, in_scratch))
            continue;
        out->has_part |= strncmp(found->d_name, PART_PREFIX, strlen(PART_PREFIX)) == 0;
        bool may_be_data = type == DT_REG || type == DT_DIR || type == DT_LNK || type == DT_UNKNOWN;
        if (may_be_data && !keep_entry(out, found))
            return trm_inputs_refuse(self->path, ENOMEM, self->err);
    }
    if (out->count)
        qsort(out->entries, out->count, sizeof *out->entries, by_name);
    return TRM_OK;
}

static bool is_result(expansion *self, const place *file)
{
    bool result = is_same_place(file, &self->result);
    self->result_left_out |= result;
    return result;
}

/* Sets *out to DT_REG or DT_DIR, or to DT_LNK for an entry to skip. Calls stat only for a link, if readdir
 * gave no type, or if the name is that of the result. */
static trm_status find_type(expansion *self, const entry *at, unsigned char *out)
{
    struct stat about;
    *out = at->type;
    if (at->type != DT_UNKNOWN && at->type != DT_LNK &&
        !(self->result.there && strcmp(at->name, basename(self->spec->result)) == 0))
        return TRM_OK;
    int number = trm_shared_stat(self->path, true, &about);
    if (number != 0)
        return trm_inputs_refuse(self->path, number, self->err);
    place found = place_of(&about);
    *out = S_ISDIR(about.st_mode)                               ? DT_DIR
           : S_ISREG(about.st_mode) && !is_result(self, &found) ? DT_REG
                                                                : DT_LNK;
    return TRM_OK;
}

static trm_status walk(expansion *self, int fd, unsigned depth);

static trm_status walk_below(expansion *self, unsigned depth)
{
    int fd = trm_shared_open(self->path, O_DIRECTORY);
    return fd < 0 ? trm_inputs_refuse(self->path, errno, self->err) : walk(self, fd, depth + 1);
}

static trm_status add_entry(expansion *self, const entry *at, unsigned depth)
{
    size_t len_before = self->len, name_len = strlen(at->name);
    if (self->len + 1 + name_len >= sizeof self->path)
        return trm_err_set(self->err, TRM_EINPUT, "the path of an input is too long: '%.512s/…'", self->path);
    if (self->path[self->len - 1] != '/')
        self->path[self->len++] = '/';
    memcpy(self->path + self->len, at->name, name_len + 1);
    self->len += name_len;
    unsigned char type;
    trm_status status = find_type(self, at, &type);
    if (status == TRM_OK && type == DT_DIR)
        status = walk_below(self, depth);
    else if (status == TRM_OK && type == DT_REG)
        status = trm_plan_add_file(self->plan, &(trm_plan_file){.path = self->path}, self->err);
    self->len = len_before;
    self->path[self->len] = 0;
    return status;
}

static bool is_of_reuse(const expansion *self, const place *here)
{
    return is_same_place(here, &self->store) || is_same_place(here, &self->reuse_output);
}

/* Excludes the job's own output and state directories. They may be inside an input directory, and exist when
 * the same command runs again. */
static bool is_own(expansion *self, const place *here)
{
    bool own = is_same_place(here, &self->output) || is_same_place(here, &self->state);
    self->outputs_left_out += own;
    return own || is_of_reuse(self, here);
}

static trm_status check_complete(expansion *self)
{
    trm_err why = {0};
    trm_result_warn_of_doubts(trm_fs_posix(), self->path);
    trm_status status = trm_manifest_check(trm_fs_posix(), self->path, &why);
    if (status == TRM_OK)
        return status;
    return trm_err_set(
        self->err, status == TRM_ENOMEM ? status : TRM_EINPUT, "%s%s", why.text,
        status == TRM_ELOST ? ": compute it again, or name its parts and add --allow edited-output" : "");
}

/* A result stands for its main output. */
static trm_status skip_named_output(const expansion *self)
{
    if (self->result_above->has_part || self->result_above->has_farm)
        return TRM_OK;
    return trm_err_set(self->err, TRM_EINPUT,
                       "an input is a result with only named outputs: name one of them, such as '%s'",
                       self->path);
}

static trm_status walk_entries(expansion *self, const entry_list *list, unsigned depth)
{
    const entry_list *above = self->result_above;
    if (above && list->has_manifest)
        return skip_named_output(self);
    bool is_unfinished = list->has_state && !list->has_manifest;
    if (is_unfinished && depth == 1)
        return trm_err_set(
            self->err, TRM_EINPUT,
            "input '%s' is the output of an unfinished job: finish that job, or name its parts "
            "and add --allow edited-output",
            self->path);
    if (is_unfinished) {
        trm_warn_named("'%s' is the output of an unfinished job: finish that job, or name the other inputs "
                       "[unfinished-input]",
                       self->path);
        return TRM_OK;
    }
    trm_status status = list->has_manifest ? check_complete(self) : TRM_OK;
    bool is_of_job = list->has_state || list->has_farm || list->has_part; /* the state may be elsewhere */
    self->result_above = list->has_manifest && is_of_job ? list : NULL;
    for (size_t i = 0; i < list->count && status == TRM_OK; i++)
        status = add_entry(self, &list->entries[i], depth);
    self->result_above = above;
    return status;
}

/* Takes ownership of `fd`. */
static trm_status walk(expansion *self, int fd, unsigned depth)
{
    place here;
    if (depth > TRM_INPUTS_DEPTH_MAX) {
        close(fd);
        return trm_err_set(self->err, TRM_EINPUT, "input '%s' is more than %u directories deep", self->path,
                           TRM_INPUTS_DEPTH_MAX);
    }
    trm_status status = find_place(&here, self->path, self->err);
    if (status != TRM_OK || is_own(self, &here)) {
        close(fd);
        return status;
    }
    DIR *stream = fdopendir(fd);
    if (!stream) {
        int number = errno;
        close(fd);
        return trm_inputs_refuse(self->path, number, self->err);
    }
    entry_list list = {0};
    status = list_directory(self, stream, is_same_place(&here, &self->scratch), &list);
    if (status == TRM_OK)
        status = walk_entries(self, &list, depth);
    free_entries(&list);
    closedir(stream);
    return status;
}

/* ---- Collecting input names ------------------------------------------------------------------------- */

static trm_status set_path(expansion *self, const char *name)
{
    size_t len = 0, name_len = strlen(name);
    if (!name[0])
        return trm_err_set(self->err, TRM_EINPUT, "an input has an empty name");
    if (name[0] != '/') {
        if (!self->here[0] && !getcwd(self->here, sizeof self->here))
            return trm_err_errno(self->err, TRM_EINPUT, errno, "input '%s': the working directory is gone",
                                 name);
        while (name[0] == '.' && name[1] == '/') {
            name += 2 + strspn(name + 2, "/");
            name_len = strlen(name);
        }
        strcpy(self->path, self->here);
        len = strlen(self->path);
        if (len > 1 && len + 1 < sizeof self->path)
            self->path[len++] = '/';
    }
    if (len + name_len >= sizeof self->path)
        return trm_err_set(self->err, TRM_EINPUT, "the path of an input is too long: '%.512s…'", name);
    memcpy(self->path + len, name, name_len + 1);
    self->len = len + name_len;
    while (self->len > 1 && self->path[self->len - 1] == '/')
        self->path[--self->len] = 0;
    return TRM_OK;
}

/* Appends a name to self->named; `from` gives its origin. */
static trm_status keep_name(expansion *self, const char *name, named from)
{
    trm_status status = set_path(self, name);
    if (status != TRM_OK)
        return status;
    if (!TRM_RESERVE(self->named, self->named_room, self->named_count + 1))
        return trm_inputs_refuse(self->path, ENOMEM, self->err);
    from.path = strdup(self->path);
    if (!from.path)
        return trm_inputs_refuse(self->path, ENOMEM, self->err);
    self->named[self->named_count++] = from;
    return TRM_OK;
}

static int by_bytes(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Even with GLOB_ERR, glob takes a failed readdir for the end of a directory, and a failed stat for a missing
 * file. These replacements record such errors. */
static _Thread_local int glob_errno;

static bool says_nothing_of_path(int number)
{
    return number != 0 && number != ENOENT && number != ENOTDIR && number != ELOOP && number != EACCES &&
           number != ENAMETOOLONG;
}

static void *glob_opendir(const char *path)
{
    trm_blocking("list", path);
    return opendir(path);
}

static struct dirent *glob_readdir(void *stream)
{
    errno = 0;
    struct dirent *found = readdir(stream);
    if (!found && errno)
        glob_errno = errno;
    return found;
}

static void glob_closedir(void *stream)
{
    closedir(stream);
}

static int glob_result_of(int number)
{
    if (says_nothing_of_path(number))
        glob_errno = number;
    return number ? -1 : 0;
}

static int glob_stat(const char *path, struct stat *about)
{
    return glob_result_of(trm_shared_stat(path, true, about));
}

static int glob_lstat(const char *path, struct stat *about)
{
    return glob_result_of(trm_shared_stat(path, false, about));
}

static trm_status keep_matches(expansion *self, const char *pattern)
{
    glob_t found = {.gl_opendir = glob_opendir,
                    .gl_readdir = glob_readdir,
                    .gl_closedir = glob_closedir,
                    .gl_stat = glob_stat,
                    .gl_lstat = glob_lstat};
    glob_errno = 0;
    int result = glob(pattern, GLOB_NOSORT | GLOB_ERR | GLOB_ALTDIRFUNC, NULL, &found);
    if (glob_errno) {
        result = GLOB_ABORTED;
        errno = glob_errno;
    }
    if (result == GLOB_NOMATCH)
        return trm_err_set(self->err, TRM_EINPUT, "no input matches '%s'", pattern);
    if (result != 0) {
        int number = errno;
        globfree(&found);
        if (result == GLOB_NOSPACE)
            return trm_err_set(self->err, TRM_ENOMEM, "no memory to expand '%s'", pattern);
        return trm_err_errno(self->err, TRM_EINPUT, number, "a directory of the pattern '%s' cannot be read",
                             pattern);
    }
    qsort(found.gl_pathv, found.gl_pathc, sizeof *found.gl_pathv, by_bytes);
    trm_status status = TRM_OK;
    for (size_t i = 0; i < found.gl_pathc && status == TRM_OK; i++) {
        const char *match = found.gl_pathv[i], *slash = strrchr(match, '/'),
                   *name = slash ? slash + 1 : match;
        const char *doubtful = trm_input_hidden_part(pattern, match);
        if (!doubtful && trm_input_is_unfinished(name) && !trm_input_is_unfinished(pattern))
            doubtful = name;
        if (strcmp(name, TRM_SUCCESS_NAME) == 0)
            self->results++;
        else if (!doubtful || !skips(self, match, doubtful))
            status = keep_name(self, match, (named){.matched = true});
    }
    globfree(&found);
    return status;
}

static trm_status read_list(const char *path, char **out, size_t *len, trm_err *err)
{
    int fd = trm_shared_open(path, 0);
    if (fd < 0)
        return trm_err_errno(err, TRM_EINPUT, errno, "the list of inputs '%s' cannot be read", path);
    struct stat about;
    trm_status status = TRM_OK;
    if (fstat(fd, &about) != 0 || !S_ISREG(about.st_mode) || about.st_size > TRM_INPUTS_LIST_BYTES_MAX)
        status =
            trm_err_set(err, TRM_EINPUT, "the list of inputs '%s' is not a regular file of at most %u bytes",
                        path, TRM_INPUTS_LIST_BYTES_MAX);
    char *text = status == TRM_OK ? malloc((size_t)about.st_size + 1) : NULL;
    if (status == TRM_OK && !text)
        status = trm_err_set(err, TRM_ENOMEM, "no memory for the list of inputs '%s'", path);
    size_t done = 0;
    while (status == TRM_OK && done < (size_t)about.st_size) {
        ssize_t got = read(fd, text + done, (size_t)about.st_size - done);
        if (got < 0 && errno != EINTR)
            status = trm_err_errno(err, TRM_EINPUT, errno, "the list of inputs '%s' cannot be read", path);
        if (got == 0)
            break;
        done += got > 0 ? (size_t)got : 0;
    }
    close(fd);
    if (status != TRM_OK) {
        free(text);
        return status;
    }
    text[done] = 0;
    *out = text;
    *len = done;
    return TRM_OK;
}

static void say_line(const named *at, trm_err *err)
{
    if (at->list)
        trm_err_wrap(err, "'%s', line %u", at->list, at->line);
}

static trm_status keep_list(expansion *self, const char *path)
{
    char *text = NULL;
    size_t len = 0;
    named from = {.list = path, .line = 1};
    trm_status status = read_list(path, &text, &len, self->err);
    if (status != TRM_OK)
        return status;
    status = trm_text_clean(&text, &len, NULL, path, self->err);
    uint32_t before = self->named_count;
    for (char *at = text, *end = text + len; at < end && status == TRM_OK; from.line++) {
        char *stop = memchr(at, '\n', (size_t)(end - at));
        stop = stop ? stop : end;
        *stop = 0;
        if (strlen(at) < (size_t)(stop - at))
            status = trm_err_set(self->err, TRM_EINPUT, "the name contains a zero byte");
        else if (*at)
            status = keep_name(self, at, from);
        at = stop + 1;
        if (status != TRM_OK)
            say_line(&from, self->err);
    }
    free(text);
    if (status == TRM_OK && self->named_count == before)
        return trm_err_set(self->err, TRM_EINPUT, "the list of inputs '%s' names no file", path);
    return status;
}

static trm_status refresh_above(expansion *self, const char *path, trm_err *err)
{
    if (trm_shared_refresh_above(&self->fresh, path))
        return TRM_OK;
    return trm_err_set(err, TRM_ENOMEM, "no memory to examine the inputs");
}

static trm_status keep_input(expansion *self, const char *input)
{
    struct stat about;
    bool is_read_now = input[0] == '@' || strpbrk(input, "*?[");
    if (is_read_now && refresh_above(self, input + (input[0] == '@'), self->err) != TRM_OK)
        return TRM_ENOMEM;
    if (input[0] == '@')
        return keep_list(self, input + 1);
    int number = strpbrk(input, "*?[") ? trm_shared_stat(input, false, &about) : 0;
    if (says_nothing_of_path(number) && number != EINVAL) /* SMB allows no '*' in a name */
        return trm_inputs_refuse(input, number, self->err);
    return number ? keep_matches(self, input) : keep_name(self, input, (named){.list = NULL});
}

/* ---- Resolving input names --------------------------------------------------------------------------- */

/* Calls stat for one name. Any thread. */
static trm_status look_at_named(void *context, uint32_t index, trm_err *err)
{
    named *at = &((expansion *)context)->named[index];
    struct stat about;
    char target[PATH_MAX];
    trm_status status = refresh_above(context, at->path, err);
    if (status != TRM_OK)
        return status;
    int number = trm_shared_stat(at->path, false, &about);
    at->linked = number == 0 && S_ISLNK(about.st_mode);
    if (at->linked && realpath(at->path, target))
        status = refresh_above(context, target, err);
    if (at->linked)
        number = trm_shared_stat(at->path, true, &about);
    if (number != 0)
        status = trm_inputs_refuse(at->path, number, err);
    else if (!S_ISREG(about.st_mode) && !S_ISDIR(about.st_mode))
        status = trm_err_set(err, TRM_EINPUT, "input '%s' is neither a file nor a directory", at->path);
    if (status != TRM_OK) {
        say_line(at, err);
        return status;
    }
    at->mode = about.st_mode;
    at->place = place_of(&about);
    at->file = trm_input_file_of(&about);
    at->file.path = at->path;
    return TRM_OK;
}

static trm_status add_directory(expansion *self, const named *at)
{
    uint32_t before = self->plan->files_count;
    uint64_t results = self->results, names = self->names_left_out;
    int fd = trm_shared_open(at->path, O_DIRECTORY);
    if (fd < 0)
        return trm_inputs_refuse(at->path, errno, self->err);
    strcpy(self->path, at->path);
    self->len = strlen(at->path);
    trm_status status = walk(self, fd, 1);
    if (status != TRM_OK || self->plan->files_count > before || self->results > results)
        return status;
    return trm_err_set(self->err, TRM_EINPUT, "input directory '%s' holds no file%s", at->path,
                       self->names_left_out > names
                           ? " (files whose names mark them as hidden or unfinished are skipped)"
                           : "");
}

/* Skips the output directory itself, because a shell's `*` matches it once it exists. But if it holds a
 * finished result that --overwrite will remove, the user may want its data included. */
static trm_status add_in_output(expansion *self, const named *at)
{
    char path[PATH_MAX + sizeof TRM_SUCCESS_NAME];
    place at_risk = {.there = false};
    bool itself = is_same_place(&at->place, &self->output);
    trm_fs_path(path, "%s/" TRM_SUCCESS_NAME, self->spec->output_dir);
    trm_status status = itself && self->spec->overwrite ? find_place(&at_risk, path, self->err) : TRM_OK;
    if (status != TRM_OK)
        return status;
    if (!at->matched && (!itself || at_risk.there))
        return trm_err_set(self->err, TRM_EINPUT, "input '%s' %s", at->path,
                           itself ? "is the output directory, which --overwrite would replace"
                                  : "is inside the output directory");
    self->outputs_left_out++;
    return TRM_OK;
}

/* Whether `other` is in the directory that is the first `len` bytes of `path`. */
static bool is_beside(const named *other, const char *path, size_t len)
{
    return strncmp(other->path, path, len) == 0 && !strchr(other->path + len, '/');
}

/* Whether a name that begins with `prefix` was given together with `at`, from the same directory. */
static bool is_named_with(const expansion *self, const named *at, const char *prefix)
{
    size_t len = (size_t)(strrchr(at->path, '/') + 1 - at->path);
    const named *other = at, *end = self->named + self->named_count;
    while (other > self->named && is_beside(other - 1, at->path, len))
        other--;
    for (; other < end && is_beside(other, at->path, len); other++)
        if (strncmp(other->path + len, prefix, strlen(prefix)) == 0)
            return true;
    return false;
}

static bool has_manifest_in(const char *dir, size_t len)
{
    struct stat about;
    char path[PATH_MAX + sizeof TRM_SUCCESS_NAME];
    snprintf(path, sizeof path, "%.*s/" TRM_SUCCESS_NAME, (int)len, dir);
    return trm_shared_stat(path, true, &about) == 0;
}

/* A glob over a result also matches its kept files and its named outputs. They count if named on purpose. */
static bool is_side_dir_of_glob(const expansion *self, const named *at)
{
    const char *name = strrchr(at->path, '/') + 1;
    if (strcmp(name, TRM_KEPT_NAME) == 0)
        return is_named_with(self, at, TRM_SUCCESS_NAME);
    if (!has_manifest_in(at->path, (size_t)(name - 1 - at->path)) ||
        !has_manifest_in(at->path, strlen(at->path)))
        return false;
    if (!at->matched && !is_named_with(self, at, TRM_SUCCESS_NAME))
        return false;
    return is_named_with(self, at, PART_PREFIX);
}

/* A pattern such as out/part-* cannot tell that a part is missing. */
static void check_result_of_part(expansion *self, const named *at)
{
    const char *name = strrchr(at->path, '/') + 1;
    size_t len = (size_t)(name - 1 - at->path);
    if (strncmp(name, PART_PREFIX, strlen(PART_PREFIX)) != 0)
        return;
    if (strlen(self->checked) == len && memcmp(self->checked, at->path, len) == 0)
        return;
    snprintf(self->checked, sizeof self->checked, "%.*s", (int)len, at->path);
    trm_result_warn_of_gaps(trm_fs_posix(), self->checked);
    trm_result_warn_of_doubts(trm_fs_posix(), self->checked);
}

static trm_status add_what_it_is(expansion *self, const named *at, bool in_output)
{
    if (in_output)
        return add_in_output(self, at);
    if (S_ISDIR(at->mode) && is_of_reuse(self, &at->place))
        return TRM_OK;
    if (S_ISDIR(at->mode))
        return is_side_dir_of_glob(self, at) ? TRM_OK : add_directory(self, at);
    self->result_named |= is_same_place(&at->place, &self->result);
    check_result_of_part(self, at);
    bool manifest;
    trm_status status = find_manifest(at, &manifest, self->err);
    self->results += manifest;
    return status == TRM_OK && !manifest ? trm_plan_add_file(self->plan, &at->file, self->err) : status;
}

static trm_status add_named(expansion *self, const named *at)
{
    const place *container;
    self->state_left_out |= is_same_place(&at->place, &self->state);
    if (trm_input_is_private(at->path) || is_same_place(&at->place, &self->state) ||
        (at->matched && S_ISREG(at->mode) && is_result(self, &at->place)))
        return TRM_OK;
    trm_status status = find_container(self, at, &container);
    if (status == TRM_OK && container != &self->state)
        status = add_what_it_is(self, at, container == &self->output);
    else if (status == TRM_OK && !at->matched)
        status = trm_err_set(self->err, TRM_EINPUT,
                             "input '%s' is inside the state directory: give --state a directory of its own",
                             at->path);
    if (status != TRM_OK)
        say_line(at, self->err);
    return status;
}

/* Calls stat for one file found in a directory. Any thread. */
static trm_status look_at_file(void *context, uint32_t index, trm_err *err)
{
    trm_plan_file *file = &((trm_plan *)context)->files[index];
    struct stat about;
    if (file->inode) /* look_at_named has done it */
        return TRM_OK;
    int number = trm_shared_stat(file->path, true, &about);
    if (number != 0)
        return trm_inputs_refuse(file->path, number, err);
    if (!S_ISREG(about.st_mode))
        return trm_err_set(err, TRM_EINPUT, "input '%s' is not a regular file any more", file->path);
    trm_plan_file found = trm_input_file_of(&about);
    found.path = file->path;
    *file = found;
    return TRM_OK;
}

static void say_left_out(const expansion *self)
{
    if (self->data_left_out[0])
        trm_warn_named(
            "'%.600s' would be skipped, because its name begins with '_' or looks unfinished: rename "
            "it, or choose the inputs with a pattern [skipped-names]",
            self->data_left_out);
    if (self->outputs_left_out)
        trm_info("the output directory is among the inputs and is skipped");
}

/* The plan keeps no device, so the time and the size tell equal inodes of two file systems apart. */
static trm_status warn_of_repeats(const expansion *self, uint32_t first)
{
    trm_int_map seen = {0};
    trm_status status = TRM_OK;
    for (uint32_t i = first; i < self->plan->files_count && status == TRM_OK; i++) {
        const trm_plan_file *file = &self->plan->files[i];
        uint64_t earlier = file->inode ? trm_int_map_get(&seen, file->inode) : 0;
        const trm_plan_file *other = earlier ? &self->plan->files[earlier - 1] : NULL;
        if (other && file->bytes && other->bytes == file->bytes && other->mtime_ns == file->mtime_ns)
            trm_warn_named(
                "the inputs '%.400s' and '%.400s' are one file, which would count twice: name it once "
                "[overlap]",
                other->path, file->path);
        if (file->inode && !trm_int_map_put(&seen, file->inode, i + 1ull))
            status = trm_inputs_refuse(file->path, ENOMEM, self->err);
    }
    trm_int_map_close(&seen);
    return status;
}

static trm_status expand(expansion *self)
{
    trm_status status = TRM_OK;
    uint32_t before = self->plan->files_count;
    for (unsigned i = 0; i < self->inputs_count && status == TRM_OK; i++)
        status = keep_input(self, self->inputs[i]);
    if (status == TRM_OK)
        status = trm_parallel(self->named_count, look_at_named, self, self->err);
    for (uint32_t i = 0; i < self->named_count && status == TRM_OK; i++)
        status = add_named(self, &self->named[i]);
    /* Nothing tells an earlier result, which must not be read, from data, which must not be lost. */
    if (status == TRM_OK && self->result_left_out && !self->result_named && self->spec->overwrite)
        status = trm_err_set(
            self->err, TRM_EINPUT,
            "the output '%s' is among the inputs: also name it as an input to read it, or remove it first",
            self->spec->result);
    if (status == TRM_OK && self->plan->files_count == before && !self->results)
        status = trm_err_set(self->err, TRM_EINPUT, "no data files in the inputs: '%s'%s%s", self->inputs[0],
                             self->inputs_count > 1 ? " and all others" : "",
                             self->outputs_left_out ? " (the output directory is not read)"
                             : self->state_left_out ? " (the state directory is not read)"
                                                    : "");
    if (status == TRM_OK)
        status = trm_parallel(self->plan->files_count, look_at_file, self->plan, self->err);
    return status == TRM_OK ? warn_of_repeats(self, before) : status;
}

trm_status trm_inputs_expand(const trm_spec *spec, char *const *inputs, unsigned count, trm_plan *plan,
                             trm_err *err)
{
    trm_blocking("look at the inputs", inputs[0]);
    expansion *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to examine the inputs");
    self->spec = spec;
    self->inputs = inputs;
    self->inputs_count = count;
    self->plan = plan;
    self->err = err;
    trm_status status = find_place(&self->output, spec->output_dir, err);
    if (status == TRM_OK)
        status = find_place(&self->state, spec->state_dir, err);
    if (status == TRM_OK)
        status = find_place(&self->scratch, spec->scratch_dir, err);
    if (status == TRM_OK)
        status = find_place(&self->store, spec->reuse.dir, err);
    if (status == TRM_OK)
        status = find_place(&self->reuse_output, spec->reuse.output, err);
    if (status == TRM_OK && !trm_spec_is_passed_on(spec))
        status = find_place(&self->result, spec->result, err);
    if (status == TRM_OK)
        status = expand(self);
    if (status == TRM_OK)
        say_left_out(self);
    for (uint32_t i = 0; i < self->named_count; i++)
        free(self->named[i].path);
    free(self->named);
    trm_int_map_close(&self->fresh);
    free(self);
    return status;
}
