/* kernels/collapse, paced: every aggregate over the first and the last of three axes. */
#include "config.h"

#include "tests/kernels/paced.h"

#undef TRM_JOB
#define TRM_JOB PACED_EXAMPLE
#include "kernels/collapse/collapse.c" /* NOLINT(bugprone-suspicious-include) */
#undef TRM_JOB
#define TRM_JOB PACED_JOB

static int begin(trm_task *task)
{
    return paced_begin(task) ? -1 : setup(task);
}

static const char *choose(trm_job *job)
{
    over = "dim_0,dim_2";
    mean = sum = min = max = count = "value";
    job->in[0] = collapse.in[0];
    job->out[0] = collapse.out[0];
    return configure(job);
}

TRM_JOB(arrays, .sorted = true, .setup = begin, .reduce = reduce, .cleanup = paced_end, .configure = choose);
