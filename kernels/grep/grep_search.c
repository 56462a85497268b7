#define _GNU_SOURCE
#include "grep_search.h"

#include <assert.h>

/* Costs, in the bytes that regexec searches in the same time. */
#define CALL_WORK 16u
#define LOAD_WORK (256u << 10)
#define WORK_PER_WEIGHT 128u
#define FILTERED_BYTES_PER_WORK 8u /* without vectors */

int grep_search_init(grep_search *self, const char *pattern, bool ignore_case, bool multibyte)
{
    int error = regcomp(&self->compiled, pattern, REG_EXTENDED | REG_NOSUB | (ignore_case ? REG_ICASE : 0));
    if (error)
        return error;
    grep_filter_init(&self->filter, pattern, ignore_case, multibyte);
    self->pattern = pattern;
    self->ignore_case = ignore_case;
    self->multibyte = multibyte;
    self->work = 0;
    self->work_due = LOAD_WORK;
    self->hyperscan = NULL;
    return 0;
}

void grep_search_close(grep_search *self)
{
    regfree(&self->compiled);
    grep_hyperscan_destroy(self->hyperscan);
}

static void consider_hyperscan(grep_search *self)
{
    grep_translation translation;
    assert(!self->hyperscan);
    self->work_due = UINT64_MAX;
    if (grep_translate(&translation, self->pattern, self->ignore_case, self->multibyte)) {
        self->certainty = translation.certainty;
        if (self->work < translation.weight * WORK_PER_WEIGHT)
            self->work_due = translation.weight * WORK_PER_WEIGHT;
        else
            self->hyperscan = grep_hyperscan_create(&translation);
    }
    free(translation.text.data);
}

/* ---- One line ------------------------------------------------------------------------------------------ */

/* Uses REG_STARTEND because the line may contain zero bytes. */
static bool matches_slowly(grep_search *self, const char *line, size_t len)
{
    regmatch_t range = {.rm_so = 0, .rm_eo = (regoff_t)len};
    self->work += CALL_WORK + len;
    return regexec(&self->compiled, line, 1, &range, REG_STARTEND) == 0;
}

static bool is_ascii(const char *line, size_t len)
{
    uint64_t all = 0, word;
    size_t at = 0;
    for (; at + sizeof word <= len; at += sizeof word) {
        memcpy(&word, line + at, sizeof word);
        all |= word;
    }
    for (; at < len; at++)
        all |= (unsigned char)line[at];
    return !(all & 0x8080808080808080u);
}

/* For a line that Hyperscan has found. */
static bool is_certain(const grep_search *self, const char *line, size_t len)
{
    return self->certainty == GREP_ALL_LINES || (self->certainty == GREP_ASCII_LINES && is_ascii(line, len));
}

/* For a record that has passed the filter. */
static bool matches(grep_search *self, const char *data, size_t len)
{
    bool found;
    if (self->filter.exact)
        return true;
    bool can_tell = self->hyperscan && !memchr(data, '\n', len) &&
                    grep_hyperscan_line(self->hyperscan, &found, data, len);
    if (can_tell && (!found || is_certain(self, data, len)))
        return found;
    return matches_slowly(self, data, len);
}

bool grep_search_record(grep_search *self, const char *data, size_t len)
{
    if (self->work >= self->work_due)
        consider_hyperscan(self);
    return grep_filter_passes(&self->filter, data, len) && matches(self, data, len);
}

/* ---- A block ------------------------------------------------------------------------------------------- */

void grep_search_begin(grep_search *self, char *lines, size_t len)
{
    assert(len && len <= GREP_BLOCK_BYTES_MAX && lines[len - 1] == '\n');
    if (self->work >= self->work_due)
        consider_hyperscan(self);
    if (self->filter.needles && !self->filter.vectors)
        self->work += len / FILTERED_BYTES_PER_WORK;
    self->block = self->at = lines;
    self->end = lines + len;
    self->has_ends = self->hyperscan && grep_hyperscan_block(self->hyperscan, self->ends, lines, len);
}

/* Returns a place in the next line that may match, or the block's end. */
static char *find_candidate(const grep_search *self)
{
    if (!self->has_ends)
        return self->at + grep_filter_find(&self->filter, self->at, (size_t)(self->end - self->at));
    size_t from = (size_t)(self->at - self->block), word = from / 64;
    size_t last = (size_t)(self->end - self->block) / 64;
    uint64_t bits = self->ends[word] & UINT64_MAX << from % 64;
    while (!bits && word < last)
        bits = self->ends[++word];
    return bits ? self->block + word * 64 + __builtin_ctzll(bits) : self->end;
}

static bool confirm(grep_search *self, char *line, size_t len)
{
    if (self->has_ends && is_certain(self, line, len))
        return true;
    bool has_passed = !self->has_ends && !self->filter.spans_lines;
    if (!has_passed && !grep_filter_passes(&self->filter, line, len))
        return false;
    if (self->filter.exact)
        return true;
    line[len] = 0; /* some versions of regexec look for it despite the length */
    bool found = self->has_ends ? matches_slowly(self, line, len) : matches(self, line, len);
    line[len] = '\n';
    return found;
}

bool grep_search_next(grep_search *self, trm_string *line)
{
    for (char *place; (place = find_candidate(self)) < self->end;) {
        char *begin = self->at, *newline = memchr(begin, '\n', (size_t)(self->end - begin));
        if (newline < place) {
            begin = (char *)memrchr(newline, '\n', (size_t)(place - newline)) + 1;
            newline = memchr(place, '\n', (size_t)(self->end - place));
        }
        self->at = newline + 1;
        *line = (trm_string){begin, (size_t)(newline - begin)};
        if (confirm(self, begin, line->len))
            return true;
    }
    return false;
}
