/* See packer.h. */
#include "workers/shuffle/packer.h"

#include "runtime/base/diag.h"
#include "runtime/os/file_calls.h"

#include <assert.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>

#define PAGE_BYTES 4096u /* the least that a file takes */

const trm_pack_member *trm_packer_members(const trm_packer *self, const trm_packer_source *source)
{
    return (const trm_pack_member *)(const void *)self->members.data + source->members_at;
}

/* Returns how many sources are in the pack. */
static uint32_t add_sources(trm_packer *self, trm_run_pack *pack)
{
    uint32_t added = 0;
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < self->count; i++) {
        trm_packer_source *source = &self->sources[i];
        trm_err err;
        if (status != TRM_AGAIN && (added || i < TRM_PACKER_TRIAL_SOURCES))
            status = trm_run_pack_add(pack, self->fs, (const char *)self->paths.data + source->path_at,
                                      trm_packer_members(self, source), source->members,
                                      self->source_bytes_max, &err);
        source->status = status;
        added += status == TRM_OK;
    }
    return added;
}

/* A pack is optional, and the runs in it stay. It must not take the space of those that are yet to come. */
static bool has_room(const trm_packer *self, const trm_run_pack *pack)
{
    char dir[sizeof self->path];
    struct statvfs about;
    uint64_t bytes = self->budget - pack->left, members = 0;
    for (uint32_t i = 0; i < self->count; i++)
        members += self->sources[i].status == TRM_OK ? self->sources[i].members : 0;
    uint64_t each = bytes / (members ? members : 1) + PAGE_BYTES;
    snprintf(dir, sizeof dir, "%s", self->path);
    TRM_FILE_CALL("look at", self->path);
    if (statvfs(dirname(dir), &about) != 0 || !about.f_blocks)
        return true;
    uint64_t room = (uint64_t)about.f_bavail * about.f_frsize;
    return !trm_fs_posix_is_near_bound() && room > bytes && (room - bytes) / each >= self->inputs_to_come;
}

static void run(trm_work *work)
{
    trm_packer *self = (trm_packer *)work;
    trm_run_pack pack;
    trm_err err;
    if (!trm_writer_ok(&self->paths) || !trm_writer_ok(&self->members)) {
        self->status = TRM_ENOMEM;
        return;
    }
    trm_run_pack_init(&pack, self->first, self->last, self->budget);
    self->status = add_sources(self, &pack) < 2 || !has_room(self, &pack)
                       ? TRM_EOF
                       : trm_run_pack_save(&pack, self->fs, self->path, &err);
    trm_run_pack_close(&pack);
    if (self->status != TRM_OK && self->status != TRM_EOF)
        trm_debug("runs cannot be packed: %s", err.text);
}

static void destroy(trm_work *work)
{
    trm_packer *self = (trm_packer *)work;
    if (self->status == TRM_OK)
        self->fs->ops->remove(self->fs, self->path, NULL);
    trm_writer_close(&self->paths);
    trm_writer_close(&self->members);
    free(self);
}

trm_packer *trm_packer_create(trm_fs *fs, const char *path, uint32_t first, uint32_t last, size_t budget,
                              uint64_t source_bytes_max)
{
    trm_packer *self = malloc(sizeof *self);
    if (!self)
        return NULL;
    *self = (trm_packer){.work = {.run = run, .destroy = destroy},
                         .fs = fs,
                         .first = first,
                         .last = last,
                         .budget = budget,
                         .source_bytes_max = source_bytes_max,
                         .status = TRM_AGAIN};
    snprintf(self->path, sizeof self->path, "%s", path);
    return self;
}

void trm_packer_source_add(trm_packer *self, const char *path)
{
    assert(self->count < TRM_PACKER_SOURCES_MAX);
    self->sources[self->count++] =
        (trm_packer_source){.path_at = (uint32_t)self->paths.len,
                            .members_at = (uint32_t)(self->members.len / sizeof(trm_pack_member))};
    trm_put_bytes(&self->paths, path, strlen(path) + 1);
}

void trm_packer_member_add(trm_packer *self, trm_pack_member member)
{
    trm_put_bytes(&self->members, &member, sizeof member);
    self->sources[self->count - 1].members++;
}

void trm_packer_keep(trm_packer *self)
{
    self->status = TRM_EOF;
}

void trm_pack_remove(trm_background *background, trm_fs *fs, const char *path)
{
    trm_packer *self = trm_packer_create(fs, path, 0, 0, 0, 0);
    if (!self)
        return;
    self->status = TRM_OK;
    trm_background_discard(background, &self->work);
}
