/* Paxos messages as bytes, for simulated networks. The product passes structs. */
#ifndef TRM_TESTS_SUPPORT_PAXOS_CODEC_H
#define TRM_TESTS_SUPPORT_PAXOS_CODEC_H

#include "runtime/base/bytes.h"
#include "runtime/consensus/paxos.h"

/* The largest encoded message. */
#define TRM_PAXOS_MESSAGE_BYTES_MAX (TRM_PAXOS_VALUE_BYTES_MAX + 128u)

/* Appends the encoded message. */
void trm_paxos_encode(const trm_paxos_message *message, trm_writer *out);
/* TRM_ECORRUPT on anything that trm_paxos_encode does not write; TRM_EVERSION. */
trm_status trm_paxos_decode(trm_paxos_message *out, const void *bytes, size_t len, trm_err *err);

#endif
