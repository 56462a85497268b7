#include "workers/runs/run_columns.h"

#include "runtime/base/bytes.h"

#if defined(__x86_64__)
#include <tmmintrin.h>
#elif defined(__aarch64__)
#include <arm_neon.h>
#endif

#define WIDTH_MAX 64u
#define LANES 16u
#define NO_BYTE 0x80u /* as a pick: gives 0 */
#define MASK_BYTES 8u

/* Packing and unpacking both make each record by pieces: lane i of a piece is in[from + pick[i]] | fill[i].
 * Lanes beyond a piece's end are overwritten by the next piece. */
typedef struct piece {
    uint8_t pick[LANES], fill[LANES];
    size_t from, to;
} piece;

typedef struct plan {
    piece pieces[WIDTH_MAX / LANES];
    size_t count, in_width, out_width;
} plan;

static bool is_portable;

void trm_columns_set_portable(bool portable)
{
    is_portable = portable;
}

static void shuffle_bytes(const plan *p, const uint8_t *in, uint8_t *out, size_t records)
{
    for (; records; records--, in += p->in_width, out += p->out_width)
        for (const piece *it = p->pieces; it < p->pieces + p->count; it++)
            for (size_t i = 0; i < LANES && it->to + i < p->out_width; i++)
                out[it->to + i] = it->pick[i] == NO_BYTE ? it->fill[i] : in[it->from + it->pick[i]];
}

#if defined(__x86_64__)
#define SHUFFLES __attribute__((target("ssse3")))
#define CAN_SHUFFLE() __builtin_cpu_supports("ssse3")
SHUFFLES static inline void make_piece(const piece *it, const uint8_t *in, uint8_t *out)
{
    __m128i picked = _mm_shuffle_epi8(_mm_loadu_si128((const __m128i *)(in + it->from)),
                                      _mm_loadu_si128((const __m128i *)it->pick));
    _mm_storeu_si128((__m128i *)(out + it->to),
                     _mm_or_si128(picked, _mm_loadu_si128((const __m128i *)it->fill)));
}
#elif defined(__aarch64__)
#define SHUFFLES
#define CAN_SHUFFLE() true
static inline void make_piece(const piece *it, const uint8_t *in, uint8_t *out)
{
    vst1q_u8(out + it->to,
             vorrq_u8(vqtbl1q_u8(vld1q_u8(in + it->from), vld1q_u8(it->pick)), vld1q_u8(it->fill)));
}
#endif

#ifdef SHUFFLES
SHUFFLES static void shuffle_vectors(const plan *given, const uint8_t *in, uint8_t *out, size_t records)
{
    const plan p = *given; /* which the output cannot overwrite, so it stays in registers */
    for (; records; records--, in += p.in_width, out += p.out_width) {
        make_piece(&p.pieces[0], in, out);
        if (p.count > 1)
            make_piece(&p.pieces[1], in, out);
        for (size_t i = 2; i < p.count; i++)
            make_piece(&given->pieces[i], in, out);
    }
}
#endif

static void shuffle(const plan *p, const uint8_t *in, uint8_t *out, size_t records)
{
#ifdef SHUFFLES
    if (!is_portable && CAN_SHUFFLE()) {
        shuffle_vectors(p, in, out, records);
        return;
    }
#endif
    shuffle_bytes(p, in, out, records);
}

static piece *add_piece(plan *p, size_t from, size_t to)
{
    piece *it = &p->pieces[p->count++];
    *it = (piece){.from = from, .to = to};
    memset(it->pick, NO_BYTE, LANES);
    return it;
}

/* 0: there is none. */
static size_t width_of(size_t raw_len, size_t records)
{
    return records && raw_len % records == 0 && raw_len / records <= WIDTH_MAX ? raw_len / records : 0;
}

static uint64_t find_varying(const uint8_t *raw, size_t raw_len, size_t width)
{
    typedef uint8_t lanes __attribute__((vector_size(LANES)));
    uint64_t mask = 0;
    for (size_t from = 0; from < width; from += LANES) {
        lanes first, next, differ = {0};
        memcpy(&first, raw + from, LANES);
        for (size_t at = from + width; at < raw_len; at += width) {
            memcpy(&next, raw + at, LANES);
            differ |= first ^ next;
        }
        for (size_t i = 0; i < LANES && from + i < width; i++)
            mask |= (uint64_t)(differ[i] != 0) << (from + i);
    }
    return mask;
}

size_t trm_columns_pack(const uint8_t *raw, size_t raw_len, size_t records, uint8_t *out, size_t room)
{
    size_t width = width_of(raw_len, records);
    uint64_t mask = find_varying(raw, raw_len, width);
    size_t len = MASK_BYTES + width + records * (size_t)__builtin_popcountll(mask);
    if (!width || len > room)
        return 0;
    plan p = {.in_width = width};
    piece *it = NULL;
    for (size_t i = 0; i < width; i++) {
        if (!(mask >> i & 1))
            continue;
        if (!it || i - it->from >= LANES)
            it = add_piece(&p, i, p.out_width);
        it->pick[p.out_width++ - it->to] = (uint8_t)(i - it->from);
    }
    trm_store_u64(out, mask);
    memcpy(out + MASK_BYTES, raw, width);
    shuffle(&p, raw, out + MASK_BYTES + width, records);
    return len;
}

bool trm_columns_unpack(const uint8_t *packed, size_t packed_len, size_t records, uint8_t *out,
                        size_t raw_len)
{
    size_t width = width_of(raw_len, records);
    if (!width || packed_len < MASK_BYTES + width)
        return false;
    uint64_t mask = trm_load_u64(packed);
    plan p = {.out_width = width};
    piece *it = NULL;
    for (size_t i = 0; i < width; i++) {
        if (i % LANES == 0)
            it = add_piece(&p, p.in_width, i);
        if (mask >> i & 1)
            it->pick[i % LANES] = (uint8_t)(p.in_width++ - it->from);
        else
            it->fill[i % LANES] = packed[MASK_BYTES + i];
    }
    if (mask >> (width - 1) > 1 || packed_len != MASK_BYTES + width + records * p.in_width)
        return false;
    shuffle(&p, packed + MASK_BYTES + width, out, records);
    return true;
}
