/* How simulated tasks go, and what they leave: of their number alone, so that it is known beforehand. */
#ifndef TRM_TESTS_SIM_TASKS_H
#define TRM_TESTS_SIM_TASKS_H

#include "jobs/model/spec.h"
#include "jobs/model/stages/stage.h"
#include "jobs/model/results/total.h"
#include "jobs/protocol/wire.h"
#include "tests/support/draw.h"

#define SIM_NO_RECORD UINT32_MAX

/* How tasks go, the same for all workers of a launch. */
typedef struct sim_habits {
    uint64_t task_min_ns, task_max_ns;
    unsigned fail_permille;   /* attempts that fail in a way that counts */
    unsigned refuse_permille; /* … that are refused without being begun */
    unsigned empty_permille;  /* maps that emit nothing; by task, not by attempt */
    uint32_t poison_task;     /* this map always fails; UINT32_MAX: none */
    unsigned bad_permille;    /* maps with bad records, see sim_bad_records; by task */
    uint64_t hang_ns;         /* so long an attempt takes that comes to a bad record: it times out */
    bool writes_parts;        /* parts as files in `fs` */
    bool leaves_nothing;      /* no output, no counters: empty tasks */
    /* Only for real workers. If set, each attempt makes another run, and a reader puts here trm_versions_add
     * over those whose records it has read, under sim_attempt_key. */
    struct trm_int_map *read_versions;
} sim_habits;

static inline uint64_t sim_attempt_key(uint32_t task, uint32_t attempt)
{
    return (task + 1ull) << 32 | attempt;
}

/* With real workers, every third run has a single partition. */
static inline bool sim_has_partition(uint32_t task, uint32_t partition, uint32_t partitions)
{
    return task % 3 || partition == task / 3 % partitions;
}

/* A job without input. Its outputs lie in directories of their own, but for the first of one or of three. */
#define SIM_OUTPUTS_MAX 3u
trm_metadata sim_metadata(const char *name, uint32_t outputs);

/* Makes it the metadata of a program: the job hands its pairs on to others, and what the last one leaves is
 * what it would have left. `draw`: which there are, and what reads what. */
void sim_program(trm_metadata *self, trm_draw *draw);

/* Makes the maps those of two sources, the first of which has so many. */
void sim_two_sources(trm_stages *stages, uint32_t first);

/* What every attempt of a task counts, adds and leaves, so that the sums are known beforehand. Samples,
 * split points and drivers are no part of the result, and count nothing. */
void sim_task_counters(const trm_stages *stages, uint32_t task, trm_counters *out);
/* Adds what the task does. A sum of doubles would depend on the order of tasks. */
#define SIM_TOTALS 2u
void sim_task_totals(const trm_stages *stages, uint32_t task, trm_exact_total totals[SIM_TOTALS]);
/* Of a part in an output; 0: it has none there, and perhaps one in others. */
uint64_t sim_part_bytes(uint32_t part, uint32_t output);
/* A map task has SIM_RECORDS records, of which some may be bad: a killer, and a spoiler after which another
 * record kills. Fills in those that must be left out, ascending; returns how many. */
#define SIM_RECORDS 100u
unsigned sim_bad_records(const sim_habits *habits, uint32_t map, uint32_t out[2]);
bool sim_map_is_empty(const sim_habits *habits, uint32_t map);

/* The record at which the attempt dies; SIM_NO_RECORD: it does not. */
uint32_t sim_map_dies_at(const sim_habits *habits, uint32_t map, const trm_order *order);

#endif
