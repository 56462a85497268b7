/* See hostile_cache.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/hostile_cache.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NAMES_MAX 256u
#define NAME_BYTES 512u
#define NOWHERE "/proc/nowhere"
#define MISMOUNTED_RANK 2u

static struct {
    char path[NAME_BYTES]; /* "": a free slot */
    const char *target;
    bool stays;
} names[NAMES_MAX];
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static bool keeps_missing;
static const char *old_size, *second;

static void lock(void)
{
    pthread_mutex_lock(&mutex);
}

static void unlock(void)
{
    pthread_mutex_unlock(&mutex);
}

static void add(const char *path, size_t len, const char *target, bool stays)
{
    unsigned i = 0;
    lock();
    while (i < NAMES_MAX - 1 && names[i].path[0])
        i++;
    snprintf(names[i].path, NAME_BYTES, "%.*s", (int)len, path);
    names[i].target = target;
    names[i].stays = stays;
    unlock();
}

static void add_given(const char *pair, bool stays)
{
    if (pair)
        add(pair, strcspn(pair, "="), strchr(pair, '=') + 1, stays);
}

bool hostile_cache_begin(uint64_t rank)
{
    keeps_missing = getenv("TRM_HOSTILE_MISSING");
    old_size = getenv("TRM_HOSTILE_SIZE");
    second = getenv("TRM_HOSTILE_SECOND");
    add_given(getenv("TRM_HOSTILE_MOVED"), false);
    if (rank == MISMOUNTED_RANK)
        add_given(getenv("TRM_HOSTILE_MOUNT"), true);
    pthread_atfork(lock, unlock, unlock);
    return keeps_missing || old_size || second || names[0].path[0];
}

bool hostile_cache_follow(char path[PATH_MAX])
{
    char other[PATH_MAX] = "";
    lock();
    for (unsigned i = 0; i < NAMES_MAX && !other[0]; i++) {
        size_t len = strlen(names[i].path);
        if (len && strncmp(path, names[i].path, len) == 0 && (path[len] == '/' || !path[len]))
            snprintf(other, sizeof other, "%s%s", names[i].target, path + len);
    }
    unlock();
    if (other[0])
        memcpy(path, other, PATH_MAX);
    return other[0];
}

/* A lookup stops at the first name that is missing. */
void hostile_cache_note_missing(const char *path)
{
    char part[PATH_MAX];
    for (size_t len = 0; keeps_missing && path[len];) {
        len += 1 + strcspn(path + len + 1, "/");
        snprintf(part, sizeof part, "%.*s", (int)len, path);
        if (faccessat(AT_FDCWD, part, F_OK, 0) != 0) {
            add(path, len, NOWHERE, false);
            return;
        }
    }
}

void hostile_cache_forget_in(const char *dir)
{
    size_t len = strlen(dir);
    if (len > 2 && strcmp(dir + len - 2, "/.") == 0)
        len -= 2;
    lock();
    for (unsigned i = 0; i < NAMES_MAX; i++)
        if (!names[i].stays && strncmp(names[i].path, dir, len) == 0 &&
            strrchr(names[i].path, '/') == names[i].path + len)
            names[i].path[0] = 0;
    unlock();
}

void hostile_cache_adjust(const char *path, bool is_fresh, struct stat *about)
{
    size_t len = strlen(path);
    if (!is_fresh && old_size && strncmp(old_size, path, len) == 0 && old_size[len] == '=')
        about->st_size = strtol(old_size + len + 1, NULL, 10);
    if (second)
        about->st_mtim = (struct timespec){.tv_sec = strtol(second, NULL, 10)};
}
