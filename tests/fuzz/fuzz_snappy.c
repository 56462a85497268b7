/* Any bytes as a block of Snappy, and as the elements of one: the decoder agrees with one that goes byte by
 * byte, and stays within both buffers. */
#include "formats/parquet/snappy_block.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

#define BYTES_MAX 4096u
static uint8_t expected[22 * BYTES_MAX];

static void check(bool holds)
{
    if (!holds)
        abort();
}

/* Decodes elements into `expected` as long as they are valid, and returns the bytes that they take. */
static size_t decode_slowly(const uint8_t *in, size_t len, size_t *made)
{
    static const size_t offset_bytes[] = {0, 1, 2, 4};
    size_t at = 0;
    while (at < len) {
        size_t kind = in[at] % 4, count = in[at] / 4 + 1, number = 0;
        size_t extra = kind == 0 && count > 60 ? count - 60 : offset_bytes[kind], next = at + 1 + extra;
        if (next > len)
            break;
        for (size_t i = extra; i > 0; i--)
            number = number * 256 + in[at + i];
        if (kind == 0 && extra)
            count = number + 1;
        if (kind == 1) {
            count = in[at] / 4 % 8 + 4;
            number += in[at] / 32 * 256;
        }
        if (kind == 0 ? count > len - next : number == 0 || number > *made)
            break;
        for (; count > 0; count--, ++*made)
            expected[*made] = kind == 0 ? in[next++] : expected[*made - number];
        at = next;
    }
    return at;
}

static bool decodes(const uint8_t *elements, size_t len, size_t made)
{
    uint8_t *block = malloc(3 + len), *out = malloc(made + !made);
    check(block && out);
    memcpy(block, (uint8_t[]){made | 128, made >> 7 | 128, made >> 14}, 3);
    memcpy(block + 3, elements, len);
    bool valid = trm_snappy_decode(out, made, block, 3 + len);
    check(!valid || (trm_snappy_length(block, 3 + len) == (int64_t)made && memcmp(out, expected, made) == 0));
    free(block);
    free(out);
    return valid;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    if (len > BYTES_MAX)
        return 0;
    int64_t stated = trm_snappy_length(bytes, len);
    if (stated >= 0)
        trm_snappy_decode(expected + sizeof expected - stated, stated, bytes, len);
    size_t made = 0, valid = decode_slowly(bytes, len, &made);
    check(decodes(bytes, valid, made));
    check(decodes(bytes, len, made) == (valid == len));
    check(!decodes(bytes, len, made + 40));
    check(made == 0 || !decodes(bytes, valid, made - 1));
    check(made == 0 || !decodes(bytes, valid, made / 2));
    return 0;
}
