/* A digit of a radix sort: some bits of a 64-bit prefix, as a small number in the same order. */
#ifndef TRM_WORKERS_DIGIT_H
#define TRM_WORKERS_DIGIT_H

#include <stdint.h>

/* The bits of `word` under the mask, side by side. Only if trm_sort_gathers (sort.h). */
static inline uint64_t trm_bits_gather(uint64_t word, uint64_t mask)
{
#if defined(__x86_64__)
    uint64_t packed;
    __asm__ volatile("pextq %2, %1, %0" : "=r"(packed) : "r"(word), "r"(mask));
    return packed;
#else
    __builtin_trap();
#endif
}

typedef struct trm_digit {
    uint64_t mask; /* its bits in a prefix; adjacent unless `gathered` */
    unsigned shift, bits;
} trm_digit;

/* Up to `bits` of the highest bits of `differ`, which is not 0. */
static inline trm_digit trm_digit_from(uint64_t differ, unsigned bits, bool gathered)
{
    trm_digit d = {0, 0, 0};
    if (!gathered) {
        unsigned top = 64 - (unsigned)__builtin_clzll(differ), low = (unsigned)__builtin_ctzll(differ);
        d.bits = top - low < bits ? top - low : bits;
        d.shift = top - d.bits;
        d.mask = ((1ull << d.bits) - 1) << d.shift;
    }
    for (; gathered && d.bits < bits && differ != d.mask; d.bits++)
        d.mask |= 1ull << (63 - __builtin_clzll(differ ^ d.mask));
    return d;
}

static inline uint32_t trm_digit_of(trm_digit d, uint64_t prefix, bool gathered)
{
    if (gathered)
        return (uint32_t)trm_bits_gather(prefix, d.mask);
    return (uint32_t)((prefix & d.mask) >> d.shift);
}

#endif
