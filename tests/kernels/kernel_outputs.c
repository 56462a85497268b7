/* examples/sessions.c behind a gate: reduces from number `after` on make `gate`.waiting and wait until the
 * file `gate` is there. So some parts of both outputs are in place, and others are not. */
#include "jobs/trireme.h"

#pragma push_macro("TRM_JOB")
#undef TRM_JOB
#define TRM_JOB(id, ...) __attribute__((unused)) static const trm_job id = {__VA_ARGS__}
#include "examples/sessions.c"
#pragma pop_macro("TRM_JOB")

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

TRM_PARAM(const char *, gate, "/", "the file");
TRM_PARAM(uint64_t, after, 0, "the first reduce that waits");

static int setup(trm_task *task)
{
    char waiting[4096];
    if (!task->reducing || task->index < after)
        return 0;
    snprintf(waiting, sizeof waiting, "%s.waiting", gate);
    close(open(waiting, O_CREAT | O_WRONLY, 0600));
    while (access(gate, F_OK) != 0)
        usleep(10000);
    return 0;
}

TRM_JOB(
    outputs, .setup = setup,
    .in = {[USERS] = {.from = "users", .map = map}, [EVENTS] = {.from = "events", .map = map, .value = "<i"}},
    .configure = configure, .reduce = reduce,
    .out = {{.file = "sessions"}, {.file = "unknown", .value = ""}});
