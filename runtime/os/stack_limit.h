/* Recognises an overflow of the main thread's stack, on x86-64 and AArch64. */
#ifndef TRM_RUNTIME_OS_STACK_LIMIT_H
#define TRM_RUNTIME_OS_STACK_LIMIT_H

#include <stdint.h>

#define TRM_STACK_REMEDY "raise `ulimit -s`, or take large arrays from malloc"

/* Call it on the main thread, before a fault can occur. */
void trm_stack_limit_note(void);

/* For a handler of SIGSEGV, with its third argument. Returns the stack's size if it has overflowed, else 0.
 */
uint64_t trm_stack_overflow_bytes(const void *context);

#endif
