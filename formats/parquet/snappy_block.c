#include "snappy_block.h"

#include <string.h>

enum { LITERAL, COPY_1, COPY_2, COPY_4 };

#define SHORT_BYTES 16     /* one move copies an element up to this length */
#define TAG_LITERAL_MAX 60 /* a longer literal has its length in the next 1 to 4 bytes */
#define EXPANSION_MAX 22   /* three bytes can stand for 64 */

typedef struct decoding {
    const uint8_t *in, *in_end;
    uint8_t *out_begin, *out, *out_end;
} decoding;

static int64_t take_length(decoding *self)
{
    int64_t length = 0;
    for (unsigned shift = 0; shift < 35 && self->in < self->in_end; shift += 7) {
        uint8_t byte = *self->in++;
        length |= (int64_t)(byte & 127) << shift;
        if (byte < 128)
            return length;
    }
    return -1;
}

static bool take_number(decoding *self, size_t *number, size_t bytes)
{
    if (bytes > (size_t)(self->in_end - self->in))
        return false;
    *number = 0;
    for (size_t i = 0; i < bytes; i++)
        *number |= (size_t)*self->in++ << 8 * i;
    return true;
}

static bool take_literal(decoding *self, size_t tag)
{
    size_t last = tag >> 2;
    if (last >= TAG_LITERAL_MAX && !take_number(self, &last, last + 1 - TAG_LITERAL_MAX))
        return false;
    if (last >= (size_t)(self->in_end - self->in) || last >= (size_t)(self->out_end - self->out))
        return false;
    memcpy(self->out, self->in, last + 1);
    self->in += last + 1;
    self->out += last + 1;
    return true;
}

static bool take_copy(decoding *self, size_t tag)
{
    size_t offset, len = (tag >> 2) + 1;
    if (!take_number(self, &offset, (1u << (tag & 3)) / 2))
        return false;
    if ((tag & 3) == COPY_1) {
        offset |= tag >> 5 << 8;
        len = (tag >> 2 & 7) + 4;
    }
    if (offset == 0 || offset > (size_t)(self->out - self->out_begin) ||
        len > (size_t)(self->out_end - self->out))
        return false;
    const uint8_t *from = self->out - offset;
    for (; len > offset; len -= offset, offset *= 2) { /* a pattern repeats */
        memcpy(self->out, from, offset);
        self->out += offset;
    }
    memcpy(self->out, from, len);
    self->out += len;
    return true;
}

/* What the tag of a short copy says. Any other copy gets the invalid offset 0. */
static struct short_copy {
    uint16_t len, offset;
    uint32_t offset_mask; /* for the next two bytes */
} copies[256];

__attribute__((constructor)) static void describe_copies(void)
{
    for (unsigned tag = 0; tag < 256; tag++) {
        copies[tag].len = (tag >> 2) + 1;
        if ((tag & 3) == COPY_1)
            copies[tag] = (struct short_copy){(tag >> 2 & 7) + 4, tag >> 5 << 8, 0xff};
        else if ((tag & 3) == COPY_2 && copies[tag].len <= SHORT_BYTES)
            copies[tag].offset_mask = 0xffff;
    }
}

/* Stops before any other element and near either end; at least one byte of input remains. In a column,
 * literals and copies alternate predictably, but the two kinds of copies do not. */
static void take_short_elements(decoding *self)
{
    if (self->in_end - self->in <= 1 + SHORT_BYTES || self->out_end - self->out <= SHORT_BYTES)
        return;
    const uint8_t *in = self->in, *in_limit = self->in_end - 1 - SHORT_BYTES;
    uint8_t *out = self->out, *out_limit = self->out_end - SHORT_BYTES, *out_begin = self->out_begin;
    while (in < in_limit && out < out_limit) {
        size_t tag = in[0], len = (tag >> 2) + 1;
        if ((tag & 3) == LITERAL) {
            if (len > SHORT_BYTES)
                break;
            memcpy(out, in + 1, SHORT_BYTES);
            in += 1 + len;
        } else {
            size_t offset = copies[tag].offset + ((in[1] | in[2] << 8) & copies[tag].offset_mask);
            len = copies[tag].len;
            if (offset < len || offset > (size_t)(out - out_begin))
                break;
            uint8_t bytes[SHORT_BYTES];
            memcpy(bytes, out - offset, SHORT_BYTES);
            memcpy(out, bytes, SHORT_BYTES);
            in += 1 + (tag & 3);
        }
        out += len;
    }
    self->in = in;
    self->out = out;
}

int64_t trm_snappy_length(const uint8_t *block, size_t len)
{
    decoding self = {.in = block, .in_end = block + len};
    int64_t length = take_length(&self);
    return length <= (int64_t)len * EXPANSION_MAX ? length : -1;
}

bool trm_snappy_decode(uint8_t *out, size_t out_len, const uint8_t *block, size_t len)
{
    decoding self = {block, block + len, out, out, out + out_len};
    bool valid = take_length(&self) == (int64_t)out_len;
    while (valid && self.in < self.in_end) {
        take_short_elements(&self);
        size_t tag = *self.in++;
        if ((tag & 3) == LITERAL)
            valid = take_literal(&self, tag);
        else
            valid = take_copy(&self, tag);
    }
    return valid && self.out == self.out_end;
}
