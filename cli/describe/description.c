#include "config.h"

#include "cli/describe/description.h"

#include <assert.h>
#include <math.h>

static void put_text(trm_writer *out, const char *text)
{
    if (!text)
        text = "";
    trm_put_blob(out, text, strlen(text) + 1);
}

static void put_texts(trm_writer *out, const trm_file_entry *entry)
{
    trm_put_u8(out, (uint8_t)entry->kind);
    put_text(out, entry->name);
    put_text(out, entry->value);
    put_text(out, entry->units);
    put_text(out, entry->calendar);
}

void trm_description_add(trm_writer *out, trm_file_entry entry)
{
    put_texts(out, &entry);
    trm_put_bytes(out, &entry.extent, sizeof entry.extent);
}

void trm_description_say(trm_writer *out, trm_entry_kind kind, const char *name, const char *value)
{
    trm_description_add(out, (trm_file_entry){.kind = kind, .name = name, .value = value});
}

void trm_description_rows(trm_writer *out, double rows, bool is_estimate)
{
    trm_extent extent = {.low = rows, .may_differ = true, .is_inexact = is_estimate};
    trm_description_add(out, (trm_file_entry){.kind = TRM_ENTRY_ROWS, .extent = extent});
}

static const char *get_text(trm_reader *in)
{
    size_t len = 0;
    const uint8_t *text = trm_get_blob(in, trm_reader_left(in), &len);
    if (text && len && !text[len - 1])
        return (const char *)text;
    trm_reader_fail(in);
    return "";
}

static void add_to_key(trm_writer *key, trm_file_entry entry)
{
    const float ends[] = {(float)entry.extent.low, (float)entry.extent.high}; /* without round-off */
    if (entry.extent.is_date)
        entry.units = NULL;
    put_texts(key, &entry);
    trm_put_u8(key, entry.extent.may_differ);
    if (entry.extent.may_differ)
        return;
    trm_put_u64(key, entry.extent.size_min);
    trm_put_bytes(key, ends, sizeof ends);
}

bool trm_description_decode(trm_description *self)
{
    trm_reader in;
    trm_reader_init(&in, self->encoded.data, self->encoded.len);
    while (trm_reader_left(&in)) {
        trm_file_entry entry = {.kind = trm_get_u8(&in)};
        entry.name = get_text(&in);
        entry.value = get_text(&in);
        entry.units = get_text(&in);
        entry.calendar = get_text(&in);
        const uint8_t *extent = trm_get_bytes(&in, sizeof entry.extent);
        if (!extent)
            return false;
        memcpy(&entry.extent, extent, sizeof entry.extent);
        TRM_PUSH(&self->entries, entry);
        add_to_key(&self->key, entry);
    }
    return trm_writer_ok(&self->encoded) && !self->entries.failed && trm_writer_ok(&self->key);
}

static void merge_entry(trm_file_entry *self, const trm_file_entry *other)
{
    trm_extent *all = &self->extent;
    const trm_extent *more = &other->extent;
    all->is_inexact |= more->is_inexact || strcmp(self->units, other->units) != 0;
    if (self->kind == TRM_ENTRY_ROWS) {
        all->low += more->low;
        return;
    }
    all->cells |= more->cells;
    all->low = fmin(all->low, more->low);
    all->high = fmax(all->high, more->high);
    if (more->size_min < all->size_min)
        all->size_min = more->size_min;
    if (more->size_max > all->size_max)
        all->size_max = more->size_max;
}

bool trm_description_merge(trm_description *self, const trm_description *other)
{
    assert(self->entries.count == other->entries.count);
    for (size_t i = 0; i < self->entries.count; i++)
        merge_entry(&self->entries.at[i], &other->entries.at[i]);
    self->bytes += other->bytes;
    TRM_FOR_EACH (path, &other->paths)
        TRM_PUSH(&self->paths, *path);
    return !self->paths.failed;
}

const trm_file_entry *trm_description_next(const trm_description *self, const trm_file_entry *last,
                                           trm_entry_kind kind)
{
    const trm_file_entry *all = self->entries.at;
    for (size_t i = last ? (size_t)(last - all) + 1 : 0; i < self->entries.count; i++)
        if (all[i].kind == kind)
            return &all[i];
    return NULL;
}

void trm_description_close(trm_description *self)
{
    trm_writer_close(&self->encoded);
    TRM_VEC_CLOSE(&self->entries);
    trm_writer_close(&self->key);
    TRM_VEC_CLOSE(&self->paths);
}
