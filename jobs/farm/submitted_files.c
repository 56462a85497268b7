#include "config.h" /* system extensions, before any header of the system */

#include "jobs/farm/submitted_files.h"

#include "jobs/farm/farm_stamps.h"
#include "runtime/os/shared_files.h"

#include <elf.h>
#include <unistd.h>

#define PYTHON_FILES "/.trireme-python-" /* the package signals to queued tasks by changing these */

static bool is_compiled(const char *path)
{
    char head[SELFMAG] = "";
    int fd = trm_shared_open(path, 0);
    if (fd < 0)
        return false;
    trm_shared_read(fd, head, sizeof head, 0);
    close(fd);
    return memcmp(head, ELFMAG, SELFMAG) == 0;
}

static bool counts(const trm_farm_name *name, bool only_scripts)
{
    if (only_scripts)
        return name->use == TRM_NAME_READ && !name->is_input;
    return name->use != TRM_NAME_WRITTEN;
}

static bool stamp_names(trm_submitted_files *self, trm_writer *out, bool only_scripts)
{
    for (const trm_farm_name *name = self->names.name; name < self->names.name + self->names.count; name++) {
        const char *path = trm_farm_names_path(&self->names, name);
        if (!counts(name, only_scripts) || strstr(path, PYTHON_FILES) ||
            trm_int_map_get(&self->states, name->hash))
            continue;
        uint32_t state = trm_farm_file_stamp(path, trm_farm_file_state(path));
        if (!trm_int_map_put(&self->states, name->hash, state))
            return false;
        if (state == TRM_FILE_ABSENT || (only_scripts && is_compiled(path)))
            continue;
        trm_put_u64(out, name->hash);
        trm_put_u32(out, state);
    }
    return trm_writer_ok(out);
}

trm_status trm_submitted_files_stamp(trm_writer *out, uint32_t commands, bool only_scripts,
                                     trm_queue_command_source *source, void *context, trm_err *err)
{
    trm_submitted_files seen = {0};
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < commands && i < TRM_STAMPED_COMMANDS_MAX && status == TRM_OK; i++) {
        trm_queue_command command;
        status = source(context, i, &command, err);
        if (status != TRM_OK)
            break;
        trm_farm_names_find(&seen.names, &command);
        if (!stamp_names(&seen, out, only_scripts))
            status = trm_queue_no_memory(err);
    }
    trm_submitted_files_close(&seen);
    return status;
}

bool trm_submitted_files_load(trm_submitted_files *self, trm_reader stamps)
{
    trm_submitted_files_close(self);
    while (trm_reader_left(&stamps) >= sizeof(uint64_t) + sizeof(uint32_t)) {
        uint64_t hash = trm_get_u64(&stamps) | 1;
        if (!trm_int_map_put(&self->states, hash, trm_get_u32(&stamps) | 1))
            return false;
    }
    return true;
}

void trm_submitted_files_close(trm_submitted_files *self)
{
    trm_int_map_close(&self->states);
    trm_farm_names_close(&self->names);
    memset(self, 0, sizeof *self);
}

const char *trm_submitted_files_before(trm_submitted_files *self, const trm_queue_command *command)
{
    memset(self->changed_to, 0, sizeof self->changed_to);
    trm_farm_names_find(&self->names, command);
    for (unsigned i = 0; i < self->names.count; i++) {
        const trm_farm_name *name = &self->names.name[i];
        const char *path = trm_farm_names_path(&self->names, name);
        uint64_t then = trm_int_map_get(&self->states, name->hash);
        if (!then || name->use == TRM_NAME_WRITTEN)
            continue;
        trm_farm_state now = trm_farm_file_state(path);
        if (trm_farm_state_is(now, (uint32_t)then) || now == TRM_FILE_ABSENT)
            continue;
        if (trm_farm_file_stamp(path, now) == then)
            continue;
        if (name->use == TRM_NAME_READ)
            return path;
        self->changed_to[i] = (uint32_t)now;
    }
    return NULL;
}

const char *trm_submitted_files_after(const trm_submitted_files *self)
{
    for (unsigned i = 0; i < self->names.count; i++) {
        const char *path = trm_farm_names_path(&self->names, &self->names.name[i]);
        if (self->changed_to[i] && trm_farm_state_is(trm_farm_file_state(path), self->changed_to[i]))
            return path;
    }
    return NULL;
}
