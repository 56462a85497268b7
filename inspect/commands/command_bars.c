#include "config.h" /* system extensions, before any header of the system */

#include "inspect/commands/command_bars.h"

#define LANES_MAX 4096u /* of a host */
/* There are at most EVEN_MAX + APART_MAX bars, and one more per lane. */
#define EVEN_MAX 20000u
#define APART_MAX 60000u /* up to here, pauses, failures and long commands begin a new bar */
#define PAUSE_MS 100u
#define LONG_TIMES 10u

static uint64_t key_of(uint32_t rank, uint32_t lane)
{
    return (uint64_t)rank * LANES_MAX + lane + 1;
}

static trm_command_bar *last_of(const trm_command_bars *self, uint32_t rank, uint32_t lane)
{
    uint64_t count = trm_int_map_get(&self->last, key_of(rank, lane));
    return count ? self->bars.at + count - 1 : NULL;
}

/* The lane that became free last leaves the others to commands that began earlier and end later. */
static uint32_t choose_lane(const trm_command_bars *self, uint32_t rank, uint64_t from_ms)
{
    const trm_command_bar *best = NULL;
    uint32_t lane = 0;
    for (; lane < LANES_MAX; lane++) {
        const trm_command_bar *last = last_of(self, rank, lane);
        if (!last)
            break;
        if (last->to_ms <= from_ms && (!best || last->to_ms > best->to_ms))
            best = last;
    }
    return best ? best->lane : lane % LANES_MAX;
}

static bool continues(const trm_command_bars *self, const trm_command_bar *last, const trm_command_bar *next)
{
    if ((uint64_t)last->commands * EVEN_MAX >= self->total)
        return false;
    if (self->bars.count >= APART_MAX)
        return true;
    uint64_t mean_ms = (last->to_ms - last->from_ms) / last->commands;
    bool is_long = next->to_ms - next->from_ms > mean_ms * LONG_TIMES + PAUSE_MS;
    return !is_long && next->from_ms <= last->to_ms + PAUSE_MS && !last->failed == !next->failed;
}

bool trm_command_bars_add(trm_command_bars *self, uint32_t rank, const trm_queue_result *result)
{
    trm_command_bar next = {.from_ms = result->began_ms,
                            .to_ms = result->began_ms + result->took_us / 1000,
                            .id = trm_queue_ref_id(result->ref),
                            .number = result->number,
                            .rank = rank,
                            .lane = choose_lane(self, rank, result->began_ms),
                            .commands = 1,
                            .failed = !trm_queue_succeeded(result)};
    trm_command_bar *last = last_of(self, rank, next.lane);
    if (last && continues(self, last, &next)) {
        if (next.to_ms > last->to_ms)
            last->to_ms = next.to_ms;
        last->commands++;
        last->failed += next.failed;
        return true;
    }
    return TRM_PUSH(&self->bars, next) &&
           trm_int_map_put(&self->last, key_of(rank, next.lane), self->bars.count);
}

void trm_command_bars_close(trm_command_bars *self)
{
    TRM_VEC_CLOSE(&self->bars);
    trm_int_map_close(&self->last);
}
