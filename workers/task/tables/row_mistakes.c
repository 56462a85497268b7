#include "workers/task/tables/row_mistakes.h"

#include <math.h>
#include <string.h>

#define BYTES_EXAMINED 256u   /* of a text */
#define NUMBERS_EXAMINED 32u  /* of a row */
#define USUAL_DOUBLE_MAX 1e15 /* larger ones end with a letter, as words do */
#define USUAL_INTEGER_MAX (1ull << 40)

uint32_t trm_pairs_to_examine(const trm_attempt *self, uint32_t output)
{
    trm_format format = self->job->out[output].format;
    if (format == TRM_PAIRS || format == TRM_RAW || format == TRM_RECORDS)
        return 0;
    return trm_has_trait(self->env, TRM_TRAIT_INPUT_TEXT) ? 0 : TRM_PAIRS_EXAMINED;
}

static bool has_control_byte(const uint8_t *text, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (text[i] < ' ' && (!text[i] || !strchr("\a\b\t\n\v\f\r\033\034\035\036\037", text[i])))
            return true;
    return false;
}

/* Checks only that each character has as many bytes as its first one says. */
static bool is_like_utf8(const uint8_t *text, size_t len)
{
    int missing = 0;
    for (size_t i = 0; i < len; i++) {
        bool continues = (text[i] & 0xc0) == 0x80;
        if (continues != (missing > 0))
            return false;
        if (continues)
            missing--;
        else
            missing = (text[i] >= 0xc0) + (text[i] >= 0xe0) + (text[i] >= 0xf0);
    }
    return !missing;
}

/* A double such as 0.1 has no control byte. */
static bool is_like_doubles(const uint8_t *text, size_t len)
{
    if (len % sizeof(double) || is_like_utf8(text, len))
        return false;
    for (size_t at = 0; at < len; at += sizeof(double)) {
        double number;
        memcpy(&number, text + at, sizeof number);
        if (!(fabs(number) < USUAL_DOUBLE_MAX && fabs(number) > 1 / USUAL_DOUBLE_MAX))
            return false;
    }
    return true;
}

static void examine(trm_attempt *self, const char *what, const trm_row *declared, const uint8_t *bytes,
                    size_t len)
{
    if (!len || !trm_row_fits(declared, len))
        return;
    const trm_row row = trm_row_of_length(declared, len);
    for (uint32_t i = 0; i < row.numbers && i < NUMBERS_EXAMINED; i++) {
        uint64_t bits = trm_load_u64(bytes + i * sizeof bits);
        if (trm_row_type(&row, i) == 'f' && bits && bits < USUAL_INTEGER_MAX)
            trm_warning(&self->task,
                        "job '%s' wrote a double below 1e-311 as number %u of a %s: if that is the integer "
                        "%llu, give it 'u' or 'i' in the row, in the order of your struct [row-types]",
                        self->job->name, i + 1, what, (unsigned long long)bits);
    }
    size_t skipped = row.numbers * sizeof(uint64_t), text_len = len - skipped;
    if (text_len > BYTES_EXAMINED)
        text_len = BYTES_EXAMINED;
    if (has_control_byte(bytes + skipped, text_len) || is_like_doubles(bytes + skipped, text_len))
        trm_warning(&self->task,
                    "job '%s' wrote binary bytes as text, in a %s of %zu bytes: if they are numbers, emit "
                    "uint64_t, int64_t or double and declare their row, such as .%s = \"f\" (in .out for "
                    "those of a reduce); for binary files use .format = TRM_RAW or TRM_PAIRS [row-types]",
                    self->job->name, what, len, what);
}

void trm_warn_of_row_mistakes(trm_attempt *self, uint32_t output, const void *key, size_t key_len,
                              const void *value, size_t value_len)
{
    examine(self, "key", &self->shape->out_key[output], key, key_len);
    examine(self, "value", &self->shape->out_value[output], value, value_len);
}
