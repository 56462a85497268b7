/* each: writes the output of a farm, in the order of its values, after its launch has run the commands.
 * `trireme each` starts it. */
#include <trireme_private.h>

TRM_PARAM(const char *, place, NULL, "set by `trireme each`: the directory of its queue");
TRM_PARAM(uint64_t, rounds, 0, "set by `trireme each`: the ID of this run");
TRM_PARAM(uint64_t, guard, 0, "set by `trireme each`: when to fail rather than replace the old result");
TRM_PARAM(uint64_t, list, 0, "set by `trireme each`: a checksum of the commands");
TRM_PARAM(bool, shown, false, "set by `trireme each`: it shows the commands' output itself");

static int map(trm_task *task, const trm_record *nothing)
{
    return trm_private_farm_map(task, &(trm_farm_source){place, rounds, guard, shown});
}

/* Writes the header line of GNU parallel's --joblog. */
static int begin(trm_task *task)
{
    static const char head[] = "Seq\tHost\tStarttime\tJobRuntime\tSend\tReceive\tExitval\tSignal\tCommand";
    if (!task->reducing || task->index != 0)
        return 0;
    trm_emit_to(task, TRM_FARM_LOG, "", 0, head, sizeof head - 1);
    return guard ? trm_private_farm_guard(task, &(trm_farm_source){place, rounds, guard, shown}) : 0;
}

static int sort_out(trm_task *task, const void *number, size_t len, trm_records *values)
{
    for (const trm_record *value; (value = trm_next(values));)
        trm_emit_to(task, (unsigned)value->data[0], "", 0, value->data + 1, value->len - 1);
    return 0;
}

TRM_JOB(each, .help = "runs a command for each line: trireme each COMMAND", .key = "u",
        .in = {{.map = map, .input = TRM_NONE}}, .setup = begin, .reduce = sort_out,
        .out = {[TRM_FARM_OUTPUT] = {.key = "", .format = TRM_RAW},
                [TRM_FARM_LOG] = {.file = "log", .key = ""},
                [TRM_FARM_FAILED] = {.file = "failed", .key = ""},
                [TRM_FARM_ERRORS] = {.file = "stderr", .key = "", .format = TRM_RAW}},
        .totals = {[TRM_FARM_COMMANDS_TOTAL] = "commands",
                   [TRM_FARM_FAILED_TOTAL] = "failed",
                   [TRM_FARM_SKIPPED_TOTAL] = "skipped"});
