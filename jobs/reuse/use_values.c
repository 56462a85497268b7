/* The present values of inputs, for the watcher and for whoever compares its lists. See uses.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/reuse/uses.h"

#include "jobs/reuse/listings.h"
#include "runtime/base/clock.h"
#include "runtime/host/variables.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/shared_files.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define PIECE_BYTES 32768u
#define OTHER_FILE 2u /* the value of a directory, a device, or a file that cannot be read */
#define SETTLED 1u    /* in a stamp: a later write cannot leave the file with the same one */
#define SETTLED_MS 3000u

const char *const trm_use_search_paths[] = {"PATH", "LD_LIBRARY_PATH", "PYTHONPATH", NULL};

/* ---- Variables ---- */

static bool is_search_path(const char *variable)
{
    for (const char *const *name = trm_use_search_paths; *name; name++)
        if (trm_variable_is(variable, *name))
            return true;
    return false;
}

void trm_use_variables_describe(trm_writer *out)
{
    for (char **at = environ; at && *at; at++) {
        char digits[17];
        size_t len = strcspn(*at, "=");
        if (!(*at)[len])
            continue;
        snprintf(digits, sizeof digits, "%016" PRIx64, trm_hash_text((trm_hash){0}, *at).low);
        const char *value = is_search_path(*at) ? *at + len + 1 : digits;
        trm_put_bytes(out, *at, len + 1);
        trm_put_bytes(out, value, strlen(value) + 1);
    }
}

bool trm_use_variable_counts(const char *name)
{
    char variable[256];
    snprintf(variable, sizeof variable, "%.250s=", name);
    return !is_search_path(variable) && trm_variable_is_of_computation(variable);
}

const char *trm_use_variable_find(const trm_use_world *world, const char *name)
{
    const char *table = (const char *)world->variables.data;
    size_t len = strlen(name);
    for (size_t at = 0; at < world->variables.len; at += strlen(table + at) + 1)
        if (table[at] == name[0] && strncmp(table + at, name, len) == 0 && table[at + len] == '=')
            return table + at + len + 1;
    return NULL;
}

/* ---- Paths ---- */

static const char *path_of(char out[PATH_BYTES], const trm_use_world *world, const char *name)
{
    return name[0] == '/' ? name : trm_fs_path(out, "%s/%s", world->launch_dir, name);
}

bool trm_use_search(char *out, const trm_use_world *world, const char *name)
{
    char variable[32], path[PATH_BYTES];
    struct stat about;
    size_t len = strcspn(name, "=");
    snprintf(variable, sizeof variable, "%.*s", (int)len, name);
    const char *dirs = name[len] ? trm_use_variable_find(world, variable) : NULL;
    while (dirs && *dirs) {
        int dir_len = (int)strcspn(dirs, ":");
        while (dir_len > 1 && dirs[dir_len - 1] == '/')
            dir_len--;
        trm_fs_path(out, "%.*s/%s", dir_len, dirs, name + len + 1);
        if (dir_len && trm_shared_stat(path_of(path, world, out), true, &about) == 0)
            return true;
        dirs += strcspn(dirs, ":");
        dirs += *dirs != 0;
    }
    return false;
}

static uint64_t value_of_search(const trm_use_world *world, const char *name)
{
    char found[PATH_BYTES], named[PATH_BYTES];
    if (!trm_use_search(found, world, name))
        return 0;
    trm_use_name_of(named, sizeof named, found, world->launch_dir);
    return trm_hash_text((trm_hash){0}, trm_use_file_name(named)).low | 1;
}

/* ---- Files ---- */

uint64_t trm_use_machine(void)
{
    char host[256] = "";
    gethostname(host, sizeof host - 1);
    return trm_hash_text((trm_hash){0}, host).low | 1;
}

uint64_t trm_use_stamp(const struct stat *about)
{
    trm_file_stamp stamp = trm_file_stamp_of(about);
    uint64_t changed_ns = trm_file_changed_ns(about);
    uint64_t writing = trm_hash_number((trm_hash){.low = stamp.bytes}, stamp.mtime_ns).low << 32;
    uint32_t inode = (uint32_t)trm_hash_number((trm_hash){.low = stamp.inode}, changed_ns).low & ~SETTLED;
    return writing | inode | (changed_ns / TRM_NS_PER_MS + SETTLED_MS < trm_clock_wall_ms() ? SETTLED : 0);
}

static uint64_t hash_content(int fd, const struct stat *about)
{
    uint8_t piece[PIECE_BYTES];
    trm_file_stamp stamp = trm_file_stamp_of(about);
    trm_hash hash = {0};
    if (stamp.bytes > TRM_USE_READ_BYTES_MAX) /* some hosts see whole seconds */
        return trm_hash_number((trm_hash){stamp.bytes, stamp.mtime_ns / TRM_NS_PER_S},
                               trm_file_sample(fd, stamp.bytes))
                   .low |
               1;
    for (uint64_t at = 0; at < stamp.bytes; at += sizeof piece) {
        ssize_t got = trm_shared_read(fd, piece, sizeof piece, at);
        if (got < 0)
            return OTHER_FILE;
        hash = trm_hash_more(hash, piece, (size_t)got);
    }
    return hash.low | 1;
}

static void renew_file(trm_use *self, const char *path)
{
    struct stat about;
    trm_use then = *self;
    self->value = self->stamp = 0;
    if (trm_shared_stat(path, true, &about) != 0)
        return;
    self->value = OTHER_FILE;
    if (!S_ISREG(about.st_mode)) /* opening a pipe or a device has effects */
        return;
    self->stamp = trm_use_stamp(&about);
    if (then.stamp & SETTLED && then.stamp == self->stamp) {
        self->value = then.value;
        return;
    }
    if (self->kind == TRM_USE_LOOKED && about.st_size > TRM_USE_LOOKED_BYTES_MAX) {
        self->value = (uint64_t)about.st_size;
        return;
    }
    TRM_FILE_CALL("read", path);
    int fd = trm_shared_open(path, 0);
    if (fd < 0)
        return;
    self->value = hash_content(fd, &about);
    close(fd);
}

static void renew_updated(trm_use *self, const char *path)
{
    bool has_left_it = self->stamp;
    self->stamp = 0;
    renew_file(self, path);
    self->stamp = has_left_it ? self->value : 0;
}

static uint64_t hash_target(const char *path, const trm_use_world *world)
{
    char real[PATH_BYTES], name[PATH_BYTES];
    TRM_FILE_CALL("look at", path);
    if (!realpath(path, real))
        return 0;
    trm_use_name_of(name, sizeof name, real, world->launch_dir);
    return trm_hash_text((trm_hash){0}, trm_use_file_name(name)).low | 1;
}

/* ---- Any input ---- */

void trm_use_renew(trm_use *self, const trm_use_world *world)
{
    char room[PATH_BYTES];
    struct stat about;
    trm_listing listing;
    const char *path = path_of(room, world, self->name), *text;
    switch (self->kind) {
    case TRM_USE_READ:
    case TRM_USE_LOOKED:
    case TRM_USE_PRODUCT:
        renew_file(self, path);
        break;
    case TRM_USE_UPDATED:
        renew_updated(self, path);
        break;
    case TRM_USE_SOUGHT:
        self->value = trm_shared_stat(path, true, &about) == 0;
        break;
    case TRM_USE_LISTED:
        listing = trm_listing_take(world, self->name);
        self->value = self->stamp == TRM_LISTING_WITH_LOGS ? listing.with_logs : listing.value;
        break;
    case TRM_USE_LINKED:
        self->value = hash_target(path, world);
        break;
    case TRM_USE_VARIABLE:
        text = trm_use_variable_find(world, self->name);
        self->value = text ? trm_hash_text((trm_hash){0}, text).low | 1 : 0;
        break;
    case TRM_USE_FOUND:
        self->value = value_of_search(world, self->name);
        break;
    case TRM_USE_LOCATION:
        self->value = trm_hash_text((trm_hash){0}, world->launch_dir).low;
        break;
    case TRM_USE_TAKEN:
    case TRM_USE_WRITTEN:
    case TRM_USE_READ_BACK:
    case TRM_USE_MADE:
        break;
    }
}

static uint64_t value_under(const trm_use *self, const char *name, const trm_use_world *world)
{
    trm_use now = *self;
    now.name = name;
    trm_use_renew(&now, world);
    return now.value;
}

/* Whoever cleans up a task's restart files has changed no input. */
static bool accepts(const trm_use *self, uint64_t value)
{
    if (self->kind == TRM_USE_LISTED && self->stamp == TRM_LISTING_OF_OWN && !value)
        return true;
    return value == self->value || (self->kind == TRM_USE_UPDATED && (!value || value == self->stamp));
}

/* After a move, nobody knows whether the task would spell an absolute path in the old way or in the new. */
bool trm_use_holds(const trm_use *self, const trm_use_world *world)
{
    const char *inside = trm_use_file_name(self->name);
    uint64_t value = value_under(self, inside, world);
    size_t len = strlen(world->launch_dir);
    bool is_here = strncmp(self->name, world->launch_dir, len) == 0 &&
                   self->name + len + strlen(TRM_USE_LAUNCH_MARK) == inside;
    if (inside == self->name || is_here)
        return accepts(self, value);
    uint64_t old_value = value_under(self, self->name, world);
    if (value && old_value)
        return accepts(self, value) && accepts(self, old_value);
    return accepts(self, value | old_value);
}
