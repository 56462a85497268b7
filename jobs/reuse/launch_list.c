/* See launch_list.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/reuse/launch_list.h"

#include "runtime/base/clock.h"
#include "runtime/host/allocation.h"
#include "runtime/host/machine.h"
#include "runtime/os/process_stat.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define JOIN_TRIES_MAX 65536u
#define RECENT_MS 120000u /* longer than a host keeps written pages to itself, and than clocks differ */

static uint32_t number_of(const char *name)
{
    char *rest;
    unsigned long number = strtoul(name, &rest, 10);
    return *rest || number >= UINT32_MAX ? 0 : (uint32_t)number;
}

/* ---- This launch ---- */

uint64_t trm_launch_output_hash(const char *output_dir)
{
    char existing[PATH_BYTES], real[PATH_MAX], whole[PATH_MAX + PATH_BYTES];
    snprintf(existing, sizeof existing, "%s", output_dir);
    while (!realpath(existing, real)) {
        char *slash = strrchr(existing, '/');
        if (!slash)
            return trm_hash_text((trm_hash){0}, output_dir).low;
        *slash = 0;
    }
    snprintf(whole, sizeof whole, "%s%s", real, output_dir + strlen(existing));
    return trm_hash_text((trm_hash){0}, whole).low;
}

static trm_status note_highest(const char *name, void *context)
{
    uint32_t *highest = context;
    if (number_of(name) > *highest)
        *highest = number_of(name);
    return TRM_OK;
}

static void describe_process(trm_launch_about *about)
{
    trm_process_stat stat = {0};
    trm_process_stat_read(&stat, getpid());
    trm_machine_identity(&about->boot, &about->processes);
    about->pid = (uint64_t)getpid();
    about->began_ticks = stat.began_ticks;
    trm_allocation_label(about->label, sizeof about->label);
}

trm_status trm_launch_list_join(const trm_reuse_dir *dir, trm_launch_about *about, trm_err *err)
{
    char path[PATH_BYTES];
    uint32_t number = 0;
    trm_status status = trm_fs_make_dirs(dir->fs, trm_reuse_path(path, dir, "launches"), TRM_FS_SHARED, err);
    if (status == TRM_OK)
        status = trm_reuse_list(dir, path, note_highest, &number, err);
    if (status != TRM_OK)
        return status;
    status = TRM_AGAIN;
    for (unsigned tries = 0; status == TRM_AGAIN && tries < JOIN_TRIES_MAX; tries++)
        status = dir->fs->ops->make_dir(dir->fs, trm_reuse_path(path, dir, TRM_LAUNCH_DIR, ++number),
                                        TRM_FS_SHARED, err);
    *about = (trm_launch_about){.number = number};
    describe_process(about);
    return status == TRM_AGAIN ? trm_err_set(err, TRM_EIO, "'%s' is taken, like all before it", path)
                               : status;
}

trm_status trm_launch_list_tell(const trm_reuse_dir *dir, trm_launch_about *about, trm_err *err)
{
    char path[PATH_BYTES];
    trm_writer out = {0};
    about->wall_ms = trm_clock_wall_ms();
    trm_frame_begin(&out, TRM_FRAME_REUSE_LAUNCH);
    trm_put_u8(&out, (uint8_t)about->role);
    trm_put_u8(&out, about->has_ended);
    trm_put_u8(&out, about->has_published);
    const uint64_t numbers[] = {about->wall_ms,   about->output, about->boot,
                                about->processes, about->pid,    about->began_ticks};
    trm_put_bytes(&out, numbers, sizeof numbers);
    trm_put_string(&out, about->label);
    return trm_reuse_file_write(dir->fs, trm_reuse_path(path, dir, TRM_LAUNCH_DIR "/about", about->number),
                                &out, err);
}

trm_status trm_launch_list_claim(const trm_reuse_dir *dir, uint32_t number, const trm_launch_claims *claims,
                                 trm_err *err)
{
    char path[PATH_BYTES];
    trm_writer out = {0};
    trm_frame_begin(&out, TRM_FRAME_REUSE_CLAIMS);
    trm_put_u64(&out, claims->wall_ms);
    trm_put_u64(&out, claims->version);
    trm_put_u64(&out, claims->job);
    trm_put_bytes(&out, claims->ids.at, claims->ids.count * sizeof *claims->ids.at);
    trm_frame_end(&out, 0);
    trm_reuse_path(path, dir, TRM_LAUNCH_DIR "/claims", number);
    trm_status status = trm_fs_replace_unsynced(dir->fs, path, &out, TRM_FS_SHARED, err);
    trm_writer_close(&out);
    return status;
}

/* ---- All launches ---- */

typedef struct listing {
    const trm_reuse_dir *dir;
    trm_int_map *over;
    trm_launch_visit *visit;
    void *context;
    uint64_t boot, processes; /* of this process */
} listing;

void trm_launch_list_read(const trm_reuse_dir *dir, trm_launch_about *out)
{
    char path[PATH_BYTES];
    trm_launch_about about = {.number = out->number};
    uint8_t *bytes;
    trm_reader in;
    trm_reuse_path(path, dir, TRM_LAUNCH_DIR "/about", about.number);
    if (trm_reuse_file_read(dir->fs, path, TRM_FRAME_REUSE_LAUNCH, &bytes, &in, NULL) == TRM_OK) {
        about.role = (trm_launch_role)trm_get_varint_max(&in, TRM_ROLE_HELPER);
        about.has_ended = trm_get_varint_max(&in, 1);
        about.has_published = trm_get_varint_max(&in, 1);
        uint64_t *const numbers[] = {&about.wall_ms,   &about.output, &about.boot,
                                     &about.processes, &about.pid,    &about.began_ticks};
        for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
            *numbers[i] = trm_get_u64(&in);
        trm_get_string(&in, about.label, sizeof about.label);
        if (trm_reader_done(&in))
            *out = about;
    }
    free(bytes);
}

static void read_claims(const trm_reuse_dir *dir, uint32_t number, trm_launch_claims *out)
{
    char path[PATH_BYTES];
    uint8_t *bytes;
    trm_reader in;
    trm_reuse_path(path, dir, TRM_LAUNCH_DIR "/claims", number);
    if (trm_reuse_file_read(dir->fs, path, TRM_FRAME_REUSE_CLAIMS, &bytes, &in, NULL) == TRM_OK) {
        out->wall_ms = trm_get_u64(&in);
        out->version = trm_get_u64(&in);
        out->job = trm_get_u64(&in);
        while (trm_reader_ok(&in) && trm_reader_left(&in) >= sizeof(uint64_t))
            TRM_PUSH(&out->ids, trm_get_u64(&in));
    }
    free(bytes);
}

static bool is_gone_from_here(const listing *self, const trm_launch_about *about)
{
    trm_process_stat stat;
    if (!about->boot || about->boot != self->boot || about->processes != self->processes)
        return false;
    return !trm_process_stat_read(&stat, (pid_t)about->pid) || stat.began_ticks != about->began_ticks ||
           stat.state == 'Z';
}

static void judge(const listing *self, trm_listed_launch *launch)
{
    const trm_launch_about *about = &launch->about;
    uint64_t now_ms = trm_clock_wall_ms(), until_ms = about->wall_ms;
    if (launch->claims.wall_ms && !about->has_ended)
        until_ms = launch->claims.wall_ms + TRM_LAUNCH_SILENT_MS;
    else if (about->wall_ms && !about->has_ended)
        until_ms += TRM_LAUNCH_STARTING_MS;
    bool may_live = !about->has_ended && !is_gone_from_here(self, about);
    launch->is_live = may_live && now_ms < until_ms;
    launch->is_silent = may_live && !launch->is_live;
    launch->is_recent = now_ms < until_ms + RECENT_MS;
}

static trm_status take_name(const char *name, void *context)
{
    const listing *self = context;
    char path[PATH_BYTES];
    trm_listed_launch launch = {.about.number = number_of(name)};
    uint32_t number = launch.about.number;
    if (!number || (self->over && trm_int_map_get(self->over, number)))
        return TRM_OK;
    trm_fs_refresh(self->dir->fs, trm_reuse_path(path, self->dir, TRM_LAUNCH_DIR, number), NULL);
    trm_launch_list_read(self->dir, &launch.about);
    read_claims(self->dir, number, &launch.claims);
    judge(self, &launch);
    if (self->over && launch.about.has_ended && !launch.is_recent)
        trm_int_map_put(self->over, number, 1);
    self->visit(self->context, &launch);
    TRM_VEC_CLOSE(&launch.claims.ids);
    return TRM_OK;
}

void trm_wanted_job_note(trm_wanted_job *self, const trm_listed_launch *launch)
{
    const trm_launch_about *about = &launch->about;
    if (about->output == self->output && about->number > self->launch && launch->claims.job)
        *self = (trm_wanted_job){self->output, about->number, launch->claims.version, launch->claims.job};
}

trm_status trm_launch_list_visit(const trm_reuse_dir *dir, trm_int_map *over, trm_launch_visit *visit,
                                 void *context, trm_err *err)
{
    char path[PATH_BYTES];
    listing self = {.dir = dir, .over = over, .visit = visit, .context = context};
    trm_machine_identity(&self.boot, &self.processes);
    return trm_reuse_list(dir, trm_reuse_path(path, dir, "launches"), take_name, &self, err);
}
