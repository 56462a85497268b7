/* Durable storage for a Paxos acceptor: a directory with a random identity, chosen at creation, and one
 * small file per register. Each file is written atomically (temporary file, sync, rename, directory sync)
 * before the reply is sent. Any process that sees the directory may answer for the store: it locks, reads,
 * decides and writes.
 *
 *   identity        "trm-pxid", u32 version, u64 store id, u32 CRC-32C of all before
 *   register-HEX16  "trm-pxrg", u32 version, u64 store id, u64 register id,
 *                   promised u64 round u64 node, accepted u64 round u64 node,
 *                   u32 value length, value, u32 CRC-32C of all before
 *   lock            empty; locked while an answer is made
 *
 * A wiped and recreated directory has a new identity. It does not answer requests to the old one, whose
 * promises it does not know. Calls block for a sync. Any thread; one call at a time per directory
 * (TRM_AGAIN).
 */
#ifndef TRM_RUNTIME_CONSENSUS_PAXOS_STORE_H
#define TRM_RUNTIME_CONSENSUS_PAXOS_STORE_H

#include "runtime/consensus/paxos.h"
#include "runtime/os/fs.h"

/* Creates the store with the random `store_id` unless it exists, and sets *out to its actual id. Never
 * replaces an unreadable identity, but returns TRM_ECORRUPT or TRM_EVERSION. */
trm_status trm_paxos_store_make(trm_fs *fs, const char *dir, uint64_t store_id, uint64_t *out, trm_err *err);
/* TRM_ELOST: there is no store. */
trm_status trm_paxos_store_id(trm_fs *fs, const char *dir, uint64_t *out, trm_err *err);

/* Answers `request` for register `register_id` only, so that incoming messages cannot fill the disk with
 * other registers. TRM_OK: send *answer. TRM_ELOST: the request is for another store or register, or the
 * store is gone; send nothing. TRM_AGAIN: another process holds the lock; retry. TRM_EIO, TRM_ENOSPACE,
 * TRM_ECORRUPT, TRM_EVERSION: send nothing; earlier promises still hold. */
trm_status trm_paxos_store_answer(trm_fs *fs, const char *dir, uint64_t register_id,
                                  const trm_paxos_message *request, trm_paxos_message *answer, trm_err *err);
/* The state of a register; one that nobody has written has round 0. */
trm_status trm_paxos_store_read(trm_fs *fs, const char *dir, uint64_t register_id, trm_paxos_acceptor *out,
                                trm_err *err);

/* Encode and decode a register's file, without I/O. */
void trm_paxos_register_encode(const trm_paxos_acceptor *state, trm_writer *out);
trm_status trm_paxos_register_decode(trm_paxos_acceptor *out, const uint8_t *bytes, size_t len, trm_err *err);

#endif
