/* Lists of uses: any bytes as one list, and as the choices that make several sound ones with few names. A
 * conflict is found exactly if some list is judged to have one, and a list that is written again decodes with
 * the same uses. Each input gets its verdict beforehand, so no file is looked at. */
#include "jobs/reuse/use_check.h"

#include <stdlib.h>
#include <string.h>

#define LISTS_MAX 32u
#define SHARED_KEYS 4u

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void check(bool holds)
{
    if (!holds)
        abort();
}

/* Returns the last list. */
static uint32_t add_entries(trm_use_check *to, const trm_writer *entries)
{
    trm_entry_head head;
    uint32_t list = 0;
    check(trm_writer_ok(entries));
    for (size_t at = 0; at < entries->len; at += TRM_ENTRY_HEAD_BYTES + head.len) {
        check(trm_entry_head_decode(&head, entries->data + at));
        list = trm_use_check_add(to, &head, entries->data + at + TRM_ENTRY_HEAD_BYTES, true);
        check(list);
    }
    return list;
}

static uint8_t choose(trm_reader *choices, unsigned count)
{
    return (uint8_t)(trm_get_u8(choices) % count);
}

static void put_chosen_list(trm_reader *choices, trm_writer *out)
{
    static const char *const names[] = {"a", "d/a", "d", "/p/./a", "/p/./", "/q/a", "PATH=a", "../../a", ""};
    trm_writer uses = {0};
    for (unsigned left = choose(choices, 5); left; left--) {
        trm_use use = {.kind = (trm_use_kind)choose(choices, TRM_USE_PRODUCT + 1)};
        use.value = choose(choices, 2);
        use.stamp = (uint64_t)choose(choices, 3) << 32;
        use.name = names[choose(choices, sizeof names / sizeof names[0])];
        trm_use_encode(&use, &uses);
    }
    trm_use_list list = {.parent = choose(choices, 2) ? 2u * choose(choices, SHARED_KEYS) + 1 : 0};
    list.began_us = choose(choices, 16);
    list.ended_us = list.began_us + choose(choices, 8);
    list.stage = choose(choices, 2);
    trm_hash key = {.low = 2u * choose(choices, SHARED_KEYS) + 1};
    trm_use_list_encode(&list, key, choose(choices, 3) ? TRM_ENTRY_USES : TRM_ENTRY_SHARED, &uses, out);
    trm_writer_close(&uses);
}

static void try_judging(trm_use_check *lists)
{
    char changes[64];
    bool has_conflict = false, has_parents = false;
    TRM_FOR_EACH (known, &lists->uses)
        known->verdict = known->use.value % 2 ? TRM_USES_CHANGED : TRM_USES_HOLD;
    bool is_found = trm_use_check_find_conflict(lists, &(trm_err){}) != TRM_OK;
    for (uint32_t list = 1; list <= lists->lists.count; list++) {
        has_conflict |= trm_use_check_judge(lists, list) == TRM_USES_CONFLICT;
        has_parents |= lists->lists.at[list - 1].parent != 0;
    }
    /* A parent may be missing, and a product that was overwritten spoils no list. */
    check(is_found == has_conflict || (has_conflict && has_parents) || (is_found && lists->makers.count));
    check(trm_use_check_count_changes(lists) <= lists->uses.count);
    trm_use_check_say_changes(lists, changes, sizeof changes);
    check(strlen(changes) < sizeof changes);
}

static const trm_use *use_of(const trm_use_check *lists, uint32_t list, uint32_t number)
{
    return &lists->uses.at[lists->members.at[lists->lists.at[list - 1].first + number]].use;
}

static void try_writing(trm_use_check *lists)
{
    trm_use_check again = {.world = lists->world};
    trm_writer entries = {0};
    for (uint32_t list = 1; list <= lists->lists.count; list++) {
        trm_writer_reset(&entries);
        trm_use_check_put_renewed(lists, list, (trm_hash){.low = list}, 0, &entries);
        uint32_t copy = add_entries(&again, &entries), count = lists->lists.at[list - 1].count;
        check(again.lists.at[copy - 1].count == count);
        for (uint32_t i = 0; i < count; i++) {
            const trm_use *use = use_of(lists, list, i), *same = use_of(&again, copy, i);
            check(use->stamp == same->stamp && strcmp(use->name, same->name) == 0);
            check(use->kind == same->kind && use->value == same->value);
        }
    }
    trm_writer_close(&entries);
    trm_use_check_close(&again);
}

static void try_lists(trm_use_check *lists)
{
    try_judging(lists);
    try_writing(lists);
    trm_use_check_close(lists);
}

static void try_uses(const uint8_t *bytes, size_t len)
{
    trm_reader in;
    trm_use use;
    trm_reader_init(&in, bytes, len);
    while (trm_use_next(&use, &in))
        check(use.kind <= TRM_USE_PRODUCT && strlen(trm_use_file_name(use.name)) < TRM_FS_PATH_BYTES_MAX);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    const trm_use_world world = {.launch_dir = "/p", .exempt = len % 2 ? "/p/d\n" : NULL};
    trm_use_check raw = {.world = world}, chosen = {.world = world};
    trm_writer entries = {0};
    trm_reader choices;
    try_uses(bytes, len);
    trm_use_check_add(&raw, &(trm_entry_head){.flags = TRM_ENTRY_USES, .len = (uint32_t)len}, bytes, true);
    try_lists(&raw);

    trm_reader_init(&choices, bytes, len);
    for (unsigned i = 0; i < LISTS_MAX && trm_reader_ok(&choices) && trm_reader_left(&choices); i++)
        put_chosen_list(&choices, &entries);
    add_entries(&chosen, &entries);
    try_lists(&chosen);
    trm_writer_close(&entries);
    return 0;
}
