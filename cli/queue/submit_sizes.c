#include "config.h" /* system extensions, before any header of the system */

#include "cli/queue/submit_sizes.h"

#include "jobs/model/options/params.h"
#include "runtime/base/array.h"
#include "runtime/base/int_map.h"

#include <stdio.h>
#include <stdlib.h>

#define MIB (1ull << 20)

static const struct {
    const char *option, *remedy;
    uint64_t least, most, unit;
} kinds[TRM_SIZES] = {
    {"--cores", "a number from 1 to 256", 1, TRM_NEEDS_CORES_MAX, 1},
    {"--memory", "a size with its unit, such as 500M or 8G", MIB, TRM_NEEDS_MIB_MAX *MIB, MIB},
    {"--gpus", "a number from 0 to 64", 0, TRM_NEEDS_GPUS_MAX, 1}};

static bool is_column(const char *text)
{
    return text && text[0] == '{' && strchr(text, '}');
}

bool trm_submit_sizes_have_column(const trm_submit_sizes *self)
{
    return is_column(self->text[0]) || is_column(self->text[1]) || is_column(self->text[2]);
}

/* Returns the value that the placeholder at the start of `text` names, or NULL. */
static const trm_span *find_column(const char *text, const trm_farm_row *names, const trm_farm_row *row)
{
    size_t len = strcspn(text + 1, "}");
    char *end;
    for (size_t i = 0; i < names->count && len; i++)
        if (names->at[i].len == len && memcmp(names->at[i].at, text + 1, len) == 0)
            return i < row->count ? &row->at[i] : NULL;
    if (!len)
        return row->count == 1 ? row->at : NULL;
    long column = strtol(text + 1, &end, 10), count = (long)row->count;
    if (*end != '}' || !column || column > count || column < -count)
        return NULL;
    return &row->at[column > 0 ? column - 1 : count + column];
}

/* Spreadsheets write 2.0 for 2. A size may have a fraction of its unit. */
static bool parse_number(const char *text, uint64_t *out)
{
    char digits[64], unit[64];
    double real;
    uint64_t factor;
    size_t len = strspn(text, "0123456789.");
    if (trm_parse_size(text, out))
        return true;
    snprintf(digits, sizeof digits, "%.*s", (int)len, text);
    snprintf(unit, sizeof unit, "1%s", text + len);
    if (!trm_parse_double(digits, &real) || !trm_parse_size(unit, &factor))
        return false;
    real *= (double)factor;
    if (real > (double)(TRM_NEEDS_MIB_MAX * MIB))
        return false;
    *out = (uint64_t)real;
    return factor >= MIB || (double)*out == real;
}

/* A unit may follow the placeholder, as in {mem}G. */
static trm_status read_size(unsigned kind, const char *given, const trm_farm_row *names,
                            const trm_farm_row *row, int32_t *out, trm_err *err)
{
    char text[64];
    uint64_t number;
    if (!given)
        return TRM_OK;
    const trm_span *value = is_column(given) ? find_column(given, names, row) : NULL;
    if (is_column(given) && !value)
        return trm_err_set(
            err, TRM_EUSAGE,
            "%s '%.60s': there is no such column; --colsep splits the values, and --header : names them",
            kinds[kind].option, given);
    if (value)
        snprintf(text, sizeof text, "%.*s%s", (int)value->len, value->at, strchr(given, '}') + 1);
    else
        snprintf(text, sizeof text, "%s", given);
    if (!parse_number(text, &number) || number < kinds[kind].least || number > kinds[kind].most)
        return trm_err_set(err, TRM_EUSAGE, "%s '%s': write %s", kinds[kind].option, text,
                           kinds[kind].remedy);
    *out = (int32_t)((number + kinds[kind].unit - 1) / kinds[kind].unit);
    return TRM_OK;
}

static trm_status read_needs(const trm_submit_sizes *self, const trm_farm_row *names, const trm_farm_row *row,
                             trm_needs *out, trm_err *err)
{
    int32_t *fields[TRM_SIZES] = {&out->cores, &out->memory_mib, &out->gpus};
    trm_status status = TRM_OK;
    for (unsigned i = 0; i < TRM_SIZES && status == TRM_OK; i++)
        status = read_size(i, self->text[i], names, row, fields[i], err);
    return status;
}

trm_status trm_submit_sizes_change(const trm_submit_sizes *self, trm_needs *needs, trm_err *err)
{
    const trm_farm_row none = {0};
    return read_needs(self, &none, &none, needs, err);
}

typedef struct grouping {
    trm_int_map known; /* needs → 1 + index */
    trm_queue_group group[TRM_QUEUE_GROUPS_MAX];
} grouping;

/* Sets *order to the command's group and number. */
static trm_status add(grouping *self, trm_needs needs, uint32_t number, uint64_t *order, trm_err *err)
{
    uint64_t key = (uint64_t)needs.memory_mib << 32 | (uint64_t)needs.gpus << 16 | (uint64_t)needs.cores;
    if (!trm_int_map_get(&self->known, key) && !trm_int_map_put(&self->known, key, self->known.count + 1))
        return trm_queue_no_memory(err);
    uint64_t index = trm_int_map_get(&self->known, key) - 1;
    if (index >= TRM_QUEUE_GROUPS_MAX)
        return trm_err_set(err, TRM_EUSAGE, "there are more than %u different sizes: round them",
                           TRM_QUEUE_GROUPS_MAX);
    self->group[index].needs = needs;
    self->group[index].count++;
    *order = index << 32 | number;
    return TRM_OK;
}

static trm_status group_by_columns(trm_submit_sizes *self, const trm_farm_values *values, trm_err *err)
{
    grouping all = {0};
    trm_farm_row row = {0};
    self->order = calloc(values->commands, sizeof *self->order);
    trm_status status = self->order ? TRM_OK : trm_queue_no_memory(err);
    for (uint32_t i = 0; i < values->commands && status == TRM_OK; i++) {
        trm_needs needs = {.cores = 1};
        status = trm_farm_values_row(values, i, &row) ? read_needs(self, &values->names, &row, &needs, err)
                                                      : trm_queue_no_memory(err);
        if (status == TRM_OK)
            status = add(&all, needs, i, &self->order[i], err);
        else
            trm_err_wrap(err, "command %u", i + 1);
    }
    for (size_t i = 0; i < all.known.count && status == TRM_OK; i++)
        trm_queue_group_encode(&all.group[i], &self->groups);
    if (status == TRM_OK)
        qsort(self->order, values->commands, sizeof *self->order, trm_compare_u64);
    trm_int_map_close(&all.known);
    free(row.at);
    return status;
}

trm_status trm_submit_sizes_read(trm_submit_sizes *self, const trm_farm_values *values, trm_err *err)
{
    trm_queue_group all = {.count = (uint32_t)values->commands, .needs.cores = 1};
    trm_status status;
    if (trm_submit_sizes_have_column(self)) {
        status = group_by_columns(self, values, err);
    } else {
        status = trm_submit_sizes_change(self, &all.needs, err);
        trm_queue_group_encode(&all, &self->groups);
    }
    return trm_writer_ok(&self->groups) ? status : trm_queue_no_memory(err);
}

uint32_t trm_submit_sizes_number(const trm_submit_sizes *self, uint32_t position)
{
    return self->order ? (uint32_t)self->order[position] : position;
}

void trm_submit_sizes_close(trm_submit_sizes *self)
{
    trm_writer_close(&self->groups);
    free(self->order);
}
