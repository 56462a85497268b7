/* See private_dir.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/watch/private_dir.h"

#include "runtime/os/file_changes.h"
#include "runtime/os/file_copy.h"
#include "runtime/os/shared_files.h"
#include "workers/watch/handed_files.h"
#include "workers/watch/named_originals.h"
#include "workers/watch/use_log.h"
#include "workers/watch/write_marks.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <unistd.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define LINKS_MAX 40u
#define FILL_BYTES_MAX (64u << 20) /* of a hole, for a reader that would also take a link */
#define WALK_DESCRIPTORS 16

typedef enum state {
    UNKNOWN = 0,
    ABSENT,
    STAND_IN,
    HOLE,
    LINK,
    COPY,
    DIRECTORY,
    LISTED,
    DIR_LINK,
    OWN
} state;

static struct {
    trm_int_map states; /* by the path in scratch */
    trm_int_map inodes; /* of holes, links and copies */
    trm_int_map stamps; /* of holes and copies as made, of directories as listed; see also may_have_come */
    trm_int_map doomed; /* a call was about to remove or rename it */
    trm_writer paths;   /* of all that may stand for an original, each with its zero byte; parents first */
    unsigned fetched;   /* by the current call */
    trm_writer *left;   /* nftw passes no context */
} mirror;

static state state_of(const char *own)
{
    return (state)trm_int_map_get(&mirror.states, trm_watcher_key(own));
}

static state set_state(const char *own, state to)
{
    trm_watcher_needs(trm_int_map_put(&mirror.states, trm_watcher_key(own), to));
    trm_watcher.shared->is_touched = 1;
    return to;
}

static bool is_doomed(const char *own)
{
    return trm_int_map_get(&mirror.doomed, trm_watcher_key(own));
}

static void doom(const char *own)
{
    trm_watcher_needs(trm_int_map_put(&mirror.doomed, trm_watcher_key(own), 1));
}

static void remember(const char *own)
{
    trm_put_bytes(&mirror.paths, own, strlen(own) + 1);
    trm_watcher_needs(trm_writer_ok(&mirror.paths));
}

static const char *real_of(const char *own)
{
    return own + strlen(trm_watcher.shared->attempt.private_root);
}

static void insist(bool has_worked, const char *own)
{
    char text[TRM_PLACE_BYTES];
    if (has_worked)
        return;
    snprintf(text, sizeof text, "'%.380s': %s", real_of(own),
             errno == E2BIG ? "it has too many files" : strerror(errno));
    trm_watcher_stop(TRM_WATCH_CANNOT_FETCH, text);
}

static void count_fetch(const char *own)
{
    errno = E2BIG;
    insist(++mirror.fetched <= TRM_PRIVATE_NAMES_MAX, own);
}

/* ---- Fetching ---- */

/* Returns false for what the attempt is not to find. */
static bool find_original(const char *own, struct stat *about)
{
    char name[PATH_BYTES];
    trm_path_access original = {.is_relative = true};
    if (trm_shared_stat(real_of(own), true, about) != 0)
        return false;
    snprintf(original.path, sizeof original.path, "%s", real_of(own));
    return !trm_watched_path_name(name, &original) || !trm_leftovers_have(name, about) ||
           trm_named_originals_have(about) || trm_is_handed_on(name, S_ISDIR(about->st_mode));
}

/* A hole keeps its inode, because cp and tar compare that. A file that may not be read stays a hole. */
static void make_file(const char *own, const struct stat *about, state as)
{
    struct stat made;
    trm_fs_source from = {.fd = as == COPY ? trm_shared_open(real_of(own), 0) : -1};
    trm_err why = {0};
    chmod(own, 0600);
    if (from.fd >= 0) {
        trm_status status = trm_fs_copy(trm_fs_posix(), &from, own, 0, &why);
        close(from.fd);
        errno = why.number ? why.number : EIO;
        insist(status == TRM_OK, own);
    } else {
        insist(as == HOLE || errno == EACCES, own);
        int fd = open(own, O_WRONLY | O_CREAT, 0600);
        insist(fd >= 0 && ftruncate(fd, about->st_size) == 0 && close(fd) == 0, own);
    }
    insist(trm_file_give_attributes(own, about) && trm_shared_stat(own, false, &made) == 0, own);
    trm_watcher_needs(trm_int_map_put(&mirror.stamps, trm_watcher_key(own), trm_use_stamp(&made) >> 32));
}

static state wanted_for_file(state now, const struct stat *about, const trm_path_access *access)
{
    bool only_looks = access->how <= TRM_ACCESS_LOOK;
    if (access->is_exchange)
        return COPY;
    if (access->how == TRM_ACCESS_REPLACE || access->how == TRM_ACCESS_MAKE_DIR || access->flags & O_EXCL)
        return now == LINK ? LINK : HOLE;
    if (access->flags & O_TRUNC && about->st_size > TRM_PRIVATE_COPY_BYTES_MAX)
        return HOLE;
    if (access->how >= TRM_ACCESS_CHANGE_MODE || (!only_looks && !access->follows))
        return COPY;
    if (only_looks)
        return now == LINK && access->follows ? LINK : HOLE;
    return about->st_size <= (now == HOLE ? FILL_BYTES_MAX : TRM_PRIVATE_COPY_BYTES_MAX) ? COPY : LINK;
}

/* The watcher does not see whether a call that makes or removes a name has worked. */
static state find_state(const char *own)
{
    struct stat about;
    state now = state_of(own);
    if (now == UNKNOWN || now == OWN)
        return now;
    uint64_t inode = trm_shared_stat(own, false, &about) == 0 ? about.st_ino : 0;
    if (!inode && now != ABSENT && !is_doomed(own)) /* a cleaner of old files has taken it */
        return set_state(own, UNKNOWN);
    bool has_inode = now != STAND_IN && now < DIRECTORY;
    if (has_inode && inode != trm_int_map_get(&mirror.inodes, trm_watcher_key(own)))
        return set_state(own, OWN);
    return now;
}

/* The original may change before the attempt reads its copy. */
static void note_copying(const char *own)
{
    trm_path_access access = {.how = TRM_ACCESS_READ, .is_relative = true, .is_private = true};
    snprintf(access.path, sizeof access.path, "%s", real_of(own));
    trm_use_log_note(&access);
}

/* ".." must lead where it does from the original. */
static bool mirror_link(const char *own)
{
    char real[PATH_BYTES], target[PATH_BYTES];
    trm_path_access access = {.how = TRM_ACCESS_SEEK, .is_relative = true, .is_private = true};
    struct stat about;
    if (trm_shared_stat(real_of(own), false, &about) != 0 || !S_ISLNK(about.st_mode))
        return false;
    snprintf(access.path, sizeof access.path, "%s", real_of(own));
    trm_use_log_note(&access);
    insist(realpath(real_of(own), real), own);
    trm_fs_path(target, "%s%s", trm_watcher.shared->attempt.private_root, real);
    insist(symlink(target, own) == 0, own);
    return true;
}

static bool may_have_come(const char *own)
{
    return trm_int_map_get(&mirror.stamps, trm_watcher_key(own)) != trm_named_originals_version();
}

static state fetch(const char *own, const trm_path_access *access)
{
    struct stat about;
    state now = find_state(own);
    if (now == ABSENT && may_have_come(own))
        now = UNKNOWN;
    if (now == ABSENT || now >= COPY)
        return now;
    if (now == UNKNOWN && trm_shared_stat(own, false, &about) == 0) {
        remember(own); /* it is restored, or lies above the launch directory */
        return set_state(own, S_ISDIR(about.st_mode) ? DIRECTORY : OWN);
    }
    bool is_found = find_original(own, &about);
    if (is_found && now < HOLE)
        remember(own);
    state wanted = !is_found ? ABSENT : S_ISDIR(about.st_mode) ? DIRECTORY : LINK;
    if (is_found && S_ISREG(about.st_mode))
        wanted = wanted_for_file(now, &about, access);
    if (wanted == now)
        return now;
    if (wanted == ABSENT)
        trm_watcher_needs(
            trm_int_map_put(&mirror.stamps, trm_watcher_key(own), trm_named_originals_version()));
    if (now != UNKNOWN && !(now == HOLE && wanted == COPY))
        unlink(own);
    if (wanted == DIRECTORY && mirror_link(own))
        return set_state(own, DIR_LINK);
    if (wanted == COPY && !(access->flags & O_TRUNC))
        note_copying(own);
    if (wanted == DIRECTORY)
        insist(mkdir(own, 0700) == 0, own);
    else if (wanted == LINK)
        insist(symlink(real_of(own), own) == 0, own);
    else if (wanted != ABSENT)
        make_file(own, &about, wanted);
    uint64_t inode = wanted != ABSENT && trm_shared_stat(own, false, &about) == 0 ? about.st_ino : 0;
    trm_watcher_needs(trm_int_map_put(&mirror.inodes, trm_watcher_key(own), inode));
    return set_state(own, wanted);
}

/* Links to one empty file need no inode, until there are too many. */
static void add_stand_in(const char *own, unsigned char type)
{
    static char empty[PATH_BYTES];
    static const trm_path_access look = {.how = TRM_ACCESS_SEEK, .follows = true};
    char name[PATH_BYTES];
    trm_path_access original = {.is_relative = true};
    snprintf(original.path, sizeof original.path, "%s", real_of(own));
    bool may_be_leftover = trm_watched_path_name(name, &original) && trm_leftovers_may_have(name);
    state now = find_state(own);
    if (now != UNKNOWN && now != ABSENT)
        return;
    if (type != DT_REG || may_be_leftover || now == ABSENT) {
        fetch(own, &look);
        return;
    }
    for (unsigned tries = 0; link(empty, own) != 0; tries++) {
        if (errno == EEXIST)
            return;
        insist(!tries, own);
        unlink(trm_fs_path(empty, "%s.empty", trm_watcher.shared->attempt.private_root));
        close(creat(empty, 0600));
    }
    set_state(own, STAND_IN);
}

/* Appends each name of the original after its type, and with its zero byte. */
static void read_names(const char *own, trm_writer *out)
{
    struct stat about;
    const char *real = real_of(own)[0] ? real_of(own) : "/";
    DIR *dir = opendir(real);
    if (!dir)
        return;
    for (const struct dirent *at; (at = readdir(dir));) {
        if (strcmp(at->d_name, ".") == 0 || strcmp(at->d_name, "..") == 0)
            continue;
        count_fetch(own);
        trm_put_u8(out, at->d_type);
        trm_put_bytes(out, at->d_name, strlen(at->d_name) + 1);
    }
    closedir(dir);
    trm_watcher_needs(trm_writer_ok(out));
    if (trm_shared_stat(real, true, &about) == 0)
        trm_leftovers_catch_up(&about);
}

static void visit_names(const char *own, void (*visit)(const char *own, unsigned char type))
{
    char path[PATH_BYTES];
    trm_writer names = {};
    read_names(own, &names);
    const char *all = (const char *)names.data;
    for (size_t at = 0; at < names.len; at += strlen(all + at + 1) + 2)
        visit(trm_fs_path(path, "%s/%s", own, all + at + 1), names.data[at]);
    trm_writer_close(&names);
}

/* A cleaner restores the time of a directory, but cannot restore this one. A named original counts too. */
static uint64_t last_change_of(const char *own)
{
    struct stat about;
    return trm_shared_stat(own, false, &about) == 0
               ? trm_file_changed_ns(&about) + trm_named_originals_version()
               : 0;
}

static void fetch_names(const char *own)
{
    if (state_of(own) != DIRECTORY)
        return;
    visit_names(own, add_stand_in);
    set_state(own, LISTED);
    trm_watcher_needs(trm_int_map_put(&mirror.stamps, trm_watcher_key(own), last_change_of(own)));
}

/* The next listing replaces what a cleaner may have taken. */
static void reopen(const char *own)
{
    if (!is_doomed(own) && last_change_of(own) != trm_int_map_get(&mirror.stamps, trm_watcher_key(own)))
        set_state(own, DIRECTORY);
}

/* Under its new name, nothing would be fetched any more. Each level adds to the path, which bounds the depth.
 */
static void fetch_tree(const char *own, unsigned char type)
{
    trm_path_access access = {.how = TRM_ACCESS_MOVE, .is_relative = true, .is_private = true};
    state now = fetch(own, &access);
    if (now == DIRECTORY || now == LISTED)
        visit_names(own, fetch_tree);
    set_state(own, OWN);
    doom(own);
}

/* ---- Walking a path ---- */

static bool is_original_state(const char *own, state now)
{
    bool is_leftover = now == ABSENT && trm_shared_stat(real_of(own), true, &(struct stat){0}) == 0;
    return now < DIR_LINK && !is_leftover;
}

/* Returns whether what the call meets is still the launch directory's. */
static bool prepare(const char *own, const trm_path_access *access)
{
    state now = fetch(own, access);
    bool is_directory = now == DIRECTORY || now == LISTED;
    if (trm_access_removes(access))
        doom(own);
    if (now == LISTED && (access->how == TRM_ACCESS_READ || access->flags & O_DIRECTORY))
        reopen(own);
    if (is_directory && (access->how == TRM_ACCESS_LIST || access->how == TRM_ACCESS_REPLACE))
        fetch_names(own);
    if (is_directory && (access->how == TRM_ACCESS_MOVE || access->is_exchange))
        fetch_tree(own, DT_DIR);
    if (is_directory)
        return access->how <= TRM_ACCESS_LIST;
    bool writes =
        access->how >= TRM_ACCESS_UPDATE && access->how <= TRM_ACCESS_WRITE && !(access->flags & O_EXCL);
    if (writes && now != ABSENT && now != LINK)
        set_state(own, OWN);
    return is_original_state(own, now);
}

typedef enum outcome { IS_OWN, IS_OUTSIDE, MEETS_LINK } outcome;

static outcome follow_link(trm_path_access *access, char *own, const char *target, const char *rest)
{
    char joined[PATH_BYTES];
    *strrchr(own, '/') = 0;
    return trm_watched_path_join(access, own, trm_fs_path(joined, "%s%s", target, rest)) ? MEETS_LINK
                                                                                         : IS_OWN;
}

static outcome walk(trm_path_access *access, size_t top_len)
{
    static const trm_path_access passing = {.how = TRM_ACCESS_SEEK, .follows = true};
    const char *root = trm_watcher.shared->attempt.private_root;
    char own[PATH_BYTES], target[PATH_BYTES];
    bool is_original = false;
    for (size_t end = top_len; access->path[end];) {
        const char *name = access->path + end + 1;
        end += 1 + strcspn(name, "/");
        bool is_last = !access->path[end], is_mirrored = is_original;
        snprintf(own, sizeof own, "%.*s", (int)end, access->path);
        if (strncmp(name, "..", 2) == 0 && strcspn(name, "/") == 2)
            return follow_link(access, own, "..", access->path + end);
        if (is_mirrored && is_last)
            is_original = prepare(own, access);
        else if (is_mirrored)
            is_original = is_original_state(own, fetch(own, &passing));
        else
            is_original = strcmp(own, root) == 0;
        ssize_t len =
            is_original || (is_last && !access->follows) ? 0 : readlink(own, target, sizeof target - 1);
        if (len <= 0)
            continue;
        target[len] = 0;
        return follow_link(access, own, target, access->path + end);
    }
    if (!is_original || !*real_of(access->path))
        return IS_OWN;
    memmove(access->path, real_of(access->path), strlen(real_of(access->path)) + 1);
    access->is_relative = access->is_private = true;
    return IS_OUTSIDE;
}

bool trm_private_dir_resolve(trm_path_access *access)
{
    mirror.fetched = 0;
    for (unsigned links = 0; links < LINKS_MAX; links++) {
        size_t top_len = trm_watched_path_in_scratch(access->path);
        outcome found = top_len ? walk(access, top_len) : IS_OUTSIDE;
        if (found != MEETS_LINK)
            return found == IS_OUTSIDE;
    }
    return false;
}

/* ---- What is left ---- */

static int note_left(const char *own, const struct stat *about, int kind, struct FTW *place)
{
    uint64_t stamp = trm_int_map_get(&mirror.stamps, trm_watcher_key(own));
    bool is_as_fetched = stamp == trm_use_stamp(about) >> 32 &&
                         about->st_ino == trm_int_map_get(&mirror.inodes, trm_watcher_key(own));
    if (S_ISREG(about->st_mode) && state_of(own) != STAND_IN && !is_as_fetched)
        trm_put_bytes(mirror.left, own, strlen(own) + 1);
    return 0;
}

void trm_private_dir_list_left(trm_writer *out)
{
    mirror.left = out;
    nftw(trm_watcher.shared->attempt.private_root, note_left, WALK_DESCRIPTORS, FTW_PHYS);
}

/* A link of the attempt's own may have taken its place, or that of a parent. */
static bool is_gone(const char *own)
{
    char parent[PATH_BYTES], real[PATH_BYTES];
    trm_fs_path(parent, "%.*s", (int)(strrchr(own, '/') - own), own);
    if (!realpath(parent, real) || strcmp(real, parent) != 0)
        return true;
    ssize_t len = readlink(own, real, sizeof real - 1);
    if (len < 0)
        return errno != EINVAL;
    real[len] = 0;
    return strcmp(real, real_of(own)) != 0 &&
           !trm_path_is_under(real, trm_watcher.shared->attempt.private_root);
}

void trm_private_dir_list_removed(trm_writer *out)
{
    const char *all = (const char *)mirror.paths.data;
    for (size_t end = mirror.paths.len; end;) {
        const char *before = memrchr(all, 0, end - 1);
        const char *own = before ? before + 1 : all;
        if (is_doomed(own) && is_gone(own))
            trm_put_bytes(out, own, strlen(own) + 1);
        end = (size_t)(own - all);
    }
}

bool trm_private_dir_is_own(const char *own)
{
    return find_state(own) == OWN;
}

void trm_private_dir_forget(void)
{
    trm_writer_close(&mirror.paths);
    mirror.paths = (trm_writer){};
    trm_int_map_close(&mirror.doomed);
    trm_int_map_close(&mirror.states);
    trm_int_map_close(&mirror.inodes);
    trm_int_map_close(&mirror.stamps);
}
