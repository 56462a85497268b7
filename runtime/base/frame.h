/* The frame around the content of a checksummed file:
 *
 *     magic · version · body · u32 CRC-32C of all before it
 *
 * The table in frame.c has the magic and the versions of each format. The module that it names there encodes
 * the body, and keeps a reader for each of those versions. Any thread. */
#ifndef TRM_RUNTIME_BASE_FRAME_H
#define TRM_RUNTIME_BASE_FRAME_H

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"

#define TRM_FRAME_HEAD_BYTES 8u /* unless the table gives another width */
#define TRM_FRAME_END_BYTES 4u
#define TRM_FRAME_BYTES (TRM_FRAME_HEAD_BYTES + TRM_FRAME_END_BYTES)

/* These numbers are not stored. */
typedef enum trm_frame_format {
    TRM_FRAME_IDENTITY,
    TRM_FRAME_PLAN,
    TRM_FRAME_EPOCH,
    TRM_FRAME_PAXOS_STORE,
    TRM_FRAME_PAXOS_REGISTER,
    TRM_FRAME_TABLE,
    TRM_FRAME_SPLIT_POINTS,
    TRM_FRAME_BUNDLE,
    TRM_FRAME_REDUCE_LIST,
    TRM_FRAME_NAMED_FILES,
    TRM_FRAME_LIBRARIES,
    TRM_FRAME_INPUT_SUMS,
    TRM_FRAME_PARAMETER_FILES,
    TRM_FRAME_REUSE_NOTE,
    TRM_FRAME_REUSE_KEYS,
    TRM_FRAME_REUSE_TEXTS,
    TRM_FRAME_REUSE_MARKER,
    TRM_FRAME_REUSE_DESCRIPTION,
    TRM_FRAME_REUSE_USED,
    TRM_FRAME_REUSE_LAUNCH,
    TRM_FRAME_REUSE_CLAIMS,
    TRM_FRAME_REUSE_DELIVERED,
    TRM_FRAME_QUEUE_FORMAT,
    TRM_FRAME_QUEUE_ENTRY,
    TRM_FRAME_QUEUE_PACK,
    TRM_FRAME_QUEUE_SNAPSHOT,
    TRM_FRAME_QUEUE_ENDED,
    TRM_FRAME_QUEUE_LIST,
    TRM_FRAME_QUEUE_BLOCK,
    TRM_FRAME_QUEUE_VARIABLES,
    TRM_FRAME_QUEUE_ONCE,
    TRM_FRAME_QUEUE_ANNEX,
    TRM_FRAME_QUEUE_WARNINGS,
    TRM_FRAME_QUEUE_JOURNAL,
    TRM_FRAME_OLD_PASSES,
    TRM_FRAME_FORMATS
} trm_frame_format;

uint32_t trm_frame_newest(trm_frame_format format);
/* Append the magic, and the newest or the given version. They return the offset of the frame in `out`. */
size_t trm_frame_begin(trm_writer *out, trm_frame_format format);
size_t trm_frame_begin_version(trm_writer *out, trm_frame_format format, uint32_t version);
/* Appends the checksum of the frame that begins at the offset `begin`. */
void trm_frame_end(trm_writer *out, size_t begin);

/* Whether the bytes begin with the magic of `format`. */
bool trm_frame_has_magic(trm_frame_format format, const void *bytes, size_t len);
/* Points `body` into the frame that fills `bytes`, and sets *version unless that is NULL. Safe on arbitrary
 * bytes. TRM_ECORRUPT: they are damaged, or of another format. TRM_EVERSION: the table lacks their version.
 * After a failure, `body` is a failed reader. The caller adds the file's name to the message. */
trm_status trm_frame_open(trm_reader *body, uint32_t *version, trm_frame_format format, const void *bytes,
                          size_t len, trm_err *err);

#endif
