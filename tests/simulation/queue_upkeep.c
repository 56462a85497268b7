/* Users who repair and clean beside all others, and the checks of the files that they leave. */
#include "tests/simulation/queue_world.h"

#include "jobs/queue/queue_environment.h"
#include "jobs/queue/upkeep/queue_clean.h"
#include "jobs/queue/upkeep/queue_floor.h"
#include "jobs/queue/upkeep/queue_names.h"
#include "jobs/queue/upkeep/queue_repair.h"

#define PATIENCE_NS (20 * SECOND)
#define LEASE_PATIENCE_NS (150 * SECOND) /* until a suspended allocation has been evicted */

uint64_t upkeep_floor(void)
{
    trm_queue_floor floor;
    trm_queue_floor_peek(&(trm_queue_dir){.fs = world.disk, .path = QUEUE_PATH}, &floor, NULL);
    return floor.number;
}

bool upkeep_excuses(const process *who, trm_status status, const trm_err *err)
{
    bool is_passed = status == TRM_EIO && strstr(err->text, "`trireme clean` has removed entry");
    bool is_retired = status == TRM_EOUTPUT && strstr(err->text, "`trireme clean` has removed its files");
    if (strcmp(who->role, "rank") == 0) /* it has slept through the end of its order */
        return check_names_removed_file(err->text);
    if (is_retired)
        ((sim_launcher *)who->parent)->stops = true;
    world.count[BELOW_FLOOR] += is_passed;
    world.count[RETIRED] += is_retired;
    /* These renames are not claims, so nobody reads back whether they have happened. */
    bool is_unclaimed = strstr(err->text, "/environments/") || strstr(err->text, TRM_QUEUE_FLOORS);
    return is_passed || is_retired || (is_unclaimed && strstr(err->text, "the reply was lost"));
}

/* Ends on a full second, so that the users collide. */
static void let_work_end(const process *self)
{
    uint64_t until_ns = NOW + (world.tests_lease ? LEASE_PATIENCE_NS : PATIENCE_NS);
    if (!world.is_short && often(500))
        return;
    do
        trm_fiber_sleep(SECOND - NOW % SECOND);
    while (check_has_work() && NOW < until_ns && !self->is_dead);
}

static void on_repeated(void *context, uint64_t id, const trm_queue_request *repeat, uint32_t commands)
{
    const process *self = context;
    if (!self->is_dead)
        check_submitted(id, repeat, false);
}

static void on_left(void *context, const char *why)
{
    const process *self = context;
    REQUIRE(self->is_dead || strstr(why, "did not succeed"), "%s", why);
}

/* A cancelled submission is repeated only by its ID. */
static trm_status repair(process *self, trm_queue *queue, trm_err *err)
{
    uint64_t id = world.id_of[below(world.requests)];
    trm_status status = trm_queue_follow(queue, err);
    bool is_named =
        id && trm_int_map_get(&queue->table.failures, id) && trm_queue_table_summary(&queue->table, id);
    trm_queue_repair options = {.ids = &id,
                                .count = is_named,
                                .wall_ms = NOW / MS,
                                .repeated = on_repeated,
                                .left = on_left,
                                .context = self};
    return status == TRM_OK ? trm_queue_repair_run(&options, queue, err) : status;
}

/* Empty entries let the floor pass a stalled writer. */
static trm_status clean(trm_queue *queue, trm_err *err)
{
    trm_queue_clean options = {.takes_failures = often(600), .wall_ms = NOW / MS};
    trm_status status = trm_queue_follow(queue, err);
    for (uint64_t left = below(world.span + 1); left && status == TRM_OK; left--)
        status = trm_queue_append(queue, &(trm_queue_entry){.wall_ms = NOW / MS}, NULL, err);
    return status == TRM_OK ? trm_queue_clean_run(&options, queue, &(trm_queue_cleaned){0}, err) : status;
}

trm_status upkeep_round(process *self, const trm_queue_dir *dir, trm_err *err)
{
    trm_queue queue;
    trm_status status = trm_queue_open(&queue, dir, err);
    let_work_end(self);
    if (status == TRM_OK && (world.is_short || often(500)))
        status = repair(self, &queue, err);
    if (status == TRM_OK)
        status = clean(&queue, err);
    if (status == TRM_OK && !self->is_dead)
        check_table(&queue.table);
    trm_queue_close(&queue);
    return status;
}

void upkeep_check_files(const trm_queue_dir *dir, uint64_t list)
{
    trm_queue_list commands = {0};
    trm_queue_environment variables = {0};
    trm_err err = {0};
    if (!world.has_upkeep)
        return;
    trm_status status = trm_queue_list_open(&commands, dir, list, &err);
    if (status == TRM_OK)
        status = trm_queue_environment_load(&variables, dir, commands.settings.environment, (char *[]){NULL},
                                            &err);
    REQUIRE(status == TRM_OK, "a submission that is kept lacks a file: %s", err.text);
    trm_queue_environment_close(&variables);
    trm_queue_list_close(&commands);
}

static trm_status refuse_name(void *context, const char *name, const char *path, trm_err *err)
{
    const trm_queue_table *table = context;
    REQUIRE(trm_queue_table_allocation(table, trm_queue_name_token(name)), "%s is left", path);
    return TRM_OK;
}

static trm_status refuse_old_entry(void *context, const char *name, const char *path, trm_err *err)
{
    const trm_queue_table *table = context;
    uint64_t number = strtoull(name, NULL, 10);
    REQUIRE(!number || number + 2ull * world.span > table->applied, "%s is left", path);
    return TRM_OK;
}

void upkeep_check_end(const trm_queue_dir *dir)
{
    static const char *const folders[] = {"ended", "output", "journals"};
    trm_queue queue;
    trm_err err = {0};
    trm_status status = trm_queue_open(&queue, dir, &err);
    if (status == TRM_OK)
        status = trm_queue_clean_run(&(trm_queue_clean){.takes_failures = true}, &queue,
                                     &(trm_queue_cleaned){0}, &err);
    for (size_t i = 0; i < sizeof folders / sizeof folders[0] && status == TRM_OK; i++)
        status = trm_queue_names_walk(dir, folders[i], refuse_name, &queue.table, &err);
    if (status == TRM_OK)
        status = trm_queue_names_walk(dir, "log", refuse_old_entry, &queue.table, &err);
    REQUIRE(status == TRM_OK && !queue.table.failures.count, "the last clean-up has failed: %s", err.text);
    trm_queue_close(&queue);
}
