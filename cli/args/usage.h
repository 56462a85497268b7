/* The layout of help text: wrapped paragraphs, items and options. */
#ifndef TRM_CLI_ARGS_USAGE_H
#define TRM_CLI_ARGS_USAGE_H

/* Prints a named item, such as an option, with its description. Brief help prints only the first sentence of
 * `text`. */
void trm_help_item(const char *name, const char *text, bool brief);

/* Prints `--name ARGUMENT`, with the short option if `letter` is not 0. `argument` is NULL for a switch, and
 * in brackets if it is optional. */
void trm_help_option(char letter, const char *name, const char *argument, const char *text, bool brief);

/* Prints how to get help to standard error. Returns the exit status for a usage error. */
int trm_help_hint(const char *command);

/* Prints `first`, then `text` wrapped between words, with continuation lines indented. Replaces control
 * characters in `text` with '?'. */
void trm_help_wrap(const char *first, int indent, const char *text);

#endif
