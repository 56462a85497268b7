/* Chooses between the AVX2 code that reads tables and its portable equivalent. Both give the same results. */
#ifndef TRM_WORKERS_INPUT_TEXT_VECTORS_H
#define TRM_WORKERS_INPUT_TEXT_VECTORS_H

#include <stdbool.h>

#if defined(__x86_64__)
#define TRM_TEXT_VECTORS __attribute__((target("avx2,bmi,bmi2,popcnt")))
#endif

/* Whether this processor runs functions that are marked with TRM_TEXT_VECTORS. */
static inline bool trm_has_text_vectors(void)
{
#ifdef TRM_TEXT_VECTORS
    return __builtin_cpu_supports("avx2") && __builtin_cpu_supports("bmi") && __builtin_cpu_supports("bmi2");
#else
    return false;
#endif
}

#endif
