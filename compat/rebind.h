/* Redirects the calls that loaded objects make to a function of this library.
 *
 * Symbol versions cannot separate the two interfaces: binaries of both refer to trm_emit without a version. A
 * test inside trm_emit would cost every kernel time for each pair. */
#ifndef TRM_COMPAT_REBIND_H
#define TRM_COMPAT_REBIND_H

#include <stdbool.h>
#include <stdint.h>

/* Points the imports of `name` at `function`, in the program and in every shared object that is loaded now,
 * except this library. Returns false, with errno set, if a read-only import table cannot be made writable. No
 * other thread may be calling the function. */
bool trm_rebind(const char *name, uintptr_t function);

#endif
