/* Chooses between the vector code that reads tables and its portable equivalent. All give the same results.
 */
#ifndef TRM_WORKERS_INPUT_TEXT_VECTORS_H
#define TRM_WORKERS_INPUT_TEXT_VECTORS_H

#if defined(__x86_64__)
#define TRM_USES_AVX2 __attribute__((target("avx2,bmi,bmi2,popcnt")))
#define TRM_USES_AVX512 __attribute__((target("avx2,bmi,bmi2,popcnt,avx512f,avx512bw")))
#endif

typedef enum trm_text_vectors { TRM_VECTORS_NONE = 0, TRM_VECTORS_AVX2, TRM_VECTORS_AVX512 } trm_text_vectors;

/* Returns the best that this processor has. It has the lesser ones too. */
static inline trm_text_vectors trm_text_vectors_best(void)
{
#ifdef TRM_USES_AVX2
    if (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("bmi") && __builtin_cpu_supports("bmi2"))
        return __builtin_cpu_supports("avx512bw") ? TRM_VECTORS_AVX512 : TRM_VECTORS_AVX2;
#endif
    return TRM_VECTORS_NONE;
}

#endif
