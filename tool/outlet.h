/* Buffers the launcher's output while its reader is blocked (a waiting pager, a terminal stopped by ^S),
 * so that the launcher can still handle signals.
 *
 * One thread. The descriptor itself is not changed: other processes write to it as they did. */
#ifndef TRM_TOOL_OUTLET_H
#define TRM_TOOL_OUTLET_H

#include <stdbool.h>
#include <stddef.h>

#define TRM_OUTLET_BYTES (256u * 1024u)

typedef struct trm_outlet {
    int fd;     /* written to; -1: nobody reads any more */
    bool owned; /* opened here, so that writing to it never waits */
    bool socket;
    size_t len;
    char bytes[TRM_OUTLET_BYTES];
} trm_outlet;

/* Borrows `fd`. */
void trm_outlet_init(trm_outlet *self, int fd);
void trm_outlet_close(trm_outlet *self); /* what is kept is dropped */

/* Keeps the text, and writes what can be written now. What there is no room for is dropped: who has much to
 * say asks trm_outlet_has_room first. */
void trm_outlet_put(trm_outlet *self, const char *text, size_t len);
/* For as much as a relay can say after one read, and then for a line of one's own. */
bool trm_outlet_has_room(const trm_outlet *self);

/* Something is kept: when trm_outlet_fd is writable, trm_outlet_write goes on with it. */
bool trm_outlet_waits(const trm_outlet *self);
int trm_outlet_fd(const trm_outlet *self); /* -1: there is nothing to wait for */
void trm_outlet_write(trm_outlet *self);

#endif
