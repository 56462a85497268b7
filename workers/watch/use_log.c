/* See use_log.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/watch/use_log.h"

#include "jobs/reuse/listings.h"
#include "runtime/base/array.h"
#include "runtime/base/clock.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/shared_files.h"
#include "workers/watch/handed_files.h"
#include "workers/watch/named_variables.h"
#include "workers/watch/write_marks.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define FREE_STEPS 20000u
#define STEP_SHARE_NS 2000000u /* of the attempt's time, for each further step */
#define VALUES_KEPT_MAX 65536u
#define SHEBANG_BYTES 256u
#define TWO_VERSIONS 4u /* a value that no file has */

typedef struct file {
    char *name, *path;
    char *real;             /* NULL until it is needed */
    trm_use before;         /* what the attempt has learnt of it, with is_input */
    uint64_t listing;       /* with is_listed */
    uint64_t stepped_bytes; /* that it has written through descriptors for reading and writing */
    bool is_input, is_listed, is_followed;
    bool would_list; /* it was missing when the attempt opened it as a directory */
    bool would_read;
    bool is_written;
    bool is_created; /* its name was new */
    bool is_own;     /* its bytes are all the attempt's */
    bool is_read_back, is_appended;
    bool is_unique;        /* it was made exclusively, as a temporary file is */
    bool is_copy_updated;  /* in the private directory */
    unsigned open_to_step; /* its descriptors for reading and writing */
    trm_write_mark mark;
} file;

static struct {
    TRM_VEC(file *) files;
    trm_int_map by_path, by_real; /* 1 + the index; the second has only those that are stepped */
    trm_writer others;            /* inherited uses, and those of searches */
    trm_int_map other_hashes;
    trm_int_map is_replaced; /* by path */
    unsigned open_to_step;
    uint64_t steps, began_ns;
    bool has_programs, has_own_dirs;
    /* These last longer than an attempt. */
    trm_int_map values, stamps, searches;
} seen;

/* ---- Files ---- */

static file *find(const char *path)
{
    uint64_t number = trm_int_map_get(&seen.by_path, trm_watcher_key(path));
    return number ? seen.files.at[number - 1] : NULL;
}

static file *add(const char *path, const char *name)
{
    file *made = calloc(1, sizeof *made);
    trm_watcher_needs(made && TRM_PUSH(&seen.files, made));
    made->name = strdup(name);
    made->path = strdup(path);
    trm_watcher_needs(made->name && made->path &&
                      trm_int_map_put(&seen.by_path, trm_watcher_key(path), seen.files.count));
    if (!seen.began_ns)
        seen.began_ns = trm_clock_now_ns();
    trm_watcher.shared->is_touched = 1;
    return made;
}

static const char *real_of(file *self)
{
    char real[PATH_BYTES], dir[PATH_BYTES], joined[PATH_BYTES];
    const char *slash = strrchr(self->path, '/'), *found = self->path;
    if (self->real)
        return self->real;
    TRM_FILE_CALL("look at", self->path);
    snprintf(dir, sizeof dir, "%.*s", (int)(slash - self->path), self->path);
    if (realpath(self->path, real))
        found = real;
    else if (realpath(dir, real))
        found = trm_fs_path(joined, "%s%s", real, slash);
    self->real = strdup(found);
    trm_watcher_needs(self->real);
    return self->real;
}

/* A file is read again only if its stamp has changed. */
static trm_use look_now(const file *self, trm_use_kind kind)
{
    uint64_t key = trm_watcher_key(self->path) + 2ull * kind;
    trm_use use = {kind, trm_int_map_get(&seen.values, key), trm_int_map_get(&seen.stamps, key), self->path};
    trm_use_renew(&use, trm_watcher.of.world);
    use.name = self->name;
    if (seen.values.count > VALUES_KEPT_MAX) {
        trm_int_map_close(&seen.values);
        trm_int_map_close(&seen.stamps);
    }
    if (use.stamp)
        trm_watcher_needs(trm_int_map_put(&seen.values, key, use.value) &&
                          trm_int_map_put(&seen.stamps, key, use.stamp));
    return use;
}

static bool exists(const file *self)
{
    struct stat about;
    return trm_shared_stat(self->path, true, &about) == 0;
}

/* Such a file may have been written under another name, before its directory was renamed. */
static bool is_in_own_dir(const file *self)
{
    char dir[PATH_BYTES];
    snprintf(dir, sizeof dir, "%s", self->path);
    for (char *slash; seen.has_own_dirs && (slash = strrchr(dir, '/'));) {
        *slash = 0;
        const file *above = find(dir);
        if (above && above->is_own)
            return true;
    }
    return false;
}

[[noreturn]] static void stop(trm_watch_stop why, const file *self)
{
    trm_watcher_stop(why, trm_use_file_name(self->name));
}

/* ---- Searches ---- */

static void add_other(const trm_use *use)
{
    uint64_t hash = trm_use_hash(use);
    if (trm_int_map_get(&seen.other_hashes, hash))
        return;
    trm_use_encode(use, &seen.others);
    trm_watcher_needs(trm_int_map_put(&seen.other_hashes, hash, 1) && trm_writer_ok(&seen.others));
    trm_watcher.shared->is_touched = 1;
}

/* Only a search that leads to this very path can be how the task has found it. */
static void note_search(const char *variable, const char *path, const char *rest)
{
    char name[PATH_BYTES], found[PATH_BYTES];
    const trm_use_world *world = trm_watcher.of.world;
    trm_use use = {.kind = TRM_USE_FOUND, .name = trm_fs_path(name, "%s=%s", variable, rest)};
    uint64_t key = trm_watcher_key(name) + 2 * trm_watcher_key(path);
    use.value = trm_int_map_get(&seen.searches, key);
    if (!use.value) {
        use.value = TWO_VERSIONS;
        if (!trm_use_is_exempt(world, &use) && trm_use_search(found, world, name) && strcmp(found, path) == 0)
            trm_use_renew(&use, world);
        trm_watcher_needs(seen.searches.count > VALUES_KEPT_MAX ||
                          trm_int_map_put(&seen.searches, key, use.value));
    }
    if (use.value != TWO_VERSIONS)
        add_other(&use);
}

static void note_searches(const char *variable, const char *path)
{
    const char *dirs = trm_use_variable_find(trm_watcher.of.world, variable);
    while (dirs && *dirs) {
        size_t len = strcspn(dirs, ":"), dir_len = len;
        while (dir_len > 1 && dirs[dir_len - 1] == '/')
            dir_len--;
        if (dir_len && strncmp(path, dirs, dir_len) == 0 && path[dir_len] == '/')
            note_search(variable, path, path + dir_len + 1);
        dirs += len + (dirs[len] != 0);
    }
}

void trm_use_log_program(const char *path)
{
    seen.has_programs = true;
    trm_named_variables_add_locale();
    trm_watcher.shared->is_touched = 1;
    note_searches(trm_use_search_paths[0], path);
}

/* ---- Reading ---- */

static bool has_read_old_bytes(const file *self)
{
    return self->is_input && self->before.kind == TRM_USE_READ;
}

static bool has_missed_it(const file *self)
{
    return self->is_input && self->before.kind == TRM_USE_SOUGHT && !self->before.value;
}

bool trm_use_log_has_read(const char *path)
{
    const file *self = find(path);
    return self && has_read_old_bytes(self);
}

void trm_use_log_note_replacing(const char *path)
{
    trm_watcher_needs(trm_int_map_put(&seen.is_replaced, trm_watcher_key(path), 1));
}

static void check_company(file *self)
{
    if (self->is_read_back && trm_write_mark_has_company(&self->mark))
        stop(TRM_WATCH_CONFLICT, self);
}

static void learn(file *self, trm_use_kind kind)
{
    trm_use now = look_now(self, kind);
    if (!now.stamp) /* it is missing, or no regular file */
        now = (trm_use){.kind = TRM_USE_SOUGHT, .value = now.value != 0, .name = self->name};
    bool was_open = self->is_input && self->open_to_step;
    bool differs = has_read_old_bytes(self) ? now.value != self->before.value
                                            : was_open && (now.stamp ^ self->before.stamp) >> 32;
    if (differs && !self->is_written)
        self->before = (trm_use){TRM_USE_READ, TWO_VERSIONS, 0, self->name};
    else if (!has_read_old_bytes(self))
        self->before = now;
    self->is_input = true;
}

static void look_for_variables(const file *self, bool is_program)
{
    size_t len = strlen(self->path);
    bool is_python = len > 3 && strcmp(self->path + len - 3, ".py") == 0; /* the kernel may embed it */
    if (self->is_input && self->before.stamp && (seen.has_programs || is_python))
        trm_named_variables_scan_file(self->path, self->before.value, is_program);
}

/* Fortran rewrites a sequential file whole, but only single records of one with direct access. */
static bool is_rewritten(const file *self)
{
    struct stat about;
    if (!self->stepped_bytes || has_read_old_bytes(self) || trm_shared_stat(self->path, true, &about) != 0)
        return false;
    return self->stepped_bytes >= (uint64_t)about.st_size;
}

static void note_read(file *self, bool is_private)
{
    self->is_own = self->is_own || is_rewritten(self);
    self->is_read_back |= self->is_written;
    check_company(self);
    if (self->is_own)
        return;
    bool is_first = !has_read_old_bytes(self);
    if (!is_in_own_dir(self))
        learn(self, TRM_USE_READ);
    if (is_private && has_read_old_bytes(self) &&
        trm_leftovers_spoil(self->name, self->path, self->before.value) &&
        !trm_is_handed_on(self->name, false))
        stop(TRM_WATCH_SPOILT, self);
    bool may_be_foreign = !is_private && !self->is_written && (!self->is_input || self->before.stamp);
    if (may_be_foreign && trm_write_mark_is_foreign(real_of(self)))
        stop(TRM_WATCH_CONFLICT, self);
    for (unsigned i = 1; is_first && seen.has_programs && self->before.stamp && trm_use_search_paths[i]; i++)
        note_searches(trm_use_search_paths[i], self->path);
}

/* A task that has waited for a name relies on its being there. */
static void note_look(file *self, trm_use_kind kind)
{
    bool knows_more = self->is_input &&
                      (self->before.kind != TRM_USE_SOUGHT || (kind == TRM_USE_SOUGHT && self->before.value));
    if (!self->is_written && !knows_more && !is_in_own_dir(self))
        learn(self, kind);
}

/* After chdir or realpath, later calls name only the target. */
static void note_link(file *self)
{
    if (self->is_followed || self->is_written || !self->is_input || !self->before.value)
        return;
    self->is_followed = true;
    if (strcmp(real_of(self), self->path) == 0)
        return;
    trm_use use = look_now(self, TRM_USE_LINKED);
    add_other(&use);
}

/* The system opens it without a call. */
static void note_interpreter(const file *self)
{
    char line[PATH_BYTES] = "";
    trm_path_access access = {.how = TRM_ACCESS_READ};
    int fd = self->is_input && self->before.stamp ? trm_shared_open(self->path, 0) : -1;
    if (fd < 0)
        return;
    trm_shared_read(fd, line, SHEBANG_BYTES, 0);
    close(fd);
    char *name = line + 2 + strspn(line + 2, " \t");
    name[strcspn(name, " \t\n")] = 0;
    if (strncmp(line, "#!", 2) != 0 ||
        !trm_watched_path_join(&access, trm_watcher.of.world->launch_dir, name))
        return;
    trm_use_log_note(&access);
    if (find(access.path))
        look_for_variables(find(access.path), true);
}

static void note_listing(file *self)
{
    if (self->is_listed || (!self->is_own && is_in_own_dir(self)))
        return;
    if (!self->is_own) /* describe_own_listing takes that */
        self->listing = trm_listing_take(trm_watcher.of.world, self->name).value;
    self->is_listed = true;
}

/* ---- Writing ---- */

static void begin_writing(const file *self)
{
    __atomic_store_n(&trm_watcher.of.board->runs_alone, 1, __ATOMIC_RELAXED);
    if (trm_watcher.shared->attempt.is_second)
        stop(TRM_WATCH_SECOND_WRITES, self);
}

/* A listing knows its directory without links. */
static const char *listed_name_of(char out[PATH_BYTES], file *self)
{
    trm_use_name_of(out, PATH_BYTES, real_of(self), trm_watcher.of.world->launch_dir);
    return trm_use_file_name(out);
}

static void note_creation(file *self)
{
    char room[PATH_BYTES];
    const char *name = trm_use_file_name(self->name), *listed = listed_name_of(room, self);
    self->is_created = true;
    if (trm_watched_path_is_temporary(real_of(self)))
        return;
    trm_leftovers_note_creation(listed);
    if (name[0] != '/' && strcmp(name, listed) != 0)
        trm_leftovers_note_creation(name);
}

static void note_handing(file *self)
{
    char room[PATH_BYTES];
    if (self->is_written || !trm_watcher.shared->attempt.has_later_stage)
        return;
    trm_handed_files_note(self->name);
    trm_handed_files_note(listed_name_of(room, self));
}

static void note_write(file *self, bool replaces)
{
    const char *inside = trm_use_file_name(self->name);
    begin_writing(self);
    note_handing(self);
    bool is_created = !self->is_written && !exists(self);
    if (is_created)
        note_creation(self);
    else if (inside[0] != '/')
        trm_leftovers_note_old_file(inside);
    if (inside[0] != '/' && !is_created && !self->is_written && (replaces || self->is_input))
        trm_leftovers_note_change(inside, self->is_input ? self->before.value : 0);
    self->is_read_back |= has_read_old_bytes(self);
    self->is_own |= replaces || is_created;
    self->is_written = true;
    trm_write_mark_set(&self->mark, real_of(self));
    check_company(self);
}

static void note_new_dir(file *self)
{
    if (exists(self))
        return;
    begin_writing(self);
    note_handing(self);
    note_creation(self);
    self->is_written = self->is_own = seen.has_own_dirs = true;
}

static void note_move(file *self)
{
    struct stat about;
    if (trm_shared_stat(self->path, false, &about) != 0)
        return;
    seen.has_own_dirs |= S_ISDIR(about.st_mode);
    note_read(self, false);
    note_write(self, true);
}

static void note_opening(file *self, const trm_path_access *access)
{
    bool empties = access->flags & (O_TRUNC | O_EXCL), is_there = exists(self);
    if (is_there ? access->flags & O_EXCL : !(access->flags & O_CREAT)) { /* the call will fail */
        note_look(self, TRM_USE_SOUGHT);
        return;
    }
    self->is_unique = access->flags & O_EXCL;
    self->is_appended = access->how == TRM_ACCESS_APPEND && (self->is_appended || !self->is_written);
    if (access->how != TRM_ACCESS_UPDATE || empties || !is_there)
        note_write(self, access->how != TRM_ACCESS_APPEND);
    if (access->how != TRM_ACCESS_UPDATE)
        return;
    begin_writing(self);
    if (!self->is_written && !has_read_old_bytes(self))
        learn(self, TRM_USE_LOOKED); /* in case nothing more is seen */
    self->open_to_step++;
    seen.open_to_step++;
    trm_watcher_needs(trm_int_map_put(&seen.by_real, trm_watcher_key(real_of(self)),
                                      trm_int_map_get(&seen.by_path, trm_watcher_key(self->path))));
}

/* Writes stay in the private directory, but may build on the old bytes. */
static void note_private(file *self, const trm_path_access *access)
{
    bool replaces =
        access->how == TRM_ACCESS_REPLACE || access->how == TRM_ACCESS_MAKE_DIR || access->flags & O_TRUNC;
    bool has_missed = has_missed_it(self);
    if (!replaces)
        note_read(self, true);
    self->is_copy_updated = true;
    bool needs_name = self->is_input && !replaces && !(access->flags & O_CREAT);
    self->is_input = has_read_old_bytes(self) || has_missed || needs_name;
}

void trm_use_log_note(const trm_path_access *access)
{
    char name[PATH_BYTES];
    file *self = find(access->path);
    trm_named_variables_note_zone(access->path);
    if (!self && !trm_watched_path_name(name, access))
        return;
    if (!self)
        self = add(access->path, name);
    bool reads = access->how == TRM_ACCESS_READ || access->how == TRM_ACCESS_UPDATE;
    self->would_read |= reads && !(access->flags & O_DIRECTORY);
    if (access->is_private && access->how > TRM_ACCESS_CHANGE_MODE) {
        note_private(self, access);
        return;
    }
    switch (access->how) {
    case TRM_ACCESS_LOOK:
        note_look(self, TRM_USE_LOOKED);
        look_for_variables(self, false);
        break;
    case TRM_ACCESS_READ:
    case TRM_ACCESS_LINK:
    case TRM_ACCESS_EXECUTE:
        note_read(self, access->is_private);
        look_for_variables(self, access->how == TRM_ACCESS_EXECUTE || strstr(basename(self->path), ".so"));
        if (access->how == TRM_ACCESS_EXECUTE)
            note_interpreter(self);
        break;
    case TRM_ACCESS_LIST:
        note_listing(self);
        break;
    case TRM_ACCESS_UPDATE:
    case TRM_ACCESS_APPEND:
    case TRM_ACCESS_WRITE:
        note_opening(self, access);
        break;
    case TRM_ACCESS_REPLACE:
        if (access->is_exchange)
            note_move(self);
        note_write(self, true);
        break;
    case TRM_ACCESS_MAKE_DIR:
        note_new_dir(self);
        break;
    case TRM_ACCESS_MOVE:
        note_move(self);
        break;
    default:
        note_look(self, TRM_USE_SOUGHT);
        note_link(self);
        break;
    }
    self->would_list |= (access->flags & (O_DIRECTORY | O_PATH)) == O_DIRECTORY && has_missed_it(self);
}

/* ---- Stepping ---- */

static void end_stepping(file *self)
{
    seen.open_to_step -= self->open_to_step;
    self->open_to_step = 0;
    trm_int_map_remove(&seen.by_real, trm_watcher_key(self->real));
}

/* Another thread, or a copy of the descriptor, may have read it unseen. A lock file has nothing to read. */
static void assume_read(file *self)
{
    struct stat about;
    bool is_empty = trm_shared_stat(self->path, true, &about) == 0 && !about.st_size;
    if (!has_read_old_bytes(self) && !is_empty)
        note_read(self, false);
    end_stepping(self);
}

void trm_use_log_step(const char *real, trm_access how, uint64_t bytes)
{
    uint64_t number = trm_int_map_get(&seen.by_real, trm_watcher_key(real));
    file *self = number ? seen.files.at[number - 1] : NULL;
    if (!self)
        return;
    if (how == TRM_ACCESS_READ && (self->is_written || !has_read_old_bytes(self)))
        note_read(self, false);
    if (how == TRM_ACCESS_WRITE && !self->is_written)
        note_write(self, false);
    self->stepped_bytes += bytes;
    bool closes = how != TRM_ACCESS_READ && how != TRM_ACCESS_WRITE;
    if (closes && self->open_to_step > 1) {
        self->open_to_step--;
        seen.open_to_step--;
    } else if (closes && !self->is_written) {
        assume_read(self);
    } else if (closes || self->is_read_back) {
        end_stepping(self);
    }
}

bool trm_use_log_wants_step(void)
{
    if (!seen.open_to_step)
        return false;
    if (++seen.steps < FREE_STEPS + (trm_clock_now_ns() - seen.began_ns) / STEP_SHARE_NS)
        return true;
    TRM_FOR_EACH (at, &seen.files)
        if ((*at)->open_to_step)
            assume_read(*at);
    return false;
}

/* ---- The list ---- */

void trm_use_log_inherit(const uint8_t *uses, size_t len)
{
    trm_use use;
    trm_reader in;
    trm_reader_init(&in, uses, len);
    while (trm_use_next(&use, &in))
        add_other(&use);
}

/* The attempt may have removed the file with its directory. */
static uint64_t machine_of(const file *self)
{
    char dir[PATH_BYTES];
    struct stat about;
    snprintf(dir, sizeof dir, "%s", self->path);
    do
        *strrchr(dir, '/') = 0;
    while (dir[0] && trm_shared_stat(dir, true, &about) != 0);
    if (dir[0] && !trm_fs_posix_is_local(dir))
        return 0;
    return trm_use_machine();
}

/* The user may later put files into a directory that the attempt has made. */
static void describe_own_listing(file *self, trm_writer *out)
{
    if (trm_watched_path_is_temporary(real_of(self)))
        return;
    uint64_t value = trm_listing_take(trm_watcher.of.world, self->name).value;
    trm_use_encode(&(trm_use){TRM_USE_LISTED, value, TRM_LISTING_OF_OWN, self->name}, out);
}

/* The leader cannot see a file on this host's own disk, unless the whole project is there. */
static void describe_product(file *self, uint64_t machine, trm_writer *out)
{
    bool is_hidden = machine && trm_use_file_name(self->name)[0] == '/';
    if (is_hidden || self->is_appended || trm_watched_path_is_passing(real_of(self)))
        return;
    trm_use product = look_now(self, TRM_USE_READ);
    product.kind = TRM_USE_PRODUCT;
    trm_use_encode(&product, out);
}

/* A task that goes on from a state finds its files as it has left them later, so they are no inputs of that.
 */
static void describe_written(file *self, trm_writer *out, bool ends)
{
    struct stat about;
    bool is_there = trm_shared_stat(self->path, true, &about) == 0;
    if (ends)
        check_company(self);
    if (ends && trm_write_mark_has_company(&self->mark))
        trm_board_set_place(trm_watcher.shared->company, trm_use_file_name(self->name));
    if (has_read_old_bytes(self))
        trm_use_encode(&(trm_use){TRM_USE_TAKEN, 0, self->before.stamp, self->name}, out);
    if (ends && (has_read_old_bytes(self) || (has_missed_it(self) && is_there && S_ISREG(about.st_mode))))
        trm_use_encode(
            &(trm_use){TRM_USE_UPDATED, self->before.value, look_now(self, TRM_USE_READ).value, self->name},
            out);
    if (ends && is_there && S_ISDIR(about.st_mode) && (self->is_listed || self->would_list))
        describe_own_listing(self, out);
    if (ends && !is_there && !self->is_created && !trm_watched_path_is_temporary(self->path))
        trm_leftovers_note_removal(listed_name_of((char[PATH_BYTES]){""}, self));
    self->is_unique &= !is_there;
    if (self->is_unique)
        return;
    trm_use use = {self->is_read_back ? TRM_USE_READ_BACK : TRM_USE_WRITTEN, machine_of(self), 0, self->name};
    if (is_there && ends && S_ISREG(about.st_mode))
        use.stamp = trm_use_stamp(&about);
    trm_use_encode(&use, out);
    bool is_made = is_there && self->is_own && !has_read_old_bytes(self);
    if (is_made && trm_watcher.shared->attempt.is_command && !trm_watched_path_is_passing(real_of(self)))
        trm_use_encode(&(trm_use){TRM_USE_MADE, use.value, 0, self->name}, out);
    if (is_made && use.stamp && trm_watcher.shared->attempt.has_products)
        describe_product(self, use.value, out);
    if (ends && trm_use_file_name(self->name)[0] != '/')
        trm_leftovers_note_writing();
}

static void describe_file(file *self, trm_writer *out, bool ends)
{
    trm_use before = self->before;
    if (self->is_written) {
        describe_written(self, out, ends);
        return;
    }
    if (has_read_old_bytes(self) && look_now(self, TRM_USE_READ).value != before.value)
        before = (trm_use){TRM_USE_READ, TWO_VERSIONS, 0, self->name}; /* it may have been open meanwhile */
    bool is_replaced = trm_int_map_get(&seen.is_replaced, trm_watcher_key(self->path));
    if (self->is_copy_updated && before.kind == TRM_USE_READ)
        before = (trm_use){TRM_USE_UPDATED, before.value, is_replaced ? 0 : before.value, self->name};
    if (has_missed_it(self) && self->would_read)
        before.stamp = TRM_MISS_OPENED;
    if (has_missed_it(self) && (is_replaced || !ends)) /* after a save it may still make its own */
        before.stamp = TRM_MISS_REPLACED;
    if (self->is_listed)
        trm_use_encode(&(trm_use){TRM_USE_LISTED, self->listing, 0, self->name}, out);
    else if (self->is_input)
        trm_use_encode(&before, out);
}

static void describe_others(trm_writer *out)
{
    trm_int_map written = {0};
    trm_use use;
    trm_reader in;
    trm_reader_init(&in, seen.others.data, seen.others.len);
    TRM_FOR_EACH (at, &seen.files)
        if ((*at)->is_written && seen.others.len)
            trm_watcher_needs(trm_int_map_put(&written, trm_watcher_key((*at)->name), 1));
    while (trm_use_next(&use, &in))
        if (use.kind == TRM_USE_TAKEN || !trm_int_map_get(&written, trm_watcher_key(use.name)))
            trm_use_encode(&use, out);
    trm_int_map_close(&written);
}

static void forget(void)
{
    TRM_FOR_EACH (at, &seen.files) {
        file *self = *at;
        trm_write_mark_close(&self->mark, self->real, self->is_unique);
        free(self->name);
        free(self->path);
        free(self->real);
        free(self);
    }
    TRM_VEC_RESET(&seen.files);
    trm_writer_reset(&seen.others);
    trm_int_map_close(&seen.by_path);
    trm_int_map_close(&seen.by_real);
    trm_int_map_close(&seen.other_hashes);
    trm_int_map_close(&seen.is_replaced);
    seen.steps = seen.began_ns = seen.open_to_step = 0;
    seen.has_programs = seen.has_own_dirs = false;
    trm_watcher.shared->is_touched = 0;
}

/* A shell passes on a pattern that matches nothing. */
static bool wants_logs(const file *self)
{
    return (has_read_old_bytes(self) || strchr(self->name, '*')) &&
           trm_is_log_name(trm_use_file_name(self->name));
}

bool trm_use_log_describe(trm_writer *out, bool ends)
{
    bool has_read_log = false;
    trm_watcher.shared->company[0] = 0;
    TRM_FOR_EACH (at, &seen.files) {
        if ((*at)->open_to_step && !(*at)->is_written && ends)
            assume_read(*at);
        describe_file(*at, out, ends);
        has_read_log |= wants_logs(*at);
    }
    describe_others(out);
    out->failed |= !trm_named_variables_describe(out, ends);
    if (ends)
        forget();
    return has_read_log;
}
