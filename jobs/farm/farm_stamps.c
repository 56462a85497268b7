#include "config.h" /* system extensions, before any header of the system */

#include "jobs/farm/farm_stamps.h"

#include "runtime/base/clock.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/shared_files.h"

#include <stdio.h>
#include <sys/stat.h>

#define STAMP_BYTES 8u
#define STATE_OFFSET 4u
#define WRITTEN 0u
#define PRODUCT 2u
#define SEVERAL_WRITERS 2u
#define CONTENT_BYTES_MAX (1u << 20)

/* The lower half is stored. The upper half is what 0.4.0 and earlier stored, without the tiebreak. */
trm_farm_state trm_farm_file_state(const char *path)
{
    struct stat about;
    trm_queue_key hash = {{0}};
    if (trm_shared_stat(path, true, &about) || !S_ISREG(about.st_mode))
        return TRM_FILE_ABSENT;
    trm_file_stamp stamp = trm_file_stamp_of(&about);
    const uint64_t facts[] = {stamp.bytes, stamp.mtime_ns / TRM_NS_PER_S, stamp.mtime_ns % TRM_NS_PER_S};
    trm_queue_key_add(&hash, facts, sizeof facts);
    uint32_t plain = (uint32_t)hash.half[0] | 1;
    return (uint64_t)plain << 32 | (plain ^ trm_file_tiebreak(path, &about) << 1);
}

bool trm_farm_state_is(trm_farm_state now, uint32_t stored)
{
    return (uint32_t)now == stored || (now != TRM_FILE_ABSENT && now >> 32 == stored);
}

uint32_t trm_farm_file_stamp(const char *path, trm_farm_state now)
{
    struct stat about;
    uint32_t content;
    if (now == TRM_FILE_ABSENT || trm_shared_stat(path, true, &about) || about.st_size > CONTENT_BYTES_MAX)
        return (uint32_t)now;
    if (trm_file_version(&content, path, &about, CONTENT_BYTES_MAX))
        return (uint32_t)now;
    return content << 1 | 1;
}

static void add_stamp(trm_queue_result *result, const trm_farm_name *name, uint32_t state)
{
    trm_store_u32(result->stamps + result->stamps_len, (uint32_t)name->hash);
    trm_store_u32(result->stamps + result->stamps_len + STATE_OFFSET, state);
    result->stamps_len += STAMP_BYTES;
}

static bool has_room(const trm_queue_result *result)
{
    return result->stamps_len + STAMP_BYTES <= sizeof result->stamps;
}

void trm_farm_stamps_begin(trm_farm_names *names, trm_queue_result *result, const trm_queue_command *command)
{
    trm_farm_names_find(names, command);
    result->stamps_len = 0;
    for (trm_farm_name *name = names->name; name < names->name + names->count && has_room(result); name++) {
        if (name->use == TRM_NAME_WRITTEN)
            continue;
        const char *path = trm_farm_names_path(names, name);
        trm_farm_state now = trm_farm_file_state(path);
        if (now == TRM_FILE_ABSENT)
            continue;
        name->state = (uint32_t)now;
        add_stamp(result, name, trm_farm_file_stamp(path, now));
    }
}

static bool is_product(const char *path)
{
    return !trm_path_is_log(path) && trm_farm_file_state(path) != TRM_FILE_ABSENT;
}

void trm_farm_stamps_end(const trm_farm_names *names, trm_queue_result *result)
{
    const trm_farm_name *end = names->name + names->count;
    uint8_t *state = result->stamps + STATE_OFFSET;
    for (const trm_farm_name *name = names->name; name < end; name++) {
        if (!name->state)
            continue;
        if (name->use != TRM_NAME_READ &&
            !trm_farm_state_is(trm_farm_file_state(trm_farm_names_path(names, name)), name->state))
            trm_store_u32(state, WRITTEN);
        state += STAMP_BYTES;
    }
    if (trm_queue_killed_rest(result)) /* its mark follows the stamps */
        return;
    for (const trm_farm_name *name = names->name; name < end && has_room(result); name++)
        if (name->use == TRM_NAME_WRITTEN && is_product(trm_farm_names_path(names, name)))
            add_stamp(result, name, PRODUCT);
}

static void note_writer(trm_farm_changes *self, uint32_t path, const trm_queue_result *result)
{
    uint64_t writer = result->key.half[0] | 1, known = trm_int_map_get(&self->writers, path);
    if (known && known != writer)
        writer = SEVERAL_WRITERS;
    self->lacks_memory |= !trm_int_map_put(&self->writers, path, writer);
}

void trm_farm_changes_note(trm_farm_changes *self, const trm_queue_result *result)
{
    for (size_t at = 0; at + STAMP_BYTES <= result->stamps_len; at += STAMP_BYTES) {
        uint32_t path = trm_load_u32(result->stamps + at) | 1;
        uint32_t state = trm_load_u32(result->stamps + at + STATE_OFFSET);
        if (state == WRITTEN)
            self->lacks_memory |= !trm_int_map_put(&self->written, path, 1);
        if (state == PRODUCT)
            note_writer(self, path, result);
    }
}

static bool has_changed_since(trm_farm_changes *self, uint64_t hash, const char *path, uint32_t then)
{
    uint64_t now = trm_int_map_get(&self->states, hash), stamp = trm_int_map_get(&self->stamps, hash);
    if (!now)
        now = trm_farm_file_state(path);
    self->lacks_memory |= !trm_int_map_put(&self->states, hash, now);
    if (now == TRM_FILE_ABSENT || trm_farm_state_is(now, then))
        return false;
    if (!stamp)
        stamp = trm_farm_file_stamp(path, now);
    self->lacks_memory |= !trm_int_map_put(&self->stamps, hash, stamp);
    return stamp != then;
}

static bool is_outdated(trm_farm_changes *self, const trm_farm_name *name, const char *path, uint32_t then)
{
    if (name->use != TRM_NAME_READ && self->only_read)
        return false;
    if (then == PRODUCT && trm_int_map_get(&self->writers, (uint32_t)name->hash) == SEVERAL_WRITERS)
        return false;
    if (then == PRODUCT)
        return trm_farm_file_state(path) == TRM_FILE_ABSENT;
    if (name->use != TRM_NAME_READ && trm_int_map_get(&self->written, (uint32_t)name->hash))
        return false;
    return has_changed_since(self, name->hash, path, then);
}

void trm_farm_changes_count(trm_farm_changes *self, const trm_use *input)
{
    uint64_t key = trm_hash_text((trm_hash){0}, trm_use_file_name(input->name)).low | 1;
    uint64_t commands = trm_int_map_get(&self->counted, key) + 1;
    if (commands == 1 && self->files < TRM_FARM_CHANGES_NAMED)
        trm_use_say(self->world, input, self->named[self->files], sizeof self->named[0]);
    self->files += commands == 1;
    if (commands > self->widest) {
        const char *name = trm_use_file_name(input->name);
        bool is_file =
            input->kind <= TRM_USE_LOOKED && !strchr(name, '\'') && strlen(name) < sizeof self->widest_file;
        snprintf(self->widest_file, sizeof self->widest_file, "%s", is_file ? name : "");
        self->widest = commands;
    }
    self->lacks_memory |= !trm_int_map_put(&self->counted, key, commands);
}

static bool differs(trm_farm_changes *self, const trm_farm_name *name, uint32_t then)
{
    trm_use input = {.name = trm_farm_names_path(&self->names, name)};
    if (trm_use_is_exempt(self->world, &input) || !is_outdated(self, name, input.name, then))
        return false;
    trm_farm_changes_count(self, &input);
    return true;
}

bool trm_farm_changes_check(trm_farm_changes *self, const trm_queue_command *command,
                            const trm_queue_result *result)
{
    bool has_changed = false;
    self->checked++;
    if (!result->stamps_len)
        return false;
    trm_farm_names_find(&self->names, command);
    for (const trm_farm_name *name = self->names.name; name < self->names.name + self->names.count; name++)
        for (size_t at = 0; at + STAMP_BYTES <= result->stamps_len; at += STAMP_BYTES)
            if (trm_load_u32(result->stamps + at) == (uint32_t)name->hash)
                has_changed |= differs(self, name, trm_load_u32(result->stamps + at + STATE_OFFSET));
    self->commands += has_changed;
    return has_changed;
}

void trm_farm_changes_close(trm_farm_changes *self)
{
    trm_farm_names_close(&self->names);
    trm_int_map_close(&self->written);
    trm_int_map_close(&self->writers);
    trm_int_map_close(&self->states);
    trm_int_map_close(&self->stamps);
    trm_int_map_close(&self->counted);
}
