#include "grep_translate.h"

#include <regex.h>
#include <stdio.h>

#define DEPTH_MAX 32u /* of parentheses */
#define CLASS_BYTES_MAX 1024u
#define REPEATS_MAX 1024u
#define WEIGHT_MAX (1u << 22)
#define NOT_A_WORD_WEIGHT 64u /* a factor: such an alternative needs an automaton */
#define BEYOND_ASCII "[\\x80-\\xff][\\x80-\\xbf]*"
#define BEYOND_ASCII_WEIGHT 4u

/* Each parse_ function consumes a part of the pattern, writes its translation and returns its weight. */
typedef struct translator {
    grep_translation *out;
    const char *at;
    bool multibyte;
    bool is_word; /* the outermost alternative has only plain characters so far */
    bool lost;    /* there is no translation */
} translator;

static uint64_t parse_branch(translator *self, unsigned depth);

static uint64_t give_up(translator *self)
{
    self->lost = true;
    return 0;
}

static void doubt(translator *self, grep_certainty certainty)
{
    if (self->out->certainty < certainty)
        self->out->certainty = certainty;
}

static bool is_one_of(char byte, const char *list)
{
    return byte && strchr(list, byte);
}

static void put(translator *self, const char *text)
{
    append(&self->out->text, text, strlen(text));
}

static void put_byte(translator *self, unsigned char byte)
{
    static const char digits[] = "0123456789abcdef";
    put(self, (const char[]){'\\', 'x', digits[byte / 16], digits[byte % 16], 0});
}

/* Sets takes[] for the bytes that the next `len` bytes of the pattern match. Returns whether there are any.
 */
static bool probe_class(translator *self, bool takes[256], size_t len)
{
    char class[CLASS_BYTES_MAX];
    regex_t compiled;
    bool any = false;
    int flags = REG_EXTENDED | REG_NOSUB | (self->out->ignore_case ? REG_ICASE : 0);
    snprintf(class, sizeof class, "%.*s", (int)len, self->at);
    if (len >= sizeof class || regcomp(&compiled, class, flags) != 0)
        return give_up(self);
    for (unsigned byte = 0; byte < (self->multibyte ? 128 : 256); byte++) {
        regmatch_t range = {.rm_so = 0, .rm_eo = 1};
        takes[byte] =
            byte != '\n' && regexec(&compiled, (const char[]){(char)byte, 0}, 1, &range, REG_STARTEND) == 0;
        any |= takes[byte];
    }
    regfree(&compiled);
    return any;
}

static void put_class(translator *self, const bool takes[256])
{
    put(self, "[");
    for (unsigned byte = 0; byte < 256; byte++) {
        if (!takes[byte])
            continue;
        put_byte(self, (unsigned char)byte);
        while (byte < 255 && takes[byte + 1])
            byte++;
        put(self, "-");
        put_byte(self, (unsigned char)byte);
    }
    put(self, "]");
}

/* For `len` bytes of the pattern that match one character. */
static uint64_t parse_class(translator *self, size_t len)
{
    bool takes[256] = {false};
    bool any = probe_class(self, takes, len);
    self->at += len;
    self->is_word = false;
    if (!self->multibyte) {
        put_class(self, takes);
        return any ? 1 : give_up(self);
    }
    doubt(self, GREP_ASCII_LINES);
    if (is_one_of(*self->at, "*+")) { /* the ends of characters do not matter, and one class is faster */
        memset(takes + 128, true, 128);
        put_class(self, takes);
        return 1;
    }
    put(self, "(?:" BEYOND_ASCII);
    if (any) {
        put(self, "|");
        put_class(self, takes);
    }
    put(self, ")");
    return BEYOND_ASCII_WEIGHT;
}

static uint64_t parse_bracket(translator *self)
{
    const char *at = self->at + 1;
    at += *at == '^';
    at += *at == ']';
    for (; *at != ']'; at++) {
        if (!*at)
            return give_up(self);
        if (*at != '[' || !is_one_of(at[1], ":.="))
            continue;
        at = strstr(at + 2, (const char[]){at[1], ']', 0});
        if (!at)
            return give_up(self);
        at++;
    }
    return parse_class(self, (size_t)(at + 1 - self->at));
}

static uint64_t parse_character(translator *self)
{
    int len = self->multibyte ? mblen(self->at, strnlen(self->at, MB_CUR_MAX)) : 1;
    if (len < 1 || *self->at == '\n')
        return give_up(self);
    bool has_wide_cases = len > 1 || is_one_of(*self->at, "IKSiks");
    if (self->multibyte && self->out->ignore_case && has_wide_cases)
        return parse_class(self, (size_t)len);
    bool needs_group = len > 1 && is_one_of(self->at[len], "*+?{");
    if (needs_group)
        put(self, "(?:");
    for (int i = 0; i < len; i++)
        put_byte(self, (unsigned char)*self->at++);
    if (needs_group)
        put(self, ")");
    return (uint64_t)len;
}

static uint64_t leave_out_assertion(translator *self, size_t len)
{
    self->at += len;
    doubt(self, GREP_NO_LINES);
    self->lost |= is_one_of(*self->at, "*+?{");
    return 0;
}

static uint64_t parse_escape(translator *self)
{
    if (is_one_of(self->at[1], "bB<>`'"))
        return leave_out_assertion(self, 2);
    if (is_one_of(self->at[1], "wWsS"))
        return parse_class(self, 2);
    if (!is_one_of(self->at[1], "()[]{}.*+?^$|\\/-\" !#%&,:;=@_~")) /* such as a back-reference */
        return give_up(self);
    self->at++;
    return parse_character(self);
}

static uint64_t parse_group(translator *self, unsigned depth)
{
    if (depth == DEPTH_MAX)
        return give_up(self);
    self->is_word = false;
    self->at++;
    put(self, "(?:");
    uint64_t weight = parse_branch(self, depth + 1);
    while (*self->at == '|' && !self->lost) {
        self->at++;
        put(self, "|");
        weight += parse_branch(self, depth + 1);
    }
    if (*self->at != ')')
        return give_up(self);
    self->at++;
    put(self, ")");
    return weight;
}

static uint64_t parse_atom(translator *self, unsigned depth)
{
    if (is_one_of(*self->at, "*+?{")) /* after another repetition, Hyperscan reads these differently */
        return give_up(self);
    switch (*self->at) {
    case '(':
        return parse_group(self, depth);
    case '[':
        return parse_bracket(self);
    case '.':
        return parse_class(self, 1);
    case '\\':
        return parse_escape(self);
    case '^':
    case '$':
        return leave_out_assertion(self, 1);
    default:
        return parse_character(self);
    }
}

static unsigned read_count(translator *self)
{
    unsigned count = 0;
    while (*self->at >= '0' && *self->at <= '9' && count <= REPEATS_MAX)
        count = count * 10 + (unsigned)(*self->at++ - '0');
    self->lost |= count > REPEATS_MAX;
    return count;
}

/* Returns the factor for the atom's weight. */
static uint64_t parse_repetition(translator *self)
{
    char text[32];
    if (!is_one_of(*self->at, "*+?{"))
        return 1;
    self->is_word = false;
    if (*self->at != '{') {
        append(&self->out->text, self->at++, 1);
        return 1;
    }
    self->at++;
    unsigned least = read_count(self), most = least;
    if (strncmp(self->at, ",}", 2) == 0) {
        self->at += 2;
        snprintf(text, sizeof text, "{%u,}", least);
        put(self, text);
        return least + 1;
    }
    if (*self->at == ',') {
        self->at++;
        most = read_count(self);
    }
    if (*self->at != '}' || !most)
        return give_up(self);
    self->at++;
    snprintf(text, sizeof text, "{%u,%u}", least, most);
    put(self, text);
    return most;
}

static bool ends_branch(char byte)
{
    return !byte || byte == '|' || byte == ')';
}

static uint64_t parse_branch(translator *self, unsigned depth)
{
    const char *first = self->at;
    uint64_t weight = 0;
    while (!ends_branch(*self->at) && !self->lost) {
        bool is_edge =
            (*self->at == '^' && self->at == first) || (*self->at == '$' && ends_branch(self->at[1]));
        if (is_edge && !depth) {
            self->is_word = false;
            append(&self->out->text, self->at++, 1);
            continue;
        }
        uint64_t atom = parse_atom(self, depth);
        weight += atom * parse_repetition(self);
        self->lost |= weight > WEIGHT_MAX;
    }
    return weight;
}

bool grep_translate(grep_translation *self, const char *pattern, bool ignore_case, bool multibyte)
{
    translator it = {.out = self, .at = pattern, .multibyte = multibyte};
    *self = (grep_translation){.ignore_case = ignore_case};
    if (ignore_case && multibyte)
        doubt(&it, GREP_ASCII_LINES);
    for (;; it.at++) {
        it.is_word = true;
        uint64_t weight = parse_branch(&it, 0);
        self->weight += it.is_word ? weight : weight * NOT_A_WORD_WEIGHT;
        self->count++;
        append(&self->text, "", 1);
        if (it.lost || self->weight > WEIGHT_MAX)
            return false;
        if (*it.at != '|')
            return !*it.at;
    }
}
