/* See object_list.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/loading/object_list.h"

#include <assert.h>
#include <link.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>

static const char *last_part(const char *path)
{
    const char *slash = strrchr(path, '/');
    if (!slash)
        return path;
    return slash + 1;
}

static uint32_t hash_of(const char *path)
{
    return trm_symbol_name_of(last_part(path)).hash;
}

/* ---- Reading the loader's list ---- */

static int read_counters(struct dl_phdr_info *info, size_t bytes, void *context)
{
    trm_object_list *self = context;
    self->loads = info->dlpi_adds;
    self->unloads = info->dlpi_subs;
    return 1;
}

bool trm_object_list_is_current(const trm_object_list *self)
{
    trm_object_list now = {0};
    dl_iterate_phdr(read_counters, &now);
    return now.loads == self->loads && now.unloads == self->unloads;
}

static int count_object(struct dl_phdr_info *info, size_t bytes, void *count)
{
    ++*(size_t *)count;
    return 0;
}

typedef struct reading {
    trm_object_list list;
    size_t room;
} reading;

static int read_object(struct dl_phdr_info *info, size_t bytes, void *context)
{
    reading *self = context;
    trm_listed_object listed = {.owner = TRM_OWNER_UNKNOWN};
    read_counters(info, bytes, &self->list);
    if (!trm_object_init(&listed.object, info))
        return 0;
    if (trm_object_contains(&listed.object, getauxval(AT_SYSINFO_EHDR)))
        return 0; /* the vDSO defines `time`, but the loader does not search it */
    listed.file_hash = hash_of(listed.object.path);
    if (listed.object.soname)
        listed.soname_hash = hash_of(listed.object.soname);
    self->list.at[self->list.count++] = listed;
    return self->list.count == self->room;
}

/* The loader has mapped the hosts before all else, so they end with the last that one of them needs. */
static void find_hosts(trm_object_list *self)
{
    while (!trm_object_contains(&self->at[self->preloads].object, (uintptr_t)find_hosts)) {
        self->preloads++;
        assert(self->preloads < self->count);
    }
    self->hosts = self->preloads + 1;
    for (size_t i = 0; i < self->hosts; i++) {
        const char *name;
        self->at[i].owner = TRM_OWNER_HOST;
        for (size_t cursor = 0; (name = trm_object_next_needed(&self->at[i].object, &cursor));) {
            const trm_listed_object *needed = trm_object_list_find(self, name);
            if (needed && needed >= self->at + self->hosts)
                self->hosts = (size_t)(needed - self->at) + 1;
        }
    }
}

/* Does not look into the objects, because `before` may be gone. */
static bool is_same(const trm_listed_object *before, const trm_listed_object *now)
{
    return before->object.dynamic == now->object.dynamic && before->file_hash == now->file_hash;
}

/* An object that was closed and opened again may lie at its old address. But it is among the last. */
static void inherit(trm_object_list *self, const trm_object_list *before)
{
    unsigned long long loads = self->loads - before->loads;
    self->preloads = before->preloads;
    self->hosts = before->hosts;
    for (size_t i = 0; i < self->count; i++) {
        trm_listed_object *now = &self->at[i];
        for (size_t step = 0; step < before->count; step++) {
            const trm_listed_object *then = &before->at[(i + step) % before->count];
            if (!is_same(then, now))
                continue;
            now->owner = then->owner;
            now->is_checked = then->is_checked && self->count - i > loads;
            break;
        }
    }
}

bool trm_object_list_update(trm_object_list *self)
{
    reading now = {.room = 0};
    dl_iterate_phdr(count_object, &now.room);
    assert(now.room > 0);
    now.list.at = calloc(now.room, sizeof *now.list.at);
    if (!now.list.at)
        return false;
    dl_iterate_phdr(read_object, &now);
    if (self->count)
        inherit(&now.list, self);
    else
        find_hosts(&now.list);
    assert(now.list.preloads < now.list.hosts && now.list.hosts <= now.list.count);
    free(self->at);
    *self = now.list;
    return true;
}

void trm_object_list_close(trm_object_list *self)
{
    free(self->at);
    *self = (trm_object_list){0};
}

trm_listed_object *trm_object_list_find(const trm_object_list *self, const char *needed)
{
    uint32_t hash = hash_of(needed);
    for (size_t i = 0; i < self->count; i++) {
        trm_listed_object *listed = &self->at[i];
        const trm_object *object = &listed->object;
        if (listed->soname_hash == hash && object->soname && strcmp(object->soname, needed) == 0)
            return listed;
        if (listed->file_hash == hash && strcmp(last_part(object->path), last_part(needed)) == 0)
            return listed;
    }
    return NULL;
}

/* ---- Scopes ---- */

bool trm_scope_init(trm_scope *self, const trm_object_list *list)
{
    *self = (trm_scope){.at = calloc(list->count, sizeof *self->at)};
    return self->at;
}

void trm_scope_close(trm_scope *self)
{
    free(self->at);
    *self = (trm_scope){0};
}

bool trm_scope_has(const trm_scope *self, const trm_listed_object *object)
{
    for (size_t i = 0; i < self->count; i++)
        if (self->at[i] == object)
            return true;
    return false;
}

static void add(trm_scope *self, trm_listed_object *object)
{
    if (object && !trm_scope_has(self, object))
        self->at[self->count++] = object;
}

void trm_scope_add_tree(trm_scope *self, const trm_object_list *list, trm_listed_object *root)
{
    size_t next = self->count;
    add(self, root);
    for (; next < self->count; next++) {
        const char *name;
        for (size_t cursor = 0; (name = trm_object_next_needed(&self->at[next]->object, &cursor));)
            add(self, trm_object_list_find(list, name));
    }
    assert(self->count <= list->count);
}

trm_definition trm_scope_find(const trm_scope *self, const trm_symbol_name *name)
{
    trm_definition found = {0};
    for (size_t i = 0; i < self->count && !found.object; i++)
        found = trm_object_find(&self->at[i]->object, name);
    return found;
}
