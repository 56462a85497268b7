/* trm_file_filter_sieve of file_filter.h. */
#include "workers/input/filter/file_filter.h"

#include <assert.h>

#define FIRST_ROWS 128u /* if many rows match, one of these does, so the others are compared only once */

/* A value that cannot be compared counts as a match, so the reading reports it. */
static bool has_match(trm_file_filter *self, const trm_column *columns, size_t rows)
{
    bool keep[TRM_BATCH_ROWS_MAX];
    trm_err ignored;
    assert(rows <= TRM_BATCH_ROWS_MAX);
    memset(keep, true, rows);
    for (size_t i = 0; i < self->of.names->where.count; i++) {
        if (self->of.chosen[i] == TRM_NOT_FOUND)
            continue;
        if (trm_comparison_apply(&self->test[i], keep, &columns[self->of.chosen[i]], rows, &ignored) !=
            TRM_OK)
            return true;
        if (!memchr(keep, true, rows))
            return false;
    }
    return true;
}

static bool bounds_may_match(const trm_file_filter *self, const trm_column *columns)
{
    for (size_t i = 0; i < self->of.names->where.count; i++) {
        if (self->of.chosen[i] == TRM_NOT_FOUND)
            continue;
        const trm_column *bounds = &columns[self->of.chosen[i]];
        if (bounds->i64 && !trm_comparison_may_match(&self->test[i], bounds))
            return false;
    }
    return true;
}

static bool any_matches(void *context, const trm_column *columns, size_t rows)
{
    if (!rows)
        return bounds_may_match(context, columns);
    if (rows > FIRST_ROWS && has_match(context, columns, FIRST_ROWS))
        return true;
    return has_match(context, columns, rows);
}

trm_sieve trm_file_filter_sieve(trm_file_filter *self)
{
    trm_sieve sieve = {.tested = self->sieved, .any_matches = any_matches, .context = self};
    for (size_t i = 0; i < self->of.names->where.count; i++)
        if (self->of.chosen[i] != TRM_NOT_FOUND)
            self->sieved[sieve.count++] = self->of.chosen[i];
    return sieve;
}
