/* Recognises the header in the first line that a --map command writes. Every process is given the header, so
 * every one may pass it on. */
#ifndef TRM_KERNELS_HEADER_ECHO_H
#define TRM_KERNELS_HEADER_ECHO_H

#include <stdbool.h>
#include <string.h>

#define ECHO_BETWEEN_WORDS ",;\t| \"\r"
#define ECHO_WORDS_MAX 64u /* of a line are compared */

typedef enum header_echo {
    ECHO_NONE,
    ECHO_LIKELY, /* the line begins with a column's name */
    ECHO_CERTAIN /* it is the header, or several of its names and nothing else */
} header_echo;

/* Moves *at to the next word, and returns its length; 0 at the end. */
static inline size_t echo_next_word(const char **at)
{
    *at += strspn(*at, ECHO_BETWEEN_WORDS);
    return strcspn(*at, ECHO_BETWEEN_WORDS);
}

/* A number is no name: columns 0, 1, 2 may well hold those numbers. */
static inline bool echo_is_name(const char *header, const char *word, size_t word_len)
{
    if (strspn(word, "0123456789.-") >= word_len)
        return false;
    for (size_t len; (len = echo_next_word(&header)); header += len)
        if (len == word_len && memcmp(header, word, len) == 0)
            return true;
    return false;
}

static inline header_echo echo_of(const char *header, const char *line)
{
    unsigned names = 0;
    if (strcmp(header, line) == 0)
        return ECHO_CERTAIN;
    for (size_t len; names < ECHO_WORDS_MAX && (len = echo_next_word(&line)); line += len, names++)
        if (!echo_is_name(header, line, len))
            return names ? ECHO_LIKELY : ECHO_NONE;
    if (names < 2)
        return names ? ECHO_LIKELY : ECHO_NONE;
    return ECHO_CERTAIN;
}

#endif
