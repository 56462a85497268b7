/* Writes group's values as rows. */
#include "group_decimals.h"

#include <stdio.h>

static const char *const kind_names[KINDS] = {"sum", "min", "max", "mean", "sd"};

static char separator;
static bool warned;
static bool numbers_are_plain; /* they need neither quotes nor another spelling */
static bool is_special[256];   /* a key with this byte may need quotes */

void group_begin_output(trm_task *task)
{
    char doubtful[] = "1.125";
    size_t len = strlen(doubtful);
    warned = false;
    separator = trm_columns(task, 0)->separator;
    numbers_are_plain = trm_spell_number(task, doubtful, len) == len && !isalnum((unsigned char)separator) &&
                        !strchr(".+-", separator);
    memset(is_special, 0, sizeof is_special);
    is_special[(unsigned char)separator] = is_special['"'] = is_special['\n'] = is_special['\r'] = true;
}

static size_t write_whole(char *out, wide size)
{
    const uint64_t unit = 1000000000000000000u;
    char low[TRM_NUMBER_BYTES];
    if (size <= UINT64_MAX)
        return trm_write_u64(out, (uint64_t)size);
    size_t len = trm_write_u64(out, (uint64_t)(size / unit));
    size_t more = trm_write_u64(low, unit + (uint64_t)(size % unit)) - 1;
    memcpy(out + len, low + 1, more);
    return len + more;
}

static size_t write_millionths(char out[SUM_BYTES], wide millionths)
{
    size_t len = millionths < 0;
    wide size = len ? -millionths : millionths;
    wide whole = size <= UINT64_MAX ? (wide)((uint64_t)size / SCALE) : size / SCALE;
    uint64_t fraction = (uint64_t)(size - whole * SCALE);
    *out = '-';
    len += write_whole(out + len, whole);
    if (!fraction)
        return len;
    char *point = out + len;
    len += trm_write_u64(point, SCALE + fraction); /* the 1 keeps the zeros after it */
    *point = '.';
    while (out[len - 1] == '0')
        len--;
    return len;
}

/* A sum that is no whole number of millionths is spelled like a double, as it is from text, if that is exact.
 */
static size_t write_decimal_sum(char out[SUM_BYTES], wide units, uint32_t places)
{
    const wide exact_max = 1000000000000000;
    size_t len = decimal_write(out, units, places);
    double number;
    if (plan.has_types || places == PLACES_MIN || units % power_of_ten(places - PLACES_MIN) == 0)
        return len;
    while (units % 10 == 0)
        units /= 10;
    if (units >= exact_max || units <= -exact_max || !trm_read_f64(out, len, &number))
        return len;
    return trm_write_f64(out, number);
}

static size_t write_aggregate(char out[SUM_BYTES], const aggregate *of, const uint64_t *state)
{
    const kind what = of->what;
    if (is_extreme(what)) {
        if (holding_of(state) == HOLDS_NOTHING)
            return 0;
        exact number = load_number(state);
        if (of->places)
            return decimal_write(out, whole_of(number), of->places);
        double size = fabs(number.nearest);
        if (size <= 0x1p64 && floor(size) == size)
            return write_millionths(out, whole_of(number) * SCALE);
        return trm_write_f64(out, number.nearest);
    }
    if (what == SD) {
        const spread *all = (const spread *)state;
        return all->count > 1 ? trm_write_f64(out, deviation_of(all)) : 0;
    }
    const total *all = (const total *)state;
    if (what == SUM && of->places && all->others == 0 && !signbit(all->others))
        return write_decimal_sum(out, all->millionths, of->places);
    if (what == SUM && all->others == 0)
        return signbit(all->others) ? 0 : write_millionths(out, all->millionths);
    double count = what == MEAN ? (double)state[TOTAL_WORDS] : 1;
    if (count == 0)
        return 0;
    return trm_write_f64(out,
                         of->places ? decimal_mean(*all, count, of->places) : mean_of(all, count, SCALE));
}

static bool holds_text(const aggregate *of, const uint64_t *value)
{
    return is_extreme(of->what) && holding_of(value + of->at) >= HOLDS_TEXT;
}

static int take_text(trm_task *task, trm_field *text, const aggregate *of, const uint64_t *state)
{
    const char *name = kind_names[of->what];
    unsigned number = trm_columns(task, 0)->field[of->field].column + 1;
    *text = load_text(state, plan.extreme_words);
    if (holding_of(state) == HOLDS_BOTH)
        return trm_fail(task,
                        "field %u has both numbers and text, such as \"%.*s\", so it has no %s: correct it, "
                        "or compare all as text with -p as-text",
                        number, (int)text->len, text->data, name);
    if (holding_of(state) == HOLDS_START)
        return trm_fail(task, "the %s of field %u, \"%.*s…\", is longer than %zu bytes: raise -p text-bytes",
                        name, number, (int)text->len, text->data, text_room(plan.extreme_words));
    return 0;
}

static bool has_rounded_decimals(const aggregate *of, const uint64_t *value)
{
    return of->places && !is_extreme(of->what) && ((const total *)(value + of->at))->others != 0;
}

int group_spell_aggregate(trm_task *task, trm_field *out, char room[SUM_BYTES], const aggregate *of,
                          const uint64_t *value)
{
    if (holds_text(of, value))
        return take_text(task, out, of, value + of->at);
    *out = (trm_field){.data = room, .len = write_aggregate(room, of, value + of->at)};
    if (has_rounded_decimals(of, value))
        trm_warning(task, "a sum of field %u has too many digits, and was rounded to a double [note]",
                    trm_columns(task, 0)->field[of->field].column + 1);
    return 0;
}

/* The short way, for a row that needs no quotes. Returns its length, or 0 for any other row. */
static size_t write_plain_row(char *out, const char *key, size_t len, const uint64_t *value)
{
    bool special = false;
    for (size_t i = 0; plan.keys == 1 && i < len; i++) /* several are already a row */
        special |= is_special[(unsigned char)key[i]];
    if (!numbers_are_plain || special)
        return 0;
    memcpy(out, key, len);
    if (plan.keys)
        out[len++] = separator;
    if (*value < 10) /* as nearly all are, if there are many groups */
        out[len++] = (char)('0' + *value);
    else
        len += trm_write_u64(out + len, *value);
    for (const aggregate *it = plan.aggregates; it < plan.aggregates + plan.count; it++) {
        if (holds_text(it, value) || has_rounded_decimals(it, value))
            return 0;
        out[len++] = separator;
        len += write_aggregate(out + len, it, value + it->at);
    }
    return len;
}

static size_t spell(trm_task *task, char *text, size_t digits)
{
    size_t len = trm_spell_number(task, text, digits);
    if (!warned && (len != digits || memchr(text, ',', len))) {
        warned = true;
        trm_warning(task,
                    "numbers such as %.*s were written so that a job reads them as it reads the input: "
                    "--rule written-numbers=plain writes a point and no further zero [note]",
                    (int)len, text);
    }
    return len;
}

/* `text` has SUM_BYTES for each number. */
__attribute__((noinline)) static int emit_any_row(trm_task *task, char *text, const char *key, size_t len,
                                                  const uint64_t *value)
{
    static buffer row, room;
    trm_field *fields = array_in(&room, plan.count + 2, sizeof *fields);
    fields[0] = (trm_field){.data = key, .len = len};
    fields[1] = (trm_field){.data = text, .len = trm_write_u64(text, *value)};
    for (size_t i = 0; i < plan.count; i++) {
        const aggregate *it = &plan.aggregates[i];
        text += SUM_BYTES;
        if (group_spell_aggregate(task, &fields[2 + i], text, it, value))
            return -1;
        if (!holds_text(it, value))
            fields[2 + i].len = spell(task, text, fields[2 + i].len);
    }
    row.len = 0;
    if (plan.keys > 1) { /* the key is already a row */
        append(&row, key, len);
        fields[0].len = 0;
    }
    trm_field rest = trm_join(task, fields + !plan.keys, plan.count + 2 - !plan.keys);
    append(&row, rest.data, rest.len);
    trm_emit_record(task, row.data, row.len);
    return 0;
}

int group_reduce(trm_task *task, const void *key, size_t len, trm_records *values)
{
    static buffer room;
    const uint64_t *value = trm_next(values)->value;
    if (plan.has_types)
        return group_write_typed(task, key, len, value);
    char *text = array_in(&room, len + (plan.count + 1) * (SUM_BYTES + 1), 1);
    size_t written = write_plain_row(text, key, len, value);
    if (!written)
        return emit_any_row(task, text, key, len, value);
    trm_emit_record(task, text, written);
    return 0;
}

const char *group_header(trm_task *task)
{
    static buffer room, text;
    const trm_parsed *columns = trm_columns(task, 0);
    if (!columns->line)
        return NULL;
    size_t bytes = 0, count = plan.keys;
    for (size_t i = 0; i < plan.count; i++)
        bytes += sizeof "mean_" + columns->field[plan.aggregates[i].field].len;
    char *at = array_in(&text, bytes, 1);
    trm_field *names = array_in(&room, plan.keys + 1 + plan.count, sizeof *names);
    memcpy(names, columns->field, plan.keys * sizeof *names);
    names[count++] = (trm_field){.data = "count", .len = strlen("count")};
    for (const aggregate *it = plan.aggregates; it < plan.aggregates + plan.count; it++) {
        const trm_field *of = &columns->field[it->field];
        int len = sprintf(at, "%s_%.*s", kind_names[it->what], (int)of->len, of->data);
        names[count++] = (trm_field){.data = at, .len = (size_t)len};
        at += len;
    }
    return trm_join(task, names, count).data;
}
