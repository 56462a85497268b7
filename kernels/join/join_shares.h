/* Divides the frequent keys of join among reduce tasks.
 *
 * Every key ends with a zero byte and the number of a share, which is 0 for ordinary keys. The left lines of
 * a frequent key are dealt out to its shares, and each share gets a copy of its right lines.
 *
 * Matches would be lost if two maps disagreed about the frequent keys. So each map that has taken them from a
 * sample emits their checksum under the empty key, and a reduce compares the checksums. */
#ifndef TRM_KERNELS_JOIN_SHARES_H
#define TRM_KERNELS_JOIN_SHARES_H

#include "join_pairs.h"

#define JOIN_SHARE_BYTES 3u /* at the end of each key */

/* `list` has frequent keys between commas; each gets `shares`. Returns NULL, or what is wrong. */
const char *join_shares_configure(const char *list, uint64_t shares, bool writes_matches);

/* Call it in the setup of each map. With `samples`, it also finds frequent keys in a sample of left. */
void join_shares_begin(trm_task *task, const join_layout *layout, bool samples);
void join_shares_emit(trm_task *task, const join_pair *pair);

/* The reduce of the empty key. Returns as trm_fail does. */
int join_shares_compare(trm_task *task, trm_records *checksums);

#endif
