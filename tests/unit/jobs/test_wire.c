/* jobs/protocol/wire: every field of every message arrives, up to its limit; a truncated or invalid message
 * does not.
 */
#include "jobs/protocol/wire.h"

#include "runtime/base/codec.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define TASK (TRM_TASK_NUMBERS_MAX - 1)
#define RANK (TRM_RANKS_MAX - 1)
#define U32(n) (UINT32_MAX - (n))
#define U64(n) (UINT64_MAX - (n))
#define BYTES(text) ((const uint8_t *)(text))

static trm_writer out;
static trm_reader in;

static trm_reader *first_bytes(size_t len)
{
    trm_reader_init(&in, out.data, len);
    return &in;
}

/* Declares `sent` and `got`; both are static, so their padding is zero. */
#define SEND(type, valid, ...)                                                                               \
    static const trm_##type sent = {__VA_ARGS__};                                                            \
    static trm_##type got;                                                                                   \
    trm_writer_reset(&out);                                                                                  \
    trm_##type##_encode(&sent, &out);                                                                        \
    for (size_t len = 0; len <= out.len; len++) {                                                            \
        trm_##type##_decode(&got, first_bytes(len));                                                         \
        assert_int_equal(trm_reader_done(&in), (valid) && len == out.len);                                   \
    }

#define ARRIVES(type, ...)                                                                                   \
    do {                                                                                                     \
        SEND(type, true, __VA_ARGS__);                                                                       \
        assert_memory_equal(&got, &sent, sizeof got);                                                        \
    } while (0)

#define IS_VALID(valid, type, ...)                                                                           \
    do {                                                                                                     \
        SEND(type, valid, __VA_ARGS__);                                                                      \
    } while (0)

/* Compares a field that points into the frame, and makes the pointers equal. */
#define BORROWED(field) (assert_memory_equal(got.field, sent.field, sent.field##_len), got.field = sent.field)

static void plain_messages_arrive(void **state)
{
    ARRIVES(order, .probe = true, .skips_count = 16, .is_capped = true, .lacks_inputs = true,
            .read_attempts = UINT32_MAX, .task = TASK, U32(0), U32(2), U32(1),
            .skip = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, U32(3)});
    ARRIVES(order, .probe = true, .first = 4, .end = 4);
    ARRIVES(order, .probe = true, .only_ends = true, .first = 4, .end = 9);
    ARRIVES(order, .skips_count = 1);
    ARRIVES(order, .needs_new_executor = true);
    ARRIVES(order, .has_command = true, .task = TRM_COMMAND_TASKS_FIRST,
            .command = {1ull << 40, U64(0), {2, 3, 4}, 10, 9, 5, true, 1, {6, 7, 8, U64(1)}, U64(2)});
    ARRIVES(resync, true);
    ARRIVES(output_at, TASK, U32(0), RANK, 1);
    ARRIVES(recovered, {U64(0), "/store"}, true);
    ARRIVES(copy, TASK, U32(0), RANK, U64(0));
    ARRIVES(copied, TASK, U32(0), U64(0), TRM_ENOSPACE, U64(1));
    ARRIVES(pulse, U32(0), U32(1), U64(0), U64(1), U64(2), U64(3), U64(4), U64(5), true);
    ARRIVES(blocked, U32(0), true, "read /in");
    ARRIVES(begun, TASK, U32(0), U32(1), TRM_EXECUTORS_MAX - 1, U64(0), U32(2), true, false);
    ARRIVES(begun, .has_own_files = true);
    ARRIVES(leads, 3, {0, 1, RANK}, true);
    ARRIVES(begin, U64(1), 5, 3, "abc", 2, {{RANK, U64(0)}, {1, 2}}, NULL, 0);
    ARRIVES(begin, .neighbours = TRM_BEGIN_NEIGHBOURS_MAX);
    ARRIVES(end, 255, true, "why", true);
    ARRIVES(fetch, TASK, U32(0), TRM_PARTITIONS_MAX - 1, TRM_PARTITIONS_MAX, U64(0), TRM_FETCH_BLOCK_BYTES, 0,
            NULL, U64(1));
}

static void a_hello_arrives(void **state)
{
    static char cores[] = "cores";
    SEND(hello, true, TRM_EJOB, "why", "host", U64(0), U64(1), U64(2), TRM_EXECUTORS_MAX, U64(3),
         {TRM_NEEDS_CORES_MAX, 2, 3}, cores, 5, .run_store = "/store");
    BORROWED(bindings);
    assert_memory_equal(&got, &sent, sizeof got);
}

static void a_block_arrives(void **state)
{
    SEND(block, true, TASK, U32(0), 2, 5, TRM_OK, U32(1), U64(3), U64(0), BYTES("abc"), 3, 0, U32(2), U32(3),
         TRM_CODEC_ZSTD, 3);
    BORROWED(bytes);
    assert_memory_equal(&got, &sent, sizeof got);
}

static void a_report_arrives(void **state)
{
    SEND(report, true, TASK, U32(0), TRM_ENOSPACE, false, true, true, true, false, true, true, UINT16_MAX,
         U32(1), TRM_EXECUTORS_MAX - 1, U64(0), U64(1), {1, 2, 3, 4, 5, 6, 7, U64(2), "key"},
         {{U64(3), U64(4), U32(2), UINT32_MAX}, [TRM_OUTPUTS_MAX - 1] = {1, 2, 3, 0}},
         {{8, [TRM_COUNTER_COUNT - 1] = U64(5)}}, NULL, 0, "why", 3, BYTES("lost"), 4, BYTES("calls"), 5,
         BYTES("mind"), 4, BYTES("result"), 6, {BYTES("\1\2"), 2, false}, NULL, 0, BYTES("\1f\3crc!"), 7,
         U32(3));
    assert_true(got.is_over_quota && got.is_unstored && got.has_costly_process);
    assert_int_equal(got.failed_exit, UINT16_MAX);
    assert_memory_equal(got.partitions.bytes, "\1\2", 2);
    got.partitions.bytes = sent.partitions.bytes;
    got.totals = NULL;
    BORROWED(text);
    BORROWED(unreadable);
    BORROWED(warnings);
    BORROWED(result);
    BORROWED(asked);
    BORROWED(kept);
    assert_memory_equal(&got, &sent, sizeof got);
}

#define ARRIVES_ALONE(field)                                                                                 \
    do {                                                                                                     \
        SEND(report, true, .field = 1);                                                                      \
        assert_int_equal(got.field, 1);                                                                      \
    } while (0)

static void an_optional_field_arrives_alone(void **state)
{
    ARRIVES_ALONE(probe);
    ARRIVES_ALONE(effort.cpu_ms);
    ARRIVES_ALONE(effort.queued_ms);
    ARRIVES_ALONE(effort.read_ms);
    ARRIVES_ALONE(effort.write_ms);
    ARRIVES_ALONE(effort.sync_ms);
    ARRIVES_ALONE(effort.sort_ms);
    ARRIVES_ALONE(effort.compress_ms);
    ARRIVES_ALONE(effort.key_records);
    ARRIVES_ALONE(output[1].bytes);
    ARRIVES_ALONE(output[1].records);
    ARRIVES_ALONE(output[1].crc);
    {
        SEND(report, true, .output[0].checksum = TRM_CHECKSUM_MARK, .read_attempts = 7);
        assert_true(got.output[0].checksum == TRM_CHECKSUM_MARK && got.read_attempts == 7);
    }
    {
        SEND(report, true, .status = TRM_EKERNEL, .has_advanced = true);
        assert_true(got.has_advanced && !got.ran_after_others);
    }
    {
        SEND(report, true, .status = TRM_EFENCED, .would_write = true);
        assert_true(got.would_write);
    }
}

static void impossible_values_are_refused(void **state)
{
    IS_VALID(false, order, .task = TASK + 1);
    IS_VALID(false, order, .probe = true, .first = 5, .end = 4);
    IS_VALID(false, order, .has_command = true, .task = 1, .command.needs.cores = 1);
    IS_VALID(false, order, .skips_count = 2, .skip = {4, 4});
    IS_VALID(false, hello, .status = TRM_EJOB, .executors = TRM_EXECUTORS_MAX + 1);
    IS_VALID(false, hello, .status = 3);
    IS_VALID(false, report, .status = 3);
    IS_VALID(false, report, .record = 1);
    IS_VALID(false, report, .executor = TRM_EXECUTORS_MAX + 1);
    IS_VALID(false, report, .probe = true, .output[0].bytes = 1);
    IS_VALID(false, report, .probe = true, .output[0].records = 1);
    IS_VALID(false, output_at, .rank = RANK + 1);
    IS_VALID(false, output_at, .empty = 2);
    IS_VALID(false, copy, .rank = RANK + 1);
    IS_VALID(false, copied, .status = 3);
    IS_VALID(false, leads, 2, {4, 4}, false);
    IS_VALID(false, begin, .neighbours = 1, .neighbour[0].rank = RANK + 1);
    IS_VALID(false, end, .exit_code = 256);
    IS_VALID(false, fetch, .first = 2, .last = 1);
    IS_VALID(false, fetch, .last = TRM_PARTITIONS_MAX + 1);
    IS_VALID(false, fetch, .bytes = TRM_FETCH_BYTES_MAX + 1);
    IS_VALID(true, fetch, .more = 1, .names = BYTES("12345678"));
    IS_VALID(false, fetch, .offset = 1, .more = 1, .names = BYTES("12345678"));
    IS_VALID(true, block, .total_bytes = 3, .bytes = BYTES("abc"), .bytes_len = 3, .more = 1);
    IS_VALID(false, block, .total_bytes = 4, .bytes = BYTES("abc"), .bytes_len = 3, .more = 1);
    IS_VALID(false, block, .offset = 10, .total_bytes = 9);
    IS_VALID(true, block, .total_bytes = 9, .bytes = BYTES("abc"), .bytes_len = 3, .codec = 1, .raw_len = 9);
    IS_VALID(false, block, .total_bytes = 8, .bytes = BYTES("abc"), .bytes_len = 3, .codec = 1, .raw_len = 9);
    IS_VALID(false, block, .total_bytes = 9, .bytes = BYTES("abc"), .bytes_len = 3, .codec = 1, .raw_len = 2);
    IS_VALID(false, block, .total_bytes = 9, .bytes = BYTES("abc"), .bytes_len = 3, .codec = 3, .raw_len = 9);
    IS_VALID(false, block, .total_bytes = 9, .bytes = BYTES("abc"), .bytes_len = 3, .raw_len = 9);
    IS_VALID(false, block, .offset = 7, .total_bytes = 9, .bytes = BYTES("abc"), .bytes_len = 3);
    IS_VALID(false, block, .status = TRM_ELOST, .total_bytes = 9, .bytes = BYTES("abc"), .bytes_len = 3);
    IS_VALID(true, block, .status = TRM_ELOST, .offset = 10);
}

/* Lists that no encoder writes, and that would overrun their arrays. */
static void lists_that_are_too_long_are_refused(void **state)
{
    uint8_t bytes[255];
    trm_order order;
    trm_leads leads;
    trm_output_file files[TRM_OUTPUTS_MAX + 1];
    for (uint8_t i = 0; i < sizeof bytes; i++)
        bytes[i] = i;
    trm_reader_init(&in, bytes + TRM_OUTPUTS_MAX + 1, 100);
    trm_output_files_decode(files, &in);
    assert_false(trm_reader_ok(&in));
    bytes[0] = TRM_LEADS_VOTERS_MAX + 1;
    trm_reader_init(&in, bytes, 100);
    trm_leads_decode(&leads, &in);
    assert_false(trm_reader_ok(&in));
    bytes[0] = 2; /* with skips */
    bytes[3] = TRM_ORDER_SKIPS_MAX + 1;
    trm_reader_init(&in, bytes, 100);
    trm_order_decode(&order, &in);
    assert_false(trm_reader_ok(&in));
}

static void a_drivers_request_is_applied_whole_or_not_at_all(void **state)
{
    static trm_stages stages, got_stages;
    trm_calls calls = {0}, got = {0};
    assert_int_equal(trm_calls_add(&calls, &(trm_call){.job = 1}), TRM_OK);
    assert_true(trm_stages_add_driver(&stages, 0));
    trm_writer_reset(&out);
    trm_asked_encode(&calls, &stages, 0, &out);
    for (size_t len = 0; len <= out.len; len++) {
        trm_asked_decode(&got, &got_stages, first_bytes(len));
        assert_int_equal(got.count + got_stages.count, len == out.len ? 2 : 0);
    }
    trm_calls_close(&calls);
    trm_calls_close(&got);
}

static void every_byte_of_a_frame_is_checked(void **state)
{
    static const struct {
        uint8_t at, value;
        trm_status status;
    } sealed[] = {{0, 'X', TRM_ECORRUPT},
                  {4, TRM_WIRE_VERSION - 1, TRM_EVERSION},
                  {4, TRM_WIRE_VERSION + 1, TRM_EVERSION},
                  {6, 0, TRM_ECORRUPT},
                  {6, TRM_WIRE_TYPE_MAX + 1, TRM_ECORRUPT},
                  {7, 1, TRM_ECORRUPT},
                  {6, TRM_WIRE_TYPE_MAX, TRM_OK}};
    trm_wire_header got;
    for (size_t i = 0; i < sizeof sealed / sizeof *sealed; i++) {
        trm_wire_begin(&out, &(trm_wire_header){TRM_WIRE_HELLO, U64(0), U64(1), 0});
        trm_put_u32(&out, 7);
        out.data[sealed[i].at] = sealed[i].value;
        trm_wire_seal(&out);
        assert_int_equal(trm_wire_open(out.data, out.len, &got, &in), sealed[i].status);
    }
    assert_true(got.epoch == U64(0) && got.term == U64(1) && trm_get_u32(&in) == 7);
    for (size_t at = 0; at < out.len; at++) {
        assert_int_equal(trm_wire_open(out.data, at, &got, &in), TRM_ECORRUPT);
        out.data[at] ^= 1;
        assert_int_not_equal(trm_wire_open(out.data, out.len, &got, &in), TRM_OK);
        out.data[at] ^= 1;
    }
    trm_writer_close(&out);
}

static void the_checksum_of_a_block_covers_its_longest_head(void **state)
{
    static const uint8_t bytes[TRM_FETCH_BLOCK_BYTES];
    trm_wire_header header = {.type = TRM_WIRE_BLOCK};
    trm_block block = {U32(0),
                       U32(0),
                       U32(0),
                       U32(0),
                       TRM_OK,
                       U32(0),
                       U64(0),
                       U64(0),
                       bytes,
                       sizeof bytes,
                       TRM_FETCH_MORE_MAX,
                       U32(0),
                       0,
                       TRM_CODEC_ZSTD,
                       sizeof bytes};
    trm_wire_begin(&out, &header);
    trm_block_encode(&block, &out);
    trm_wire_seal(&out);
    assert_true(out.len - sizeof bytes <= TRM_BLOCK_HEAD_BYTES);
    for (size_t at = 0; at <= TRM_BLOCK_HEAD_BYTES; at++) {
        out.data[at] ^= 1;
        assert_int_equal(trm_wire_open(out.data, out.len, &header, &in) == TRM_OK,
                         at == TRM_BLOCK_HEAD_BYTES);
        out.data[at] ^= 1;
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(plain_messages_arrive),
        cmocka_unit_test(a_hello_arrives),
        cmocka_unit_test(a_block_arrives),
        cmocka_unit_test(a_report_arrives),
        cmocka_unit_test(an_optional_field_arrives_alone),
        cmocka_unit_test(impossible_values_are_refused),
        cmocka_unit_test(lists_that_are_too_long_are_refused),
        cmocka_unit_test(a_drivers_request_is_applied_whole_or_not_at_all),
        cmocka_unit_test(every_byte_of_a_frame_is_checked),
        cmocka_unit_test(the_checksum_of_a_block_covers_its_longest_head),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
