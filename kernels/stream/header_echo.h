/* Recognises the header in the first line that a --map command writes. Every process is given the header, so
 * every one may pass it on. */
#ifndef TRM_KERNELS_HEADER_ECHO_H
#define TRM_KERNELS_HEADER_ECHO_H

#define _GNU_SOURCE /* as its includers have it, for memmem */
#include <string.h>

#define ECHO_BETWEEN_WORDS ",;\t| \"\r"

typedef enum header_echo {
    ECHO_NONE,
    ECHO_LIKELY, /* the line begins with a column's name */
    ECHO_CERTAIN /* it is the whole header, which has several names */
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

/* A CSV writer chooses its own quotes and line ends. */
static inline bool echo_is_same(const char *header, const char *line)
{
    for (;; header++, line++) {
        header += strspn(header, "\"\r");
        line += strspn(line, "\"\r");
        if (*header != *line || !*line)
            return *header == *line;
    }
}

static inline header_echo echo_of(const char *header, const char *line)
{
    const char *word = line;
    size_t len = echo_next_word(&word);
    if (!echo_is_name(header, word, len))
        return strcmp(header, line) == 0 ? ECHO_LIKELY : ECHO_NONE;
    size_t cell_len = strcspn(word, ",;\t|\"");
    bool has_longer_cell = word[cell_len] && cell_len > len; /* as "town 7" under the name town */
    if (has_longer_cell && !memmem(header, strlen(header), word, cell_len))
        return ECHO_NONE;
    word += len;
    return echo_is_same(header, line) && echo_next_word(&word) ? ECHO_CERTAIN : ECHO_LIKELY;
}

#endif
