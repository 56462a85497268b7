/* See science_records.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/plan/science_records.h"

#include "runtime/base/min_max.h"

#include <assert.h>
#include <fnmatch.h>
#include <stddef.h>
#include <string.h>

#define NOWHERE TRM_SCIENCE_NOWHERE
#define ATOM_FIELDS_MIN 4u
#define COUNT_DIGITS_MAX 18u

enum { BEFORE, WITHIN, COUNTING, CLOSED }; /* COUNTING: atoms, or qualities */

/* Without a byte order mark, and without blanks or a CR at its end. */
typedef struct line {
    const char *text;
    size_t len;
    uint64_t at, end; /* with those */
} line;

static bool is_space(char byte)
{
    return byte == ' ' || byte == '\t' || byte == '\r';
}

static bool begins_with(line self, const char *prefix)
{
    size_t len = strlen(prefix);
    return self.len >= len && memcmp(self.text, prefix, len) == 0;
}

static bool is_word(line self, const char *word)
{
    size_t len = strlen(word);
    return begins_with(self, word) && (self.len == len || is_space(self.text[len]));
}

static void add(trm_science_scan *self, line it)
{
    if (self->begin == NOWHERE)
        self->begin = it.at;
    self->end = it.end;
}

static void note_next(trm_science_scan *self, line it)
{
    if (self->next == NOWHERE)
        self->next = it.at;
}

static bool fail(trm_science_scan *self, const char *fault)
{
    self->fault = fault;
    return true;
}

/* ---- Molecules ---- */

/* A title may be blank, so the next record begins at once, unless nothing but blanks follows. */
static bool take_sdf(trm_science_scan *self, line it)
{
    if (self->state == CLOSED) {
        note_next(self, it);
        return it.len > 0;
    }
    add(self, it);
    if (begins_with(it, "$$$$"))
        self->state = CLOSED;
    else if (begins_with(it, "M  END")) /* a file of one molecule may end here */
        self->state = WITHIN;
    return false;
}

static bool take_mol2(trm_science_scan *self, line it)
{
    bool is_head = begins_with(it, "@<TRIPOS>MOLECULE"), is_comment = begins_with(it, "#");
    if (!it.len)
        return false;
    if (self->state == WITHIN && (is_head || is_comment)) {
        note_next(self, it);
        return is_head;
    }
    add(self, it);
    self->next = NOWHERE;
    if (is_head || (self->searches && !is_comment))
        self->state = WITHIN;
    else if (self->state == BEFORE && !is_comment)
        self->begin = NOWHERE;
    return false;
}

static bool is_pdb_tail(line it)
{
    return is_word(it, "END") || is_word(it, "TER") || begins_with(it, "ENDMDL") ||
           begins_with(it, "CONECT") || begins_with(it, "MASTER");
}

static bool take_pdb(trm_science_scan *self, line it)
{
    bool is_atom = begins_with(it, "ATOM") || begins_with(it, "HETATM");
    if (!it.len)
        return false;
    if (self->state == WITHIN && is_word(it, "MODEL")) /* ENDMDL is missing */
        self->state = CLOSED;
    if (self->state == CLOSED && (self->next != NOWHERE || !is_pdb_tail(it))) {
        note_next(self, it);
        return is_atom;
    }
    add(self, it);
    if (is_atom)
        self->state = WITHIN;
    else if (self->state == WITHIN && (is_word(it, "END") || begins_with(it, "ENDMDL")))
        self->state = CLOSED;
    return false;
}

/* ---- Frames ---- */

static bool read_count(uint64_t *out, line it)
{
    size_t at = 0;
    while (at < it.len && is_space(it.text[at]))
        at++;
    if (at == it.len || it.len - at > COUNT_DIGITS_MAX)
        return false;
    for (*out = 0; at < it.len && it.text[at] >= '0' && it.text[at] <= '9'; at++)
        *out = *out * 10 + (uint64_t)(it.text[at] - '0');
    return at == it.len;
}

static bool is_xyz_atom(line it)
{
    unsigned fields = 0;
    for (size_t i = 0; i < it.len && fields < ATOM_FIELDS_MIN; i++)
        fields += !is_space(it.text[i]) && (!i || is_space(it.text[i - 1]));
    return fields == ATOM_FIELDS_MIN;
}

/* A comment may be a number too, but it never follows an atom. */
static bool search_xyz(trm_science_scan *self, line it)
{
    if (self->state == WITHIN && read_count(&self->left, it)) {
        note_next(self, it);
        return true;
    }
    if (it.len)
        self->state = is_xyz_atom(it) ? WITHIN : BEFORE;
    return false;
}

static bool take_xyz(trm_science_scan *self, line it)
{
    if (self->state == WITHIN || self->state == COUNTING) {
        if (self->state == COUNTING && !is_xyz_atom(it))
            return fail(self, "a frame has fewer atoms than its count says");
        add(self, it);
        self->state = self->left-- ? COUNTING : CLOSED;
        return false;
    }
    if (!it.len)
        return false;
    if (self->state == CLOSED && begins_with(it, "VEC")) { /* ASE may write the cell after the atoms */
        add(self, it);
        return false;
    }
    if (!read_count(&self->left, it))
        return fail(self, "a frame must begin with its count of atoms");
    if (self->state == CLOSED) {
        note_next(self, it);
        return true;
    }
    add(self, it);
    self->state = WITHIN;
    return false;
}

/* ---- Sequences ---- */

static bool take_fasta(trm_science_scan *self, line it)
{
    bool is_title = begins_with(it, ">");
    if (is_title && (self->state == WITHIN || self->searches)) {
        note_next(self, it);
        return true;
    }
    if (is_title)
        self->state = WITHIN;
    if (self->state == WITHIN && it.len)
        add(self, it);
    return false;
}

static bool is_separator_of(const struct trm_science_line *title, const struct trm_science_line *plus)
{
    if (!title->len || title->text[0] != '@' || !plus->len || plus->text[0] != '+')
        return false;
    return plus->len == 1 ||
           (plus->len == title->len && !memcmp(plus->text + 1, title->text + 1, plus->len - 1));
}

/* Qualities may begin with @ or +, so it takes a whole read of four lines, and the @ after it. */
static bool search_fastq(trm_science_scan *self, line it)
{
    struct trm_science_line *last = self->before;
    bool has_letter = last[1].len && (last[1].text[0] | ' ') >= 'a' && (last[1].text[0] | ' ') <= 'z';
    if (begins_with(it, "@") && has_letter && is_separator_of(&last[0], &last[2])) {
        self->next = last[0].at;
        return true;
    }
    memmove(last, last + 1, 3 * sizeof *last);
    last[3] = (struct trm_science_line){.at = it.at, .len = trm_smaller(it.len, TRM_SCIENCE_TITLE_BYTES)};
    memcpy(last[3].text, it.text, last[3].len);
    return false;
}

static bool take_fastq(trm_science_scan *self, line it)
{
    if (self->state == COUNTING) {
        if (it.len > self->left)
            return fail(self, "a read has another number of qualities than of letters");
        self->left -= it.len;
        self->state = self->left ? COUNTING : CLOSED;
    } else if (self->state == WITHIN) {
        if (begins_with(it, "@"))
            return fail(self, "a read lacks its line with +");
        self->state = begins_with(it, "+") ? COUNTING : WITHIN;
        self->left += self->state == WITHIN ? it.len : 0;
    } else if (!it.len) {
        return false;
    } else if (!begins_with(it, "@")) {
        return fail(self, "a read must begin with @");
    } else if (self->state == CLOSED) {
        note_next(self, it);
        return true;
    } else {
        self->state = WITHIN;
    }
    add(self, it);
    return false;
}

/* ---- All of them ---- */

typedef bool taker(trm_science_scan *self, line it);

static const struct {
    const char *extensions;
    taker *take, *search;
    const char *has_none; /* for text without any record */
} formats[] = {
    [TRM_SCIENCE_SDF] = {"*.@(sdf|sd)", take_sdf, take_sdf, "it ends with neither M  END nor $$$$"},
    [TRM_SCIENCE_MOL2] = {"*.mol2", take_mol2, take_mol2, "no line begins with @<TRIPOS>MOLECULE"},
    [TRM_SCIENCE_PDB] = {"*.@(pdb|pdbqt|ent)", take_pdb, take_pdb, "no line begins with ATOM or HETATM"},
    [TRM_SCIENCE_XYZ] = {"*.@(xyz|extxyz)", take_xyz, search_xyz, NULL},
    [TRM_SCIENCE_FASTA] = {"*.@(fasta|fa|fas|fna|faa|ffn)", take_fasta, take_fasta, "no line begins with >"},
    [TRM_SCIENCE_FASTQ] = {"*.@(fastq|fq)", take_fastq, search_fastq, NULL}};

trm_science_format trm_science_format_of_name(const char *path)
{
    char pattern[64];
    for (trm_science_format one = TRM_SCIENCE_SDF; one <= TRM_SCIENCE_LAST; one++) {
        stpcpy(stpcpy(pattern, formats[one].extensions), "?(.gz|.bgz|.zst)");
        if (fnmatch(pattern, path, FNM_EXTMATCH | FNM_CASEFOLD) == 0)
            return one;
    }
    return TRM_SCIENCE_NONE;
}

void trm_science_scan_begin(trm_science_scan *self, trm_science_format format, bool searches)
{
    assert(format != TRM_SCIENCE_NONE && format <= TRM_SCIENCE_LAST);
    memset(self, 0, searches ? sizeof *self : offsetof(trm_science_scan, before));
    self->format = format;
    self->searches = searches;
    self->begin = self->next = NOWHERE;
}

bool trm_science_scan_line(trm_science_scan *self, const char *text, size_t len, uint64_t at)
{
    static const char mark[] = "\xef\xbb\xbf";
    line it = {text, len, at, at + len};
    if (begins_with(it, mark)) {
        it.text += strlen(mark);
        it.len -= strlen(mark);
    }
    while (it.len && is_space(it.text[it.len - 1]))
        it.len--;
    if (it.len)
        self->last_end = it.end;
    return (self->searches ? formats[self->format].search : formats[self->format].take)(self, it);
}

void trm_science_scan_end(trm_science_scan *self)
{
    bool is_counted = self->format == TRM_SCIENCE_XYZ || self->format == TRM_SCIENCE_FASTQ;
    bool lacks_lines = self->state == WITHIN || self->state == COUNTING;
    assert(!self->searches);
    if (self->state == BEFORE) {
        self->begin = NOWHERE;
        self->fault = self->last_end ? formats[self->format].has_none : NULL;
    } else if (is_counted && lacks_lines) {
        self->fault = "the file ends within a record";
    } else {
        self->end = trm_larger(self->end, self->last_end);
    }
}
