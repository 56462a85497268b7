/* How long a rank may be silent before the master acts. There are two steps (ranks.h):
 *
 * - Soon, the rank's work starts elsewhere. If the rank was only slow, that costs some CPU time: its attempts
 *   may still win, and its runs count again (reclaim.h).
 * - Later, the rank is lost: it loses its vote, and its commands run elsewhere. */
#ifndef TRM_SCHEDULER_MASTER_RANKS_SILENCE_H
#define TRM_SCHEDULER_MASTER_RANKS_SILENCE_H

#include "scheduler/master/master.h"

#define TRM_RANK_SILENT_MS 10000u /* a rank that is silent this long, and for ten pulses, is lost */

/* Whether a task may start elsewhere while its first attempt may still be running. */
bool trm_silence_allows_overlap(const trm_spec *spec);
/* The time of the first step, at most that of the second. It doubles with each false alarm, because a full
 * link or a busy host would otherwise cause one after the other. */
uint32_t trm_silence_early_ms(const trm_master_config *config, uint32_t false_alarms);
uint32_t trm_silence_lost_ms(const trm_master_config *config);

#endif
