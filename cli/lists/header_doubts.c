#include "config.h" /* system extensions, before any header of the system */

#include "cli/lists/header_doubts.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define NAME_BYTES_MAX 80u
#define NAME_PUNCTUATION " _-./()[]%" /* as in "Dose (mg/kg)" */
#define MORE ", and more"

const char *trm_header_list(const trm_farm_row *names, char out[TRM_HEADER_TEXT_BYTES])
{
    size_t len = 0;
    out[0] = '\0';
    for (size_t i = 0; i < names->count; i++) {
        size_t room = TRM_HEADER_TEXT_BYTES - len, shown = names->at[i].len;
        if (shown > NAME_BYTES_MAX)
            shown = NAME_BYTES_MAX;
        if (strlen(", ''") + shown + sizeof MORE > room) {
            snprintf(out + len, room, MORE);
            break;
        }
        len += (size_t)snprintf(out + len, room, "%s'%.*s'", i ? ", " : "", (int)shown, names->at[i].at);
    }
    return out;
}

static bool is_in_word(char byte)
{
    return isalnum((unsigned char)byte) || (unsigned char)byte >= 0x80;
}

/* Takes the next word from `rest`. It is empty at the end. */
static trm_span take_word(trm_span *rest)
{
    const char *begin = rest->at, *limit = rest->at + rest->len;
    while (begin < limit && !is_in_word(*begin))
        begin++;
    const char *end = begin;
    while (end < limit && is_in_word(*end))
        end++;
    *rest = (trm_span){end, (size_t)(limit - end)};
    return (trm_span){begin, (size_t)(end - begin)};
}

static bool has_word(trm_span text, trm_span wanted)
{
    for (trm_span word = take_word(&text); word.len; word = take_word(&text))
        if (word.len == wanted.len && strncasecmp(word.at, wanted.at, word.len) == 0)
            return true;
    return false;
}

static bool is_number(trm_span word)
{
    size_t digits = 0;
    while (digits < word.len && isdigit((unsigned char)word.at[digits]))
        digits++;
    return digits == word.len;
}

/* Whether `name` has at least `words_min` words, of which one is in `text` and is no number. */
static bool shares_word(trm_span name, unsigned words_min, trm_span text)
{
    bool shares = false;
    unsigned words = 0;
    for (trm_span word = take_word(&name); word.len; word = take_word(&name)) {
        shares |= !is_number(word) && has_word(text, word);
        words++;
    }
    return shares && words >= words_min;
}

static bool is_ascii(trm_span text)
{
    for (size_t i = 0; i < text.len; i++)
        if ((unsigned char)text.at[i] >= 0x80)
            return false;
    return true;
}

size_t trm_header_lookalike(const trm_farm_row *names, const char *at)
{
    size_t len = 1;
    while (len <= NAME_BYTES_MAX && at[len] && (is_in_word(at[len]) || strchr(NAME_PUNCTUATION, at[len])))
        len++;
    if (at[len] != '}')
        return 0;
    trm_span text = {at + 1 + strspn(at + 1, " "), 0};
    text.len = (size_t)(at + len - text.at);
    while (text.len && text.at[text.len - 1] == ' ')
        text.len--;
    if (memmem(text.at, text.len, "..", 2)) /* bash's {a..z} */
        return 0;
    bool is_alike = !is_ascii(text); /* the header may have another encoding */
    unsigned words_min = 1;
    if (memchr(text.at, ' ', text.len)) /* awk's {print dose} may well stand beside a column `dose` */
        words_min = 2;
    for (size_t i = 0; i < names->count && !is_alike; i++)
        is_alike = shares_word(names->at[i], words_min, text);
    return is_alike ? len + 1 : 0;
}

size_t trm_header_repeated(const trm_farm_row *names, long column, trm_span mark)
{
    if (column < 1 || (size_t)column > names->count)
        return 0;
    trm_span name = names->at[column - 1];
    if (!name.len || name.len >= mark.len || memcmp(mark.at + 1, name.at, name.len) != 0)
        return 0;
    for (size_t i = (size_t)column; i < names->count; i++)
        if (names->at[i].len == name.len && memcmp(names->at[i].at, name.at, name.len) == 0)
            return i + 1;
    return 0;
}
