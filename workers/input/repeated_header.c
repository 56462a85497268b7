/* See repeated_header.h. */
#include "workers/input/repeated_header.h"

#include <ctype.h>

static void put_requoted(trm_writer *out, const char *header, char separator)
{
    bool adds = !strchr(header, '"');
    trm_put_bytes(out, "\"", adds);
    for (const char *at = header; *at; at++) {
        if (adds && *at == separator)
            trm_put_bytes(out, (char[]){'"', separator, '"'}, 3);
        else if (*at != '"')
            trm_put_bytes(out, at, 1);
    }
    trm_put_bytes(out, "\"", adds);
}

static bool has_letter(const char *text)
{
    for (const unsigned char *at = (const unsigned char *)text; *at; at++)
        if (isalpha(*at) || *at >= 0x80)
            return true;
    return false;
}

bool trm_repeated_header_set(trm_repeated_header *self, const char *header, char separator)
{
    trm_writer_reset(&self->spelling[0]);
    trm_writer_reset(&self->spelling[1]);
    trm_put_bytes(&self->spelling[0], header, strlen(header));
    put_requoted(&self->spelling[1], header, separator);
    for (unsigned i = 0; i < 2; i++) {
        const trm_writer *text = &self->spelling[i];
        self->start[i] = self->mask[i] = 0;
        for (size_t at = 0; at < text->len && at < sizeof(uint64_t); at++) {
            self->start[i] |= (uint64_t)text->data[at] << 8 * at;
            self->mask[i] |= (uint64_t)0xff << 8 * at;
        }
    }
    bool several = strchr(header, separator) || strpbrk(header, ",;\t");
    self->may_be_row = !several || !has_letter(header);
    self->known = trm_writer_ok(&self->spelling[0]) && trm_writer_ok(&self->spelling[1]);
    return self->known;
}

void trm_repeated_header_close(trm_repeated_header *self)
{
    trm_writer_close(&self->spelling[0]);
    trm_writer_close(&self->spelling[1]);
    self->known = false;
}

bool trm_repeated_header_matches(const trm_repeated_header *self, const char *line, size_t len)
{
    for (unsigned i = 0; self->known && len && i < 2; i++)
        if (len == self->spelling[i].len && memcmp(line, self->spelling[i].data, len) == 0)
            return true;
    return false;
}
