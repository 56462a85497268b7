/* What must hold of files, orders and the end:
 *
 *   a part gets its name only when it is committed, and _SUCCESS only when every part is in place: first that
 * of each output that has a name, then the job's; with --overwrite the old result is whole until all parts of
 * the new one are committed; only the launch whose epoch is the newest gives such names; no attempt is
 * ordered twice, and no task that the master's own table has as committed; a launch says that the job is done
 * only if it is; what is done is there after a loss of power. */
#include "tests/simulation/plane_world.h"

#include "jobs/model/exit_code.h"
#include "jobs/model/names.h"
#include "scheduler/state/state_replace.h"
#include "tests/support/fs_mem.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- The output directory. ---- */

static bool bytes_of(world *w, const char *path, uint64_t *bytes)
{
    trm_file *file;
    if (w->fs->ops->open(w->fs, path, TRM_FS_READ, &file, NULL) != TRM_OK)
        return false;
    if (w->fs->ops->size(file, bytes, NULL) != TRM_OK)
        *bytes = UINT64_MAX;
    w->fs->ops->close(file);
    return true;
}

/* Those of some stages, from the first of them on to the end. */
static known_tasks tasks_from(const world *w, uint32_t first)
{
    const truth *t = &w->truth;
    uint32_t begin = first < t->stages.count ? t->stages.at[first].begin : t->all.tasks;
    return (known_tasks){.task = t->all.task + begin, .tasks = t->all.tasks - begin};
}

static known_tasks parts_of(const world *w)
{
    return tasks_from(w, trm_stages_parts(&w->truth.stages));
}

/* `only`: no file of the new output can have that name. */
static const struct {
    const char *name, *text;
    bool only;
} old_files[] = {{OUT "/part-00000", "old", false},
                 {OUT "/part-00300", "old, too", true},
                 {OUT "/second/part-00300", "old", true},
                 {OUT "/fourth/part-00000", "old", true},
                 {OUT "/" TRM_SUCCESS_NAME,
                  "{\"version\":1,\"job\":\"old\",\"files\":[{\"name\":\"second/part-00300\"},"
                  "{\"name\":\"fourth/part-00000\"}]}\n",
                  false}};
#define OLD_FILES (sizeof old_files / sizeof old_files[0])

void put_old_output(world *w)
{
    trm_err err;
    bool made = trm_fs_make_dirs(w->fs, OUT "/second", 0, &err) == TRM_OK &&
                trm_fs_make_dirs(w->fs, OUT "/fourth", 0, &err) == TRM_OK;
    for (size_t i = 0; i < OLD_FILES; i++)
        made &= trm_fs_write_whole(w->fs, old_files[i].name, old_files[i].text, strlen(old_files[i].text), 0,
                                   &err) == TRM_OK;
    if (!made)
        abort();
}

/* Whether there is nothing of the new output yet; then the old one is checked. */
static bool old_stands(world *w)
{
    known_tasks parts = parts_of(w);
    uint64_t bytes;
    w->replaced &= !trm_replace_pending(w->fs, OUT); /* a loss of power may take that back */
    if (!w->replaces || w->replaced)
        return false;
    bool complete = parts.tasks > 0;
    for (uint32_t i = 0; i < parts.tasks; i++)
        complete &= parts.task[i].once;
    complete |= w->truth.was_complete;
    for (size_t i = 0; i < OLD_FILES && !complete; i++)
        if (!bytes_of(w, old_files[i].name, &bytes) || bytes != strlen(old_files[i].text))
            world_fail(w, "%s of the old output is gone, and the new one is not complete", old_files[i].name);
    return true;
}

static void output_dir(const world *w, uint32_t output, char out[64])
{
    const char *name = w->metadata.output[output];
    snprintf(out, 64, OUT "%s%.58s", name[0] ? "/" : "", name);
}

static bool bytes_of_part(world *w, uint32_t output, uint32_t task, uint32_t tasks, uint64_t *bytes)
{
    char dir[64], path[128];
    output_dir(w, output, dir);
    trm_part_name(dir, task, tasks, false, path, sizeof path);
    return bytes_of(w, path, bytes);
}

bool parts_are_there(world *w, uint32_t task, uint32_t tasks)
{
    uint64_t bytes;
    for (uint32_t i = 0; i < w->metadata.outputs_count; i++)
        if (sim_part_bytes(task, i) && !bytes_of_part(w, i, task, tasks, &bytes))
            return false;
    return true;
}

static void check_part(world *w, uint32_t output, uint32_t task, bool success)
{
    uint64_t bytes, expected = sim_part_bytes(task, output);
    known_tasks parts = parts_of(w);
    const known_task *known = &parts.task[task];
    bool there = bytes_of_part(w, output, task, parts.tasks, &bytes);
    if (there && !known->once)
        world_fail(w, "part %u of output %u is in place and not committed", task, output);
    if (there && bytes != expected)
        world_fail(w, "part %u of output %u has %" PRIu64 " bytes", task, output, bytes);
    if (!there && success && expected)
        world_fail(w, "_SUCCESS is there and part %u of output %u is not", task, output);
    if (!there && known->state == TRM_TASK_PUBLISHED && expected)
        world_fail(w, "part %u of output %u was in place and is not any more", task, output);
    if (success && known->state != TRM_TASK_PUBLISHED)
        world_fail(w, "_SUCCESS is there and part %u is not known to be in place", task);
}

void check_output(world *w)
{
    if (old_stands(w))
        return;
    char path[128];
    uint64_t bytes;
    known_tasks parts = parts_of(w);
    bool whole = bytes_of(w, OUT "/" TRM_SUCCESS_NAME, &bytes);
    for (size_t i = 0; i < OLD_FILES && w->replaced; i++)
        if (old_files[i].only && bytes_of(w, old_files[i].name, &bytes))
            world_fail(w, "%s of the old output is beside the new one", old_files[i].name);
    for (uint32_t output = 0; output < w->metadata.outputs_count; output++) {
        output_dir(w, output, path);
        strcat(path, "/" TRM_SUCCESS_NAME);
        bool success = bytes_of(w, path, &bytes);
        if (success && (!parts.tasks || !bytes))
            world_fail(w, "%s is there and nothing was done, or it is empty", path);
        if (whole && !success)
            world_fail(w, "_SUCCESS is there and that of output %u is not", output);
        for (uint32_t i = 0; i < parts.tasks; i++)
            check_part(w, output, i, success);
    }
}

/* Whether a file lies in the directory of an output, or beside them: then it is one of a result. */
static bool is_of_result(const world *w, const char *path)
{
    char dir[64] = OUT;
    bool in_one = false;
    for (uint32_t i = 0; i <= w->metadata.outputs_count; i++) {
        size_t len = strlen(dir);
        in_one |= strncmp(path, dir, len) == 0 && path[len] == '/' && !strchr(path + len + 1, '/');
        if (i < w->metadata.outputs_count)
            output_dir(w, i, dir);
    }
    return in_one;
}

void check_renamed(process *p, const char *path)
{
    launch *l = p->of;
    world *w = l->in;
    uint64_t epoch;
    if (sscanf(path, STATE "/" TRM_LOG_NAME "/epoch-%" SCNu64, &epoch) == 1) {
        if (epoch <= w->truth.newest)
            world_fail(w, "epoch %" PRIu64 " begins after %" PRIu64, epoch, w->truth.newest);
        world_trace(w, "launch %" PRIu64 " begins epoch %" PRIu64, l->number, epoch);
        w->moved_ns = w->now_ns;
        w->truth.anew |= lacks_log(w) && w->spec.unsafe_recover;
        w->spec.unsafe_recover &= often(w, 500); /* who launches next may know nothing of it */
        w->truth.newest = l->epoch = epoch;
        return;
    }
    w->replaced |= strcmp(path, STATE "/" TRM_REPLACED_NAME) == 0;
    if (!is_of_result(w, path) || old_stands(w)) /* it is brought back */
        return;
    if (strcmp(path, OUT "/" TRM_SUCCESS_NAME) == 0)
        w->spec.overwrite = false; /* that was for what was there before */
    world_trace(w, "%" PRIu64 ".%u puts %s into place", l->number, p->rank, path);
    if (l->epoch != w->truth.newest)
        world_fail(w, "a launch of epoch %" PRIu64 " writes %s, and %" PRIu64 " has begun", l->epoch, path,
                   w->truth.newest);
    check_output(w);
}

/* ---- Orders. ---- */

static void put_order(uint64_t *orders, size_t room, uint64_t key)
{
    size_t at = (size_t)(key * 0x9e3779b97f4a7c15u >> 20) & (room - 1);
    while (orders[at])
        at = (at + 1) & (room - 1);
    orders[at] = key;
}

static bool is_ordered(const truth *t, uint64_t key)
{
    size_t at = t->orders_room ? (size_t)(key * 0x9e3779b97f4a7c15u >> 20) & (t->orders_room - 1) : 0;
    while (t->orders_room && t->orders[at] && t->orders[at] != key)
        at = (at + 1) & (t->orders_room - 1);
    return t->orders_room && t->orders[at] == key;
}

static void note_order(truth *t, uint64_t key)
{
    if (2 * t->orders_count >= t->orders_room) {
        size_t room = t->orders_room ? 2 * t->orders_room : 1024;
        uint64_t *grown = calloc(room, sizeof *grown);
        if (!grown)
            abort();
        for (size_t i = 0; i < t->orders_room; i++)
            if (t->orders[i])
                put_order(grown, room, t->orders[i]);
        free(t->orders);
        t->orders = grown;
        t->orders_room = room;
    }
    put_order(t->orders, t->orders_room, key);
    t->orders_count++;
}

/* All that the task reads is there; a driver's call has been done, whatever is left of it. */
static bool has_inputs(const trm_table *table, const trm_table_job *job, uint32_t stage)
{
    const trm_stages *stages = &job->stages;
    const trm_stage *at = &stages->at[stage];
    for (uint32_t i = 0; i < stages->count; i++) {
        bool is_read = false;
        for (uint32_t edge = 0; edge < at->edges; edge++)
            is_read |= at->kind == TRM_STAGE_DRIVER ? stages->at[i].call == stages->at[at->edge[0].stage].call
                                                    : at->edge[edge].stage == i;
        for (uint32_t task = stages->at[i].begin; is_read && task < stages->at[i].end; task++) {
            const trm_table_task *input = &job->task[task];
            bool lives = input->state != TRM_TASK_PENDING &&
                         (!stages->at[i].partitions || input->epoch == table->epoch);
            if (!(at->kind == TRM_STAGE_DRIVER ? input->counted || job->stage[i].is_forgotten : lives))
                return false;
        }
    }
    return true;
}

static void check_order(process *p, const trm_order *order)
{
    world *w = p->of->in;
    const trm_master *master = trm_control_master(p->control);
    uint64_t key = 1ull << 63 | p->of->epoch << 54 | (uint64_t)order->task << 32 | order->attempt;
    if (is_ordered(&w->truth, key))
        world_fail(w, "attempt %u of task %u is ordered a second time", order->attempt, order->task);
    note_order(&w->truth, key);
    w->totals->orders++;
    if (!master)
        world_fail(w, "a rank without a master gives orders");
    const trm_table *table = trm_master_table(master);
    if (!table->jobs_count)
        return;
    const trm_table_job *job = table->jobs[0];
    uint32_t stage = trm_stages_find(&job->stages, order->task);
    if (job->task[order->task].state != TRM_TASK_PENDING)
        world_fail(w, "task %u is ordered and was committed", order->task);
    if (!trm_table_wants(job, stage))
        world_fail(w, "task %u is ordered, and nobody wants what it leaves", order->task);
    if (!has_inputs(table, job, stage))
        world_fail(w, "task %u is ordered, and not all that it reads is there", order->task);
}

void check_sent(process *p, uint32_t to, const void *bytes, size_t len)
{
    trm_wire_header header;
    trm_reader body;
    uint8_t type = len < TRM_WIRE_HEADER_BYTES ? 0 : ((const uint8_t *)bytes)[6];
    if (!type || trm_load_u32(bytes) != TRM_WIRE_MAGIC || type == TRM_WIRE_PULSE || type == TRM_WIRE_LEADS ||
        trm_wire_open(bytes, len, &header, &body) != TRM_OK)
        return;
    second_sent(p, to, &header, &body);
    while (type == TRM_WIRE_ORDER && trm_reader_left(&body)) {
        trm_order order;
        trm_order_decode(&order, &body);
        check_order(p, &order);
    }
}

/* ---- The end. ---- */

static void check_done(world *w)
{
    uint64_t bytes;
    if (w->replaces && !w->replaced)
        world_fail(w, "the job is done and the old output stands");
    if (w->must_fail)
        world_fail(w, "a job that must fail is done");
    if (!bytes_of(w, OUT "/" TRM_SUCCESS_NAME, &bytes))
        world_fail(w, "the job is done and there is no _SUCCESS");
    known_tasks parts = parts_of(w);
    for (uint32_t i = 0; i < parts.tasks; i++)
        if (parts.task[i].state != TRM_TASK_PUBLISHED)
            world_fail(w, "the job is done and part %u is not in place", i);
    check_output(w);
}

/* Too few logs were left. They are found again, or given up for lost, unless there is none at all. */
static void refused(launch *l)
{
    world *w = l->in;
    if (!w->spec.unsafe_recover && often(w, 500)) {
        world_trace(w, "the logs that cannot be reached are given up");
        w->spec.unsafe_recover = true;
    } else {
        w->spec.unsafe_recover = false;
        w->hidden = 0;
    }
}

/* A run that was made and is not there any more. An empty output has none. */
static bool is_thrown_away(const world *w, const char *store, uint64_t epoch, uint32_t task, uint32_t attempt)
{
    bool made = false;
    for (size_t i = 0; i < w->runs.count; i++) {
        const sim_run *run = &w->runs.run[i];
        made |= run->epoch == epoch && run->task == task && run->attempt == attempt &&
                strcmp(run->store, store) == 0;
    }
    return made && !sim_runs_find(&w->runs, store, epoch, task, attempt);
}

/* What the maps have made is there for the launch that goes on: as long as reduces want it. */
static void check_kept(const launch *l)
{
    world *w = l->in;
    known_tasks parts = parts_of(w);
    uint32_t left = 0;
    for (uint32_t i = 0; i < parts.tasks; i++)
        left += parts.task[i].state == TRM_TASK_PENDING;
    if (w->metadata.map_only || !left || l->disturbed || l->lost_runs || w->truth.epoch != l->epoch)
        return;
    for (uint32_t i = 0; i < w->truth.all.tasks; i++) {
        const known_task *task = &w->truth.all.task[i];
        if (!trm_stages_has(&w->truth.stages, i, TRM_STAGE_MAP) || task->state != TRM_TASK_COMMITTED ||
            task->epoch != l->epoch || task->rank >= l->ranks || l->process[task->rank].scratch_lost)
            continue;
        if (is_thrown_away(w, l->process[task->rank].store, l->epoch, i, task->attempt))
            world_fail(w, "the job has failed, and the output of task %u is thrown away", i);
        w->totals->outputs_kept++;
    }
}

/* The task that has failed is mended: the same command ends the job. */
static void failed(launch *l)
{
    world *w = l->in;
    if (!w->may_fail && w->habits.poison_task == UINT32_MAX && !w->was_full)
        world_fail(w, "launch %" PRIu64 " says that the job has failed", l->number);
    if (w->truth.job_state != TRM_JOB_FAILED)
        return;
    check_kept(l);
    w->habits.poison_task = UINT32_MAX;
    w->must_fail = false;
}

/* Nobody can reach the output. The coordinator is enough before the launch has begun, and where two ranks are
 * able, of which one alone votes. */
static bool lacks_output(const launch *l)
{
    uint32_t can = 0, cannot = 0, able = 0;
    for (uint32_t i = 0; i < l->ranks; i++) {
        const process *p = &l->process[i];
        can += !p->fell && !p->mount_lost && !p->log_lost;
        cannot += p->mount_lost;
        able += !p->unfit && (!l->coordinator || p->host != 0); /* rank 0's host may have no vote */
    }
    return cannot && (!can || able < 3 || (!l->epoch && l->process[l->coordinator].mount_lost));
}

void check_result(launch *l)
{
    world *w = l->in;
    switch (l->result) {
    case -1: /* nobody could say so */
    case TRM_EXIT_LAUNCH:
        break;
    case TRM_EXIT_DONE:
        check_done(w);
        w->done = true;
        break;
    case TRM_EXIT_INTERRUPTED:
        if (!l->interrupted)
            world_fail(w, "launch %" PRIu64 " says that it was interrupted", l->number);
        break;
    case TRM_EXIT_FAILED:
        failed(l);
        break;
    default:
        if (l->lacks_log && l->result == TRM_EXIT_REFUSED)
            refused(l);
        else if (!w->was_full && !(l->result == TRM_EXIT_REFUSED && lacks_output(l)))
            world_fail(w, "launch %" PRIu64 " ends with %d", l->number, l->result);
        break;
    }
}

void check_end(world *w)
{
    trm_fs_mem_crash(w->fs);
    check_output(w);
    if (w->done)
        check_done(w);
}
