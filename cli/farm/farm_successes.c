#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_successes.h"

#include <inttypes.h>
#include <stdlib.h>

typedef struct trm_farm_success {
    trm_queue_key key;
    uint64_t age;    /* its submission and its number there */
    uint64_t offset; /* in `results` */
    uint32_t len;    /* 0: this only says that those before it no longer count */
    uint32_t taken;  /* in the first with this key: how many of them commands have taken */
} success;

typedef struct loading {
    trm_farm_successes *to;
    uint64_t since, next;
} loading;

/* A discarded submission has no successes, so its remarks are the last items. */
static void revoke_remarks(trm_farm_successes *self, uint64_t age)
{
    size_t count = self->index.count;
    while (count && self->index.at[count - 1].age == age)
        count--;
    self->index.count = count;
}

static void note(trm_farm_successes *self, const trm_queue_result *result, uint64_t submission)
{
    success one = {.key = result->key, .age = trm_queue_ref_of(submission, 0), .offset = self->results.len};
    if (!trm_queue_succeeded(result))
        return;
    if ((result->flags & TRM_RESULT_FORGETS) && result->ref) {
        revoke_remarks(self, result->ref);
        return;
    }
    if (!(result->flags & TRM_RESULT_FORGETS)) {
        trm_queue_result_encode(result, &self->results);
        one.len = (uint32_t)(self->results.len - one.offset);
        one.age += result->number + 1;
    }
    TRM_PUSH(&self->index, one);
}

static trm_status read_entry(void *context, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    loading *self = context;
    trm_queue_result result;
    for (trm_reader in = entry->remarks; trm_queue_result_next(&result, &in);)
        note(self->to, &result, number);
    for (trm_reader in = entry->results; trm_queue_result_next(&result, &in);)
        if (trm_queue_ref_id(result.ref) >= self->since)
            note(self->to, &result, trm_queue_ref_id(result.ref));
    self->next = number + 1;
    return !self->to->index.failed && trm_writer_ok(&self->to->results) ? TRM_OK : trm_queue_no_memory(err);
}

static int by_key(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(trm_queue_key));
}

/* Identical commands take their results in the order in which they had them. */
static int by_key_and_age(const void *a, const void *b)
{
    const success *left = a, *right = b;
    int order = by_key(a, b);
    return order ? order : (left->age > right->age) - (left->age < right->age);
}

trm_status trm_farm_successes_load(trm_farm_successes *self, const trm_queue_dir *dir, uint64_t since,
                                   uint64_t last, trm_err *err)
{
    trm_queue_path path;
    loading state = {self, since, since};
    trm_status status = trm_queue_entries_read(dir, since, last, read_entry, &state, err);
    if (status == TRM_OK && state.next <= last)
        return trm_queue_damaged(trm_queue_name(dir, path, "log/%" PRIu64, state.next), err);
    success *all = self->index.at;
    size_t count = self->index.count, kept = 0;
    if (status != TRM_OK || !count)
        return status;
    qsort(all, count, sizeof *all, by_key_and_age);
    for (size_t i = 0; i < count; i++) {
        while (!all[i].len && kept && by_key(&all[kept - 1], &all[i]) == 0)
            kept--;
        if (all[i].len)
            all[kept++] = all[i];
    }
    self->index.count = kept;
    return TRM_OK;
}

void trm_farm_successes_close(trm_farm_successes *self)
{
    TRM_VEC_CLOSE(&self->index);
    trm_writer_close(&self->results);
}

static success *first_with(const trm_farm_successes *self, trm_queue_key key)
{
    success *all = self->index.at;
    size_t count = self->index.count;
    size_t low = TRM_BISECT(i, 0, count, by_key(&all[i], &key) < 0);
    return low < count && by_key(&all[low], &key) == 0 ? &all[low] : NULL;
}

static const success *take(trm_farm_successes *self, trm_queue_key key)
{
    success *first = first_with(self, key);
    if (!first)
        return NULL;
    const success *next = first + first->taken;
    if (next == self->index.at + self->index.count || by_key(next, &key) != 0)
        return NULL;
    first->taken++;
    return next;
}

trm_reader trm_farm_successes_take(trm_farm_successes *self, const trm_queue_command *command)
{
    trm_reader result = {0};
    const success *found = command->tag[0] ? take(self, trm_queue_command_key(command, command->tag)) : NULL;
    if (!found)
        found = take(self, trm_queue_command_key(command, ""));
    if (found)
        trm_reader_init(&result, self->results.data + found->offset, found->len);
    return result;
}

bool trm_farm_successes_next(const trm_farm_successes *self, size_t *at, trm_queue_result *out)
{
    trm_reader in;
    if (*at == self->index.count)
        return false;
    const success *one = self->index.at + (*at)++;
    trm_reader_init(&in, self->results.data + one->offset, one->len);
    return trm_queue_result_next(out, &in);
}

bool trm_farm_successes_put_back(trm_farm_successes *self, trm_queue_key key)
{
    success *first = first_with(self, key);
    if (!first || !first->taken)
        return false;
    first->taken--;
    return true;
}
