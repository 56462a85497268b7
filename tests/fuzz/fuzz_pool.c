/* What one process of a pool reads from another: any bytes at all, as a message and as a ring. */
#include "workers/executor/board.h"
#include "workers/executor/pool_wire.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void decode(const uint8_t *bytes, size_t len)
{
    static trm_pool_ready ready;
    static trm_pool_died died;
    static trm_report report;
    static trm_order orders[TRM_POOL_QUEUE_MAX];
    trm_pool_setup_msg setup = {0};
    trm_pool_command command;
    uint64_t generation;
    unsigned count;
    trm_reader in;
    trm_reader_init(&in, bytes, len);
    uint8_t kind = trm_get_u8(&in);
    switch (kind) {
    case TRM_POOL_KIND_SETUP:
        trm_pool_setup_decode(&setup, &in);
        trm_stages_close(&setup.stages);
        trm_calls_close(&setup.calls);
        break;
    case TRM_POOL_KIND_ORDERS:
        trm_pool_orders_decode(&generation, orders, TRM_POOL_QUEUE_MAX, &count, &in);
        if (count > TRM_POOL_QUEUE_MAX)
            abort();
        break;
    case TRM_POOL_KIND_READY:
        trm_pool_ready_decode(&ready, &in);
        break;
    case TRM_POOL_KIND_REPORT:
        trm_pool_report_decode(&generation, &report, &in);
        if (trm_reader_done(&in) &&
            (report.text_len > TRM_TEXT_BYTES_MAX || report.unreadable_len > TRM_UNREADABLE_BYTES_MAX))
            abort();
        break;
    case TRM_POOL_KIND_DIED:
        trm_pool_died_decode(&died, &in);
        break;
    default:
        trm_pool_command_decode(&command, (trm_pool_kind)kind, &in);
    }
}

/* A channel in which user code has written these bytes: the ring's begin, its head, its words. */
static void take(const uint8_t *bytes, size_t len)
{
    static trm_channel channel;
    static uint8_t out[TRM_RING_RECORD_BYTES_MAX];
    char words[256];
    trm_channel_reset(&channel, 1);
    if (len < 16)
        return;
    memcpy(&channel.head, bytes, 8);
    memcpy(&channel.words_end, bytes + 8, 8);
    memcpy(channel.ring, bytes + 16, len - 16 < TRM_RING_BYTES ? len - 16 : TRM_RING_BYTES);
    size_t got;
    for (unsigned i = 0; i < 64 && trm_channel_take(&channel, out, &got) == TRM_OK; i++)
        decode(out, got);
    if (trm_channel_words(&channel, channel.words_since, words, sizeof words) >= sizeof words)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    decode(bytes, len);
    take(bytes, len);
    return 0;
}
