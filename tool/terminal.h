/* Redraws output in place on a terminal. It queries the size each time, because users resize windows.
 */
#ifndef TRM_TOOL_TERMINAL_H
#define TRM_TOOL_TERMINAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#define TRM_TERMINAL_CLEAR_LINE "\r\033[K"

typedef struct trm_terminal_size {
    unsigned columns, rows;
} trm_terminal_size;

/* False: `fd` is no terminal, or one that only prints (TERM=dumb), so that it gets plain lines. `out` may be
 * NULL.
 */
bool trm_terminal_look(int fd, trm_terminal_size *out);

/* How many bytes of a line, up to its newline or end, fit into `columns`. A longer one ends before a comma or
 * colon if there is one: half a number would be a wrong one. */
size_t trm_terminal_fit(const char *line, unsigned columns);

/* Prints text that comes from a job. Control characters but newline and tab become '?', so that it cannot
 * steer the terminal. */
void trm_terminal_print(FILE *out, const char *text, size_t len);

/* The same as a paragraph that `first` begins and indents. A `command` stays on one line, for people to copy.
 */
void trm_terminal_wrap(FILE *out, const char *first, const char *text, unsigned columns);

#endif
