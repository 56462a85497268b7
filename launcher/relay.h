/* Filters the output of mpirun and its ranks for the user. It removes control lines meant for the launcher
 * (launched.h) and mpirun's warnings about dead ranks, which Trireme handles itself.
 *
 * No I/O: bytes in, calls out. */
#ifndef TRM_LAUNCHER_RELAY_H
#define TRM_LAUNCHER_RELAY_H

#include "jobs/protocol/launched.h"

#include <stdbool.h>
#include <stddef.h>

#define TRM_RELAY_LINE_BYTES 8192u    /* longer lines are passed on in pieces */
#define TRM_RELAY_BANNER_BYTES 16384u /* a banner is the text between two lines of dashes */

typedef struct trm_relay_calls {
    void (*show)(void *context, const char *text, size_t len);       /* whole lines, with their newline */
    void (*told)(void *context, const char *kind, const char *text); /* a marked line of a rank */
    void *context;
} trm_relay_calls;

/* One per stream; zero-initialise, then set `calls`, `token` and `keep_noise`. */
typedef struct trm_relay {
    trm_relay_calls calls;
    char token[TRM_LAUNCH_TOKEN_BYTES];
    bool keep_noise;
    bool mpi_runs;   /* a rank has sent "ready"; the owner sets it for other streams */
    bool no_session; /* before that, Open MPI said that it could not create its session directory */
    char line[TRM_RELAY_LINE_BYTES];
    size_t line_len;
    bool in_piece; /* the start of this line was already passed on */
    char banner[TRM_RELAY_BANNER_BYTES];
    size_t banner_len; /* includes the opening dashes; 0: not in a banner */
} trm_relay;

void trm_relay_put(trm_relay *self, const char *bytes, size_t len);
/* Flushes buffered text at the end of the stream. */
void trm_relay_end(trm_relay *self);

#endif
