/* Checks a job of interface 1 and declares its equivalent. */
#include "config.h"

#include "compat/interface1_self.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define JOB1_MAGIC 0x4a4d5254u
#define SENTENCE_BYTES 512u

const char *trm_interface1_say(const char *format, ...)
{
    static char sentence[SENTENCE_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(sentence, sizeof sentence, format, args);
    va_end(args);
    return sentence;
}

static const char *check_fold(const trm_job1 *old)
{
    const trm_fold1 *fold = old->fold;
    if (!fold)
        return old->finish ? ".finish needs a .fold" : NULL;
    if (old->reduce || old->combine)
        return "it has a .fold and a .reduce or .combine: choose one";
    if (!fold->state_bytes || fold->state_bytes > TRM_FOLD_BYTES_MAX)
        return "the fold's .state_bytes must be from 1 to 256";
    return fold->init && fold->add && fold->merge ? NULL : "the fold needs .init, .add and .merge";
}

static const char *check_fields(const trm_job1 *old)
{
    if (old->compare)
        return ".compare of interface 1 is not supported: emit keys that sort as bytes, or port the job and "
               "give it a .key row such as \">u\" (see compatibility.md)";
    if (old->partition)
        return ".partition of interface 1 is not supported: remove it, and use TRM_PARTITION_RANGE for "
               "sorted "
               "parts, or port the job and write several outputs with trm_emit_to (see compatibility.md)";
    if (!old->map)
        return "it has no .map";
    if (old->combine && !old->reduce)
        return ".combine needs a .reduce";
    if (old->input > INPUT1_BLOCKS || old->output > OUTPUT1_RAW || old->partitioner > PARTITION1_RANGE ||
        old->key_type > TYPE1_F64 || old->value_type > TYPE1_F64)
        return ".input, .output, .partitioner, .key_type or .value_type has an unknown value";
    if ((old->input == INPUT1_FIXED) != (old->record_bytes != 0))
        return "TRM_INPUT_FIXED needs .record_bytes, and no other input may have it";
    for (size_t i = 0; i < sizeof old->reserved / sizeof old->reserved[0]; i++)
        if (old->reserved[i])
            return "the reserved words must be zero";
    for (unsigned i = 0; old->counters && old->counters[i]; i++)
        if (i == TRM_TOTALS_MAX)
            return "it has more than 64 counters";
    return check_fold(old);
}

const char *trm_interface1_declare(const trm_job1 *old)
{
    static const trm_input inputs[] = {[INPUT1_LINES] = TRM_LINE,
                                       [INPUT1_FIXED] = TRM_LINE,
                                       [INPUT1_FILES] = TRM_FILE,
                                       [INPUT1_NONE] = TRM_NONE,
                                       [INPUT1_BLOCKS] = TRM_BLOCK};
    static trm_job job;
    if (!old || old->magic != JOB1_MAGIC || old->abi != 1 || old->struct_bytes != sizeof *old || !old->name)
        return "a job of interface 1 must begin with TRM_JOB_HEADER and have a .name";
    const char *wrong = check_fields(old);
    if (wrong)
        return trm_interface1_say("job '%.64s': %s", old->name, wrong);
    job = (trm_job){.abi = TRM_ABI,
                    .bytes = sizeof job,
                    .name = old->name,
                    .help = old->help,
                    .in = {{.input = inputs[old->input], .bytes = old->record_bytes}},
                    .sorted = old->partitioner == PARTITION1_RANGE && (old->fold || old->reduce),
                    .configure = trm_interface1_check_bounds};
    for (unsigned i = 0; old->counters && old->counters[i]; i++)
        job.totals[i] = old->counters[i];
    if (!trm_interface1_attach(&job, old))
        return trm_interface1_say("job '%.64s' of interface 1 cannot be connected to this library: %s",
                                  old->name, strerror(errno));
    wrong = trm_interface1_declare_params(old->params);
    if (!wrong)
        trm_declare(TRM_ABI, TRM_DECLARE_JOB, job.name, NULL, &job);
    return wrong;
}
