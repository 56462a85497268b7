/* See group_compact.h. A word holds a sum in millionths, or the largest of BIAS plus the millionths; for a
 * minimum, BIAS minus them. So all begin as 0. */
#include "group_compact.h"

#include "group_decimals.h"

#define BIAS (1ull << 62)
#define ROW_COST_MIN (1ull << 32) /* so that a count of rows fits in 32 bits */

static const trm_column *const *columns;
static uint64_t headroom; /* what may still be added to any sum without overflow */

void group_compact_begin(void)
{
    headroom = INT64_MAX;
}

/* Returns at least the largest size among the numbers, and at most twice that or 1. */
static uint64_t bound_of(const uint64_t *numbers, size_t rows)
{
    two_words bits = {numbers[rows - 1] ^ numbers[rows - 1] << 1, 0}; /* copies of the sign cancel */
#pragma GCC unroll 4
    for (size_t i = 0; i < rows / 2; i++) {
        two_words two = ((const two_words *)numbers)[i];
        bits |= two ^ two << 1;
    }
    return 1ull << (63 - __builtin_clzll(bits[0] | bits[1] | 1));
}

bool group_compact_takes(const trm_column *const *numbers, size_t rows)
{
    uint64_t row_cost = ROW_COST_MIN;
    for (size_t i = 0; i < plan.count; i++) {
        const trm_column *it = numbers[i];
        if (!it || plan.aggregates[i].places > PLACES_MIN)
            return false;
        if (plan.aggregates[i].what == SD || it->missing || it->type < TRM_COLUMN_I64 || unit_of(it) > SCALE)
            return false;
        uint64_t bound = bound_of(it->u64, rows), unit = (uint64_t)unit_of(it);
        if (bound >= (uint64_t)SCALED_MAX * unit)
            return false;
        if (bound * (SCALE / unit) > row_cost)
            row_cost = bound * (SCALE / unit);
    }
    if (row_cost > headroom / rows)
        return false;
    headroom -= row_cost * rows;
    columns = numbers;
    return true;
}

static void add_sums(index_entry **entries, size_t word, const uint64_t *numbers, size_t count,
                     uint64_t factor)
{
#pragma GCC unroll 4
    for (size_t i = 0; i < count; i++)
        entries[i]->word[word] += numbers[i] * factor;
}

static void keep_largest(index_entry **entries, size_t word, const uint64_t *numbers, size_t count,
                         uint64_t factor)
{
#pragma GCC unroll 4
    for (size_t i = 0; i < count; i++) {
        uint64_t *held = &entries[i]->word[word], given = BIAS + numbers[i] * factor;
        *held = given > *held ? given : *held;
    }
}

void group_compact_add(const key_index *index, const uint32_t *groups, size_t first, size_t count)
{
    static index_entry *entries[INDEX_LOOKUPS_MAX];
    const key_index now = *index;
#pragma GCC unroll 4
    for (size_t i = 0; i < count; i++) {
        entries[i] = index_at(&now, groups[i]);
        entries[i]->number++;
    }
    for (size_t i = 0; i < plan.count; i++) {
        kind what = plan.aggregates[i].what;
        uint64_t factor = SCALE / (uint64_t)unit_of(columns[i]);
        if (is_extreme(what))
            keep_largest(entries, i, columns[i]->u64 + first, count, what == MIN ? 0 - factor : factor);
        else
            add_sums(entries, i, columns[i]->u64 + first, count, factor);
    }
}

void group_compact_fold(uint64_t *value, const index_entry *entry)
{
    *value += entry->number;
    for (size_t i = 0; entry->number && i < plan.count; i++) {
        kind what = plan.aggregates[i].what;
        uint64_t *state = value + plan.aggregates[i].at, word = entry->word[i];
        if (is_extreme(what)) {
            int64_t millionths = (int64_t)(what == MIN ? BIAS - word : word - BIAS);
            double unit = plan.aggregates[i].places ? 1 : SCALE;
            fold_extreme_number(state, (exact){(double)millionths / unit, 0}, what == MIN);
            continue;
        }
        fold_units((total *)state, &(total){.millionths = (int64_t)word}, PLACES_MIN);
        if (what == MEAN)
            state[TOTAL_WORDS] += entry->number;
    }
}
