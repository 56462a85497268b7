/* trm_take_lines of trireme.h. */
#include "config.h" /* memrchr */

#include "runtime/base/min_max.h"
#include "workers/task/tables/input_table.h"

#define LANE_COUNT_MAX 255u

/* The compiler has good code only for vectors of the processor's own width. */
#define DEFINE_COUNT(name, bytes)                                                                            \
    static size_t name(const char *at, size_t len)                                                           \
    {                                                                                                        \
        typedef uint8_t lanes __attribute__((vector_size(bytes), aligned(1)));                               \
        size_t all = 0;                                                                                      \
        while (len >= 2 * sizeof(lanes)) {                                                                   \
            const lanes *next = (const lanes *)at;                                                           \
            lanes some = {0};                                                                                \
            size_t turns = trm_smaller(len / (2 * sizeof some), LANE_COUNT_MAX / 2);                         \
            for (size_t turn = 0; turn < turns; turn++, next += 2)                                           \
                some -= (lanes)(next[0] == '\n') + (lanes)(next[1] == '\n');                                 \
            for (size_t i = 0; i < sizeof some; i++)                                                         \
                all += some[i];                                                                              \
            len -= turns * 2 * sizeof some;                                                                  \
            at = (const char *)next;                                                                         \
        }                                                                                                    \
        for (size_t i = 0; i < len; i++)                                                                     \
            all += at[i] == '\n';                                                                            \
        return all;                                                                                          \
    }

DEFINE_COUNT(count_portably, 16)
#if defined(__x86_64__)
__attribute__((target("avx2"))) static size_t count_with_avx2(const char *at, size_t len);
DEFINE_COUNT(count_with_avx2, 32)
#endif

static size_t count_newlines(const char *at, size_t len)
{
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx2"))
        return count_with_avx2(at, len);
#endif
    return count_portably(at, len);
}

/* Whether the next lines are records as they stand, and nothing counts on seeing each of them. */
static bool has_plain_lines(const trm_attempt *self)
{
    const trm_record_reader *reader = &self->reader;
    const trm_text_rules *rules = &reader->rules[reader->source];
    bool is_only_text = rules->reading == TRM_READ_TEXT && !rules->separators && !reader->quotes;
    return reader->lines && (!reader->picky || is_only_text) && !reader->needs_filter &&
           reader->at < reader->limit && !reader->one_line && !reader->rules[reader->source].batches &&
           self->mode != TRM_EMIT_SAMPLE && self->mode != TRM_EMIT_COMBINE;
}

size_t trm_take_lines(trm_task *task, trm_record *block, size_t bytes_max)
{
    trm_attempt *self = trm_attempt_of(task);
    trm_record_reader *reader = &self->reader;
    if (!has_plain_lines(self))
        return 0;
    size_t most = trm_smaller(bytes_max, reader->line_bytes_max); /* the reader refuses a longer line */
    most = trm_smaller(most, (size_t)(reader->limit - reader->at));
    for (const char *byte = "\r\xef"; reader->picky && *byte; byte++) { /* CRLF, and a byte order mark */
        const char *found = memchr(reader->at, *byte, most);
        if (found)
            most = (size_t)(found - reader->at);
    }
    char *last = memrchr(reader->at, '\n', most);
    if (!last)
        return 0;
    *block = reader->record;
    block->data = reader->at;
    block->len = (size_t)(last + 1 - reader->at);
    block->offset = reader->base + (uint64_t)(reader->at - reader->buffer);
    size_t lines = count_newlines(block->data, block->len);
    reader->at = last + 1;
    reader->records_in += lines;
    return lines;
}
