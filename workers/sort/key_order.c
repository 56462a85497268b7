#include "workers/sort/key_order.h"

static void choose_form(trm_key_order *self)
{
    const trm_row *row = &self->shape->key;
    if (row->text && !row->numbers)
        self->form = self->ordered ? TRM_KEY_TEXT_ORDERED : TRM_KEY_TEXT;
    if (row->text || row->numbers < 1 || row->numbers > 2)
        return;
    for (uint32_t i = 0; i < row->numbers; i++) {
        const trm_row_piece *piece = &row->piece[i < row->piece[0].count ? 0 : 1];
        if (piece->type == 'f')
            return;
        self->flip[i] = trm_number_encode(piece->type, piece->descending, 0);
    }
    self->form = row->numbers == 1 ? TRM_KEY_INTEGER : TRM_KEY_INTEGERS;
}

void trm_key_order_init(trm_key_order *self, const trm_shape *shape, bool reduces)
{
    *self = (trm_key_order){.shape = shape, .ordered = shape->reads_pairs || (reduces && shape->sources > 1)};
    for (uint32_t i = 0; i < shape->sources; i++)
        self->ordered |= shape->value[i].marks > 0;
    for (uint32_t i = 0; i < shape->sources && self->ordered; i++)
        self->tail[i] = (uint8_t)(2 + 8 * shape->value[i].marks);
    self->plain = !self->ordered && !shape->key.numbers;
    choose_form(self);
}

void trm_key_order_of_data(trm_key_order *self, trm_shape *shape, const trm_row *key, const trm_row *value)
{
    *shape = (trm_shape){.sources = 1, .outputs = 1, .key = *key, .value = {*value}, .reads_pairs = true};
    trm_key_order_init(self, shape, true);
}

static inline uint64_t encode_number(const trm_row_piece *piece, uint64_t number)
{
    if (piece->type == 'f')
        return trm_number_encode(piece->type, piece->descending, number);
    return __builtin_bswap64(number ^ (uint64_t)(piece->type == 'i') << 63) ^ -(uint64_t)piece->descending;
}

/* The first `count` numbers of a row. */
static inline uint8_t *encode_numbers(const trm_row *row, uint32_t count, const uint8_t *from, uint8_t *to)
{
    for (const trm_row_piece *piece = row->piece; count; piece++)
        for (uint32_t i = 0; i < piece->count && count; i++, count--, from += 8, to += 8)
            trm_store_u64(to, encode_number(piece, trm_load_u64(from)));
    return to;
}

static bool begins_with_integers(const trm_row *row, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (trm_row_type(row, i) == 'f')
            return false;
    return true;
}

trm_integer_code trm_integer_code_of(const trm_key_order *order, uint32_t source)
{
    static const uint8_t zeros[8 * TRM_KEY_INTEGERS_MAX];
    const trm_row *key = &order->shape->key, *value = &order->shape->value[source];
    trm_integer_code code = {
        .key_len = key->numbers * 8ul, .marks_len = value->marks * 8ul, .source = (uint8_t)source};
    if (key->text || !key->numbers || key->numbers + value->marks > TRM_KEY_INTEGERS_MAX)
        return code;
    if (!begins_with_integers(key, key->numbers) || !begins_with_integers(value, value->marks))
        return code;
    encode_numbers(value, value->marks, zeros,
                   encode_numbers(key, key->numbers, zeros, (uint8_t *)code.flip));
    code.encoded_len = code.key_len + order->tail[source];
    return code;
}

/* Escapes the bytes and appends the terminator. Returns NULL if they do not fit. */
static uint8_t *encode_bytes(const uint8_t *from, size_t len, uint8_t *to, const uint8_t *end)
{
    while (len) {
        const uint8_t *zero = memchr(from, 0, len);
        size_t some = zero ? (size_t)(zero - from) : len;
        if (some + 2 > (size_t)(end - to))
            return NULL;
        memcpy(to, from, some);
        to += some;
        if (zero) {
            *to++ = 0;
            *to++ = 255;
            some++;
        }
        from += some;
        len -= some;
    }
    if (end - to < 2)
        return NULL;
    *to++ = 0;
    *to++ = 0;
    return to;
}

size_t trm_key_encode(const trm_key_order *self, uint32_t source, const void *key, size_t key_len,
                      const void *value, uint8_t *out)
{
    const trm_row *row = &self->shape->key, *of_value = &self->shape->value[source];
    size_t numbers = (size_t)row->numbers * 8, tail = self->tail[source];
    const uint8_t *end = out + TRM_KEY_BYTES_MAX - tail;
    if (key_len > TRM_KEY_BYTES_MAX - tail)
        return TRM_KEY_TOO_LONG;
    uint8_t *at = encode_numbers(row, row->numbers, key, out);
    if (row->text && self->ordered) {
        at = encode_bytes((const uint8_t *)key + numbers, key_len - numbers, at, end);
        if (!at)
            return TRM_KEY_TOO_LONG;
    } else if (key_len > numbers) {
        memcpy(at, (const uint8_t *)key + numbers, key_len - numbers);
        at += key_len - numbers;
    }
    if (self->ordered) {
        *at++ = of_value->marks > 0;
        at = encode_numbers(of_value, of_value->marks, value, at);
        *at++ = (uint8_t)source;
    }
    return (size_t)(at - out);
}

static size_t decode_bytes(const uint8_t *from, size_t len, uint8_t *to)
{
    uint8_t *begin = to;
    len = len >= 2 ? len - 2 : 0; /* drop the terminator */
    while (len) {
        const uint8_t *zero = memchr(from, 0, len);
        size_t some = zero ? (size_t)(zero - from) + 1 : len;
        memcpy(to, from, some);
        to += some;
        some += zero && some < len; /* skip the 255 after an escaped 0 */
        from += some;
        len -= some;
    }
    return (size_t)(to - begin);
}

size_t trm_key_decode(const trm_key_order *self, const void *group, size_t group_len, uint8_t *out)
{
    const trm_row *row = &self->shape->key;
    const uint8_t *from = group;
    uint8_t *to = out;
    size_t left = group_len;
    for (uint32_t i = 0; i < row->pieces; i++)
        for (uint32_t n = row->piece[i].count; n && left >= 8; n--, from += 8, to += 8, left -= 8)
            trm_store_u64(
                to, trm_number_decode(row->piece[i].type, row->piece[i].descending, trm_load_u64(from)));
    if (row->text && self->ordered) {
        to += decode_bytes(from, left, to);
    } else if (left) {
        memcpy(to, from, left);
        to += left;
    }
    return (size_t)(to - out);
}
