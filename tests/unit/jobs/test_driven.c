/* What a driver asks for: the list of its calls, and a job table that grows with its commits. */
#include "jobs/model/stages/calls.h"
#include "jobs/plan/plan.h"
#include "jobs/table/table.h"
#include "tests/support/sim_driver.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

static trm_draw draw;
static trm_writer command, asked;

/* ---- A program, and its table ---------------------------------------------------------------------- */

typedef struct program {
    trm_spec spec;
    trm_metadata metadata;
    trm_table table;
    const trm_table_job *job;
} program;

static void apply(program *self, bool accepted)
{
    uint64_t refused = self->table.refused;
    assert_int_equal(trm_table_apply(&self->table, command.data, command.len, NULL, NULL), TRM_OK);
    assert_int_equal(self->table.refused - refused, !accepted);
}

static void begin_epoch(program *self)
{
    trm_command_begin(&command, TRM_COMMAND_EPOCH, 0);
    trm_epoch_encode(&(trm_epoch){.epoch = self->table.epoch + 1, .ranks = 2}, &command);
    apply(self, true);
}

static void begin(program *self)
{
    trm_plan plan;
    static trm_stages stages;
    *self = (program){.spec = {.output_dir = "/o",
                               .state_dir = "/o/s",
                               .tasks = 1 + trm_draw_below(&draw, 5),
                               .partitions = 1 + (uint32_t)trm_draw_below(&draw, 4)},
                      .metadata = sim_metadata("driven", 1)};
    sim_program(&self->metadata, &draw);
    sim_driven(&self->metadata, &draw);
    trm_table_init(&self->table);
    begin_epoch(self);
    assert_int_equal(trm_plan_build(&plan, &self->spec, &self->metadata, 1, 1u << 20, NULL), TRM_OK);
    trm_stages_of_plan(&stages, &plan, &self->metadata);
    trm_plan_close(&plan);
    trm_identity identity = {.name = "driven",
                             .tasks = (uint32_t)self->spec.tasks,
                             .partitions = self->spec.partitions,
                             .outputs = 1,
                             .totals = self->metadata.totals_count,
                             .plan_crc = 5};
    trm_command_begin(&command, TRM_COMMAND_SUBMIT, 0);
    trm_identity_encode(&identity, &command);
    trm_stages_encode(&stages, &command);
    apply(self, true);
    self->job = self->table.jobs[0];
}

static void go_on_from_image(program *self)
{
    trm_writer image = {0}, again = {0};
    trm_table_encode(&self->table, &image);
    trm_table_close(&self->table);
    assert_int_equal(trm_table_decode(&self->table, image.data, image.len, NULL), TRM_OK);
    trm_table_encode(&self->table, &again);
    assert_int_equal(again.len, image.len);
    assert_memory_equal(again.data, image.data, image.len);
    trm_writer_close(&image);
    trm_writer_close(&again);
    self->job = self->table.jobs[0];
}

/* ---- Its tasks ----------------------------------------------------------------------------------------- */

/* `asks`: what the driver asks for, if it is one. */
static void make_commit(const program *self, uint32_t task, const uint8_t *asks, size_t len)
{
    uint32_t previous = 0;
    trm_exact_total added[SIM_TOTALS] = {{{0}}};
    trm_writer totals = {0};
    sim_task_totals(&self->job->stages, task, added);
    if (!trm_total_is_zero(&added[0]))
        trm_totals_encode(added, SIM_TOTALS, &totals);
    trm_commit commit = {.task = task,
                         .attempt = self->job->task[task].attempt,
                         .output[0].bytes = 10,
                         .totals = totals.data,
                         .totals_len = (uint32_t)totals.len,
                         .asked = asks,
                         .asked_len = (uint32_t)len};
    trm_command_begin(&command, TRM_COMMAND_COMMIT, 0);
    trm_put_varint(&command, self->table.epoch);
    trm_commit_encode(&commit, &previous, &command);
    trm_writer_close(&totals);
}

static void run(program *self, uint32_t task)
{
    bool drives = trm_stages_has(&self->job->stages, task, TRM_STAGE_DRIVER);
    if (drives)
        sim_drive(&self->spec, &self->metadata, &self->job->stages, &self->job->calls, &asked);
    make_commit(self, task, asked.data, drives ? asked.len : 0);
    apply(self, true);
}

/* Its run is gone, or another rank has it. */
static void move(program *self, uint32_t task, bool lost)
{
    uint32_t previous = 0;
    const trm_table_task *at = &self->job->task[task];
    trm_command_begin(&command, lost ? TRM_COMMAND_LOST : TRM_COMMAND_MOVE, 0);
    trm_put_varint(&command, self->table.epoch);
    if (!lost)
        trm_put_varint(&command, 1);
    trm_output_ref_encode(&(trm_output_ref){.epoch = at->epoch, .task = task, .attempt = at->attempt},
                          &previous, &command);
    apply(self, true);
}

static bool has_run(const program *self, uint32_t task)
{
    return self->job->task[task].state == TRM_TASK_COMMITTED &&
           self->job->stages.at[trm_stages_find(&self->job->stages, task)].partitions;
}

/* Any that may run; false: none may. */
static bool run_any(program *self)
{
    uint32_t tasks = trm_stages_tasks(&self->job->stages), first = (uint32_t)trm_draw_below(&draw, tasks);
    for (uint32_t task = tasks; task-- > 0;) /* as the master does */
        if (has_run(self, task) && self->job->task[task].dropped &&
            trm_table_wants(self->job, trm_stages_find(&self->job->stages, task)))
            move(self, task, true);
    for (uint32_t i = 0; i < tasks; i++) {
        uint32_t task = (first + i) % tasks, stage = trm_stages_find(&self->job->stages, task);
        if (self->job->task[task].state != TRM_TASK_PENDING || !trm_table_wants(self->job, stage) ||
            !trm_table_has_inputs(self->job, stage))
            continue;
        run(self, task);
        return true;
    }
    return false;
}

static void begin_another_launch(program *self)
{
    begin_epoch(self);
    for (uint32_t i = 0; i < trm_stages_tasks(&self->job->stages); i++)
        if (has_run(self, i))
            move(self, i, trm_draw_below(&draw, 2));
}

static bool is_done(const program *self)
{
    trm_table_stage output = trm_table_output(self->job);
    return output.committed == output.tasks;
}

/* ---- Tests -----------------------------------------------------------------------------------------------
 */

/* Whatever is lost and whenever a launch ends; what the driver is told is checked by the driver. */
static void every_program_ends(void **state)
{
    for (unsigned round = 0; round < 150; round++) {
        program it;
        unsigned troubles = 40, calls = 0;
        begin(&it);
        while (!is_done(&it)) {
            trm_exact_total totals[SIM_TOTALS] = {{{0}}};
            uint32_t task = (uint32_t)trm_draw_below(&draw, trm_stages_tasks(&it.job->stages));
            assert_true(run_any(&it));
            if (troubles && has_run(&it, task) && trm_draw_below(&draw, 8) == 0) {
                move(&it, task, true);
                troubles--;
            }
            if (troubles && trm_draw_below(&draw, 30) == 0) {
                begin_another_launch(&it);
                troubles--;
            }
            assert_true(it.job->calls.count >= calls);
            calls = it.job->calls.count;
            sim_driven_totals(it.job, totals);
            assert_memory_equal(totals, it.job->totals, sizeof totals);
            if (trm_draw_below(&draw, 4) == 0)
                go_on_from_image(&it);
        }
        assert_false(run_any(&it));                         /* nothing is made that nobody wants */
        for (uint32_t i = 0; i < it.job->stages.count; i++) /* and no complete stage keeps its runs */
            if (it.job->stages.at[i].partitions && it.job->stage[i].committed == it.job->stage[i].tasks)
                assert_true(it.job->stages.at[i].is_gone);
        trm_table_close(&it.table);
    }
}

/* trm_run(a); trm_run(b); trm_total(a): b does not wait until the driver asks for its result. */
static void a_job_runs_while_the_driver_waits_for_another(void **state)
{
    for (unsigned round = 0; round < 150; round++) {
        program it;
        uint32_t replaced = 0;
        begin(&it);
        run(&it, 0);
        const trm_stages *stages = &it.job->stages;
        bool waits = stages->at[stages->count - 1].kind == TRM_STAGE_DRIVER;
        for (uint32_t i = stages->count; waits && i-- > 0; replaced |= stages->at[i].names)
            if (stages->at[i].names & ~replaced)
                assert_true(trm_table_wants(it.job, i));
        trm_table_close(&it.table);
    }
}

/* NULL: no call has a total yet. */
static const trm_call *find_answered(const program *self)
{
    for (uint32_t i = 0; i < self->job->calls.count; i++)
        if (self->job->calls.at[i].is_done && self->job->calls.at[i].totals_count)
            return &self->job->calls.at[i];
    return NULL;
}

static void an_answer_stays_when_its_data_is_lost(void **state)
{
    program it;
    begin(&it);
    while (!find_answered(&it))
        assert_true(run_any(&it));
    uint32_t answered = (uint32_t)(find_answered(&it) - it.job->calls.at);
    double before = it.job->calls.total[it.job->calls.at[answered].answer];
    for (uint32_t i = 0; i < trm_stages_tasks(&it.job->stages); i++)
        if (has_run(&it, i))
            move(&it, i, true);
    go_on_from_image(&it);
    assert_true(it.job->calls.at[answered].is_done);
    assert_true(it.job->calls.total[it.job->calls.at[answered].answer] == before);
    trm_table_close(&it.table);
}

/* What check_asked lets in is taken, and nothing else; what is refused changes nothing. */
static void damaged_bytes_are_refused(void **state)
{
    unsigned refused = 0, taken = 0;
    for (unsigned round = 0; round < 20; round++) {
        program it;
        begin(&it);
        sim_drive(&it.spec, &it.metadata, &it.job->stages, &it.job->calls, &asked);
        for (uint32_t len = 1; len < asked.len; len++)
            assert_int_equal(trm_table_check_asked(it.job, asked.data, len), TRM_ECORRUPT);
        for (unsigned i = 0; i < 100; i++) {
            trm_writer was = {0};
            size_t at = trm_draw_below(&draw, asked.len);
            uint8_t kept = asked.data[at];
            asked.data[at] ^= (uint8_t)(1 + trm_draw_below(&draw, 255));
            trm_status status = trm_table_check_asked(it.job, asked.data, (uint32_t)asked.len);
            make_commit(&it, 0, asked.data, asked.len);
            trm_table_encode(&it.table, &was);
            apply(&it, status == TRM_OK);
            assert_int_equal(it.job->calls.count > 0, status == TRM_OK);
            assert_int_equal(it.job->task[0].state != TRM_TASK_PENDING, status == TRM_OK);
            assert_int_equal(it.job->stages.count > 1, status == TRM_OK);
            go_on_from_image(&it);
            trm_table_close(&it.table);
            assert_int_equal(trm_table_decode(&it.table, was.data, was.len, NULL), TRM_OK);
            it.job = it.table.jobs[0];
            trm_writer_close(&was);
            asked.data[at] = kept;
            refused += status != TRM_OK;
            taken += status == TRM_OK;
        }
        trm_table_close(&it.table);
    }
    assert_true(refused > 100 && taken > 10);
}

static void calls_are_kept_with_their_answers(void **state)
{
    static const double totals[] = {1.5, -2e300, 0};
    trm_calls calls = {0}, back = {0};
    trm_writer bytes = {0};
    trm_reader in;
    for (uint32_t i = 0; i < TRM_CALLS_MAX; i++) {
        trm_call call = {.job = i % TRM_JOBS_MAX, .totals = 2, .totals_count = i % 4, .params_count = i % 3};
        for (uint32_t param = 0; param < call.params_count; param++) {
            call.param[param] = (uint8_t)(5 * param + i % 5);
            call.value[param] = i;
        }
        assert_int_equal(trm_calls_add(&calls, &call), TRM_OK);
        if (i % 7)
            assert_int_equal(trm_calls_answer(&calls, i, totals), TRM_OK);
    }
    assert_int_equal(trm_calls_add(&calls, &calls.at[0]), TRM_EJOB);
    for (unsigned half = 0; half < 2; half++) {
        trm_writer_reset(&bytes);
        trm_calls_encode_from(&calls, half * TRM_CALLS_MAX / 2, &bytes);
        trm_reader_init(&in, bytes.data, bytes.len);
        back.count = half * TRM_CALLS_MAX / 2; /* the rest again */
        trm_calls_decode_more(&back, &in);
        assert_true(trm_reader_done(&in));
    }
    assert_int_equal(back.count, TRM_CALLS_MAX);
    for (uint32_t i = 0; i < TRM_CALLS_MAX; i++) {
        const trm_call *at = &back.at[i];
        assert_true(trm_call_same(at, &calls.at[i]));
        assert_int_equal(at->is_done, i % 7 != 0);
        if (at->is_done)
            assert_memory_equal(&back.total[at->answer], totals, at->totals_count * sizeof totals[0]);
    }
    assert_false(trm_call_same(&back.at[1], &back.at[1 + TRM_JOBS_MAX]));
    trm_calls_close(&calls);
    trm_calls_close(&back);
    trm_writer_close(&bytes);
}

int main(int argc, char **argv)
{
    const char *given = argc > 1 ? argv[1] : getenv("TRM_TEST_SEED");
    uint64_t seed = given ? strtoull(given, NULL, 0) : 1;
    printf("seed %llu: replay with %s %llu\n", (unsigned long long)seed, argv[0], (unsigned long long)seed);
    draw = trm_draw_from(seed);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(calls_are_kept_with_their_answers),
        cmocka_unit_test(damaged_bytes_are_refused),
        cmocka_unit_test(an_answer_stays_when_its_data_is_lost),
        cmocka_unit_test(every_program_ends),
        cmocka_unit_test(a_job_runs_while_the_driver_waits_for_another),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    trm_writer_close(&command);
    trm_writer_close(&asked);
    return failed;
}
