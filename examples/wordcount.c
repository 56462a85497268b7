/* wordcount: how often each word occurs. A word is a longest run of letters and digits, in any script.
 *
 * An example of a fast kernel. It reads blocks, because line boundaries do not matter. Branch-free code
 * turns 64 bytes into a 64-bit mask of word characters; words begin and end where adjacent bits differ.
 * The fold adds in place, so an emit is one hash table look-up. */
#include "letters.h"

#include <endian.h>
#include <string.h>
#if defined(__SSE2__)
#include <emmintrin.h>
#endif

#define STEP_BYTES 64u
#define LAST_BIT ((uint64_t)1 << 63)

_Static_assert(STEP_BYTES <= TRM_PAD_BYTES, "a step may begin at a block's end");

TRM_PARAM(bool, lower, false, "count words as if they were in lower case");

/* Returns one bit per byte, set for letters, digits and bytes from 0x80. Bit 0 is the first byte. */
#if defined(__SSE2__)
static inline uint64_t word_bits(const char *step)
{
    uint64_t bits = 0;
    for (unsigned i = 0; i < STEP_BYTES; i += 16) {
        __m128i c = _mm_loadu_si128((const __m128i *)(step + i));
        __m128i letter = _mm_sub_epi8(_mm_or_si128(c, _mm_set1_epi8(0x20)), _mm_set1_epi8('a'));
        __m128i digit = _mm_sub_epi8(c, _mm_set1_epi8('0'));
        __m128i in_word = _mm_or_si128(_mm_cmpeq_epi8(_mm_min_epu8(letter, _mm_set1_epi8(25)), letter),
                                       _mm_cmpeq_epi8(_mm_min_epu8(digit, _mm_set1_epi8(9)), digit));
        bits |= (uint64_t)(uint32_t)_mm_movemask_epi8(_mm_or_si128(in_word, c)) << i;
    }
    return bits;
}
#else
static uint64_t word_bits(const char *step)
{
    uint8_t in_word[STEP_BYTES];
    for (unsigned i = 0; i < STEP_BYTES; i++) {
        uint8_t c = (uint8_t)step[i];
        in_word[i] =
            (uint8_t)((uint8_t)((c | 0x20) - 'a') < 26) | (uint8_t)((uint8_t)(c - '0') < 10) | c >> 7;
    }
    uint64_t bits = 0, eight;
    for (unsigned i = STEP_BYTES; i > 0; i -= 8) {
        memcpy(&eight, in_word + i - 8, 8);
        bits = bits << 8 |
               le64toh(eight) * 0x0102040810204080ull >> 56; /* gathers the lowest bit of each byte */
    }
    return bits;
}
#endif

static void make_lower(char *text, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        uint8_t c = (uint8_t)text[i];
        text[i] = (char)(c | ((uint8_t)(c - 'A') < 26) << 5);
    }
}

/* Emits the words of a block; the block's edges are word boundaries. `begins` marks the first byte of each
 * word and `ends` the byte after it, so their bits alternate. */
static void find_words(trm_task *task, const char *text, size_t len)
{
    const char *begin = text; /* start of the current word */
    uint64_t before = 0;      /* the last bit of the step before */
    for (size_t at = 0; at <= len; at += STEP_BYTES) {
        uint64_t bits = word_bits(text + at);
        if (len - at < STEP_BYTES)
            bits &= ((uint64_t)1 << (len - at)) - 1;
        uint64_t shifted = bits << 1 | before, begins = bits & ~shifted, ends = shifted & ~bits;
        if (!before && begins) {
            begin = text + at + (unsigned)__builtin_ctzll(begins);
            begins &= begins - 1;
        }
        for (; ends; ends &= ends - 1, begins &= begins - 1) {
            trm_emit_u64(task, begin, (size_t)(text + at + (unsigned)__builtin_ctzll(ends) - begin), 1);
            begin = text + at + (unsigned)__builtin_ctzll(begins | LAST_BIT);
        }
        before = bits >> 63;
    }
}

static int map(trm_task *task, const trm_record *block)
{
    if (blank_other_characters(task, block->data, block->len, lower))
        return -1;
    if (lower)
        make_lower(block->data, block->len);
    find_words(task, block->data, block->len);
    return 0;
}

TRM_JOB(wordcount, .help = "counts words: runs of letters and digits",
        .in = {{.input = TRM_BLOCK, .map = map, .value = "u", .fold = trm_sum, .reading = TRM_READ_UTF16}});
