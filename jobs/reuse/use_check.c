/* See use_check.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/reuse/use_check.h"

#include "jobs/reuse/listings.h"
#include "runtime/base/clock.h"
#include "runtime/os/shared_files.h"

#include <stdio.h>

#define SEVERAL UINT64_MAX  /* in `written` and `writers` */
#define WRITINGS UINT64_MAX /* these three count in `writers` */
#define MISSES (UINT64_MAX - 1)
#define SHARINGS (UINT64_MAX - 2)        /* another task of the same life has written it too */
enum { MISSED_ONCE = 1, MISSED_BY_JOB }; /* in `missed`; the job relies on the second */
#define CHANGES_SHOWN_MAX 3u
#define OWN_FILE_TEXT "a file that it has written"

static void note_progress(const trm_use_check *self)
{
    if (self->moved)
        __atomic_fetch_add(self->moved, 1, __ATOMIC_RELAXED);
}

/* ---- Adding ---- */

static uint64_t hash_name(const char *name, size_t len, uint64_t one, uint64_t other)
{
    return trm_hash_more((trm_hash){one, other}, name, len).low | 1;
}

static uint64_t key_of_file(const trm_use *use)
{
    const char *name = trm_use_file_name(use->name);
    return hash_name(name, strlen(name), 0, 0);
}

static uint64_t key_of_writing(const trm_use *use, uint32_t stage, uint64_t which)
{
    const char *name = trm_use_file_name(use->name);
    return hash_name(name, strlen(name), stage + 1ull, which);
}

static void note_once(trm_use_check *self, trm_int_map *map, uint64_t key, uint64_t value)
{
    uint64_t known = trm_int_map_get(map, key);
    self->lacks_memory |= !trm_int_map_put(map, key, !known || known == value ? value : SEVERAL);
}

static uint64_t count_of(const trm_use_check *self, const trm_checked_use *known, uint64_t what)
{
    return trm_int_map_get(&self->writers, key_of_writing(&known->use, known->stage, what));
}

static void count_one(trm_use_check *self, const trm_checked_use *known, uint64_t what)
{
    uint64_t key = key_of_writing(&known->use, known->stage, what);
    self->lacks_memory |= !trm_int_map_put(&self->writers, key, count_of(self, known, what) + 1);
}

static bool has_made_missed_file(const trm_use *use)
{
    return use->kind == TRM_USE_UPDATED && !use->value;
}

static void note_last_writer(trm_use_check *self, uint64_t key, uint64_t ended_us, uint64_t task)
{
    if (ended_us <= trm_int_map_get(&self->last_writings_us, key))
        return;
    self->lacks_memory |= !trm_int_map_put(&self->last_writings_us, key, ended_us);
    self->lacks_memory |= !trm_int_map_put(&self->last_writers, key, task | 1);
}

static void note_write(trm_use_check *self, const trm_checked_use *known, const trm_use_list *about,
                       uint64_t task)
{
    const trm_use *use = &known->use;
    const char *name = trm_use_file_name(use->name);
    note_once(self, &self->written, key_of_file(use), about->stage + 1ull);
    uint64_t in_life = key_of_writing(use, about->stage, about->life);
    note_once(self, &self->life_writers, in_life, task | 1);
    if (trm_int_map_get(&self->life_writers, in_life) == SEVERAL)
        count_one(self, known, SHARINGS);
    if (!about->began_us || trm_use_is_exempt(&self->world, use))
        return;
    count_one(self, known, WRITINGS);
    note_last_writer(self, key_of_file(use), about->ended_us, task);
    if (use->stamp)
        note_once(self, &self->writers, key_of_writing(use, about->stage, use->stamp >> 32), task);
    TRM_PUSH(&self->writings, (trm_file_writing){.file = key_of_writing(use, about->stage, use->value),
                                                 .task = task,
                                                 .began_us = about->began_us,
                                                 .ended_us = about->ended_us,
                                                 .list = (uint32_t)self->lists.count + 1,
                                                 .reads = use->kind == TRM_USE_READ_BACK,
                                                 .name = name});
}

static bool is_of_later_step(const trm_checked_use *known)
{
    return known->stage > TRM_USE_STAGE_STEPS && known->stage != TRM_USE_STAGE_LOADING;
}

static void note_miss(trm_use_check *self, const trm_checked_use *known, uint64_t how)
{
    if (known->use.kind != TRM_USE_SOUGHT || known->use.value || !is_of_later_step(known))
        return;
    uint64_t key = key_of_file(&known->use);
    if (how > trm_int_map_get(&self->missed, key))
        self->lacks_memory |= !trm_int_map_put(&self->missed, key, how);
}

static unsigned kind_of_log(const trm_use *use)
{
    return strcmp(strrchr(use->name, '.'), ".log") == 0;
}

/* Some programs write their result to a log, as Gaussian does. */
static void note_log(trm_use_check *self, const trm_use *use, uint32_t stage)
{
    uint64_t key = key_of_file(use);
    if (use->kind == TRM_USE_READ || use->kind == TRM_USE_SOUGHT)
        note_once(self, &self->log_readers, key, stage + 1ull);
    uint64_t reading = trm_int_map_get(&self->log_readers, key),
             making = trm_int_map_get(&self->making_stages, key);
    self->is_log_wanted[kind_of_log(use)] |= reading && making && (reading != making || reading == SEVERAL);
}

static void add_use(trm_use_check *self, const trm_use *use, const trm_use_list *about, uint64_t task)
{
    uint64_t hash = trm_use_hash(use) + 2ull * about->stage;
    uint32_t number = (uint32_t)trm_int_map_get(&self->use_numbers, hash);
    if (!number) {
        trm_checked_use made = {.use = *use, .task = task, .stage = about->stage};
        char *name = strdup(use->name);
        made.use.name = name;
        if (!name || !TRM_PUSH(&self->uses, made)) {
            free(name);
            self->lacks_memory = true;
            return;
        }
        number = (uint32_t)self->uses.count;
        self->lacks_memory |= !trm_int_map_put(&self->use_numbers, hash, number);
    }
    trm_checked_use *known = &self->uses.at[number - 1];
    if (known->task != task)
        known->task = 0;
    TRM_PUSH(&self->members, number - 1);
    if (trm_use_is_write(use->kind))
        note_write(self, known, about, task);
    else if (about->began_us && has_made_missed_file(use))
        count_one(self, known, MISSES);
    if (use->kind == TRM_USE_PRODUCT && about->stage != TRM_USE_STAGE_LOADING) {
        note_once(self, &self->makers, key_of_file(use), task | 1);
        note_once(self, &self->making_stages, key_of_file(use), about->stage + 1ull);
    }
    if (trm_path_is_log(use->name) && about->stage != TRM_USE_STAGE_LOADING)
        note_log(self, use, about->stage);
    note_miss(self, known, MISSED_ONCE);
}

static trm_checked_list *parent_of(const trm_use_check *self, const trm_checked_list *list)
{
    uint64_t number = list->parent ? trm_int_map_get(&self->shared_lists, list->parent) : list->extended;
    /* A parent is written first, so no chain is a circle. */
    return number && &self->lists.at[number - 1] < list ? &self->lists.at[number - 1] : NULL;
}

static trm_checked_use *member_of(const trm_use_check *self, const trm_checked_list *list, uint32_t number)
{
    return &self->uses.at[self->members.at[list->first + number]];
}

void trm_use_check_accept(trm_use_check *self, uint32_t number, trm_writer *uses)
{
    for (trm_checked_list *list = &self->lists.at[number - 1]; list && !list->is_relied_on;
         list = parent_of(self, list)) {
        list->is_relied_on = true;
        for (uint32_t i = 0; i < list->count; i++) {
            trm_checked_use *known = member_of(self, list, i);
            bool is_wanted = known->use.kind < TRM_USE_WRITTEN || known->use.kind == TRM_USE_PRODUCT;
            if (uses && !known->is_relied_on && is_wanted)
                trm_use_encode(&known->use, uses);
            known->is_relied_on = true;
            note_miss(self, known, MISSED_BY_JOB);
        }
    }
}

uint32_t trm_use_check_add(trm_use_check *self, const trm_entry_head *head, const uint8_t *body,
                           bool is_relied_on)
{
    bool is_shared = head->flags & TRM_ENTRY_SHARED;
    uint32_t known = is_shared ? (uint32_t)trm_int_map_get(&self->shared_lists, head->key.low | 1) : 0;
    if (known)
        return known;
    note_progress(self);
    trm_use_list about;
    trm_use use;
    trm_reader in;
    trm_reader_init(&in, body, head->len);
    trm_use_list_decode(&about, &in);
    trm_reader whole = in;
    while (trm_use_next(&use, &whole))
        continue;
    if (!trm_reader_done(&whole) || self->lacks_memory)
        return 0;
    trm_checked_list list = {
        .parent = about.parent, .first = (uint32_t)self->members.count, .stage = about.stage};
    while (trm_use_next(&use, &in))
        add_use(self, &use, &about, is_shared ? 0 : head->key.low);
    list.count = (uint32_t)self->members.count - list.first;
    TRM_PUSH(&self->lists, list);
    uint32_t number = (uint32_t)self->lists.count;
    if (is_shared)
        self->lacks_memory |= !trm_int_map_put(&self->shared_lists, head->key.low | 1, number);
    self->lacks_memory |= self->lists.failed || self->members.failed || self->writings.failed;
    if (self->lacks_memory)
        return 0;
    if (is_relied_on || (self->life && about.life == self->life))
        trm_use_check_accept(self, number, NULL);
    return number;
}

static uint32_t add_derived(trm_use_check *self, trm_checked_list list)
{
    self->lacks_memory |= !TRM_PUSH(&self->lists, list) || self->members.failed;
    return self->lacks_memory ? 0 : (uint32_t)self->lists.count;
}

/* What the attempt has written itself may have a new name each time. */
static uint32_t select_inputs(trm_use_check *self, uint32_t number, uint32_t other, bool are_in_other)
{
    trm_int_map names = {};
    trm_checked_list rest = {.first = (uint32_t)self->members.count,
                             .stage = self->lists.at[number - 1].stage};
    for (const trm_checked_list *list = &self->lists.at[other - 1]; list; list = parent_of(self, list))
        for (uint32_t i = 0; i < list->count; i++)
            self->lacks_memory |= !trm_int_map_put(&names, key_of_file(&member_of(self, list, i)->use), 1);
    for (const trm_checked_list *list = &self->lists.at[number - 1]; list; list = parent_of(self, list))
        for (uint32_t i = 0; i < list->count; i++) {
            uint32_t member = self->members.at[list->first + i];
            const trm_use *use = &self->uses.at[member].use;
            bool is_input = use->kind < TRM_USE_TAKEN && use->kind != TRM_USE_UPDATED;
            bool is_in_other = trm_int_map_get(&names, key_of_file(use));
            if (is_input && is_in_other == are_in_other)
                rest.count += TRM_PUSH(&self->members, member);
        }
    trm_int_map_close(&names);
    return rest.count ? add_derived(self, rest) : 0;
}

uint32_t trm_use_check_subtract(trm_use_check *self, uint32_t number, uint32_t old)
{
    return select_inputs(self, number, old, false);
}

uint32_t trm_use_check_intersect(trm_use_check *self, uint32_t number, uint32_t other)
{
    return select_inputs(self, number, other, true);
}

uint32_t trm_use_check_extend(trm_use_check *self, uint32_t number, uint32_t more)
{
    const trm_checked_list *of = &self->lists.at[more - 1];
    return add_derived(
        self,
        (trm_checked_list){.first = of->first, .count = of->count, .stage = of->stage, .extended = number});
}

void trm_use_check_close(trm_use_check *self)
{
    TRM_FOR_EACH (known, &self->uses)
        free((char *)(uintptr_t)known->use.name);
    TRM_VEC_CLOSE(&self->uses);
    TRM_VEC_CLOSE(&self->lists);
    TRM_VEC_CLOSE(&self->writings);
    TRM_VEC_CLOSE(&self->members);
    trm_int_map *maps[] = {&self->use_numbers, &self->shared_lists,  &self->written,
                           &self->writers,     &self->refreshed,     &self->life_writers,
                           &self->makers,      &self->making_stages, &self->log_readers,
                           &self->missed,      &self->last_writers,  &self->last_writings_us};
    for (size_t i = 0; i < sizeof maps / sizeof maps[0]; i++)
        trm_int_map_close(maps[i]);
    trm_step_notes_close(&self->steps);
    self->swept = 0;
}

/* ---- Conflicts ---- */

static int compare_writings(const void *one, const void *other)
{
    const trm_file_writing *a = one, *b = other;
    return a->file != b->file ? trm_compare_u64(&a->file, &b->file)
                              : trm_compare_u64(&a->began_us, &b->began_us);
}

static bool overlaps(const trm_file_writing *earlier, const trm_file_writing *later)
{
    return earlier && earlier->task != later->task && later->began_us < earlier->ended_us;
}

/* An attempt that was killed has left no list. So all that read the file before the last clash count too. */
static void sweep_file(trm_use_check *self, const trm_file_writing *first, const trm_file_writing *end)
{
    const trm_file_writing *writer = NULL, *reader = NULL, *last_clash = NULL; /* the first two end last */
    for (const trm_file_writing *at = first; at < end; at++) {
        if (overlaps(reader, at) || (at->reads && overlaps(writer, at)))
            last_clash = at;
        if (!writer || at->ended_us > writer->ended_us)
            writer = at;
        if (at->reads && (!reader || at->ended_us > reader->ended_us))
            reader = at;
    }
    for (const trm_file_writing *at = first; last_clash && at <= last_clash; at++)
        if (at->reads)
            self->lists.at[at->list - 1].clash = at->name;
}

/* A file that several tasks write is a log, and nobody's result. */
static void find_superseded(trm_use_check *self, const trm_file_writing *first, const trm_file_writing *end)
{
    for (const trm_file_writing *at = first; at < end; at++)
        if (at->task != first->task)
            return;
    for (const trm_file_writing *at = first; at < end && at->began_us < end[-1].began_us; at++)
        self->lists.at[at->list - 1].is_superseded = true;
}

static void sweep(trm_use_check *self)
{
    if (self->swept == self->writings.count || self->lacks_memory)
        return;
    self->swept = self->writings.count;
    TRM_VEC_SORT(&self->writings, compare_writings);
    const trm_file_writing *all = self->writings.at;
    for (size_t first = 0, end = 0; first < self->swept; first = end) {
        while (end < self->swept && all[end].file == all[first].file)
            end++;
        sweep_file(self, all + first, all + end);
        find_superseded(self, all + first, all + end);
    }
}

/* Returns the task of that stage which has left the file as `use` has found it, or 0. */
static uint64_t find_writer(const trm_use_check *self, const trm_use *use, uint32_t stage)
{
    return trm_int_map_get(&self->writers, key_of_writing(use, stage, use->stamp >> 32));
}

static bool is_of_other_task(const trm_use_check *self, const trm_checked_use *known)
{
    bool reads = known->use.kind == TRM_USE_READ || known->use.kind == TRM_USE_TAKEN;
    if (!reads || !known->use.stamp || !self->writers.count)
        return false;
    uint64_t writer = find_writer(self, &known->use, known->stage);
    return writer && writer != known->task;
}

/* Whether a later stage has read a product that one task has overwritten for another. `products` has the
 * values with which the job relies on each. Tasks that run together all end with the same value, and the same
 * stamp. */
static bool has_read_replaced_product(const trm_use_check *self, const trm_checked_use *known,
                                      const trm_int_map *products)
{
    uint64_t key = key_of_file(&known->use), value = trm_int_map_get(products, key);
    if (!value || trm_int_map_get(&self->makers, key) != SEVERAL ||
        trm_use_is_exempt(&self->world, &known->use))
        return false;
    uint64_t stage = trm_int_map_get(&self->making_stages, key);
    if (stage == SEVERAL || stage == known->stage + 1ull)
        return false;
    uint64_t writer = find_writer(self, &known->use, (uint32_t)stage - 1);
    return writer == SEVERAL || (writer && value != (known->use.value | 1));
}

static const char *find_replaced_product(trm_use_check *self)
{
    trm_int_map products = {};
    const char *found = nullptr;
    TRM_FOR_EACH (known, &self->uses)
        if (known->is_relied_on && known->use.kind == TRM_USE_PRODUCT)
            note_once(self, &products, key_of_file(&known->use), known->use.value | 1);
    TRM_FOR_EACH (known, &self->uses) {
        bool reads = products.count && known->is_relied_on && known->use.kind == TRM_USE_READ;
        if (reads && has_read_replaced_product(self, known, &products))
            found = trm_use_file_name(known->use.name);
    }
    trm_int_map_close(&products);
    return found;
}

/* It has gone since the launch compared it, or is a log that nobody had wanted until then. */
static bool is_missed_product(const trm_use_check *self, const trm_use *use, uint64_t how)
{
    uint64_t key = key_of_file(use);
    if (trm_int_map_get(&self->missed, key) < how || trm_int_map_get(&self->makers, key) == SEVERAL)
        return false;
    uint64_t stage = trm_int_map_get(&self->making_stages, key);
    return stage && stage != SEVERAL && stage == trm_int_map_get(&self->written, key);
}

/* To make it again would not help. */
static bool is_removed_by_other_task(const trm_use_check *self, const trm_use *use)
{
    if (use->kind != TRM_USE_PRODUCT || !is_missed_product(self, use, MISSED_BY_JOB) ||
        trm_use_is_exempt(&self->world, use))
        return false;
    uint64_t key = key_of_file(use), last = trm_int_map_get(&self->last_writers, key);
    return last && last != trm_int_map_get(&self->makers, key);
}

static trm_status say_conflict(const char *file, trm_err *err)
{
    return trm_err_set(err, TRM_EUSAGE, TRM_CONFLICT_TEXT, file, file);
}

trm_status trm_use_check_find_conflict(trm_use_check *self, trm_err *err)
{
    sweep(self);
    TRM_FOR_EACH (list, &self->lists)
        if (list->is_relied_on && list->clash)
            return say_conflict(list->clash, err);
    TRM_FOR_EACH (known, &self->uses)
        if (known->is_relied_on &&
            (is_of_other_task(self, known) || is_removed_by_other_task(self, &known->use)))
            return say_conflict(trm_use_file_name(known->use.name), err);
    const char *file = find_replaced_product(self);
    if (!file)
        return TRM_OK;
    return trm_err_set(
        err, TRM_EUSAGE,
        "a later step has read '%.300s', which one case has overwritten for another: give a name of its "
        "own to each, or remove the second record and repeat the first with --redo; if they share it on "
        "purpose, give --unwatched=%.300s",
        file, file);
}

/* ---- Changes ---- */

/* For a name that a task has sought in vain and then made: whether nobody but tasks may have written it. */
static bool is_of_tasks(const trm_use_check *self, const trm_checked_use *known)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    struct stat about;
    const char *name = trm_use_file_name(known->use.name);
    if (count_of(self, known, WRITINGS) > count_of(self, known, MISSES)) /* it is a log, and no default */
        return true;
    name = name[0] == '/' ? name : trm_fs_path(path, "%s/%s", self->world.launch_dir, name);
    if (trm_shared_stat(name, true, &about) != 0)
        return true;
    return trm_int_map_get(&self->writers,
                           key_of_writing(&known->use, known->stage, trm_use_stamp(&about) >> 32));
}

static bool is_product_left_out(const trm_use_check *self, const trm_checked_use *known)
{
    const trm_use *use = &known->use;
    if (is_missed_product(self, use, self->is_running ? MISSED_BY_JOB : MISSED_ONCE))
        return false;
    if (trm_path_is_log(use->name) && !self->is_log_wanted[kind_of_log(use)])
        return true;
    return self->is_running || trm_int_map_get(&self->written, key_of_file(use)) != known->stage + 1ull ||
           count_of(self, known, SHARINGS);
}

static bool is_left_out(const trm_use_check *self, const trm_checked_use *known)
{
    const trm_use *use = &known->use;
    uint64_t stage = trm_int_map_get(&self->written, key_of_file(use));
    if (use->kind == TRM_USE_PRODUCT && !trm_use_is_exempt(&self->world, use))
        return is_product_left_out(self, known);
    if (is_of_later_step(known) &&
        stage != known->stage + 1ull) /* an earlier step may have made the file anew */
        stage = 0;
    if (use->kind >= TRM_USE_TAKEN || trm_use_is_exempt(&self->world, use))
        return true;
    if (has_made_missed_file(use) && (self->is_running || is_of_tasks(self, known)))
        return true;
    switch (use->kind) {
    case TRM_USE_READ:
    case TRM_USE_UPDATED:
        return stage && stage != known->stage + 1ull;
    case TRM_USE_SOUGHT:
        return stage || self->is_running;
    case TRM_USE_LOOKED:
    case TRM_USE_LINKED:
        return stage;
    case TRM_USE_LISTED:
        return false;
    default:
        return self->is_running;
    }
}

static bool is_as_it_was(trm_use_check *self, const trm_use *use)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    note_progress(self);
    const char *name = trm_use_file_name(use->name);
    if (use->kind <= TRM_USE_LINKED || use->kind == TRM_USE_PRODUCT)
        trm_shared_refresh_above(&self->refreshed,
                                 name[0] == '/' ? name
                                                : trm_fs_path(path, "%s/%s", self->world.launch_dir, name));
    if (trm_use_holds(use, &self->world))
        return true;
    return use->kind == TRM_USE_LISTED && trm_listing_has_only_shrunk(&self->world, use);
}

/* The file that a later step has read or missed is unchanged, but its maker has since put the new one in a
 * private directory. */
static bool is_hidden_now(trm_use_check *self, const trm_checked_use *known)
{
    if (!is_of_later_step(known) || known->use.kind > TRM_USE_SOUGHT ||
        trm_use_is_exempt(&self->world, &known->use))
        return false;
    if (trm_int_map_get(&self->written, key_of_file(&known->use)) ==
        known->stage + 1ull) /* it is the step's own */
        return false;
    if (known->use.kind == TRM_USE_UPDATED && !known->use.stamp) /* it has made its own */
        return false;
    if (known->use.kind == TRM_USE_SOUGHT && known->use.stamp == TRM_MISS_REPLACED)
        return false;
    trm_hiding found = trm_step_notes_find_hiding(&self->steps, self->world.spec, known->use.name,
                                                  known->stage - TRM_USE_STAGE_STEPS);
    if (known->use.kind == TRM_USE_SOUGHT && !known->use.value)
        return found.is_of_one_case || (found.is_made && known->use.stamp == TRM_MISS_OPENED);
    if (known->use.kind > TRM_USE_UPDATED)
        return false;
    return known->use.value && (found.is_of_one_case || found.is_made);
}

static trm_use_verdict judge_use(trm_use_check *self, trm_checked_use *known)
{
    if (is_of_other_task(self, known))
        return TRM_USES_CONFLICT;
    if (known->verdict)
        return known->verdict;
    bool holds = is_left_out(self, known) || is_as_it_was(self, &known->use);
    known->verdict = holds && !is_hidden_now(self, known) ? TRM_USES_HOLD : TRM_USES_CHANGED;
    return known->verdict;
}

static trm_use_verdict judge_own_uses(trm_use_check *self, const trm_checked_list *list)
{
    trm_use_verdict worst = list->is_superseded ? TRM_USES_CHANGED : TRM_USES_HOLD;
    if (list->clash || (list->parent && !parent_of(self, list)))
        return TRM_USES_CONFLICT;
    for (uint32_t i = 0; i < list->count; i++) {
        trm_use_verdict one = judge_use(self, member_of(self, list, i));
        if (one > worst)
            worst = one;
    }
    return worst;
}

/* A chain may have a list for each task, so this does not recurse. */
trm_use_verdict trm_use_check_judge(trm_use_check *self, uint32_t number)
{
    TRM_VEC(trm_checked_list *) chain = {0};
    trm_checked_list *list = &self->lists.at[number - 1];
    sweep(self);
    for (; list && !list->verdict; list = parent_of(self, list))
        TRM_PUSH(&chain, list);
    trm_use_verdict worst = list ? list->verdict : TRM_USES_HOLD;
    self->lacks_memory |= chain.failed;
    while (chain.count) {
        list = chain.at[--chain.count];
        trm_use_verdict own = judge_own_uses(self, list);
        if (own > worst)
            worst = own;
        list->verdict = worst;
    }
    TRM_VEC_CLOSE(&chain);
    return worst;
}

size_t trm_use_check_count_changes(trm_use_check *self)
{
    size_t count = 0;
    TRM_FOR_EACH (known, &self->uses)
        count += known->is_relied_on && judge_use(self, known) == TRM_USES_CHANGED;
    return count;
}

bool trm_use_check_has_changed_product(const trm_use_check *self, uint32_t number)
{
    /* A shared list has no products, and its chain may be long. */
    for (const trm_checked_list *list = &self->lists.at[number - 1]; list;
         list = list->extended ? parent_of(self, list) : nullptr)
        for (uint32_t i = 0; i < list->count; i++) {
            const trm_checked_use *known = member_of(self, list, i);
            if (known->verdict == TRM_USES_CHANGED && known->use.kind == TRM_USE_PRODUCT)
                return true;
        }
    return false;
}

void trm_use_check_forget_changes(trm_use_check *self)
{
    TRM_FOR_EACH (known, &self->uses)
        if (known->verdict == TRM_USES_CHANGED)
            known->verdict = 0;
    TRM_FOR_EACH (list, &self->lists)
        list->verdict = 0;
}

void trm_use_say(const trm_use_world *world, const trm_use *use, char *out, size_t room)
{
    char newest[90] = "";
    const char *name = trm_use_file_name(use->name);
    if (use->kind == TRM_USE_LISTED && world->created)
        trm_listing_find_newest(newest, sizeof newest, world, use);
    if (use->kind == TRM_USE_VARIABLE)
        snprintf(out, room, "$%.100s", name);
    else if (use->kind == TRM_USE_FOUND)
        snprintf(out, room, "the '%.100s' of $%.*s", name + strcspn(name, "=") + !!strchr(name, '='),
                 (int)strcspn(name, "="), name);
    else if (newest[0])
        snprintf(out, room, "the list of files in '%.60s', whose newest is '%s',", name, newest);
    else if (use->kind == TRM_USE_LISTED)
        snprintf(out, room, "the list of files in '%.150s'", name);
    else if (use->kind == TRM_USE_LOCATION)
        snprintf(out, room, "the working directory");
    else
        snprintf(out, room, "'%.150s'", name);
}

void trm_use_check_say_change(const trm_use_check *self, uint32_t number, char *out, size_t room)
{
    char text[200] = OWN_FILE_TEXT;
    const trm_checked_use *changed = NULL;
    for (const trm_checked_list *list = &self->lists.at[number - 1]; list && !changed;
         list = parent_of(self, list))
        for (uint32_t i = 0; i < list->count && !changed; i++)
            changed = member_of(self, list, i)->verdict == TRM_USES_CHANGED ? member_of(self, list, i) : NULL;
    if (changed)
        trm_use_say(&self->world, &changed->use, text, sizeof text);
    snprintf(out, room, "%s has changed", text);
}

void trm_use_check_say_changes(const trm_use_check *self, char *out, size_t room)
{
    trm_int_map said = {0};
    size_t len = 0;
    TRM_FOR_EACH (known, &self->uses) {
        char text[200];
        uint64_t key = key_of_file(&known->use);
        if (known->verdict != TRM_USES_CHANGED || trm_int_map_get(&said, key) ||
            !trm_int_map_put(&said, key, 1))
            continue;
        if (said.count > CHANGES_SHOWN_MAX || len >= room)
            continue;
        trm_use_say(&self->world, &known->use, text, sizeof text);
        len += (size_t)snprintf(out + len, room - len, "%s%s", len ? ", " : "", text);
    }
    if (said.count > CHANGES_SHOWN_MAX && len < room)
        len += (size_t)snprintf(out + len, room - len, " and %zu more", said.count - CHANGES_SHOWN_MAX);
    if (!said.count)
        len = (size_t)snprintf(out, room, OWN_FILE_TEXT);
    if (len < room)
        snprintf(out + len, room - len, said.count <= 1 ? " has changed" : " have changed");
    trm_int_map_close(&said);
}

/* ---- Renewing ---- */

/* Sets `users`, by name, to the number of those lists that have such a changed input. No product counts: a
 * new task of a later step may need it. */
static void count_users(trm_use_check *self, const trm_u32_vec *lists, trm_int_map *users)
{
    TRM_FOR_EACH (number, lists)
        self->lists.at[*number - 1].users++;
    for (size_t number = self->lists.count; number-- > 0;) {
        trm_checked_list *list = &self->lists.at[number], *parent = parent_of(self, list);
        if (parent)
            parent->users += list->users;
        for (uint32_t i = 0; i < list->count && list->users; i++) {
            trm_checked_use *known = member_of(self, list, i);
            uint64_t key = key_of_file(&known->use);
            if (judge_use(self, known) == TRM_USES_CHANGED && !trm_int_map_get(&self->makers, key))
                self->lacks_memory |= !trm_int_map_put(users, key, trm_int_map_get(users, key) + list->users);
        }
    }
}

bool trm_use_check_choose_renewals(trm_use_check *self, const trm_u32_vec *lists, bool or_all)
{
    trm_int_map users = {0};
    trm_int_pair pair;
    uint64_t needed = or_all ? 1 : lists->count;
    bool has_chosen = false;
    count_users(self, lists, &users);
    for (size_t at = 0; trm_int_map_next(&users, &at, &pair);)
        needed = pair.value >= lists->count ? lists->count : needed;
    TRM_FOR_EACH (known, &self->uses) {
        if (known->verdict != TRM_USES_CHANGED)
            continue;
        known->is_renewed = trm_int_map_get(&users, key_of_file(&known->use)) >= needed;
        has_chosen |= known->is_renewed;
        if (!known->is_renewed) { /* so that only the chosen ones are named */
            known->verdict = 0;
            continue;
        }
        char *name = (char *)(uintptr_t)known->use.name;
        const char *inside = trm_use_file_name(name);
        memmove(name, inside, strlen(inside) + 1);
        trm_use_renew(&known->use, &self->world);
    }
    trm_int_map_close(&users);
    return has_chosen;
}

void trm_use_check_end_choice(trm_use_check *self)
{
    TRM_FOR_EACH (known, &self->uses)
        if (known->is_renewed)
            known->verdict = TRM_USES_HOLD;
    TRM_FOR_EACH (list, &self->lists)
        list->verdict = 0;
}

static void put_use(const trm_use_check *self, const trm_use *use, trm_writer *out)
{
    trm_use_encode(use, out);
    for (size_t i = 0; i < self->successors_count && use->kind == TRM_USE_READ; i++)
        if (strcmp(basename(trm_use_file_name(use->name)), self->successors[i].old_name) == 0)
            trm_use_encode(&self->successors[i].use, out);
}

static void put_list(const trm_use_check *self, const trm_checked_list *list, trm_hash key, uint32_t flags,
                     trm_writer *out)
{
    const trm_checked_list *parent = parent_of(self, list);
    trm_writer uses = {0};
    for (uint32_t i = 0; i < list->count; i++)
        put_use(self, &member_of(self, list, i)->use, &uses);
    for (size_t i = 0; i < self->successors_count && flags & TRM_ENTRY_USES; i++)
        if (!self->successors[i].old_name[0])
            trm_use_encode(&self->successors[i].use, &uses);
    trm_use_list_encode(&(trm_use_list){.parent = parent ? parent->renewed_key : 0, .stage = list->stage},
                        key, flags, &uses, out);
    trm_writer_close(&uses);
}

void trm_use_check_put_renewed(trm_use_check *self, uint32_t number, trm_hash key, uint32_t flags,
                               trm_writer *out)
{
    TRM_VEC(trm_checked_list *) chain = {0};
    const trm_checked_list *own = &self->lists.at[number - 1];
    for (trm_checked_list *list = parent_of(self, own); list && !list->renewed_key;
         list = parent_of(self, list))
        TRM_PUSH(&chain, list);
    out->failed |= chain.failed;
    while (chain.count) {
        trm_checked_list *list = chain.at[--chain.count];
        list->renewed_key = trm_clock_entropy() | 1;
        put_list(self, list, (trm_hash){.low = list->renewed_key}, TRM_ENTRY_SHARED, out);
    }
    TRM_VEC_CLOSE(&chain);
    put_list(self, own, key, flags | TRM_ENTRY_USES, out);
}
