/* Guesses what a job must be told of a text: whether it is a table, and how many lines stand above that. No
 * job uses these guesses. Does no I/O. */
#ifndef TRM_CLI_DESCRIBE_TEXT_GUESSES_H
#define TRM_CLI_DESCRIBE_TEXT_GUESSES_H

#include "workers/input/dialect.h"

typedef struct trm_table_guess {
    char separator;       /* 0: it is no table */
    uint32_t title_lines; /* for --skip-lines */
} trm_table_guess;

/* Takes any bytes as whole lines. `separators` are the candidates, of which the first wins a tie. */
trm_table_guess trm_guess_table(const char *text, size_t len, const char *separators);

/* Returns the length of the line at `text`, with its newline. */
size_t trm_line_bytes(const char *text, size_t len);

#endif
