/* The variables on which an attempt may depend. In the watcher.
 *
 * Nobody sees what another program takes from its environment. So a variable counts if a command, a script or
 * a program's file names it: as $NAME, after a word such as getenv or environ, as a string of capitals in a
 * binary, or at all if it is set. */
#ifndef TRM_WORKERS_WATCH_NAMED_VARIABLES_H
#define TRM_WORKERS_WATCH_NAMED_VARIABLES_H

#include "workers/watch/watcher.h"

#define TRM_SCRIPT_BYTES_MAX (1u << 20)

void trm_named_variables_scan(const char *text, size_t len);
/* `value` is that of its use. Passes over a file that is large or binary, unless it is a program. */
void trm_named_variables_scan_file(const char *path, uint64_t value, bool is_program);
/* The C library does not call our getenv. Any program may use the locale, and the files that the library
 * seeks show who uses the time zone. */
void trm_named_variables_add_locale(void);
void trm_named_variables_note_zone(const char *path);
/* Appends their uses, with those that getenv was asked for. Returns false if some are lost. */
bool trm_named_variables_describe(trm_writer *out, bool forgets);

#endif
