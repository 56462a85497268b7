/* Two users share the requests, and both make every third, with --once. The third user reads and cancels, and
 * the others repair and clean. */
#include "tests/simulation/queue_world.h"

#include "jobs/queue/queue_environment.h"
#include "jobs/queue/queue_list.h"
#include "jobs/queue/queue_submit.h"

enum { READER = 2 };

typedef struct user {
    process is;
    unsigned number;
    trm_queue_dir dir;
} user;

static trm_status give_command(void *context, uint32_t position, trm_queue_command *out, trm_err *err)
{
    *out = (trm_queue_command){
        .number = position, .text = "", .values = "", .tag = "", .results = "", .words = ""};
    return TRM_OK;
}

/* Returns the number of commands. */
static uint32_t draw_groups(trm_writer *out)
{
    static const trm_needs sizes[] = {{1, 0, 0}, {1, 0, 0}, {1, 700, 0}, {2, 0, 0}, {4, 100, 0}, {1, 0, 1}};
    uint32_t commands = 0;
    for (uint64_t left = 1 + below(2); left; left--) {
        trm_queue_group group = {.count = 1 + (uint32_t)below(world.commands_max / 2)};
        group.needs = sizes[below(sizeof sizes / sizeof sizes[0])];
        trm_queue_group_encode(&group, out);
        commands += group.count;
    }
    return commands;
}

static trm_queue_terms draw_terms(void)
{
    trm_queue_terms terms = {.priority = (int32_t)below(3) - 1};
    if (often(200))
        terms.starts_max = 1 + (uint32_t)below(2);
    if (world.is_short || often(800))
        return terms;
    terms.halt.count = 1 + (uint32_t)below(3);
    terms.halt.on = (uint8_t)(1 + below(3));
    terms.halt.now = often(500);
    return terms;
}

static trm_status submit(user *self, unsigned number, bool once, trm_err *err)
{
    trm_writer groups = {0}, after = {0}, variables = {0};
    trm_queue_settings settings = {.commands = draw_groups(&groups)};
    uint64_t id = 0;
    for (unsigned i = 0; i < number; i++)
        if (world.id_of[i] && (world.is_short || often(200)))
            trm_put_varint(&after, 2 * world.id_of[i] + below(2));
    trm_queue_request request = {.terms = draw_terms(),
                                 .groups = trm_queue_bytes(&groups),
                                 .after = trm_queue_bytes(&after),
                                 .once.half[0] = once ? number + 1 : 0};
    trm_status status = trm_queue_submit_check(&self->dir, request.after, err);
    if (status == TRM_OK && world.has_upkeep)
        status = trm_queue_environment_pack(&variables, &settings.environment, (char *[]){NULL}, false, err);
    if (status == TRM_OK)
        status = trm_queue_list_write(&self->dir, &settings, give_command, NULL, &request.terms.list, err);
    if (status == TRM_OK && world.has_upkeep)
        status = trm_queue_environment_store(&self->dir, &variables, settings.environment, err);
    if (status == TRM_OK)
        status = trm_queue_submit(&self->dir, &request, NOW / MS, &id, err);
    if ((status == TRM_OK || status == TRM_AGAIN) && !self->is.is_dead) {
        check_submitted(id, &request, status == TRM_AGAIN);
        world.id_of[number] = id;
        status = TRM_OK;
    }
    trm_writer_close(&groups);
    trm_writer_close(&after);
    trm_writer_close(&variables);
    return status;
}

static trm_status cancel(user *self, trm_queue *queue, uint64_t id, trm_err *err)
{
    trm_writer ids = {0};
    trm_put_varint(&ids, id);
    trm_status status =
        trm_queue_append(queue, &(trm_queue_entry){.cancels = trm_queue_bytes(&ids)}, NULL, err);
    if (status == TRM_OK && !self->is.is_dead)
        check_is_durable(queue->table.applied);
    trm_writer_close(&ids);
    return status;
}

static trm_status look(user *self, trm_err *err)
{
    trm_queue queue;
    uint64_t id = world.id_of[below(world.requests)], before = check_entries();
    trm_status status = often(800) ? trm_queue_open(&queue, &self->dir, err)
                                   : trm_queue_replay(&queue, &self->dir, NULL, err);
    if (status == TRM_OK && id && often(200))
        status = cancel(self, &queue, id, err);
    if (status == TRM_OK && !self->is.is_dead) {
        REQUIRE(queue.table.applied >= before, "a reader has missed entry %" PRIu64, before);
        check_table(&queue.table);
    }
    trm_queue_close(&queue);
    return status;
}

static void user_run(void *context)
{
    user *self = context;
    trm_err err = {0};
    unsigned *next = &world.next_request[self->number];
    if (self->number > READER && !world.has_upkeep) {
        *next = world.requests;
        process_kill(&self->is);
        return;
    }
    trm_status status = trm_queue_dir_create(&self->dir, &self->is.client.fs, QUEUE_PATH, world.span, &err);
    while (process_succeeds(&self->is, status, &err) && *next < world.requests) {
        unsigned request = *next;
        if (self->number > READER)
            status = upkeep_round(&self->is, &self->dir, &err);
        else if (self->number == READER)
            status = look(self, &err);
        else if (request % 3 == 0 || request % 2 == self->number)
            status = submit(self, request, request % 3 == 0, &err);
        *next += status == TRM_OK && !self->is.is_dead;
        trm_fiber_sleep(SECOND - NOW % SECOND); /* so that the users collide */
    }
    process_kill(&self->is);
}

void user_start(unsigned number)
{
    user *self = process_start(sizeof *self, "user", NULL, user_run);
    self->number = number;
    world.user[number] = &self->is;
}
