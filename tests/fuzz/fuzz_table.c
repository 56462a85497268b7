/* The job table, given any commands and any image. Two replicas that were given the same bytes are
 * the same, one of them by way of an image; the sums of a table are those of its tasks. */
#include "jobs/table/table.h"
#include "runtime/base/crc32c.h"
#include "runtime/base/frame.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

#define TASKS_MAX 4096u /* a table larger than that only takes time */

static void check(bool holds)
{
    if (!holds)
        abort();
}

static void check_stage(const trm_table *table, const trm_table_job *job, uint32_t number)
{
    const trm_table_stage *stage = &job->stage[number];
    uint32_t committed = 0, published = 0, live = 0;
    for (uint32_t i = job->stages.at[number].begin; i < job->stages.at[number].end; i++) {
        const trm_table_task *task = &job->task[i];
        committed += task->state != TRM_TASK_PENDING;
        published += task->state == TRM_TASK_PUBLISHED;
        live += task->state != TRM_TASK_PENDING && task->epoch == table->epoch && !task->dropped;
    }
    check(committed == stage->committed && published == stage->published && live == stage->live);
}

static void check_table(const trm_table *table)
{
    for (uint32_t i = 0; i < table->jobs_count; i++)
        for (uint32_t stage = 0; stage < table->jobs[i]->stages.count; stage++)
            check_stage(table, table->jobs[i], stage);
}

/* A table and its image say the same. Takes the place of `table` what came out of the image. */
static void through_an_image(trm_table *table)
{
    trm_table copy;
    trm_writer image, again;
    trm_err err;
    trm_writer_init(&image);
    trm_writer_init(&again);
    trm_table_encode(table, &image);
    check(trm_writer_ok(&image));
    check(trm_table_decode(&copy, image.data, image.len, &err) == TRM_OK);
    trm_table_encode(&copy, &again);
    check(again.len == image.len && memcmp(again.data, image.data, image.len) == 0);
    trm_table_close(table);
    *table = copy;
    trm_writer_close(&image);
    trm_writer_close(&again);
}

static void same(const trm_table *a, const trm_table *b)
{
    trm_writer x, y;
    trm_writer_init(&x);
    trm_writer_init(&y);
    trm_table_encode(a, &x);
    trm_table_encode(b, &y);
    check(x.len == y.len && memcmp(x.data, y.data, x.len) == 0);
    trm_writer_close(&x);
    trm_writer_close(&y);
}

/* The tasks that a SUBMIT asks for; 0 for anything else. */
static uint64_t tasks_asked(const uint8_t *command, size_t len)
{
    static trm_identity identity;
    trm_command_type type;
    uint32_t job;
    trm_reader in;
    if (trm_command_open(command, len, &type, &job, &in) != TRM_OK || type != TRM_COMMAND_SUBMIT)
        return 0;
    trm_stages stages = {0};
    trm_identity_decode(&identity, &in);
    trm_stages_decode(&stages, &in);
    uint64_t tasks = trm_stages_tasks(&stages);
    trm_stages_close(&stages);
    return trm_reader_done(&in) ? tasks * identity.outputs : 0;
}

/* What a table needs to have anything to refuse: a launch and a job of a few tasks. */
static void begin(trm_table *table, uint8_t shape)
{
    trm_err err;
    trm_writer command;
    trm_writer_init(&command);
    trm_table_init(table);
    trm_command_begin(&command, TRM_COMMAND_EPOCH, 0);
    trm_epoch_encode(&(trm_epoch){.epoch = 1, .ranks = 2, .wall_ms = 5}, &command);
    check(trm_table_apply(table, command.data, command.len, NULL, &err) == TRM_OK);
    trm_identity identity = {.kernel = "/k.so",
                             .name = "job",
                             .tasks = 1 + shape % 8,
                             .partitions = shape / 8 % 4,
                             .outputs = 1 + shape / 32 % 4,
                             .totals = 2,
                             .sorted = shape >> 7};
    trm_command_begin(&command, TRM_COMMAND_SUBMIT, 0);
    trm_identity_encode(&identity, &command);
    uint32_t maps = identity.tasks, partitions = identity.partitions;
    bool driven = maps == 8;
    trm_stages stages = {
        .count = 1 + (partitions > 0),
        .at = (trm_stage[]){{.kind = TRM_STAGE_MAP, .end = maps, .partitions = partitions},
                            {.kind = TRM_STAGE_REDUCE, .edges = 1, .begin = maps, .end = maps + partitions}}};
    if (driven) {
        stages.count = 1;
        stages.at[0] = (trm_stage){.kind = TRM_STAGE_DRIVER, .end = 1};
    }
    trm_stages_encode(&stages, &command);
    check(trm_table_apply(table, command.data, command.len, NULL, &err) == TRM_OK);
    trm_writer_close(&command);
}

/* A job of two stages, and then another attempt of the driver unless it leaves parts. */
static void put_asked(const trm_table_job *job, uint8_t shape, trm_writer *out)
{
    trm_stages stages = {0};
    trm_calls calls = {0};
    trm_call call = {.totals = shape & 1, .totals_count = 1};
    uint16_t number = (uint16_t)(job->calls.count + 1);
    uint32_t begin = trm_stages_tasks(&job->stages), first = job->stages.count, runs = shape & 2 ? 2 : 0;
    if (first + 3 > TRM_STAGES_MAX)
        return;
    check(trm_stages_extend(&stages, &job->stages) && trm_stages_reserve(&stages, 3));
    stages.at[first] = (trm_stage){
        .kind = TRM_STAGE_MAP, .call = number, .begin = begin, .end = begin + shape / 4 % 4, .partitions = 2};
    begin = stages.at[first].end;
    stages.at[first + 1] = (trm_stage){.kind = TRM_STAGE_REDUCE,
                                       .call = number,
                                       .edges = 1,
                                       .edge = {{.stage = (uint16_t)first}},
                                       .begin = begin,
                                       .end = begin + shape / 16 % 4,
                                       .partitions = runs};
    stages.count = first + 2;
    if (runs)
        trm_stages_add_driver(&stages, trm_stages_of_call(&stages, number));
    check(trm_calls_add(&calls, &call) == TRM_OK);
    trm_asked_encode(&calls, &stages, first, out);
    trm_stages_close(&stages);
    trm_calls_close(&calls);
}

/* With files in some outputs, and one total or none. */
static void put_commit(const trm_table_job *job, trm_writer *out, uint32_t task, uint8_t attempt,
                       uint8_t shape)
{
    trm_writer asked = {0};
    uint32_t previous = 0;
    trm_exact_total added[2] = {{{0}}};
    trm_writer totals;
    trm_commit commit = {.task = task, .attempt = attempt};
    for (uint32_t i = 0; i < 5; i++)
        commit.output[i].bytes = shape >> i & 1 ? shape : 0;
    trm_writer_init(&totals);
    trm_total_add(&added[shape & 1], shape / 32);
    trm_totals_encode(added, 2, &totals);
    commit.totals = totals.data;
    commit.totals_len = shape < 32 ? 0 : (uint32_t)totals.len;
    if (trm_stages_has(&job->stages, task, TRM_STAGE_DRIVER))
        put_asked(job, shape, &asked);
    commit.asked = asked.data;
    commit.asked_len = (uint32_t)asked.len;
    static const uint8_t kept[] = {1, 'f', 0, 0, 0, 0, 0};
    commit.kept = kept;
    commit.kept_len = shape % 3 ? 0 : sizeof kept;
    trm_commit_encode(&commit, &previous, out);
    trm_writer_close(&totals);
    trm_writer_close(&asked);
}

/* A command that might be obeyed: of launch 1 or 2, about the few tasks that there are. */
static void put_likely(const trm_table_job *job, trm_writer *out, uint8_t kind, trm_reader *in)
{
    uint32_t previous = 0;
    uint64_t epoch = 1 + trm_get_u8(in) % 2;
    uint32_t tasks = trm_stages_tasks(&job->stages), task = trm_get_u8(in) % (tasks < 12 ? 12 : tasks);
    uint8_t shape = trm_get_u8(in), attempt = shape % 4;
    trm_command_type type = (trm_command_type)(TRM_COMMAND_EPOCH + kind % (TRM_COMMAND_CHECKPOINT - 1));
    trm_command_begin(out, type, 0);
    if (type == TRM_COMMAND_EPOCH)
        trm_epoch_encode(&(trm_epoch){.epoch = epoch + 1, .ranks = 2}, out);
    else if (type == TRM_COMMAND_MEMBER)
        trm_member_encode(&(trm_member){.epoch = epoch, .rank = attempt, .host = "h", .run_store = "/s"},
                          out);
    else if (type == TRM_COMMAND_FAIL)
        trm_failure_encode(
            &(trm_failure){.epoch = epoch, .task = task, .attempt = attempt, .status = TRM_EKERNEL}, out);
    else if (type == TRM_COMMAND_FINISH)
        trm_finish_encode(&(trm_finish){.epoch = epoch, .state = 1 + shape % 2, .text = "why"}, out);
    else if (type == TRM_COMMAND_SKIP)
        trm_skip_encode(&(trm_skip){.epoch = epoch, .task = task, .record = shape / 8u, .fence = attempt},
                        out);
    else
        trm_put_varint(out, epoch);
    if (type == TRM_COMMAND_COMMIT)
        put_commit(job, out, task, attempt, shape);
    else if (type == TRM_COMMAND_HOLD || type == TRM_COMMAND_CHECKPOINT)
        trm_stage_set_encode(&(trm_stage_set){.used = {shape != 0}, .word = {shape}}, job->stages.count, out);
    else if (type == TRM_COMMAND_LOST || type == TRM_COMMAND_MOVE || type >= TRM_COMMAND_FOUND) {
        if (type == TRM_COMMAND_MOVE || type == TRM_COMMAND_FOUND)
            trm_put_varint(out, shape % 3);
        trm_output_ref ref = {.epoch = 1 + shape / 8 % 2, .task = task, .attempt = attempt};
        trm_output_ref_encode(&ref, &previous, out);
    } else if (type == TRM_COMMAND_PUBLISHED)
        trm_task_number_encode(task, &previous, out);
    else if (type == TRM_COMMAND_MASTER)
        trm_put_varint(out, attempt);
}

/* A command of any bytes at all, mostly of a known type. */
static void put_any(trm_writer *out, uint8_t kind, trm_reader *in)
{
    size_t left = trm_reader_left(in), len = kind / 8u < left ? kind / 8u : left;
    trm_command_begin(out, (trm_command_type)(TRM_COMMAND_SUBMIT + kind % TRM_COMMAND_TYPE_MAX), 0);
    trm_put_bytes(out, trm_get_bytes(in, len), len);
}

/* One byte of an image is another, and the checksum is right. */
static void damaged_image(const trm_table *table, uint8_t where, uint8_t what)
{
    trm_table found;
    trm_err err;
    trm_writer image;
    trm_writer_init(&image);
    trm_table_encode(table, &image);
    image.data[8 + where % (image.len - 12)] ^= what;
    trm_store_u32(image.data + image.len - 4, trm_crc32c(0, image.data, image.len - 4));
    trm_status status = trm_table_decode(&found, image.data, image.len, &err);
    check(status == TRM_OK || status == TRM_ECORRUPT || status == TRM_ENOMEM);
    if (status == TRM_OK) {
        check_table(&found);
        trm_table_close(&found);
    }
    trm_writer_close(&image);
}

static void commands(const uint8_t *bytes, size_t len)
{
    trm_table one, other;
    trm_err err;
    trm_reader in;
    trm_writer command;
    begin(&one, bytes[0]);
    begin(&other, bytes[0]);
    trm_writer_init(&command);
    trm_reader_init(&in, bytes + 1, len - 1);
    while (trm_reader_left(&in) >= 4) {
        uint8_t how = trm_get_u8(&in), kind = trm_get_u8(&in);
        if (how % 4)
            put_likely(one.jobs[0], &command, kind, &in);
        else
            put_any(&command, kind, &in);
        if (tasks_asked(command.data, command.len) > TASKS_MAX)
            continue;
        trm_status status = trm_table_apply(&one, command.data, command.len, NULL, &err);
        check(status == TRM_OK || status == TRM_ECORRUPT || status == TRM_EVERSION);
        check(trm_table_apply(&other, command.data, command.len, NULL, &err) == status);
        if (how >= 224)
            through_an_image(&other);
    }
    check_table(&one);
    through_an_image(&other);
    check_table(&other);
    same(&one, &other);
    damaged_image(&one, bytes[1], bytes[len - 1]);
    trm_writer_close(&command);
    trm_table_close(&one);
    trm_table_close(&other);
}

/* Bytes that carry the right checksum, as the image of a table. */
static void image(const uint8_t *bytes, size_t len)
{
    trm_table table;
    trm_err err;
    trm_writer out;
    trm_writer_init(&out);
    trm_put_u32(&out, 0x544d5254u);
    trm_put_u32(&out, trm_frame_newest(TRM_FRAME_TABLE));
    trm_put_bytes(&out, bytes, len);
    trm_put_u32(&out, trm_crc32c(0, out.data, out.len));
    trm_status status = trm_table_decode(&table, out.data, out.len, &err);
    if (status == TRM_OK) {
        check_table(&table);
        through_an_image(&table);
        trm_table_close(&table);
    } else {
        check(status == TRM_ECORRUPT);
    }
    trm_writer_close(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    trm_table table;
    trm_err err;
    if (len < 2)
        return 0;
    if (trm_table_decode(&table, bytes, len, &err) == TRM_OK)
        trm_table_close(&table);
    if (bytes[0] == 0)
        image(bytes + 1, len - 1);
    else
        commands(bytes, len);
    return 0;
}
