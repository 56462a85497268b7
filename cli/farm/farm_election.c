#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_election.h"

#include <assert.h>

const trm_queue_allocation *trm_farm_writer_of(const trm_queue_table *table)
{
    TRM_FOR_EACH (allocation, &table->allocations)
        if (allocation->profile.writes_output)
            return allocation;
    return NULL;
}

trm_owner_verdict trm_farm_judge_writer(const trm_queue_table *table, trm_farm_writer_signs signs)
{
    const trm_queue_allocation *writer = trm_farm_writer_of(table);
    assert(writer);
    trm_owner_phase phase = table->submissions.count ? TRM_OWNER_WORKING : TRM_OWNER_CONCLUDING;
    return trm_owner_judge(
        (trm_owner_signs){.phase = writer->by.epoch ? phase : TRM_OWNER_STARTING,
                          .is_locked = signs.is_locked,
                          .is_here = signs.life != TRM_QUEUE_ELSEWHERE,
                          .is_dead = signs.life == TRM_QUEUE_DEAD,
                          .is_overdue = signs.wall_ms > writer->last_ms + TRM_FARM_STARTING_MS,
                          .doubted_ms = signs.doubted_ms});
}

trm_farm_role trm_farm_choose_role(const trm_queue_table *table, const trm_queue_summary *latest,
                                   bool is_locked)
{
    bool has_writer = trm_farm_writer_of(table);
    bool is_taken = has_writer || is_locked; /* the ranks of an evicted writer may still have the output */
    if (is_taken && latest->has_ended)
        return TRM_FARM_AWAIT_OUTPUT;
    if (is_taken && latest->has_begun)
        return TRM_FARM_SERVE;
    /* Only the writer's launch checks that the output may be used, so that launch runs the first command. */
    if (has_writer)
        return TRM_FARM_AWAIT_START;
    return TRM_FARM_WRITE;
}
