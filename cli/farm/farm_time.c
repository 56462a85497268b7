#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_time.h"

#include "launcher/deadline.h"
#include "runtime/base/clock.h"

#include <inttypes.h>

static uint64_t given_left_ms(trm_farm *self)
{
    uint64_t now_ns = trm_clock_now_ns(), given_ms = self->run.time_left_ms;
    if (!self->timed_ns)
        self->timed_ns = now_ns;
    uint64_t gone_ms = (now_ns - self->timed_ns) / TRM_NS_PER_MS;
    return given_ms > gone_ms ? given_ms - gone_ms : 0;
}

static uint64_t batch_left_ms(trm_farm *self)
{
    uint64_t wall_ms = trm_clock_wall_ms();
    if (!self->batch_end_ms)
        self->batch_end_ms = trm_deadline_of_batch_job(wall_ms);
    return self->batch_end_ms > wall_ms ? self->batch_end_ms - wall_ms : 0;
}

static bool check_enough(uint64_t left_ms)
{
    if (left_ms >= TRM_TIME_LEFT_MS_MIN)
        return true;
    trm_error("stopped shortly before the time limit; run the same command to resume the job");
    return false;
}

bool trm_farm_time_pass_on(trm_farm *self)
{
    if (!self->run.time_left_ms)
        return true;
    uint64_t left_ms = given_left_ms(self);
    if (!check_enough(left_ms))
        return false;
    trm_run_line_put(&self->line, "--time-left=%" PRIu64 "ms", left_ms);
    return true;
}

bool trm_farm_time_allows_wait(trm_farm *self)
{
    return check_enough(self->run.time_left_ms ? given_left_ms(self) : batch_left_ms(self));
}
