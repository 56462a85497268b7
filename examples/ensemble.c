/* ensemble: runs a chaotic model from slightly different starts, one member per task.
 *
 *     trireme run ensemble --tasks 128 -p steps=100G --time-left 4h -o members
 *
 * A member saves itself, so it may take longer than an allocation. */
#include <trireme.h>

#define SITES 40
#define TIME_STEP 0.005

TRM_PARAM(uint64_t, steps, 100000, "time steps of each member");
TRM_PARAM(double, forcing, 8, "of the model, which is chaotic from about 5");

/* All that the rest of a run depends on. It has no pointers, because another process will read it. */
typedef struct member {
    uint64_t step;
    double x[SITES], sum;
} member;

/* The model, Lorenz 96: replace it with yours. Adds `time` times the slope at `at` to `x`. */
static void move(double *x, const double *at, double time)
{
    for (int i = 0; i < SITES; i++) {
        double advection = (at[(i + 1) % SITES] - at[(i + SITES - 2) % SITES]) * at[(i + SITES - 1) % SITES];
        x[i] += time * (advection - at[i] + forcing);
    }
}

static void advance(member *self)
{
    member midpoint = *self;
    move(midpoint.x, self->x, TIME_STEP / 2);
    move(self->x, midpoint.x, TIME_STEP);
    self->sum += self->x[0];
    self->step++;
}

static int map(trm_task *task, const trm_record *none)
{
    const member *saved = trm_saved(task, NULL);
    member now = saved ? *saved : (member){.x = {1 + 0.001 * (double)task->index}};
    (void)none;
    while (now.step < steps) {
        advance(&now);
        if (trm_save_due(task))
            trm_save(task, &now, sizeof now);
    }
    double result[2] = {now.x[0], now.sum / (double)steps};
    trm_emit(task, &task->index, sizeof task->index, result, sizeof result);
    return 0;
}

static const char *check(trm_job *job)
{
    (void)job;
    return steps && forcing >= 0 && forcing <= 20 ? NULL
                                                  : "-p steps must be positive, and -p forcing from 0 to 20";
}

TRM_JOB(ensemble, .help = "runs the members of a chaotic ensemble, which save themselves",
        .in = {{.input = TRM_NONE, .map = map, .value = "2f"}}, .key = "u", .configure = check);
