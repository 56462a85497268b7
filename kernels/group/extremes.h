/* The state of a minimum or maximum in group's fold: two or more words, whose first byte says what they hold.
 *
 *     a number    exact.rest is the upper half of word 0, plus 2^32 times bytes 1 to 3, both with a sign ·
 *                 word 1 is exact.nearest
 *     a text      its bytes from byte 1, padded with zeros
 *
 * A text that does not fit keeps its start, which is enough to lose against others. Words are little-endian,
 * like all supported hosts. */
#ifndef TRM_KERNELS_EXTREMES_H
#define TRM_KERNELS_EXTREMES_H

#include "../cell_times.h"
#include "../field_values.h"

#include <ctype.h>

#define EXTREME_WORDS_MIN 2u
#define DATE_BYTES (sizeof "2025/03/01T" - 1)

typedef enum holding {
    HOLDS_NOTHING = 0,
    HOLDS_NUMBER,
    HOLDS_TEXT,
    HOLDS_START, /* of a longer text */
    HOLDS_BOTH   /* a text that has met a number */
} holding;

typedef enum text_order { BY_SPELLING = 0, BY_BYTES, BY_TYPED_DATE } text_order;

static inline holding holding_of(const uint64_t *state)
{
    return (holding)(state[0] & 0xff);
}

static inline size_t text_room(size_t words)
{
    return words * sizeof(uint64_t) - 1;
}

/* Leaves any further words as they are. */
static inline void store_number(uint64_t *state, exact number)
{
    uint64_t high = (uint64_t)(number.rest - (int32_t)number.rest) >> 32;
    state[0] = (uint64_t)number.rest << 32 | (uint32_t)(high << 8) | HOLDS_NUMBER;
    memcpy(&state[1], &number.nearest, sizeof number.nearest);
}

static inline exact load_number(const uint64_t *state)
{
    int64_t high = (int32_t)state[0] >> 8;
    exact number = {.rest = (int32_t)(state[0] >> 32) + high * (INT64_C(1) << 32)};
    memcpy(&number.nearest, &state[1], sizeof number.nearest);
    return number;
}

static inline void store_text(uint64_t *state, size_t words, const trm_field *text)
{
    size_t len = text->len;
    memset(state, 0, words * sizeof *state);
    state[0] = HOLDS_TEXT;
    if (len > text_room(words)) {
        len = text_room(words);
        state[0] = HOLDS_START;
    }
    memcpy((char *)state + 1, text->data, len);
}

static inline trm_field load_text(const uint64_t *state, size_t words)
{
    trm_field text = {.data = (const char *)state + 1, .len = text_room(words)};
    while (text.len && !text.data[text.len - 1])
        text.len--;
    return text;
}

/* In `form`, 9 stands for a digit, A for a letter, and - for any of "-/.". */
static inline bool begins_like(const trm_field *text, const char *form)
{
    for (size_t i = 0; form[i]; i++) {
        if (i == text->len)
            return false;
        unsigned char byte = (unsigned char)text->data[i];
        if (isdigit(byte))
            byte = '9';
        else if (isalpha(byte))
            byte = 'A';
        else if (byte == '/' || byte == '.')
            byte = '-';
        if (byte != (unsigned char)form[i])
            return false;
    }
    return true;
}

/* Copies a text's start, and spells a date like 2025/03/01T09:30 as 2025-03-01 09:30. */
static inline void spell_alike(char *out, const uint64_t *state)
{
    trm_field text = {.data = out, .len = DATE_BYTES};
    memcpy(out, (const char *)state + 1, text.len);
    if (!isdigit((unsigned char)*out) || !begins_like(&text, "9999-99"))
        return;
    out[4] = '-';
    if (out[7] == '/' || out[7] == '.')
        out[7] = '-';
    if (out[10] == 'T')
        out[10] = ' ';
}

/* Whether a text is no date, or one whose spelling has its order. */
static inline bool has_plain_order(trm_field text)
{
    if (text.len < strlen("1.1.2000") || !isdigit((unsigned char)*text.data))
        return true;
    if (text.len < DATE_BYTES - 1 || text.data[4] != '-' || text.data[7] != '-')
        return false;
    if (text.len < strlen("2025-03-01 09:30"))
        return text.len == DATE_BYTES - 1;
    size_t rest = text.len - DATE_BYTES;
    return text.data[13] == ':' && !memchr(text.data + DATE_BYTES, '+', rest) &&
           !memchr(text.data + DATE_BYTES, '-', rest);
}

/* Returns 0 also if the spellings must decide. */
static inline int compare_times(trm_field one, trm_field other)
{
    instant times[2];
    if (has_plain_order(one) && has_plain_order(other))
        return 0;
    if (!read_instant(&times[0], one.data, one.len) || !read_instant(&times[1], other.data, other.len))
        return 0;
    return compare_instants(times[0], times[1]);
}

/* Bytes break a tie, so that the order of folding does not matter. */
static inline int compare_texts(const uint64_t *one, const uint64_t *other, size_t words, text_order by)
{
    char alike[2][DATE_BYTES];
    int order = 0;
    if (by == BY_TYPED_DATE) {
        int64_t year = far_year_of((const char *)one + 1, text_room(words)),
                other_year = far_year_of((const char *)other + 1, text_room(words));
        order = (year > other_year) - (year < other_year);
    }
    if (by == BY_SPELLING)
        order = compare_times(load_text(one, words), load_text(other, words));
    if (by != BY_BYTES && !order) {
        spell_alike(alike[0], one);
        spell_alike(alike[1], other);
        order = memcmp(alike[0], alike[1], DATE_BYTES);
        if (!order)
            order = memcmp((const char *)one + 1 + DATE_BYTES, (const char *)other + 1 + DATE_BYTES,
                           text_room(words) - DATE_BYTES);
    }
    return order ? order : memcmp((const char *)one + 1, (const char *)other + 1, text_room(words));
}

__attribute__((noinline, unused)) static void fold_other(uint64_t *best, const uint64_t *one, size_t words,
                                                         bool least, text_order by)
{
    holding held = holding_of(best), given = holding_of(one);
    if (given == HOLDS_NOTHING || held == HOLDS_BOTH)
        return;
    bool wins = true;
    if (held >= HOLDS_TEXT && (given == HOLDS_TEXT || given == HOLDS_START)) {
        int order = compare_texts(one, best, words, by);
        if (!order)
            order = (int)given - (int)held;
        wins = least ? order < 0 : order > 0;
    }
    if (wins)
        memcpy(best, one, words * sizeof *best);
    if (held == HOLDS_NUMBER)
        *(unsigned char *)best = HOLDS_BOTH;
}

static inline void fold_extreme_number(uint64_t *best, exact given, bool least)
{
    if (holding_of(best) >= HOLDS_TEXT) {
        *(unsigned char *)best = HOLDS_BOTH;
        return;
    }
    exact held = load_number(best);
    if (holding_of(best) == HOLDS_NOTHING || (least ? is_less(given, held) : is_less(held, given)))
        store_number(best, given);
}

static inline void fold_extreme(uint64_t *best, const uint64_t *one, size_t words, bool least, text_order by)
{
    if (holding_of(one) == HOLDS_NUMBER)
        fold_extreme_number(best, load_number(one), least);
    else
        fold_other(best, one, words, least, by);
}

/* ---- Texts whose order is not that of their bytes ------------------------------------------------------ */

/* AM or PM, but not the start of a zone such as America/Lima. */
static inline bool has_half_day(const trm_field *text)
{
    for (size_t i = strlen("9:30"); i + 1 < text->len; i++) {
        const unsigned char *at = (const unsigned char *)text->data + i;
        if ((*at | 0x20) != 'a' && (*at | 0x20) != 'p')
            continue;
        bool is_word = !isalpha(at[-1]) && (i + 2 == text->len || !isalpha(at[2]));
        if ((at[1] | 0x20) == 'm' && is_word)
            return true;
    }
    return false;
}

static inline bool is_iso_time(const trm_field *text)
{
    if (begins_like(text, "99:99") || begins_like(text, "9999-99-99")) /* but not 9:30 or 09:30 PM */
        return !has_half_day(text) && !begins_like(text, "9999-99-99 9:");
    return text->len == strlen("9999-99") && begins_like(text, "9999-99");
}

/* For a text that is not is_iso_time. */
static inline bool is_other_time(const trm_field *text)
{
    static const char *const forms[] = {"9-9-99",    "9-99-99",   "99-9-99",   "99-99-99",   "9999-9-9",
                                        "9999-99-9", "9:99",      "99:99",     "9-AAA-99",   "99-AAA-99",
                                        "9 AAA 99",  "99 AAA 99", "AAA 9, 99", "AAA 99, 99", "99AAA9999"};
    for (size_t i = 0; i < sizeof forms / sizeof forms[0]; i++)
        if (begins_like(text, forms[i]))
            return true;
    return false;
}

static inline bool has_digit(const trm_field *text)
{
    for (size_t i = 0; i < text->len; i++)
        if (isdigit((unsigned char)text->data[i]))
            return true;
    return false;
}

#endif
