/* examples/suggest.c behind a gate: reduces of its last job from number `after` on make `gate`.waiting and
 * wait until the file `gate` is there. So all data sets have been made, and some of what is made of them. */
#include "jobs/trireme.h"

#pragma push_macro("TRM_JOB")
#undef TRM_JOB
#define TRM_JOB(id, ...) __attribute__((unused)) static const trm_job id = {__VA_ARGS__}
#include "examples/suggest.c"
#pragma pop_macro("TRM_JOB")

#include <fcntl.h>
#include <unistd.h>

TRM_PARAM(const char *, gate, "/", "the file");
TRM_PARAM(uint64_t, after, 0, "the first reduce that waits");

static int setup(trm_task *task)
{
    char waiting[4096];
    if (task->index < after)
        return 0;
    snprintf(waiting, sizeof waiting, "%s.waiting", gate);
    close(open(waiting, O_CREAT | O_WRONLY, 0600));
    while (access(gate, F_OK) != 0)
        usleep(10000);
    return 0;
}

TRM_JOB(first, .in = {{.map = acquaintance, .fields = "1,2"}}, .reduce = introduce,
        .out = {[KNOWN] = {.to = "known", .value = ""}, [COMMON] = {.to = "common", .value = "u"}});
TRM_JOB(second, .in = {[KNOWN] = {.from = "known"}, [COMMON] = {.from = "common", .fold = trm_sum}},
        .reduce = leave_strangers, .out = {{.to = "strangers", .value = ">us"}});
TRM_JOB(last, .setup = setup, .in = {{.from = "strangers"}}, .reduce = choose);
