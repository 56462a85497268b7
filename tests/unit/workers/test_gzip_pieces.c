/* workers/task/decoder: gzip members whose headers, data and trailers arrive in pieces of any size. */
#include "workers/input/decoder.h"

#include "runtime/base/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <zlib.h>

#include <cmocka.h>

#define TEXT_BYTES 100000u

typedef struct packed {
    uint8_t bytes[2 * TEXT_BYTES];
    size_t len, at, piece_max;
    uint64_t drawn;
} packed;

static uint8_t text[TEXT_BYTES], unpacked[TEXT_BYTES + 1];

static void add_member(packed *self, uint8_t *from, size_t len, int level)
{
    z_stream stream = {0};
    gz_header header = {.name = (Bytef[]){"name"}, .extra = (Bytef[]){"XY\2\0ab"}, .extra_len = 6, .hcrc = 1};
    assert_int_equal(deflateInit2(&stream, level, Z_DEFLATED, 15 + 16, 8, Z_DEFAULT_STRATEGY), Z_OK);
    if (level % 2)
        deflateSetHeader(&stream, &header);
    stream.next_in = from;
    stream.avail_in = (uInt)len;
    stream.next_out = self->bytes + self->len;
    stream.avail_out = (uInt)(sizeof self->bytes - self->len);
    assert_int_equal(deflate(&stream, Z_FINISH), Z_STREAM_END);
    self->len += stream.total_out;
    deflateEnd(&stream);
}

static void make(packed *self, uint64_t seed)
{
    *self = (packed){.drawn = seed, .piece_max = 1ul << seed % 14};
    for (size_t i = 0; i < TEXT_BYTES; i++)
        text[i] = i > 50 && trm_random_next(&self->drawn) % 8 ? text[i - 50] : (uint8_t)(self->drawn >> 40);
    for (size_t at = 0, len; at < TEXT_BYTES; at += len) {
        len = trm_random_next(&self->drawn) % (1ul << trm_random_next(&self->drawn) % 17);
        len = len < TEXT_BYTES - at ? len : TEXT_BYTES - at;
        add_member(self, text + at, len, (int)(trm_random_next(&self->drawn) % 7));
    }
}

static trm_status read_piece(void *context, void *out, size_t room, size_t *got, trm_err *err)
{
    packed *self = context;
    size_t len = trm_random_next(&self->drawn) % self->piece_max + 1;
    *got = len < self->len - self->at ? len : self->len - self->at;
    memcpy(out, self->bytes + self->at, *got);
    self->at += *got;
    return TRM_OK;
}

static trm_status unpack(packed *self, size_t *len)
{
    trm_decoder *decoder = NULL;
    trm_decoder_source source = {.read = read_piece, .context = self, .path = "packed"};
    trm_status status = trm_decoder_begin(&decoder, TRM_GZIP, &source, 0, NULL);
    self->at = *len = 0;
    for (size_t got = 1; status == TRM_OK && got; *len += got) {
        size_t room = trm_random_next(&self->drawn) % 3000 + 1, left = sizeof unpacked - *len;
        status = trm_decoder_read(decoder, unpacked + *len, room < left ? room : left, &got, NULL);
    }
    trm_decoder_destroy(decoder);
    return status;
}

static void any_pieces_give_the_text_and_damage_is_found(void **state)
{
    static packed file;
    size_t len;
    for (uint64_t seed = 0; seed < 56; seed++) {
        make(&file, seed);
        if (unpack(&file, &len) != TRM_OK || len != TEXT_BYTES || memcmp(text, unpacked, len) != 0)
            fail_msg("seed %u", (unsigned)seed);
        file.bytes[file.len - 1 - seed % 8] ^= 1; /* the checksum, or the length */
        assert_int_equal(unpack(&file, &len), TRM_EINPUT);
        file.bytes[file.len - 1 - seed % 8] ^= 1;
        file.len -= 1 + seed % 12;
        assert_int_equal(unpack(&file, &len), TRM_EINPUT);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(any_pieces_give_the_text_and_damage_is_found)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
