/* The log runs ahead of the disk, so a launch may lose its last commands. It must keep all on which something
 * rests that cannot be undone. Those are judged here by their effects, not by the mark that the master gives
 * them. In some histories the power fails right after such an act. */
#include "tests/simulation/plane_world.h"

#include "jobs/model/exit_code.h"

#include <inttypes.h>
#include <string.h>

static void promise(world *w, uint64_t commands, const char *what, unsigned cut_permille)
{
    if (commands <= w->truth.promised)
        return;
    w->truth.promised = commands;
    w->truth.promise = what;
    w->cuts_power |= w->seed % 7 < 2 && !w->calm && often(w, cut_permille);
}

void tail_applied(process *p, const trm_table *table, uint32_t type, bool commits_part)
{
    world *w = p->of->in;
    w->truth.commands = table->applied;
    if (!type) {
        w->truth.promised = table->applied;
        w->truth.promise = "an earlier launch began";
        memset(w->truth.needed_until, 0, sizeof w->truth.needed_until);
    }
    if (commits_part)
        promise(w, table->applied, "a part may be published", 30);
    if (type == TRM_COMMAND_MASTER && table->masters > 1)
        promise(w, table->applied, "attempt numbers were taken", 100);
    if (type == TRM_COMMAND_CHECKPOINT)
        promise(w, table->applied, "a checkpoint may be removed", 300);
    if (type == TRM_COMMAND_MOVE)
        promise(w, table->applied, "a store may be removed", 50);
    if (type == TRM_COMMAND_FINISH)
        promise(w, table->applied, "the job has ended", 300);
    const trm_table_job *job = table->jobs_count ? table->jobs[0] : NULL;
    for (uint32_t i = SIM_STAGES_MAX; job && trm_stage_set_previous(&job->active, &i);)
        if (job->stages.at[i].partitions && job->stage[i].live)
            w->truth.needed_until[i] = table->applied + 1;
}

static void see_update(world *w, const trm_table *table, trm_reader *body)
{
    trm_stage_set kept;
    trm_stage_set_clear(&kept);
    if (!trm_get_u8(body))
        return;
    trm_stage_set_decode(&kept, TRM_STAGES_MAX, body);
    for (uint32_t i = 0; i < SIM_STAGES_MAX; i++)
        if (w->truth.needed_until[i] <= table->applied && !trm_stage_set_has(&kept, i))
            promise(w, w->truth.needed_until[i], "runs were removed", 200);
}

/* A stop that its log holds up for too long promises nothing. */
static void see_end(const launch *l, const trm_table *table, trm_reader *body)
{
    trm_end end;
    trm_end_decode(&end, body);
    if (end.exit_code == TRM_EXIT_INTERRUPTED && l->ran_term == table->master_term &&
        l->in->now_ns < l->ran_ns + 1000 * MS)
        promise(l->in, l->stop_commands, "the job has stopped cleanly", 1000);
}

void tail_sent(process *p, const void *bytes, size_t len)
{
    trm_wire_header header;
    trm_reader body;
    const trm_master *master = p->control ? trm_control_master(p->control) : NULL;
    if (!master || p->of->epoch != p->of->in->truth.epoch ||
        trm_wire_open(bytes, len, &header, &body) != TRM_OK)
        return;
    if (header.type == TRM_WIRE_UPDATE)
        see_update(p->of->in, trm_master_table(master), &body);
    if (header.type == TRM_WIRE_END && header.term == p->of->ran_term)
        see_end(p->of, trm_master_table(master), &body);
}

bool tail_is_lost(world *w, const trm_table *table, uint32_t image_crc)
{
    const truth *t = &w->truth;
    if (table->applied < t->promised)
        world_fail(w, "a launch begins with %" PRIu64 " commands, but after %" PRIu64 " %s", table->applied,
                   t->promised, t->promise);
    for (size_t i = 0; i < t->items_count && table->jobs_count && table->applied < t->commands; i++)
        if (t->items[i].commands == table->applied && t->items[i].image_crc != image_crc)
            world_fail(w, "a launch begins with a table that never existed");
    w->totals->tails_lost += table->applied < t->commands;
    return table->applied < t->commands;
}

void tail_step(process *p)
{
    world *w = p->of->in;
    const trm_master *master = p->alive ? trm_control_master(p->control) : NULL;
    const char *phase = master ? trm_master_phase(master) : "ended";
    if (strncmp(phase, "end", 3) != 0 && strcmp(phase, "starting") != 0) {
        p->of->ran_ns = w->now_ns;
        p->of->ran_term = trm_master_table(master)->master_term;
        p->of->stop_commands = trm_master_table(master)->applied;
    }
    if (w->cuts_power)
        second_happen(w, FAULT_POWER);
    w->cuts_power = false;
}
