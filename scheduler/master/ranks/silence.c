/* See silence.h. */
#include "scheduler/master/ranks/silence.h"

#define PULSES_MIN 10u   /* missed before either step, however slow they are */
#define ELECTIONS_MIN 2u /* users raise --election-timeout where hosts pause */

static uint32_t pulses_ms(const trm_master_config *config)
{
    return trm_stretched_ms(PULSES_MIN * TRM_PULSE_MS, config->ranks);
}

bool trm_silence_allows_overlap(const trm_spec *spec)
{
    return !spec->never_twice && !spec->queue.dir;
}

uint32_t trm_silence_early_ms(const trm_master_config *config, uint32_t false_alarms)
{
    uint32_t lost_ms = trm_silence_lost_ms(config);
    if (!trm_silence_allows_overlap(config->spec))
        return lost_ms;
    uint64_t ms = ELECTIONS_MIN * config->spec->election_timeout_ms;
    if (ms < pulses_ms(config))
        ms = pulses_ms(config);
    for (uint32_t i = 0; i < false_alarms && ms < lost_ms; i++)
        ms *= 2;
    return ms < lost_ms ? (uint32_t)ms : lost_ms;
}

uint32_t trm_silence_lost_ms(const trm_master_config *config)
{
    return pulses_ms(config) > TRM_RANK_SILENT_MS ? pulses_ms(config) : TRM_RANK_SILENT_MS;
}
