/* See own_calls.h. */
#include "runtime/base/own_calls.h"

static uint32_t unseen, *paused = &unseen;

void trm_own_calls_pause_by(uint32_t *word)
{
    paused = word ? word : &unseen;
}

void trm_own_calls_pause(bool pauses)
{
    __atomic_store_n(paused, pauses, __ATOMIC_RELAXED);
}
