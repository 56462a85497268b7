/* An array of doubles in NumPy's format; for several aggregates a structured one with a member for each. */
#include "config.h"

#include "coverage.h"
#include "result.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define ALIGNMENT 64u
#define HEADER_BYTES (AGGREGATES_MAX * (NAME_BYTES + 16) + TRM_AXES_MAX * 24 + 256)
_Static_assert(HEADER_BYTES <= UINT16_MAX, "version 1 can state the length of any header");

static char *put_type(char *at)
{
    if (wanted.aggregates == 1)
        return stpcpy(at, "'<f8'");
    at = stpcpy(at, "[");
    for (size_t i = 0; i < wanted.aggregates; i++) {
        at = stpcpy(at, "('");
        for (const char *name = wanted.name[i]; *name; name++)
            *at++ = strchr("'\\\r\n", *name) ? '_' : *name;
        at = stpcpy(at, "', '<f8'), ");
    }
    return stpcpy(at, "]");
}

void npy_write_header(trm_task *task)
{
    static char text[HEADER_BYTES];
    char *end = stpcpy(put_type(stpcpy(text, "{'descr': ")), ", 'fortran_order': False, 'shape': (");
    for (size_t k = 0; k < wanted.kept; k++)
        end += sprintf(end, "%" PRIu64 ", ", coverage_size(k));
    size_t len = (size_t)(stpcpy(end, "), }") - text), start_len = 10;
    uint8_t start[12] = "\x93NUMPY\1";
    for (size_t i = 0; i < len; i++) {
        if (text[i] & 0x80) { /* UTF-8 needs version 3, whose length has four bytes */
            start[6] = 3;
            start_len = 12;
        }
    }
    while ((start_len + len + 1) % ALIGNMENT)
        text[len++] = ' ';
    text[len++] = '\n';
    start[8] = (uint8_t)len;
    start[9] = (uint8_t)(len >> 8);
    trm_emit(task, "", 0, start, start_len);
    trm_emit(task, "", 0, text, len);
}

void npy_write(trm_task *task, const tile *from)
{
    static union {
        double number[TILE_CELLS];
        uint64_t word[TILE_CELLS];
    } out;
    size_t count = from->shape.cells * wanted.aggregates;
    assert(count <= TILE_CELLS);
    for (size_t cell = 0; cell < from->shape.cells; cell++)
        tile_results(from, out.number + cell * wanted.aggregates, cell);
    for (size_t i = 0; i < count; i++)
        out.word[i] = htole64(out.word[i]);
    trm_emit(task, "", 0, &out, count * sizeof(double));
}
