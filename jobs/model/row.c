#include "jobs/model/row.h"

#include <stdio.h>
#include <string.h>

#define SIGN (1ull << 63)
#define NOT_A_NUMBER 0x7ff8000000000000ull

static trm_status refuse(const char *text, const char *why, trm_err *err)
{
    return trm_err_set(err, TRM_EJOB, "the row \"%.40s\" %s", text, why);
}

/* Appends numbers, merging them into the last piece if type and direction match. */
static bool add_numbers(trm_row *self, trm_row_piece more)
{
    trm_row_piece *last = self->pieces ? &self->piece[self->pieces - 1] : NULL;
    if (more.count > TRM_ROW_NUMBERS_MAX - self->numbers)
        return false;
    self->numbers += more.count;
    if (last && last->type == more.type && last->descending == more.descending) {
        last->count += more.count;
        return true;
    }
    if (self->pieces == TRM_ROW_PIECES_MAX)
        return false;
    self->piece[self->pieces++] = more;
    return true;
}

/* Parses what follows a '*'. */
static trm_status add_open_piece(trm_row *self, const char *text, const char *rest, trm_err *err)
{
    if (strlen(rest) != 1 || !strchr("uif", *rest))
        return refuse(text, "may have '*' only at its end, as *u, *i or *f", err);
    if (self->pieces == TRM_ROW_PIECES_MAX)
        return refuse(text, "is too long", err);
    self->piece[self->pieces++] = (trm_row_piece){.type = *rest};
    self->open = true;
    return TRM_OK;
}

trm_status trm_row_parse(trm_row *self, const char *text, trm_err *err)
{
    trm_row row = {.pieces = 0};
    for (const char *at = text; *at; at++) {
        char mark = *at == '<' || *at == '>' ? *at++ : 0;
        uint64_t count = 0;
        bool counted = *at >= '0' && *at <= '9';
        for (; *at >= '0' && *at <= '9'; at++)
            count = count > TRM_ROW_NUMBERS_MAX ? count : count * 10 + (uint64_t)(*at - '0');
        if (row.text)
            return refuse(text, "has a field after 's', which must be last", err);
        if (*at == '*' && !mark && !counted) {
            trm_status status = add_open_piece(&row, text, at + 1, err);
            if (status != TRM_OK)
                return status;
            break;
        }
        if (*at == 's' && !mark && !counted) {
            row.text = true;
            continue;
        }
        if (*at != 'u' && *at != 'i' && *at != 'f')
            return refuse(
                text,
                "must consist of u, i, f (numbers, each with an optional count in front) and s (bytes; last)",
                err);
        if (counted && (count == 0 || count > TRM_ROW_NUMBERS_MAX))
            return refuse(text, "has a count that is out of range", err);
        if (mark && row.marks < row.numbers)
            return refuse(text, "marks a number after an unmarked one", err);
        trm_row_piece piece = {
            .count = counted ? (uint32_t)count : 1, .type = *at, .descending = mark == '>'};
        if (!add_numbers(&row, piece))
            return refuse(text, "is too long", err);
        row.marks += mark ? piece.count : 0;
        if (row.marks > TRM_ROW_MARKS_MAX)
            return refuse(text, "marks too many numbers", err);
    }
    *self = row;
    return TRM_OK;
}

trm_status trm_row_refuse(const trm_row *self, const char *what, size_t len, trm_err *err)
{
    char text[TRM_ROW_PIECES_MAX * sizeof "4294967295u"] = "", *at = text;
    for (const trm_row_piece *piece = self->piece; piece < self->piece + self->pieces; piece++) {
        if (piece->count > 1)
            at += sprintf(at, "%u", piece->count);
        if (!piece->count)
            *at++ = '*';
        *at++ = piece->type;
    }
    if (self->text)
        *at = 's';
    return trm_err_set(
        err, TRM_EREFUSED,
        "a %s of %zu bytes was emitted, which does not fit its row \"%s\" of %s%u bytes (each number has 8)",
        what, len, text, self->text || self->open ? "at least " : "", self->numbers * 8);
}

trm_row trm_row_of_length(const trm_row *self, size_t len)
{
    trm_row row = *self;
    if (row.open) {
        row.numbers = (uint32_t)(len / 8);
        row.piece[row.pieces - 1].count = row.numbers - self->numbers;
        row.open = false;
    }
    return row;
}

bool trm_row_same(const trm_row *a, const trm_row *b)
{
    if (a->pieces != b->pieces || a->numbers != b->numbers || a->marks != b->marks || a->text != b->text)
        return false;
    for (uint32_t i = 0; i < a->pieces; i++)
        if (a->piece[i].count != b->piece[i].count || a->piece[i].type != b->piece[i].type ||
            a->piece[i].descending != b->piece[i].descending)
            return false;
    return true;
}

static const trm_row_piece *piece_of(const trm_row *self, uint32_t at)
{
    const trm_row_piece *piece = self->piece;
    for (; at >= piece->count; piece++)
        at -= piece->count;
    return piece;
}

bool trm_row_same_marks(const trm_row *a, const trm_row *b)
{
    bool same = a->marks == b->marks;
    for (uint32_t i = 0; same && i < a->marks; i++)
        same = piece_of(a, i)->type == piece_of(b, i)->type &&
               piece_of(a, i)->descending == piece_of(b, i)->descending;
    return same;
}

char trm_row_type(const trm_row *self, uint32_t at)
{
    return piece_of(self, at)->type;
}

uint64_t trm_number_encode(char type, bool descending, uint64_t number)
{
    if (type == 'i') {
        number ^= SIGN;
    } else if (type == 'f') {
        if ((number & ~SIGN) == 0)
            number = 0;
        else if ((number & ~SIGN) > 0x7ff0000000000000ull)
            number = NOT_A_NUMBER;
        number ^= number & SIGN ? UINT64_MAX : SIGN;
    }
    return __builtin_bswap64(descending ? ~number : number);
}

uint64_t trm_number_decode(char type, bool descending, uint64_t bytes)
{
    uint64_t number = __builtin_bswap64(bytes);
    number = descending ? ~number : number;
    if (type == 'i')
        return number ^ SIGN;
    return type == 'f' ? number ^ (number & SIGN ? SIGN : UINT64_MAX) : number;
}

bool trm_row_is_doubles(const trm_row *self)
{
    for (uint32_t i = 0; i < self->pieces; i++)
        if (self->piece[i].type != 'f')
            return false;
    return self->pieces && !self->text;
}
