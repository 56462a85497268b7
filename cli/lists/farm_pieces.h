/* Cuts a farm's command into text and placeholders. Braces may also be a program's own syntax, as in a{1} or
 * HEAD@{1}; where both readings are possible, a warning stops the farm. */
#ifndef TRM_CLI_FARM_FARM_PIECES_H
#define TRM_CLI_FARM_FARM_PIECES_H

#include "cli/lists/farm_values.h"
#include "jobs/commands/shell.h"

typedef struct trm_farm_piece {
    trm_span text;
    bool is_mark;
    trm_mark_kind kind;
    long column; /* from 1, or from -1 at the end; 0: all */
    shell_quotes quotes;
    unsigned depth;        /* of quotes and brackets */
    bool separates;        /* words at its depth */
    bool read_twice;       /* by the shell: within backquotes or a here-document */
    const char *here_word; /* the delimiter of that document, and the rest of the command; or NULL */
    size_t repeated; /* with -N: this many pieces from here on are a word that is repeated for each value */
} trm_farm_piece;

typedef struct trm_farm_pieces {
    trm_farm_piece *at;
    size_t count;      /* 0: the values are the commands */
    bool plain;        /* the command has no shell syntax */
    char warning[256]; /* "": none */
} trm_farm_pieces;

/* Appends a placeholder if the command has none. The pieces point into the
 * command. The caller frees self->at, also after a failure. Errors: TRM_EUSAGE, TRM_ENOMEM. */
trm_status trm_farm_pieces_find(trm_farm_pieces *self, const trm_farm_values *values, trm_err *err);

#endif
