#include "group_plan.h"

#include "group_decimals.h"

#include <stdio.h>
#include <trireme_private.h>

#define QUICK_WORDS (TRM_FOLD_BYTES_MAX / sizeof(uint64_t))
#define TEXT_BYTES_DEFAULT 39u
#define KEY KINDS /* in place of a kind */

/* A column or a range in a parameter's list. */
typedef struct list_item {
    trm_field text;
    kind what;
    size_t listed; /* its place in the source's list, which has a column once for all its aggregates */
} list_item;

group_plan plan;

static group_request asked;
static list_item *items;
static size_t items_count, listed_count;

static void fold(void *into, const void *value)
{
    *(uint64_t *)into += *(const uint64_t *)value;
    for (const aggregate *it = plan.aggregates, *end = it + plan.count; it < end; it++) {
        uint64_t *to = (uint64_t *)into + it->at;
        const uint64_t *from = (const uint64_t *)value + it->at;
        if (is_extreme(it->what))
            fold_extreme(to, from, plan.extreme_words, it->what == MIN, it->order);
        else if (it->what == SD)
            fold_spread((spread *)to, *(const spread *)from);
        else
            fold_units((total *)to, (const total *)from, it->places);
        if (it->what == MEAN)
            to[TOTAL_WORDS] += from[TOTAL_WORDS];
    }
}

/* ---- A value's layout ---------------------------------------------------------------------------------- */

static size_t words_of(kind what, size_t extreme_words)
{
    if (is_extreme(what))
        return extreme_words;
    return what == SD ? sizeof(spread) / sizeof(uint64_t) : TOTAL_WORDS + (what == MEAN);
}

static size_t value_words(const size_t counts[KINDS], size_t extreme_words)
{
    size_t words = 1;
    for (kind what = SUM; what < KINDS; what++)
        words += counts[what] * words_of(what, extreme_words);
    return words;
}

/* By default, texts get less room if that keeps the fold small. */
static size_t choose_extreme_words(const size_t counts[KINDS])
{
    size_t wanted = (asked.text_bytes ? asked.text_bytes : TEXT_BYTES_DEFAULT) / sizeof(uint64_t) + 1;
    for (size_t words = wanted; !asked.text_bytes && words >= EXTREME_WORDS_MIN; words--)
        if (value_words(counts, words) <= QUICK_WORDS)
            return words;
    return wanted > EXTREME_WORDS_MIN ? wanted : EXTREME_WORDS_MIN;
}

static void lay_out(aggregate *all, size_t count)
{
    static buffer room;
    size_t counts[KINDS] = {0};
    for (size_t i = 0; i < count; i++)
        counts[all[i].what]++;
    plan.extreme_words = choose_extreme_words(counts);
    plan.words = value_words(counts, plan.extreme_words);
    uint64_t *no_rows = array_in(&room, plan.words, sizeof *no_rows);
    memset(no_rows, 0, room.len);
    for (size_t i = 0, at = 1; i < count; at += words_of(all[i++].what, plan.extreme_words)) {
        all[i].at = at;
        if (all[i].what == SUM)
            ((total *)(no_rows + at))->others = -0.0;
    }
    plan.no_rows = no_rows;
    plan.aggregates = all;
    plan.count = count;
}

/* ---- The parameters ------------------------------------------------------------------------------------ */

static void split_list(buffer *out, const char *list, kind what)
{
    bool quoted = false;
    for (const char *begin = list, *at = list; *list; at++) {
        quoted ^= *at == '"';
        if (*at && (*at != ',' || quoted))
            continue;
        append(out, &(list_item){.text = {.data = begin, .len = (size_t)(at - begin)}, .what = what},
               sizeof(list_item));
        if (!*at)
            break;
        begin = at + 1;
    }
}

static const char *list_fields(void)
{
    static buffer list;
    list.len = listed_count = 0;
    for (list_item *it = items; it < items + items_count; it++) {
        const list_item *same = it->what == KEY ? it : items;
        while (!is_same_text(&same->text, &it->text))
            same++;
        if (same < it) {
            it->listed = same->listed;
            continue;
        }
        append(&list, ",", listed_count > 0);
        append(&list, it->text.data, it->text.len);
        it->listed = listed_count++;
    }
    append(&list, "", 1);
    return list.data;
}

/* Only the header tells whether "a-b" is a range, and how wide. */
static const char *choose_row(void)
{
    static char row[TRM_NUMBER_BYTES];
    size_t counts[KINDS + 1] = {0};
    for (kind what = SUM; what < KINDS; what++)
        if (strpbrk(asked.columns[what], "-:*"))
            return "*u";
    for (size_t i = 0; i < items_count; i++)
        counts[items[i].what]++;
    snprintf(row, sizeof row, "%zuu", value_words(counts, choose_extreme_words(counts)));
    return row;
}

void group_plan_describe(trm_source *source, const group_request *request)
{
    static buffer all;
    asked = *request;
    plan = (group_plan){.as_text = request->as_text};
    array_in(&all, 0, sizeof *items);
    split_list(&all, request->by, KEY);
    size_t keys_end = all.len;
    for (kind what = SUM; what < KINDS; what++)
        split_list(&all, request->columns[what], what);
    items = (list_item *)(void *)all.data;
    items_count = all.len / sizeof *items;
    source->fields = list_fields();
    source->value = choose_row();
    if (all.len > keys_end) {
        source->fold = fold;
        source->reading |= TRM_READ_NOTES; /* without aggregates, #tag may be a whole row */
    }
}

/* ---- The columns --------------------------------------------------------------------------------------- */

static bool is_key(const trm_parsed *columns, size_t field)
{
    for (size_t i = 0; i < plan.keys; i++)
        if (columns->field[i].column == columns->field[field].column)
            return true;
    return false;
}

static aggregate aggregate_of(const trm_batch *schema, kind what, size_t field)
{
    aggregate made = {.what = what, .field = field};
    uint32_t scale = schema ? decimal_scale_of(&schema->column[field]) : NO_DECIMAL;
    bool counts_units = is_extreme(what) ? plan.has_types && !plan.as_text : what != SD;
    if (scale != NO_DECIMAL && counts_units)
        made.places = scale > PLACES_MIN ? scale : PLACES_MIN;
    if (plan.as_text)
        made.order = BY_BYTES;
    else if (schema && schema->column[field].type >= TRM_COLUMN_DATE)
        made.order = BY_TYPED_DATE;
    return made;
}

int group_plan_make(trm_task *task)
{
    static buffer room, all;
    const trm_parsed *columns = trm_columns(task, 0);
    size_t *begin = array_in(&room, columns->count + 1, sizeof *begin), found = 0; /* by list item */
    for (size_t i = 0; i < columns->count; i++)
        if (!columns->field[i].continues)
            begin[found++] = i;
    begin[found] = columns->count;
    if (found != listed_count)
        return trm_fail(task, "write the name of a column in double quotes if it contains a comma");
    const trm_batch *schema = trm_schema(task, 0);
    plan.has_types = trm_private_has_types(task);
    array_in(&all, 0, sizeof(aggregate));
    for (const list_item *it = items; it < items + items_count; it++) {
        size_t first = begin[it->listed], end = begin[it->listed + 1];
        bool spares_keys =
            it->text.len == 1 && *it->text.data == '*' && !is_same_text(&it->text, &columns->field[first]);
        for (size_t field = first; field < end; field++)
            if (it->what == KEY)
                plan.keys = field + 1;
            else if (!spares_keys || !is_key(columns, field))
                append(&all, (aggregate[]){aggregate_of(schema, it->what, field)}, sizeof(aggregate));
    }
    lay_out((aggregate *)(void *)all.data, all.len / sizeof(aggregate));
    return 0;
}
