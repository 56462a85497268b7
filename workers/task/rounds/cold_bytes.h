/* Bytes that must be readable but will probably not be read: the text of columns that a kernel takes as
 * numbers. They lie in a mapped file of scratch that has no name, so they take memory only when they are
 * touched. */
#ifndef TRM_WORKERS_TASK_ROUNDS_COLD_BYTES_H
#define TRM_WORKERS_TASK_ROUNDS_COLD_BYTES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* All zero has no room. */
typedef struct trm_cold_bytes {
    uint8_t *bytes; /* read only; the next are added at bytes + len */
    size_t len, room;
    int fd; /* while len < room */
} trm_cold_bytes;

/* Leaves `self` without room unless `dir` is on a disk of this host. */
void trm_cold_bytes_open(trm_cold_bytes *self, const char *dir, size_t room);
/* Returns false if they have no room. */
bool trm_cold_bytes_add(trm_cold_bytes *self, const void *bytes, size_t len);
/* Gives up the descriptor and the rest of the room. */
void trm_cold_bytes_finish(trm_cold_bytes *self);
void trm_cold_bytes_close(trm_cold_bytes *self);

#endif
