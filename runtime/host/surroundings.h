/* What a child inherits from this process, and cannot exchange for what another process has. One rank may
 * fork another's executors (team.h) only if both have the same:
 *
 * - devices, cgroups and namespaces;
 * - working directory, umask and resource limits;
 * - variables that took effect when the process started: those of the loader, the allocator and Trireme. A
 *   preloaded library may have read any, so then all count, except those in which launchers number ranks.
 *
 * Every other variable reaches the executor in a copy (environment.h). */
#ifndef TRM_RUNTIME_HOST_SURROUNDINGS_H
#define TRM_RUNTIME_HOST_SURROUNDINGS_H

#include "runtime/base/bytes.h"

/* Appends them as a list (variable_list.h). An entry's name is that of a variable, or words such as "their
 * devices", and completes the sentence "the ranks differ in". Call it from the main thread. */
void trm_surroundings_write(trm_writer *out);

#endif
