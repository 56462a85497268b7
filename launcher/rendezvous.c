/* See rendezvous.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "launcher/rendezvous.h"

#include "jobs/protocol/launched.h"
#include "runtime/mpi/process_manager.h"
#include "runtime/os/shared_files.h"

#include <assert.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PAUSE_MS_MIN 2u
#define PAUSE_MS_MAX 1000u
#define WAITED_PER_PAUSE 4u
#define BEATS_PER_TIMEOUT 8u
#define BEAT_MS_MAX 10000u

typedef struct names {
    char dir[TRM_FS_PATH_BYTES_MAX + 64];
    char message[TRM_FS_PATH_BYTES_MAX + 96], receipt[TRM_FS_PATH_BYTES_MAX + 96];
} names;

bool trm_rendezvous_is_possible(void)
{
    if (trm_launched_count() <= 1)
        return trm_launched_count() == 1;
    return trm_manager_launch_id() != 0;
}

static void name_heartbeat(const trm_rendezvous *self, names *out, const char *place)
{
    trm_fs_path(out->dir, "%s/.trireme-launch-%016" PRIx64 ".alive", place, self->id);
    trm_fs_path(out->message, "%s/beat", out->dir);
}

static void name_all(const trm_rendezvous *self, names *out, const char *place)
{
    trm_fs_path(out->dir, "%s/.trireme-launch-%016" PRIx64, place, self->id);
    trm_fs_path(out->message, "%s/message", out->dir);
    trm_fs_path(out->receipt, "%s/%u", out->dir, self->number);
}

/* Returns false if the time is over. Only the pauses count, so a file server may be away meanwhile. */
static bool pause_again(const trm_rendezvous *self, uint64_t *waited_ms)
{
    uint64_t ms = PAUSE_MS_MIN + *waited_ms / WAITED_PER_PAUSE;
    if (*waited_ms >= self->timeout_ms)
        return false;
    if (ms > PAUSE_MS_MAX)
        ms = PAUSE_MS_MAX;
    poll(NULL, 0, (int)ms);
    *waited_ms += ms;
    return true;
}

/* ---- The first process ---- */

/* A killed launch with the same ID may have left its directory. */
static trm_status post(const names *at, const void *bytes, size_t len, trm_err *err)
{
    trm_fs *fs = trm_fs_posix();
    if (fs->ops->check_own(fs, at->dir, NULL) == TRM_OK)
        trm_fs_remove_tree(fs, at->dir, NULL);
    trm_status status = fs->ops->make_dir(fs, at->dir, 0, err);
    if (status == TRM_AGAIN)
        return trm_err_set(err, TRM_ELAUNCH, "'%.600s' is in the way: remove it", at->dir);
    if (status != TRM_OK)
        return status;
    status = trm_fs_write_whole(fs, at->message, bytes, len, 0, err);
    if (status != TRM_OK)
        trm_fs_remove_tree(fs, at->dir, NULL);
    return status;
}

static bool post_beat(const trm_rendezvous *self, uint64_t beat, names *at)
{
    trm_err err;
    for (unsigned i = 0; i < TRM_RENDEZVOUS_PLACES; i++) {
        name_heartbeat(self, at, self->places[i]);
        if (post(at, &beat, sizeof beat, &err) == TRM_OK)
            return true;
    }
    return false;
}

/* Ends when the first process writes to `fd`, or dies. */
static int beat_until_told(int fd, const void *context)
{
    const trm_rendezvous *self = context;
    uint64_t ms = 1 + self->timeout_ms / BEATS_PER_TIMEOUT;
    names at;
    bool is_posted = false;
    if (ms > BEAT_MS_MAX)
        ms = BEAT_MS_MAX;
    for (uint64_t beat = 1;; beat++) {
        bool is_told = poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, (int)ms) > 0;
        if (is_posted)
            trm_fs_remove_tree(trm_fs_posix(), at.dir, NULL);
        if (is_told)
            return EXIT_SUCCESS;
        is_posted = post_beat(self, beat, &at);
    }
}

void trm_rendezvous_begin(trm_rendezvous *self)
{
    assert(self->number == 0);
    if (self->count > 1)
        trm_child_start_follower(&self->heartbeat, beat_until_told, self);
}

static void end_heartbeat(trm_rendezvous *self)
{
    if (!self->heartbeat.pid)
        return;
    bool is_told = !trm_child_wait(&self->heartbeat, 0) && write(self->heartbeat.fd, "", 1) == 1;
    trm_child_end(&self->heartbeat, is_told ? PAUSE_MS_MAX : 0);
    self->heartbeat.pid = 0;
}

static trm_status count_receipt(const char *name, void *count)
{
    *(unsigned *)count += name[0] >= '0' && name[0] <= '9';
    return TRM_OK;
}

static trm_status await_receipts(const trm_rendezvous *self, const char *dir, trm_err *err)
{
    trm_fs *fs = trm_fs_posix();
    uint64_t waited_ms = 0;
    unsigned informed = 1;
    while (informed < self->count && pause_again(self, &waited_ms)) {
        informed = 1;
        trm_fs_refresh(fs, dir, NULL);
        fs->ops->list(fs, dir, count_receipt, &informed, NULL);
    }
    if (informed >= self->count)
        return TRM_OK;
    return trm_err_set(err, TRM_ELAUNCH,
                       "only %u of %u processes have found '%.600s': all must run the same command, and see "
                       "that directory (--start-timeout allows more time)",
                       informed, self->count, dir);
}

trm_status trm_rendezvous_send(trm_rendezvous *self, const void *bytes, size_t len, trm_err *err)
{
    names at;
    trm_status status = TRM_ELAUNCH;
    assert(self->number == 0);
    end_heartbeat(self);
    if (self->count == 1)
        return TRM_OK;
    for (unsigned i = 0; i < TRM_RENDEZVOUS_PLACES && status != TRM_OK; i++) {
        name_all(self, &at, self->places[i]);
        status = post(&at, bytes, len, err);
    }
    if (status != TRM_OK)
        return TRM_ELAUNCH;
    status = await_receipts(self, at.dir, err);
    trm_fs_remove_tree(trm_fs_posix(), at.dir, NULL);
    return status;
}

/* ---- The others ---- */

/* A message that has this process's receipt was for an earlier command of the same launch. */
static bool take(const trm_rendezvous *self, const char *place, uint8_t **bytes, size_t *len)
{
    trm_fs *fs = trm_fs_posix();
    names at;
    uint8_t *found;
    name_all(self, &at, place);
    trm_shared_refresh(fs, place);
    if (fs->ops->check_own(fs, at.dir, NULL) != TRM_OK)
        return false;
    trm_fs_refresh(fs, at.dir, NULL);
    if (trm_fs_read_whole(fs, at.message, TRM_RENDEZVOUS_BYTES_MAX, &found, len, NULL) != TRM_OK)
        return false;
    if (fs->ops->make_dir(fs, at.receipt, 0, NULL) != TRM_OK) { /* NFS could not remove an open file */
        free(found);
        return false;
    }
    *bytes = found;
    return true;
}

/* Returns whether the first process has posted another beat than *last, which it updates. */
static bool hears_beat(const trm_rendezvous *self, uint64_t *last)
{
    trm_fs *fs = trm_fs_posix();
    for (unsigned i = 0; i < TRM_RENDEZVOUS_PLACES; i++) {
        names at;
        uint8_t *bytes;
        size_t len;
        uint64_t before = *last;
        name_heartbeat(self, &at, self->places[i]);
        if (fs->ops->check_own(fs, at.dir, NULL) != TRM_OK)
            continue;
        if (trm_fs_read_whole(fs, at.message, sizeof *last, &bytes, &len, NULL) != TRM_OK)
            continue;
        memcpy(last, bytes, len);
        free(bytes);
        return *last != before;
    }
    return false;
}

trm_status trm_rendezvous_receive(const trm_rendezvous *self, uint8_t **bytes, size_t *len, trm_err *err)
{
    uint64_t waited_ms = 0, beat = 0;
    assert(self->number != 0);
    while (pause_again(self, &waited_ms)) {
        for (unsigned i = 0; i < TRM_RENDEZVOUS_PLACES; i++)
            if (take(self, self->places[i], bytes, len))
                return TRM_OK;
        if (waited_ms > self->timeout_ms / 2 && hears_beat(self, &beat))
            waited_ms = 0;
    }
    return trm_err_set(err, TRM_ELAUNCH,
                       "process %u has not heard from the first one for %g s: all must run the same command, "
                       "and see '%.600s' (--start-timeout allows more time)",
                       self->number, (double)self->timeout_ms / 1e3, self->places[0]);
}
