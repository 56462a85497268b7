#include "config.h" /* system extensions, before any header of the system */

#include "jobs/farm/farm_uses.h"

#include "jobs/queue/queue.h"
#include "jobs/reuse/created_names.h"
#include "jobs/reuse/job_uses.h"

#include <libgen.h>
#include <stdio.h>

#define SEVERAL_WRITERS 2u /* no task, because those are odd */
enum { IS_THERE = 1, IS_GONE };

trm_status trm_farm_world_open(trm_farm_world *self, const trm_spec *spec, const trm_queue_dir *dir,
                               trm_err *err)
{
    snprintf(self->queue, sizeof self->queue, "%s", dir->path);
    snprintf(self->output, sizeof self->output, "%s", dir->path);
    self->spec = *spec;
    self->spec.output_dir = dirname(self->output);
    self->spec.reuse.dir = self->queue;
    return trm_use_world_open(&self->of_uses, &self->spec, dir->fs, "", err);
}

trm_status trm_farm_uses_open(trm_farm_uses *self, const trm_spec *spec, const trm_queue_dir *dir,
                              trm_err *err)
{
    trm_status status = trm_farm_world_open(&self->world, spec, dir, err);
    self->check.world = self->world.of_uses;
    self->changes.world = &self->world.of_uses;
    self->saved.dir = dir;
    return status;
}

void trm_farm_uses_close(trm_farm_uses *self)
{
    trm_use_check_close(&self->check);
    trm_farm_changes_close(&self->changes);
    trm_use_world_close(&self->world.of_uses);
    trm_queue_output_close(&self->saved);
    trm_writer_close(&self->bytes);
    trm_int_map_close(&self->lists);
    trm_int_map_close(&self->writers);
    trm_int_map_close(&self->presences);
    memset(self, 0, sizeof *self);
}

/* ---- Loading ---- */

static uint64_t key_of_place(const trm_queue_place *place)
{
    return trm_hash_number((trm_hash){place->allocation, place->file}, place->offset).low | 1;
}

static uint64_t key_of_file(const trm_use *use)
{
    return trm_hash_text((trm_hash){0}, trm_use_file_name(use->name)).low | 1;
}

static void put(trm_farm_uses *self, trm_int_map *map, uint64_t key, uint64_t value)
{
    self->check.lacks_memory |= !trm_int_map_put(map, key, value);
}

static void note_writer(trm_farm_uses *self, const trm_checked_list *list, uint64_t task)
{
    for (uint32_t i = 0; i < list->count; i++) {
        const trm_use *use = &self->check.uses.at[self->check.members.at[list->first + i]].use;
        if (!trm_use_is_write(use->kind))
            continue;
        uint64_t known = trm_int_map_get(&self->writers, key_of_file(use));
        put(self, &self->writers, key_of_file(use), !known || known == task ? task : SEVERAL_WRITERS);
    }
}

static void add_list(trm_farm_uses *self, const trm_queue_result *result)
{
    trm_entry_head head;
    const trm_writer *entry = &self->bytes;
    if (entry->len < TRM_ENTRY_HEAD_BYTES || !trm_entry_head_decode(&head, entry->data))
        return;
    if (head.len != entry->len - TRM_ENTRY_HEAD_BYTES)
        return;
    uint32_t number = trm_use_check_add(&self->check, &head, entry->data + TRM_ENTRY_HEAD_BYTES, false);
    if (!number)
        return;
    put(self, &self->lists, key_of_place(&result->output), number);
    note_writer(self, &self->check.lists.at[number - 1], head.key.low);
}

/* The space of a result that was replaced is freed, so a missing list is no error here. */
static trm_status load_entry(void *context, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    trm_farm_uses *self = context;
    trm_queue_result result;
    for (trm_reader in = entry->remarks; trm_queue_result_next(&result, &in);)
        trm_farm_changes_note(&self->changes, &result);
    for (trm_reader in = entry->results; trm_queue_result_next(&result, &in);) {
        if (trm_queue_ref_id(result.ref) < self->since)
            continue;
        trm_farm_changes_note(&self->changes, &result);
        trm_writer_reset(&self->bytes);
        trm_status status = trm_queue_output_read_uses(&self->saved, &result, &self->bytes, err);
        if (status == TRM_OK)
            add_list(self, &result);
        else if (status != TRM_EINPUT)
            return status;
    }
    return trm_farm_uses_ok(self) ? TRM_OK : trm_queue_no_memory(err);
}

trm_status trm_farm_uses_load(trm_farm_uses *self, uint64_t since, uint64_t last, trm_err *err)
{
    self->since = since;
    trm_created_names_update(self->check.world.created);
    return trm_queue_entries_read(self->saved.dir, since, last, load_entry, self, err);
}

/* ---- Judging ---- */

static bool is_gone(trm_farm_uses *self, uint32_t member)
{
    const trm_use *use = &self->check.uses.at[member].use;
    if (!trm_int_map_get(&self->presences, member + 1ull)) {
        trm_use now = {.kind = use->kind == TRM_USE_FOUND ? TRM_USE_FOUND : TRM_USE_SOUGHT,
                       .name = trm_use_file_name(use->name)};
        trm_use_renew(&now, &self->check.world);
        put(self, &self->presences, member + 1ull, now.value ? IS_THERE : IS_GONE);
    }
    return trm_int_map_get(&self->presences, member + 1ull) == IS_GONE;
}

/* A file that several commands write is a log, and one on another host's disk cannot be seen from here. */
static bool is_product(const trm_farm_uses *self, const trm_use *use)
{
    bool is_elsewhere =
        trm_use_file_name(use->name)[0] == '/' && use->value && use->value != trm_use_machine();
    if (is_elsewhere || trm_path_is_log(use->name) || trm_use_is_exempt(&self->check.world, use))
        return false;
    return trm_int_map_get(&self->writers, key_of_file(use)) != SEVERAL_WRITERS;
}

/* A command that a conflict has killed has no list to show whose file that was. */
static bool has_taken_leftover(const trm_farm_uses *self, const trm_use *use)
{
    if (use->kind != TRM_USE_TAKEN || !self->world.spec.private_dir || use->name[0] == '/')
        return false;
    return trm_created_names_have(self->check.world.created, trm_key_of_creation(use->name));
}

static bool is_under_value(const trm_farm_uses *self, const trm_queue_command *command, const char *name)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    const char *launch_dir = self->check.world.launch_dir;
    for (const char *at = command->values; *at; at += strspn(at, "\t")) {
        size_t len = strcspn(at, "\t");
        snprintf(path, sizeof path, "%.*s", (int)len, at);
        at += len;
        for (len = strlen(path); len && path[len - 1] == '/';)
            path[--len] = 0;
        const char *value = path + (trm_path_is_under(path, launch_dir) ? strlen(launch_dir) : 0);
        value += value != path && *value == '/';
        while (strncmp(value, "./", 2) == 0)
            value += 2;
        if (trm_path_is_under(name, value))
            return true;
    }
    return false;
}

/* People remove what they have processed. But any other file may be an optional one. */
static bool misses_input(trm_farm_uses *self, const trm_queue_command *command, const trm_use *use)
{
    const char *name = trm_use_file_name(use->name);
    if (use->kind != TRM_USE_READ || self->check.is_running || is_under_value(self, command, name))
        return false;
    if (trm_int_map_get(&self->writers, key_of_file(use)))
        return false;
    if (!self->gone_input)
        self->gone_input = name;
    return true;
}

/* A file that was only looked at may be a flag. Its removal means something, unless it has let a running
 * command go on. */
static bool outdates(trm_farm_uses *self, const trm_queue_command *command, uint32_t member)
{
    const trm_checked_use *known = &self->check.uses.at[member];
    if (known->use.kind == TRM_USE_MADE)
        return !self->check.is_running && is_product(self, &known->use) && is_gone(self, member);
    if (known->verdict != TRM_USES_CHANGED)
        return has_taken_leftover(self, &known->use);
    if (known->use.kind == TRM_USE_LOOKED && !self->check.is_running)
        return true;
    if (known->use.kind != TRM_USE_VARIABLE)
        return !is_gone(self, member) || misses_input(self, command, &known->use);
    if (!self->counts_variables && !self->variable)
        self->variable = known->use.name;
    return self->counts_variables;
}

static bool count_changes(trm_farm_uses *self, const trm_queue_command *command, const trm_checked_list *list)
{
    bool has_changed = false;
    for (uint32_t i = 0; i < list->count; i++) {
        uint32_t member = self->check.members.at[list->first + i];
        if (!outdates(self, command, member))
            continue;
        trm_farm_changes_count(&self->changes, &self->check.uses.at[member].use);
        has_changed = true;
    }
    self->changes.checked += has_changed;
    self->changes.commands += has_changed;
    return has_changed;
}

trm_farm_verdict trm_farm_uses_judge(trm_farm_uses *self, const trm_queue_command *command,
                                     const trm_queue_result *result)
{
    uint32_t number = (uint32_t)trm_int_map_get(&self->lists, key_of_place(&result->output));
    if (result->uses_bytes && !number)
        return TRM_FARM_LIST_LOST;
    if (number)
        trm_use_check_accept(&self->check, number, NULL);
    if (number && trm_use_check_judge(&self->check, number) == TRM_USES_CONFLICT)
        return TRM_FARM_CONFLICT;
    if (number && count_changes(self, command, &self->check.lists.at[number - 1]))
        return TRM_FARM_CHANGED;
    return trm_farm_changes_check(&self->changes, command, result) ? TRM_FARM_CHANGED : TRM_FARM_HOLDS;
}
