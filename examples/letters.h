/* Words in any script, for wordcount and invertedindex; copy it with them. Once blank_other_characters has
 * seen a text, a word is a run of ASCII letters, ASCII digits and bytes from 0x80. */
#ifndef TRM_EXAMPLES_LETTERS_H
#define TRM_EXAMPLES_LETTERS_H

#include <trireme.h>

#include <locale.h>
#include <string.h>
#include <wctype.h>

#define LETTERS_CACHED 4096u

TRM_PARAM(bool, ascii, false, "a word has only ASCII letters and digits");

/* Returns the length of the valid UTF-8 character at `at`, whose first byte is not ASCII, or 0. */
static inline size_t read_character(const unsigned char *at, size_t left, uint32_t *code)
{
    static const uint32_t smallest[] = {0, 0, 0x80, 0x800, 0x10000};
    size_t len = *at >= 0xf8 || *at < 0xc0 ? 0 : *at >= 0xf0 ? 4 : *at >= 0xe0 ? 3 : 2;
    if (!len || len > left)
        return 0;
    *code = *at & 0x7fu >> len;
    for (size_t i = 1; i < len; i++) {
        if ((at[i] & 0xc0) != 0x80)
            return 0;
        *code = *code << 6 | (at[i] & 0x3f);
    }
    return *code >= smallest[len] && *code <= 0x10ffff ? len : 0;
}

typedef struct character {
    uint32_t code, lower; /* `lower` is 0 unless it is a letter, a digit or a combining mark */
} character;

/* Returns NULL if this host has no UTF-8 locale. */
static inline const character *look_up_letter(uint32_t code)
{
    static character cache[LETTERS_CACHED];
    static locale_t unicode;
    character *known = &cache[code % LETTERS_CACHED];
    if (known->code == code)
        return known;
    unicode = unicode ? unicode : newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
    unicode = unicode ? unicode : newlocale(LC_CTYPE_MASK, "en_US.UTF-8", (locale_t)0);
    if (!unicode)
        return NULL;
    bool selector = code >> 4 == 0xfe0; /* a combining mark, but of emoji */
    bool in_word =
        iswalnum_l(code, unicode) || (!selector && iswctype_l(code, wctype_l("combining", unicode), unicode));
    *known = (character){code, in_word ? towlower_l(code, unicode) : 0};
    return known;
}

/* Replaces a character by another, if that has the same length. */
static inline void replace_character(unsigned char *at, size_t len, uint32_t code)
{
    if (len != 1u + (code >= 0x80) + (code >= 0x800) + (code >= 0x10000))
        return;
    for (size_t i = len - 1; i > 0; i--, code >>= 6)
        at[i] = (unsigned char)(0x80 | (code & 0x3f));
    *at = (unsigned char)(0xff00u >> len | code);
}

static inline size_t count_ascii(const unsigned char *text, size_t len)
{
    size_t at = 0;
    for (uint64_t words[4]; len - at >= sizeof words; at += sizeof words) {
        memcpy(words, text + at, sizeof words);
        if ((words[0] | words[1] | words[2] | words[3]) & 0x8080808080808080u)
            break;
    }
    while (at < len && text[at] < 0x80)
        at++;
    return at;
}

/* Replaces by spaces the characters beyond ASCII that are no part of words, and with `lower` puts the others
 * in lower case. A byte that is not UTF-8 is taken for Latin-1. Returns 0, or the result of trm_fail. */
static inline int blank_other_characters(trm_task *task, char *data, size_t len, bool lower)
{
    unsigned char *at = (unsigned char *)data, *end = at + len;
    while ((at += at < end && *at >= 0x80 ? 0 : count_ascii(at, (size_t)(end - at))) < end) {
        uint32_t code;
        size_t bytes = ascii ? 0 : read_character(at, (size_t)(end - at), &code);
        const character *known = bytes ? look_up_letter(code) : NULL;
        if (bytes && !known)
            return trm_fail(task, "this host has no UTF-8 locale: install C.UTF-8, or use -p ascii");
        if (!bytes && (ascii || *at < 0xc0 || (*at | 0x20) == 0xf7))
            *at = ' ';
        else if (!bytes)
            *at |= lower && *at < 0xdf ? 0x20 : 0;
        else if (!known->lower)
            memset(at, ' ', bytes);
        else if (lower)
            replace_character(at, bytes, known->lower);
        at += bytes ? bytes : 1;
    }
    return 0;
}

#endif
