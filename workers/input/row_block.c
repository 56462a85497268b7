/* See row_block.h. Bit i of a mask stands for byte i of a step. Quotes are paired by a running parity
 * (Langdale and Lemire, "Parsing Gigabytes of JSON per Second", 2019, section 3.1). */
#include "workers/input/row_block.h"

#include "workers/input/byte_search.h"

#include <assert.h>

#define STEP_BYTES 64u
#define AHEAD_BYTES 512u
#define INLINE __attribute__((always_inline)) static inline

static_assert(STEP_BYTES <= TRM_PAD_BYTES, "the last step reads into the padding");

/* Returns the mask of the bytes that equal either. */
typedef uint64_t finder(const char *at, char one, char other);
/* Stores `at` plus the number of each bit, of which there are `most` or fewer. May write STEP_BYTES numbers.
 */
typedef void lister(int32_t *to, uint64_t bits, int32_t at, size_t most);

typedef struct listing {
    size_t ends, newlines;
} listing;

typedef struct masks {
    uint64_t newlines, ends; /* the latter has the separators too */
    uint64_t quotes, crs;
} masks;

static inline uint64_t running_parity(uint64_t bits)
{
#pragma GCC unroll 6
    for (unsigned shift = 1; shift < STEP_BYTES; shift *= 2)
        bits ^= bits << shift;
    return bits;
}

/* Removes the separators within quotes from step->ends, and returns the bytes that make their row irregular.
 * `before` and `after` are the bytes around the step. *open is all ones if a quote is open, else 0. */
INLINE uint64_t pair_quotes(trm_row_block *self, masks *step, uint64_t *open, char before, char after)
{
    const char separator = self->dialect.separator;
    uint64_t inside = running_parity(step->quotes) ^ *open, marks = step->ends | step->quotes;
    uint64_t opening = step->quotes & inside, closing = step->quotes & ~inside;
    uint64_t first_opens = (before == separator) | (before == '\n') | (before == '"');
    uint64_t last_closes = (after == separator) | (after == '\n') | (after == '"') | (after == '\r');
    uint64_t may_open = marks << 1 | first_opens, may_close = (marks | step->crs) >> 1 | last_closes << 63;
    self->has_quotes = true;
    self->has_doubled_quotes |= (opening & (step->quotes << 1 | (before == '"'))) != 0;
    *open = 0 - (inside >> 63);
    step->ends &= ~inside;
    return (opening & ~may_open) | (closing & ~may_close) | (step->newlines & inside);
}

/* Lists at least `wanted` ends, unless the text ends or a byte is irregular. */
INLINE listing list_ends(trm_row_block *self, const char *text, size_t len, size_t wanted, finder *find,
                         lister *list)
{
    const char separator = self->dialect.separator, quote = self->dialect.quotes ? '"' : '\r';
    int32_t *to = self->ends + 1, *const enough = to + wanted;
    size_t newlines = 0, densest = 0;
    uint64_t open = 0;
    for (size_t at = 0; at < len && to < enough; at += STEP_BYTES) {
        __builtin_prefetch(text + at + AHEAD_BYTES);
        masks step = {.newlines = find(text + at, '\n', '\n'), .ends = find(text + at, '\n', separator)};
        uint64_t special = find(text + at, '\r', quote), stops = 0;
        if (__builtin_expect(len - at < STEP_BYTES, 0)) {
            stops = UINT64_MAX << (len - at);
            special &= ~stops;
        }
        if (__builtin_expect((special | open) != 0, 0)) {
            char after = (char)(len - at > STEP_BYTES ? text[at + STEP_BYTES] : 0);
            step.crs = find(text + at, '\r', '\r') & special;
            step.quotes = special & ~step.crs;
            self->has_crs |= step.crs != 0;
            stops |= step.crs & ~(step.newlines >> 1 | (uint64_t)(after == '\n') << 63);
            if (step.quotes | open)
                stops |= pair_quotes(self, &step, &open, (char)(at ? text[at - 1] : '\n'), after);
        }
        if (__builtin_expect(stops != 0, 0)) {
            step.ends &= ~stops & (stops - 1);
            step.newlines &= step.ends;
            len = at;
        }
        size_t count = (size_t)__builtin_popcountll(step.ends);
        if (count > densest) /* a loop whose length varies would cost a mispredicted branch */
            densest = count;
        list(to, step.ends, (int32_t)at, densest);
        to += count;
        newlines += (size_t)__builtin_popcountll(step.newlines);
    }
    return (listing){(size_t)(to - self->ends) - 1, newlines};
}

/* ---- The same for each kind of processor --------------------------------------------------------------- */

static inline uint64_t find_portably(const char *at, char one, char other)
{
    uint64_t bits = 0;
#pragma GCC unroll 4
    for (unsigned i = 0; i < STEP_BYTES; i += TRM_SEARCH_BYTES)
        bits |= (uint64_t)(trm_search_all(at + i, one) | trm_search_all(at + i, other)) << i;
    return bits;
}

static inline void list_portably(int32_t *to, uint64_t bits, int32_t at, size_t most)
{
    for (int32_t *end = to + most; to < end; to += 4)
#pragma GCC unroll 4
        for (unsigned i = 0; i < 4; i++, bits &= bits - 1)
            to[i] = at + __builtin_ctzll(bits | 1ull << 63);
}

#ifdef TRM_USES_AVX2
#include <immintrin.h>

TRM_USES_AVX2 static inline uint64_t find_in_half(const char *at, char one, char other)
{
    __m256i bytes = _mm256_loadu_si256((const __m256i *)at);
    return (uint32_t)_mm256_movemask_epi8(_mm256_cmpeq_epi8(bytes, _mm256_set1_epi8(one)) |
                                          _mm256_cmpeq_epi8(bytes, _mm256_set1_epi8(other)));
}

TRM_USES_AVX2 static inline uint64_t find_by_avx2(const char *at, char one, char other)
{
    return find_in_half(at, one, other) | find_in_half(at + 32, one, other) << 32;
}

TRM_USES_AVX2 static inline void list_by_avx2(int32_t *to, uint64_t bits, int32_t at, size_t most)
{
    for (int32_t *end = to + most; to < end; to += 4)
#pragma GCC unroll 4
        for (unsigned i = 0; i < 4; i++, bits &= bits - 1)
            to[i] = at + (int32_t)_tzcnt_u64(bits);
}

TRM_USES_AVX2 static listing scan_by_avx2(trm_row_block *self, const char *text, size_t len, size_t wanted)
{
    return list_ends(self, text, len, wanted, find_by_avx2, list_by_avx2);
}

TRM_USES_AVX512 static inline uint64_t find_by_avx512(const char *at, char one, char other)
{
    __m512i bytes = _mm512_loadu_si512(at);
    return _mm512_cmpeq_epi8_mask(bytes, _mm512_set1_epi8(one)) |
           _mm512_cmpeq_epi8_mask(bytes, _mm512_set1_epi8(other));
}

TRM_USES_AVX512 static inline void list_by_avx512(int32_t *to, uint64_t bits, int32_t at, size_t most)
{
    __m512i places = _mm512_setr_epi32(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15);
    places = _mm512_add_epi32(places, _mm512_set1_epi32(at));
#pragma GCC unroll 4
    for (unsigned i = 0; i < STEP_BYTES; i += 16) {
        _mm512_storeu_si512(to + __builtin_popcountll(_bzhi_u64(bits, i)),
                            _mm512_maskz_compress_epi32((uint16_t)(bits >> i), places));
        places = _mm512_add_epi32(places, _mm512_set1_epi32(16));
    }
}

TRM_USES_AVX512 static listing scan_by_avx512(trm_row_block *self, const char *text, size_t len,
                                              size_t wanted)
{
    return list_ends(self, text, len, wanted, find_by_avx512, list_by_avx512);
}
#endif

static listing scan(trm_row_block *self, const char *text, size_t len, size_t wanted)
{
#ifdef TRM_USES_AVX2
    if (self->vectors == TRM_VECTORS_AVX512)
        return scan_by_avx512(self, text, len, wanted);
    if (self->vectors == TRM_VECTORS_AVX2)
        return scan_by_avx2(self, text, len, wanted);
#endif
    return list_ends(self, text, len, wanted, find_portably, list_portably);
}

/* ---- Rows ---------------------------------------------------------------------------------------------- */

/* If every `width`th end is a newline and there are no other newlines, all rows have that width. */
static size_t count_rows(const trm_row_block *self, const char *text, listing listed)
{
    const size_t width = self->width;
    const int32_t *ends = self->ends;
    size_t rows = 0;
    for (size_t i = width; i <= listed.ends && text[ends[i]] == '\n'; i += width)
        rows++;
    if (rows == listed.newlines)
        return rows;
    for (size_t row = 0; row < rows; row++)
        for (size_t i = 1; i < width; i++)
            if (text[ends[row * width + i]] == '\n')
                return row;
    return rows;
}

size_t trm_row_block_find(trm_row_block *self, const char *text, size_t len, size_t rows)
{
    assert(self->width && len <= TRM_BLOCK_BYTES_MAX);
    self->has_quotes = self->has_doubled_quotes = self->has_crs = false;
    self->ends[0] = -1;
    size_t found = count_rows(self, text, scan(self, text, len, rows * self->width));
    return found < rows ? found : rows;
}
