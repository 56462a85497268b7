#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/queue_options.h"

#include "jobs/queue/queue_dir.h"
#include "jobs/queue/queue_log.h"

#include <stdlib.h>
#include <string.h>

#define AT(field) offsetof(trm_queue_arguments, field)
#define BETWEEN_IDS ", \t\r\n"

/* Adds the IDs in `text`, between commas or blanks, to `out`. */
static trm_status read_ids(trm_u64_vec *out, const char *text, trm_err *err)
{
    const char *at = text + strspn(text, BETWEEN_IDS);
    do {
        size_t len = strcspn(at, BETWEEN_IDS);
        size_t digits = strspn(at, "0123456789");
        uint64_t id = digits == len ? strtoull(at, NULL, 10) : 0;
        if (digits && at[digits] == '.')
            return trm_err_set(err, TRM_EUSAGE,
                               "'%.60s' is no ID of a whole submission: only `status -c` and `logs -c` take "
                               "a single command",
                               text);
        if (!id || id > TRM_QUEUE_NUMBER_MAX)
            return trm_err_set(err, TRM_EUSAGE,
                               "'%.60s' is no ID: give a number that `trireme submit` has printed, and a "
                               "directory with --queue",
                               text);
        TRM_PUSH(out, id);
        at += len + strspn(at + len, BETWEEN_IDS);
    } while (*at);
    return out->failed ? trm_queue_no_memory(err) : TRM_OK;
}

static trm_status take_ids(void *arguments, const char *operand, trm_err *err)
{
    return read_ids(&((trm_queue_arguments *)arguments)->ids, operand, err);
}

/* option->min is 1 for --after-any. */
static trm_status take_after(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_queue_arguments *self = target;
    trm_u64_vec *ids = &self->ids;
    TRM_VEC_RESET(ids);
    trm_status status = read_ids(ids, value, err);
    TRM_FOR_EACH (id, ids)
        trm_put_varint(&self->after, 2 * *id + option->min);
    return trm_writer_ok(&self->after) ? status : trm_queue_no_memory(err);
}

static trm_status take_allow(void *target, const trm_option *option, const char *value, trm_err *err)
{
    return trm_warning_policy_allow(&((trm_queue_arguments *)target)->warnings, value, err);
}

static const trm_option table[] = {
    {0, "queue", "DIR", trm_option_string, AT(queue), 0, 0, "The queue [$TRIREME_QUEUE].",
     .taken_by = TRM_IN_SUBMIT | TRM_IN_SERVE | TRM_IN_QUEUE | TRM_IN_WAIT | TRM_IN_CANCEL | TRM_IN_REPAIR |
                 TRM_IN_CLEAN | TRM_IN_SBATCH,
     .is_common = true},

    {0, "after", "ID", take_after, 0, 0, 0,
     "Start when these submissions have succeeded. If one does not, this one is cancelled. Commas separate "
     "IDs.",
     .taken_by = TRM_IN_SUBMIT, .is_common = true},
    {0, "after-any", "ID", take_after, 0, 1, 0, "Start when these submissions have ended in any way.",
     .taken_by = TRM_IN_SUBMIT},
    {0, "again", "ID", trm_option_u64, AT(again_id), 1, TRM_QUEUE_NUMBER_MAX,
     "In place of COMMAND: those of this ended submission that have not succeeded. Other options change its "
     "settings.",
     .taken_by = TRM_IN_SUBMIT, .is_common = true},
    {0, "priority", "N", trm_option_string, AT(priority), 0, 0, "Higher priorities go first [0].",
     .taken_by = TRM_IN_SUBMIT, .is_common = true},
    {0, "cores", "N", trm_option_string, AT(cores), 0, 0,
     "Cores per command [1]. This and the next two may name a column, as in '{cores}'.",
     .taken_by = TRM_IN_SUBMIT, .group = TRM_GROUP_RESOURCES, .is_common = true},
    {0, "memory", "SIZE", trm_option_string, AT(memory), 0, 0,
     "Memory per command, which is reserved and is its limit [none].", .taken_by = TRM_IN_SUBMIT,
     .group = TRM_GROUP_RESOURCES, .is_common = true},
    {0, "gpus", "N", trm_option_string, AT(gpus), 0, 0, "GPUs per command [0].", .taken_by = TRM_IN_SUBMIT,
     .group = TRM_GROUP_RESOURCES, .is_common = true},
    {0, "takes", "TIME", trm_option_string, AT(takes), 0, 0,
     "Start a command only in an allocation that has this long left [the mean so far].",
     .taken_by = TRM_IN_SUBMIT, .group = TRM_GROUP_RESOURCES},
    {0, "restarts", "N", trm_option_string, AT(restarts), 0, 0,
     "Start an interrupted command again at most N times, and then let it fail [no limit].",
     .taken_by = TRM_IN_SUBMIT, .group = TRM_GROUP_FAILURES},
    {0, "once", "KEY", trm_option_string, AT(once), 0, 0,
     "If a submission has had this key, print its ID and submit nothing.", .taken_by = TRM_IN_SUBMIT},
    {0, "name", "NAME", trm_option_string, AT(name), 0, 0,
     "Show this in place of the command. Several submissions may have one name.", .taken_by = TRM_IN_SUBMIT,
     .is_common = true},
    {0, "env", "WHOSE", trm_option_string, AT(environment), 0, 0,
     "The commands' variables: yours with 'submit', the allocation's with 'serve', or 'both', where yours "
     "come first [both].",
     .taken_by = TRM_IN_SUBMIT},
    {0, "limits", "WHOSE", trm_option_string, AT(limits), 0, 0,
     "The commands' ulimit: yours with 'submit', the allocation's with 'serve', or the 'higher' one [serve].",
     .taken_by = TRM_IN_SUBMIT, .group = TRM_GROUP_RESOURCES},
    {0, "literal", NULL, trm_option_flag, AT(is_literal), 0, 0,
     "There is no list: braces and ::: belong to COMMAND.", .taken_by = TRM_IN_SUBMIT},
    {0, "wait", NULL, trm_option_flag, AT(waits), 0, 0,
     "Wait, and print the output in place of the ID. A single command's exit status becomes this one's.",
     .taken_by = TRM_IN_SUBMIT, .is_common = true},
    {0, "strict", NULL, trm_option_flag, AT(warnings.is_strict), 0, 0,
     "Has no effect here: every doubt stops a submission.", .taken_by = TRM_IN_SUBMIT,
     .group = TRM_GROUP_MESSAGES},
    {0, "allow", "NAME", take_allow, 0, 0, 0,
     "Go on in spite of the doubt of this name. It can be repeated, and takes lists with commas.",
     .taken_by = TRM_IN_SUBMIT, .group = TRM_GROUP_MESSAGES},
    {'h', "help", NULL, trm_option_flag, AT(help), 0, 0, NULL, .taken_by = TRM_IN_SUBMIT},

    {0, "idle", "TIME", trm_option_string, AT(idle), 0, 0,
     "End after this time without a command to run [never].", .taken_by = TRM_IN_SERVE | TRM_IN_SBATCH},
    {'j', "jobs", "N", trm_option_string, AT(jobs), 0, 0, "Count N cores on each host [those that it has].",
     .taken_by = TRM_IN_SERVE, .group = TRM_GROUP_RESOURCES},

    {0, "all", NULL, trm_option_flag, AT(all), 0, 0, "Show every submission that the queue has had.",
     .taken_by = TRM_IN_QUEUE},
    {0, "json", NULL, trm_option_flag, AT(json), 0, 0, "Print one JSON object.", .taken_by = TRM_IN_QUEUE},
    {0, "word", NULL, trm_option_flag, AT(word), 0, 0, "Print running, success or failed for each ID.",
     .taken_by = TRM_IN_QUEUE},
    {0, "failed", NULL, trm_option_flag, AT(failed), 0, 0,
     "Print the values of the failed commands of each ID.", .taken_by = TRM_IN_QUEUE},
    {'0', "null", NULL, trm_option_flag, AT(null), 0, 0, "End those values with zero bytes.",
     .taken_by = TRM_IN_QUEUE},
    {0, "results", "NAME", trm_option_string, AT(results), 0, 0,
     "For programs: print each result of the submissions with this name, as a line of JSON and the command's "
     "output.",
     .taken_by = TRM_IN_QUEUE},
    {0, "follow", NULL, trm_option_flag, AT(follows), 0, 0,
     "With --results, print those of later submissions instead, as they arrive.", .taken_by = TRM_IN_QUEUE},

    {0, "print", NULL, trm_option_flag, AT(prints), 0, 0,
     "Print the commands' output, in the order of their values.", .taken_by = TRM_IN_WAIT},

    {0, "all", NULL, trm_option_flag, AT(all), 0, 0, "Cancel every unfinished submission.",
     .taken_by = TRM_IN_CANCEL},

    {0, "all", NULL, trm_option_flag, AT(all), 0, 0, "Also remove those that have failed or were cancelled.",
     .taken_by = TRM_IN_CLEAN},
    {0, "older-than", "TIME", trm_option_string, AT(older_than), 0, 0,
     "Remove only those that ended this long ago, such as 30d.", .taken_by = TRM_IN_CLEAN},
};
static const trm_syntax syntax = {
    .options = table, .count = sizeof table / sizeof table[0], .take_operand = take_ids};

const trm_syntax *trm_queue_options_syntax(void)
{
    return &syntax;
}

trm_status trm_queue_arguments_read(trm_queue_arguments *self, trm_option_scope command, int argc,
                                    char **argv, trm_err *err)
{
    trm_syntax own = trm_syntax_for(&syntax, command);
    return trm_syntax_parse(&own, self, argc, argv, err);
}

void trm_queue_arguments_close(trm_queue_arguments *self)
{
    TRM_VEC_CLOSE(&self->ids);
    trm_writer_close(&self->after);
}
