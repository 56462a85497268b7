/* The processes on this host that run this program for this user, as /proc shows them. */
#ifndef TRM_RUNTIME_OS_INSTANCES_H
#define TRM_RUNTIME_OS_INSTANCES_H

#include <stddef.h>
#include <sys/types.h>

typedef struct trm_instance {
    pid_t pid;
    const char *environment; /* as it was when the program started; each entry ends with a NUL */
    size_t environment_len;
} trm_instance;

/* Calls `visit` for each, the calling process included. The instance is valid during the call. Skips those
 * that cannot be read, as in another container. */
void trm_instances_visit(void (*visit)(const trm_instance *instance, void *context), void *context);

/* Returns the value of a variable; "" if it is unset. */
const char *trm_instance_value(const trm_instance *self, const char *name);

#endif
