/* The checkpoint of simulated workers. A saved run is a small file that names the launch which made the run,
 * so that the master's sweeps and a loss of power reach it. */
#include "tests/support/sim_worker_self.h"

#include "jobs/model/names.h"
#include "jobs/protocol/transfer.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#define PATH_BYTES 512u

static trm_status save(sim_worker *self, const trm_transfer *what, const char *dir, const char *path,
                       trm_err *err)
{
    const sim_run *run =
        sim_runs_find(self->config.runs, self->store, self->epoch, what->task, what->attempt);
    if (!run)
        return TRM_ELOST;
    uint64_t made = run->made;
    trm_status status = trm_fs_make_dirs(self->config.fs, dir, 0, err);
    if (status != TRM_OK)
        return status;
    return trm_fs_write_whole(self->config.fs, path, &made, sizeof made, 0, err);
}

static trm_status restore(sim_worker *self, const trm_transfer *what, const char *path, trm_err *err)
{
    uint8_t *bytes;
    size_t len;
    sim_run run = {.epoch = self->epoch, .task = what->task, .attempt = what->attempt};
    trm_status status = trm_fs_read_whole(self->config.fs, path, sizeof run.made, &bytes, &len, err);
    if (status != TRM_OK)
        return status;
    assert(len == sizeof run.made);
    run.made = trm_load_u64(bytes);
    free(bytes);
    sim_runs_add(self->config.runs, self->store, &run);
    return TRM_OK;
}

void sim_transfers_order(sim_worker *self, trm_reader *body)
{
    while (trm_reader_left(body)) {
        char dir[PATH_BYTES], path[2 * PATH_BYTES];
        trm_transferred answer = {.status = TRM_OK};
        const trm_transfer *what = &answer.of;
        trm_transfer_decode(&answer.of, body);
        assert(trm_reader_ok(body));
        snprintf(dir, sizeof dir, "%s/" TRM_CHECKPOINT_NAME "/%u", self->config.spec->state_dir, what->stage);
        snprintf(path, sizeof path, "%s/%u.a%u", dir, what->task, what->attempt);
        if (what->restores)
            answer.status = restore(self, what, path, &answer.why);
        else
            answer.status = save(self, what, dir, path, &answer.why);
        trm_transferred_encode(&answer, sim_worker_begin(self, TRM_WIRE_TRANSFERRED));
        sim_worker_send(self);
    }
}
