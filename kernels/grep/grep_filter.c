#include "grep_filter.h"

#include <string.h>
#if defined(__x86_64__)
#include <immintrin.h>
#endif

#define DEPTH_MAX 32u /* of parentheses; the filter gives up on a deeper pattern */

/* ---- Sets of needles ------------------------------------------------------------------------- */

typedef struct byte_set {
    uint64_t bits[4];
} byte_set;

typedef struct needle {
    unsigned len;
    byte_set at[GREP_NEEDLE_BYTES_MAX];
} needle;

/* Text fits if one of the needles does. With no needles, any text fits. */
typedef struct needles {
    unsigned count;
    needle one[GREP_NEEDLES_MAX];
} needles;

static void add_byte(byte_set *self, unsigned byte)
{
    self->bits[byte / 64] |= 1ull << byte % 64;
}

static bool has_byte(const byte_set *self, unsigned byte)
{
    return self->bits[byte / 64] >> byte % 64 & 1;
}

/* Estimates the chance of a fit at some place in text, where a letter is one byte in twenty. */
static double chance(const needles *self)
{
    double sum = self->count ? 0 : 1;
    for (unsigned i = 0; i < self->count; i++) {
        double product = 1;
        for (unsigned at = 0; at < self->one[i].len; at++) {
            double bytes = 0;
            for (unsigned word = 0; word < 4; word++)
                bytes += __builtin_popcountll(self->one[i].at[at].bits[word]);
            product *= bytes < 20 ? bytes / 20 : 1;
        }
        sum += product;
    }
    return sum;
}

static void keep_rarer(needles *best, const needles *other)
{
    if (chance(other) < chance(best))
        *best = *other;
}

/* Appends each needle of `tail` to each of `self`. Returns false, and changes nothing, if there is no room.
 */
static bool append(needles *self, const needles *tail)
{
    needles both = {.count = 0};
    if (self->count * tail->count > GREP_NEEDLES_MAX)
        return false;
    for (unsigned i = 0; i < self->count; i++)
        for (unsigned k = 0; k < tail->count; k++) {
            needle *made = &both.one[both.count++];
            *made = self->one[i];
            if (made->len + tail->one[k].len > GREP_NEEDLE_BYTES_MAX)
                return false;
            memcpy(made->at + made->len, tail->one[k].at, tail->one[k].len * sizeof *made->at);
            made->len += tail->one[k].len;
        }
    *self = both;
    return true;
}

/* ---- The pattern ------------------------------------------------------------------------------- */

typedef struct parser {
    const unsigned char *at;
    bool ignore_case, multibyte;
    bool lost; /* it has met syntax whose extent is uncertain */
} parser;

/* What is known of a part of the pattern: each match contains a needle, or with `exact` is one. */
typedef struct part {
    needles in;
    bool exact;
} part;

static const needles empty_text = {.count = 1};

static void parse_branches(parser *self, part *out, unsigned depth);

/* Makes `out` match one of the bytes, in either case if that is asked for. */
static void take_set(const parser *self, part *out, byte_set set)
{
    for (unsigned upper = 'A'; self->ignore_case && upper <= 'Z'; upper++) {
        unsigned lower = upper - 'A' + 'a';
        if (!has_byte(&set, upper) && !has_byte(&set, lower))
            continue;
        if (self->multibyte && strchr("IKS", (int)upper)) /* they have other cases beyond ASCII */
            return;
        add_byte(&set, upper);
        add_byte(&set, lower);
    }
    out->in.count = out->in.one[0].len = 1;
    out->in.one[0].at[0] = set;
    out->exact = true;
}

/* Understands lists of ASCII characters, and ranges where neither the locale nor case affects them. */
static void parse_bracket(parser *self, part *out)
{
    byte_set set = {{0}};
    bool plain = *self->at != '^';
    const unsigned char *first = self->at + !plain, *at = first;
    while (*at && (*at != ']' || at == first)) {
        if (*at == '[' && at[1] && strchr(":.=", at[1])) {
            const char *end = strstr((const char *)at + 2, (const char[]){(char)at[1], ']', 0});
            plain = false;
            at = end ? (const unsigned char *)end + 2 : at + 2;
        } else if (at[1] == '-' && at[2] && at[2] != ']' && at[2] != '[') {
            plain &= !self->multibyte && !self->ignore_case && at[2] < 0x80;
            for (unsigned byte = at[0]; byte <= at[2]; byte++)
                add_byte(&set, byte);
            at += 3;
        } else {
            plain &= *at < 0x80 && (*at != '-' || at == first || at[1] == ']');
            add_byte(&set, *at++);
        }
    }
    self->lost |= !*at;
    self->at = at + (*at != 0);
    if (plain)
        take_set(self, out, set);
}

static void parse_character(parser *self, part *out)
{
    const unsigned char *first = self->at++;
    byte_set set = {{0}};
    if (*first < 0x80 || !self->multibyte) {
        add_byte(&set, *first);
        take_set(self, out, set);
        return;
    }
    unsigned len = *first >= 0xf0 ? 4 : *first >= 0xe0 ? 3 : 2;
    while ((*self->at & 0xc0) == 0x80)
        self->at++;
    self->lost |= *first < 0xc2 || self->at != first + len;
    if (self->ignore_case || self->lost)
        return;
    out->in.count = 1;
    out->in.one[0] = (needle){.len = len};
    for (unsigned i = 0; i < len; i++)
        add_byte(&out->in.one[0].at[i], first[i]);
    out->exact = true;
}

static void parse_atom(parser *self, part *out, unsigned depth)
{
    unsigned char first = *self->at;
    out->in.count = 0;
    out->exact = false;
    if (!strchr("([.^$\\*+?{", first)) {
        parse_character(self, out);
        return;
    }
    self->at++;
    if (first == '(' && depth < DEPTH_MAX) {
        parse_branches(self, out, depth + 1);
        self->lost |= *self->at != ')';
        self->at += *self->at == ')';
    } else if (first == '[') {
        parse_bracket(self, out);
    } else if (first == '\\' && *self->at && strchr("()[]{}.*+?^$|\\/-", *self->at)) {
        parse_character(self, out);
    } else if (first == '\\' && *self->at && *self->at < 0x80) { /* \w, \<, a back-reference … */
        self->at++;
    } else {
        self->lost |= !strchr(".^$", first);
    }
}

typedef enum repeats { ONCE, AT_LEAST_ONCE, MAYBE_NEVER } repeats;

static repeats parse_repeats(parser *self)
{
    repeats found = ONCE;
    for (; *self->at && strchr("*+?{", *self->at); self->at++) {
        bool required = *self->at == '+';
        if (*self->at == '{') {
            const char *inside = (const char *)self->at + 1;
            size_t len = strspn(inside, "0123456789,");
            required = strspn(inside, "0123456789") > strspn(inside, "0");
            self->lost |= inside[len] != '}';
            self->at += len + (inside[len] == '}');
        }
        found = required && found != MAYBE_NEVER ? AT_LEAST_ONCE : MAYBE_NEVER;
    }
    return found;
}

/* Joins neighbouring exact atoms into a run, and keeps the rarest run or atom. */
static void parse_branch(parser *self, part *out, unsigned depth)
{
    needles run = empty_text;
    out->in.count = 0;
    out->exact = true;
    while (*self->at && *self->at != '|' && *self->at != ')' && !self->lost) {
        part atom;
        parse_atom(self, &atom, depth);
        repeats how = parse_repeats(self);
        bool known = atom.exact && how != MAYBE_NEVER;
        bool joined = known && append(&run, &atom.in);
        if (joined && how == ONCE)
            continue;
        out->exact = false;
        keep_rarer(&out->in, &run);
        if (how != MAYBE_NEVER)
            keep_rarer(&out->in, &atom.in);
        run = known ? atom.in : empty_text; /* its last repetition precedes what follows */
    }
    if (out->exact)
        out->in = run;
    else
        keep_rarer(&out->in, &run);
}

static void parse_branches(parser *self, part *out, unsigned depth)
{
    parse_branch(self, out, depth);
    while (*self->at == '|' && !self->lost) {
        part next;
        self->at++;
        parse_branch(self, &next, depth);
        bool fits = out->in.count && next.in.count && out->in.count + next.in.count <= GREP_NEEDLES_MAX;
        if (fits)
            memcpy(out->in.one + out->in.count, next.in.one, next.in.count * sizeof *next.in.one);
        out->in.count = fits ? out->in.count + next.in.count : 0;
        out->exact &= fits && next.exact;
    }
}

static void add_needle(grep_filter *self, const needle *one, uint16_t bit)
{
    self->needles |= bit;
    self->ends[one->len - 1] |= bit;
    for (unsigned at = 0; at < GREP_NEEDLE_BYTES_MAX; at++)
        for (unsigned byte = 0; byte < 256; byte++) {
            if (at < one->len && !has_byte(&one->at[at], byte))
                continue;
            self->allows[at][byte] |= bit;
            self->spans_lines |= at < one->len && byte == '\n';
            if (at < GREP_PROBES) {
                self->low[at][byte % 16] |= (uint8_t)(bit | bit >> 8);
                self->high[at][byte / 16] |= (uint8_t)(bit | bit >> 8);
            }
        }
}

/* Returns whether `ignored` and `wanted` describe just the bytes that one needle allows. */
static bool take_word(grep_filter *self)
{
    for (unsigned at = 0; at < GREP_PROBES; at++) {
        unsigned count = 0, in_all = 0xff, in_any = 0;
        for (unsigned byte = 0; byte < 256; byte++) {
            if (!self->allows[at][byte])
                continue;
            count++;
            in_all &= byte;
            in_any |= byte;
        }
        self->ignored[at] = (uint8_t)(in_any ^ in_all);
        self->wanted[at] = (uint8_t)in_any;
        if (count != 1u << __builtin_popcount(self->ignored[at]))
            return false;
    }
    return self->needles == 1;
}

void grep_filter_init(grep_filter *self, const char *pattern, bool ignore_case, bool multibyte)
{
    parser reading = {
        .at = (const unsigned char *)pattern, .ignore_case = ignore_case, .multibyte = multibyte};
    part whole;
    parse_branches(&reading, &whole, 0);
    memset(self, 0, sizeof *self);
    if (reading.lost || *reading.at || chance(&whole.in) >= 1) /* also if a needle is empty */
        return;
    for (unsigned i = 0; i < whole.in.count; i++)
        add_needle(self, &whole.in.one[i], (uint16_t)(1u << i));
    self->is_word = take_word(self);
    self->exact = whole.exact;
#if defined(__x86_64__)
    self->vectors = __builtin_cpu_supports("avx2");
#endif
}

/* ---- Searching ----------------------------------------------------------------------------------- */

static inline bool begins_needle(const grep_filter *self, const uint8_t *text, size_t len)
{
    uint16_t alive = self->needles;
    for (size_t at = 0; at < len && at < GREP_NEEDLE_BYTES_MAX && alive; at++) {
        alive &= self->allows[at][text[at]];
        if (alive & self->ends[at])
            return true;
    }
    return false;
}

static size_t search_bytes(const grep_filter *self, const uint8_t *text, size_t len)
{
    for (size_t at = 0; at < len; at++)
        if (self->allows[0][text[at]] & self->allows[1][text[at + 1]] &&
            begins_needle(self, text + at, len - at))
            return at;
    return len;
}

#if defined(__x86_64__)
/* For each of 32 bytes, the needles that may take it at position `probe`. */
__attribute__((target("avx2"))) static inline __m256i allowed(const grep_filter *self, const uint8_t *text,
                                                              unsigned probe)
{
    __m256i bytes = _mm256_loadu_si256((const __m256i *)(text + probe)), half = _mm256_set1_epi8(15);
    __m256i low = _mm256_broadcastsi128_si256(_mm_loadu_si128((const __m128i *)self->low[probe]));
    __m256i high = _mm256_broadcastsi128_si256(_mm_loadu_si128((const __m128i *)self->high[probe]));
    return _mm256_and_si256(_mm256_shuffle_epi8(low, _mm256_and_si256(bytes, half)),
                            _mm256_shuffle_epi8(high, _mm256_and_si256(_mm256_srli_epi16(bytes, 4), half)));
}

__attribute__((target("avx2"))) static inline __m256i equal(const grep_filter *self, const uint8_t *text,
                                                            unsigned probe)
{
    __m256i bytes = _mm256_loadu_si256((const __m256i *)(text + probe));
    return _mm256_cmpeq_epi8(bytes | _mm256_set1_epi8((char)self->ignored[probe]),
                             _mm256_set1_epi8((char)self->wanted[probe]));
}

/* A bit for each of 32 places at which a needle may begin. */
__attribute__((target("avx2"), always_inline)) static inline uint32_t
candidates(const grep_filter *self, const uint8_t *text, bool is_word)
{
    if (is_word)
        return (uint32_t)_mm256_movemask_epi8(equal(self, text, 0) & equal(self, text, 1) &
                                              equal(self, text, 2));
    __m256i alive = allowed(self, text, 0) & allowed(self, text, 1) & allowed(self, text, 2);
    return ~(uint32_t)_mm256_movemask_epi8(_mm256_cmpeq_epi8(alive, _mm256_setzero_si256()));
}

__attribute__((target("avx2"), always_inline)) static inline size_t
search_candidates(const grep_filter *self, const uint8_t *text, size_t len, bool is_word)
{
    for (size_t from = 0; from < len; from += 32) {
        uint32_t places = candidates(self, text + from, is_word);
        if (__builtin_expect(!places, 1))
            continue;
        for (; places; places &= places - 1) {
            size_t at = from + (size_t)__builtin_ctz(places);
            if (at < len && begins_needle(self, text + at, len - at))
                return at;
        }
    }
    return len;
}

/* Each case gets a loop of its own. */
__attribute__((target("avx2"))) static size_t search_vectors(const grep_filter *self, const uint8_t *text,
                                                             size_t len)
{
    if (self->is_word)
        return search_candidates(self, text, len, true);
    return search_candidates(self, text, len, false);
}
#endif

size_t grep_filter_find(const grep_filter *self, const char *text, size_t len)
{
#if defined(__x86_64__)
    if (self->vectors)
        return search_vectors(self, (const uint8_t *)text, len);
#endif
    return self->needles ? search_bytes(self, (const uint8_t *)text, len) : 0;
}
