/* Redraws output in place on a terminal. It queries the size each time, because users resize windows.
 */
#ifndef TRM_RUNTIME_OS_TERMINAL_H
#define TRM_RUNTIME_OS_TERMINAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#define TRM_TERMINAL_CLEAR_LINE "\r\033[K"

typedef struct trm_terminal_size {
    unsigned columns, rows;
} trm_terminal_size;

/* Gets the terminal's size; `out` may be NULL. Returns false if `fd` is not a terminal or TERM=dumb; the
 * caller should then print plain lines. */
bool trm_terminal_look(int fd, trm_terminal_size *out);

/* Returns how many bytes of a line, up to its newline or end, fit into `columns`. Cuts a longer line before a
 * comma or colon if possible, because a truncated number would mislead. */
size_t trm_terminal_fit(const char *line, unsigned columns);

/* Prints text from a job. Control characters other than newline and tab become '?', so the text cannot
 * control the terminal. */
void trm_terminal_print(FILE *out, const char *text, size_t len);

/* The same, but wrapped as a paragraph with the prefix `first` and a hanging indent. A `command` in
 * backquotes stays on one line, so that users can copy it. */
void trm_terminal_wrap(FILE *out, const char *first, const char *text, unsigned columns);

/* Takes one character of UTF-8; `len` is 0 for an invalid byte. */
bool trm_terminal_can_show(const unsigned char *at, size_t len);

#endif
