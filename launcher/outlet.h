/* Buffers the launcher's output while its reader is blocked (a waiting pager, a terminal stopped by ^S),
 * so that the launcher can still handle signals.
 *
 * One thread. The descriptor itself is not changed: other processes write to it as they did. */
#ifndef TRM_LAUNCHER_OUTLET_H
#define TRM_LAUNCHER_OUTLET_H

#include <stdbool.h>
#include <stddef.h>

#define TRM_OUTLET_BYTES (256u * 1024u)

typedef struct trm_outlet {
    int fd;     /* destination; -1: the reader has gone */
    bool owned; /* reopened here in non-blocking mode */
    bool socket;
    size_t len;
    char bytes[TRM_OUTLET_BYTES];
} trm_outlet;

/* Borrows `fd`. */
void trm_outlet_init(trm_outlet *self, int fd);
void trm_outlet_close(trm_outlet *self); /* drops buffered output */

/* Buffers the text and writes as much as possible without blocking. Drops text that does not fit: check
 * trm_outlet_has_room before writing a lot. */
void trm_outlet_put(trm_outlet *self, const char *text, size_t len);
/* Whether there is room for a relay's output from one read, plus one of the launcher's own lines. */
bool trm_outlet_has_room(const trm_outlet *self);

/* Whether output is buffered. If so, call trm_outlet_write when trm_outlet_fd is writable. */
bool trm_outlet_waits(const trm_outlet *self);
int trm_outlet_fd(const trm_outlet *self); /* -1: there is nothing to wait for */
void trm_outlet_write(trm_outlet *self);

#endif
