#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/paxos_codec.h"

#include "runtime/base/crc32c.h"

#include <string.h>

/* ---- Messages: u8 version, u8 type, fields, u32 CRC-32C of all before. ---- */
#define MESSAGE_VERSION 1u

static bool has_value(const trm_paxos_message *message)
{
    return message->type == TRM_PAXOS_ACCEPT ||
           (message->type == TRM_PAXOS_PROMISE && message->other.round > 0);
}

static void put_ballot(trm_writer *out, trm_ballot ballot)
{
    trm_put_varint(out, ballot.round);
    trm_put_u64(out, ballot.node);
}

static trm_ballot get_ballot(trm_reader *in)
{
    trm_ballot ballot;
    ballot.round = trm_get_varint_max(in, TRM_PAXOS_ROUND_MAX);
    ballot.node = trm_get_u64(in);
    if (ballot.round == 0 && ballot.node != 0)
        trm_reader_fail(in);
    return ballot;
}

void trm_paxos_encode(const trm_paxos_message *message, trm_writer *out)
{
    size_t begin = out->len;
    trm_put_u8(out, MESSAGE_VERSION);
    trm_put_u8(out, (uint8_t)message->type);
    trm_put_u64(out, message->register_id);
    trm_put_u64(out, message->store_id);
    put_ballot(out, message->ballot);
    if (message->type == TRM_PAXOS_PROMISE || message->type == TRM_PAXOS_REFUSED)
        put_ballot(out, message->other);
    if (has_value(message))
        trm_put_blob(out, message->value.bytes, message->value.len);
    if (trm_writer_ok(out))
        trm_put_u32(out, trm_crc32c(0, out->data + begin, out->len - begin));
}

trm_status trm_paxos_decode(trm_paxos_message *out, const void *bytes, size_t len, trm_err *err)
{
    const uint8_t *at = bytes;
    if (len < 6 || trm_load_u32(at + len - 4) != trm_crc32c(0, at, len - 4))
        return trm_err_set(err, TRM_ECORRUPT, "a Paxos message: the checksum does not match");
    if (at[0] != MESSAGE_VERSION)
        return trm_err_set(err, TRM_EVERSION, "a Paxos message has version %u; this program reads %u", at[0],
                           MESSAGE_VERSION);
    trm_reader in;
    trm_reader_init(&in, at + 1, len - 5);
    trm_paxos_message message = {.type = (trm_paxos_type)trm_get_u8(&in)};
    message.register_id = trm_get_u64(&in);
    message.store_id = trm_get_u64(&in);
    message.ballot = get_ballot(&in);
    if (message.type < TRM_PAXOS_PREPARE || message.type > TRM_PAXOS_REFUSED || message.ballot.round == 0)
        trm_reader_fail(&in);
    if (message.type == TRM_PAXOS_PROMISE || message.type == TRM_PAXOS_REFUSED)
        message.other = get_ballot(&in);
    if (has_value(&message)) {
        size_t value_len = 0;
        const uint8_t *value = trm_get_blob(&in, TRM_PAXOS_VALUE_BYTES_MAX, &value_len);
        message.value.len = (uint32_t)value_len;
        if (value && value_len > 0)
            memcpy(message.value.bytes, value, value_len);
    }
    if (!trm_reader_done(&in))
        return trm_err_set(err, TRM_ECORRUPT, "a Paxos message is malformed");
    *out = message;
    return TRM_OK;
}
