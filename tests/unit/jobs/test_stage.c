/* jobs/model/stages/stage, jobs/model/stages/calls and jobs/table/table_calls: layouts, limits, and requests
 * that no driver makes. */
#include "jobs/model/stages/loss.h"
#include "jobs/plan/plan.h"
#include "jobs/table/table_self.h"
#include "jobs/protocol/wire.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>

/* "copy" is map-only. "sort" has two sources and writes two data sets. "join" reads the second without a map,
 * the first with one, and both as side inputs. */
static const trm_metadata metadata = {
    .jobs_count = 3,
    .job = {{"copy", .map_only = true, .sources_count = 1, .maps = {true}},
            {"sort", .sorted = true, .sources_count = 2, .maps = {true, true}, .files = 1, .data_sets = 2,
             .writes = {0, 1}},
            {"join", .one_group = true, .reduces_data = true, .sources_count = 2, .data = {2, 1},
             .maps = {false, true}, .sides = 2, .side = {1, 0}}}};
static const trm_plan plan = {
    .source = {{.tasks_end = 5}, {.tasks_end = 105}, {.tasks_end = 133}}, .tasks = 133, .partitions = 3};
enum { SAMPLE, SPLIT, MAP_A, MAP_B, SORT, SIDE_1, SIDE_0, MAP_DATA, COPY, JOIN, STAGES };

static trm_stages stages, back;
static trm_writer bytes;

static void a_program_is_laid_out(void **state)
{
    static const char *const expected[STAGES] = {"sample 0+64 of job 'sort' >1",
                                                 "split 0+1 of job 'sort' >0 <0.0.0",
                                                 "map 5+100 of job 'sort' >3 <1.0.0",
                                                 "map 105+28 of job 'sort' >3 <1.0.0",
                                                 "reduce 0+3 of job 'sort' >6 <2.0.0 <3.0.0",
                                                 "side 0+4 >0 <4.3.0",
                                                 "side 4+4 >0 <4.0.0",
                                                 "map 133+3 of job 'join' >3 <4.0.0",
                                                 "map 0+5 of job 'copy' >0",
                                                 "reduce 3+3 of job 'join' >0 <4.3.1 <7.0.0"};
    trm_stages_of_plan(&stages, &plan, &metadata);
    assert_int_equal(stages.count, STAGES);
    for (uint32_t i = 0; i < STAGES; i++) {
        const trm_stage *at = &stages.at[i];
        char text[256], label[TRM_JOB_LABEL_BYTES];
        int len = sprintf(text, "%s %u+%u%s >%u", trm_stages_kind_name(&stages, at->begin),
                          trm_stages_number(&stages, at->begin), at->end - at->begin,
                          trm_stages_job_label(&stages, label, &metadata, at->begin), at->partitions);
        for (const trm_edge *edge = at->edge; edge < at->edge + at->edges; edge++)
            len += sprintf(text + len, " <%u.%u.%u", edge->stage, edge->partition, edge->data);
        assert_string_equal(text, expected[i]);
        assert_int_equal(at->names, i == SORT ? 3 : 0);
        assert_int_equal(at->sides == 2 && at->side[0] == SIDE_1 && at->side[1] == SIDE_0,
                         i == MAP_DATA || i == JOIN);
    }
    for (uint32_t i = 0; i < 64; i++)
        assert_int_equal(trm_stages_planned(&stages, trm_stages_sampled(&stages, i)), 5 + 2 * i);
    assert_int_equal(trm_stages_add_side(&stages, &plan, 1, &(trm_edge){SORT, 0, 3}), SIDE_1);
    assert_int_equal(trm_stages_add_side(&stages, &plan, 1, &(trm_edge){MAP_A, 0, 3}), STAGES);
}

static void samples_are_few(void **state)
{
    trm_plan other = plan;
    other.source[1].form.form = TRM_FORM_NONE;
    trm_stages_of_plan(&stages, &other, &metadata);
    assert_int_equal(stages.at[SAMPLE].end, 3);
    other.partitions = 100;
    trm_stages_of_plan(&stages, &other, &metadata);
    assert_int_equal(stages.at[SAMPLE].end, TRM_STAGE_SAMPLES_MAX);
    other.partitions = 1;
    trm_stages_of_plan(&stages, &other, &metadata);
    assert_int_equal(stages.at[0].kind, TRM_STAGE_MAP);
}

static void nothing_is_added_beyond_the_limits(void **state)
{
    static const uint32_t needs[][2] = {{1, 5}, {5, 196}, {4, 12}}; /* stages and tasks of each job */
    for (uint8_t job = 0; job < 3; job++)
        for (unsigned over = 0; over < 3; over++) {
            uint32_t count = TRM_STAGES_MAX - needs[job][0] + (over == 1);
            trm_stages_close(&stages);
            assert_true(trm_stages_reserve(&stages, TRM_STAGES_MAX));
            memset(stages.at, 0, count * sizeof *stages.at);
            stages.count = count;
            stages.at[count - 1].end = over == 2 ? TRM_TASK_NUMBERS_MAX - needs[job][1] + 1 : 0;
            assert_int_equal(trm_stages_add(&stages, &plan, &metadata,
                                            &(trm_stages_job){.job = job, .data[1].partition = 3}, 1),
                             !over);
            assert_int_equal(stages.count, over ? count : TRM_STAGES_MAX);
        }
    stages.at[stages.count - 1].end = TRM_TASK_NUMBERS_MAX;
    assert_int_equal(trm_stages_add_side(&stages, &plan, 0, &(trm_edge){0}), TRM_STAGES_MAX);
}

/* ---- Decoding -------------------------------------------------------------------------------- */

/* Runs `check` with one field changed. */
#define WITH(field, value, check)                                                                            \
    do {                                                                                                     \
        __typeof__((field) + 0) kept = field;                                                                \
        field = value;                                                                                       \
        assert_true(check);                                                                                  \
        field = kept;                                                                                        \
    } while (0)

static bool decodes(void)
{
    trm_reader in;
    trm_writer_reset(&bytes);
    trm_stages_encode(&stages, &bytes);
    trm_reader_init(&in, bytes.data, bytes.len);
    trm_stages_decode(&back, &in);
    assert_int_equal(back.count, trm_reader_done(&in) ? stages.count : 0);
    return trm_reader_done(&in);
}

static void unsound_stages_are_refused(void **state)
{
    trm_stages_of_plan(&stages, &plan, &metadata);
    trm_stages_add_driver(&stages, SORT);
    trm_stage *at = stages.at, *driver = &at[STAGES];
    WITH(at[SORT].is_gone, true, decodes() && back.at[SORT].is_gone && back.at[SORT].names == 3);
    WITH(at[MAP_B].call, 300, decodes() && back.at[MAP_B].call == 300 && back.at[MAP_B].planned == 105);
    WITH(at[SIDE_1].source, TRM_DATA_SETS_MAX - 1, decodes() && back.at[JOIN].side[1] == SIDE_0);
    WITH(at[SIDE_1].source, TRM_DATA_SETS_MAX, !decodes());
    WITH(at[SIDE_1].partitions, 1, !decodes());
    WITH(at[SIDE_1].edges, 0, !decodes());
    WITH(at[COPY].source, TRM_SOURCES_MAX, !decodes());
    WITH(at[COPY].kind, TRM_STAGE_KINDS, !decodes());
    WITH(at[COPY].job, TRM_JOBS_MAX, !decodes());
    WITH(at[COPY].planned, TRM_TASKS_MAX, !decodes());
    WITH(at[COPY].partitions, TRM_PARTITIONS_MAX + 1, !decodes());
    WITH(at[COPY].end, TRM_TASK_NUMBERS_MAX + 1, !decodes());
    WITH(at[JOIN].edge[0].partition, 4, !decodes());
    WITH(at[JOIN].edge[0].data, TRM_SOURCES_MAX, decodes());
    WITH(at[JOIN].edge[0].data, TRM_SOURCES_MAX + 1, !decodes());
    WITH(at[JOIN].edge[1].stage, SPLIT, !decodes());
    WITH(at[SIDE_1].planned, 4, !decodes());
    WITH(at[JOIN].side[1], SORT, !decodes());
    at[SIDE_0].side[0] = SIDE_0;
    WITH(at[SIDE_0].sides, 1, !decodes());
    WITH(driver->edge[0].stage, STAGES, !decodes());
    WITH(driver->call, 1, !decodes());
    WITH(driver->partitions, 1, !decodes());
    WITH(driver->edges, 2, !decodes());
    WITH(driver->end, driver->end + 1, !decodes());
    WITH(stages.count, 0, !decodes());
}

static trm_loss loss = {.costly = 1, .shares = 4, .ranges = 2, .range = {{0, 1}, {2, 1}}};

static void lost_partitions_get_shares(void **state)
{
    enum { FIRST = 4, SECOND, WHOLE };
    trm_stages_job job = {.job = 1, .call = 2, .loss = &loss, .divides_reduces = true};
    trm_stages_truncate(&stages, 0);
    assert_true(trm_stages_add(&stages, &plan, &metadata, &job, 1));
    trm_stage *at = stages.at;
    assert_int_equal(stages.count, WHOLE + 1);
    assert_int_equal(job.data[0].stage, WHOLE);
    assert_true(at[WHOLE].names == 3 && !at[FIRST].names && !at[SECOND].names);
    const trm_stage_span expected[] = {{at[FIRST].begin, 4}, {0, 0}, {at[SECOND].begin, 4}};
    for (uint32_t partition = 0; partition < 3; partition++) {
        trm_stage_span got = trm_stages_shares_of(&stages, at[WHOLE].begin + partition);
        assert_true(got.first == expected[partition].first && got.width == expected[partition].width);
        for (uint32_t task = got.first; task < got.first + got.width; task++)
            assert_int_equal(trm_stage_span_of(&at[trm_stages_find(&stages, task)], task).first, partition);
    }
    WITH(at[SECOND].is_gone, true, decodes() && back.at[SECOND].is_gone && back.at[SECOND].shares == 4);
    WITH(at[SECOND].shares, 1, !decodes());
    WITH(at[SECOND].shares, 3, !decodes());
    WITH(at[SECOND].planned, 3, !decodes());
    WITH(at[SECOND].call, TRM_CALL_NONE, !decodes());
    WITH(at[SECOND].edges, 0, !decodes());
}

static bool loss_arrives(void)
{
    trm_loss got;
    trm_reader in;
    trm_writer_reset(&bytes);
    trm_loss_encode(&loss, &bytes);
    trm_reader_init(&in, bytes.data, bytes.len);
    trm_loss_decode(&got, &in);
    return trm_reader_ok(&in) && !memcmp(&got, &loss, sizeof got);
}

static void impossible_losses_are_refused(void **state)
{
    WITH(loss.shares, TRM_SHARES_MAX, loss_arrives());
    WITH(loss.shares, TRM_SHARES_MAX + 1, !loss_arrives());
    WITH(loss.shares, 1, !loss_arrives());
    WITH(loss.range[0].width, 2, loss_arrives());
    WITH(loss.range[0].width, 3, !loss_arrives());
    WITH(loss.range[1].width, 0, !loss_arrives());
    WITH(loss.range[1].width, TRM_PARTITIONS_MAX, !loss_arrives());
}

static trm_call call[3];
static double answers[TRM_TOTALS_MAX];
static trm_calls calls = {.at = call, .total = answers};
static trm_table_job table;

/* The table has the first stage and the first call. */
static bool is_taken(void)
{
    trm_writer_reset(&bytes);
    trm_asked_encode(&(trm_calls){.count = calls.count - 1, .at = call + 1, .total = answers}, &stages, 1,
                     &bytes);
    trm_stages_truncate(&table.stages, 0);
    table.calls.count = 0;
    assert_true(trm_stages_extend(&table.stages, &(trm_stages){.count = 1, .at = stages.at}) &&
                trm_calls_add(&table.calls, call) == TRM_OK && trm_table_reserve_asked(&table));
    return trm_table_check_asked(&table, bytes.data, (uint32_t)bytes.len) == TRM_OK;
}

static void impossible_requests_are_refused(void **state)
{
    trm_stages_job job = {.job = 1, .call = 2};
    trm_stages_truncate(&stages, 0);
    trm_stage *at = stages.at + 1;
    trm_stages_add_driver(&stages, 0);
    trm_stages_add(&stages, &plan, &metadata, &job, 1);
    trm_stages_add_driver(&stages, trm_stages_add_side(&stages, &plan, 1, &job.data[1]));
    table.identity = (trm_identity){.tasks = 133, .partitions = 3, .totals = 5};
    call[1] = (trm_call){.job = 1, .totals = 2, .totals_count = 3, .params_count = 2, .param = {4, 5}};
    calls.count = 2;
    assert_true(is_taken());
    WITH(table.identity.tasks, 132, !is_taken());
    WITH(table.identity.partitions, 2, !is_taken());
    WITH(table.identity.totals, 4, !is_taken());
    WITH(call[1].is_done, true, !is_taken());
    WITH(call[1].job, TRM_JOBS_MAX, !is_taken());
    WITH(call[1].param[1], 4, !is_taken());
    WITH(at[MAP_A].call, 1, !is_taken());
    WITH(at[MAP_A].call, 3, !is_taken());
    WITH(at[SIDE_1].call, 2, !is_taken());
    WITH(at[SIDE_1 + 1].edge[0].stage, 0, !is_taken());
    WITH(at[SPLIT].kind, TRM_STAGE_REDUCE, !is_taken()); /* parts before other stages */
    assert_true(is_taken());
    trm_put_u8(&bytes, 0);
    assert_int_equal(trm_table_check_asked(&table, bytes.data, (uint32_t)bytes.len), TRM_ECORRUPT);
    trm_stages_add_driver(&stages, 1 + SORT);
    assert_false(is_taken());
    trm_stages_close(&table.stages);
    trm_calls_close(&table.calls);
}

static void a_damaged_list_adds_no_call(void **state)
{
    static const uint8_t second[][4] = {{0, 60, 4, 2 * TRM_CALL_PARAMS_MAX},
                                        {0, 60, 5, 0},
                                        {0, 0, 0, 2 * TRM_CALL_PARAMS_MAX + 2},
                                        {0, 0, 64, 1}};
    for (unsigned i = 0; i < 4; i++) {
        uint8_t list[128] = {2, 0, 0, 1, 1}; /* the first call has a result */
        trm_calls got = {0};
        trm_reader in;
        memcpy(list + 13, second[i], 4);
        for (uint8_t at = 17; at < sizeof list; at++)
            list[at] = at;
        trm_reader_init(&in, list, sizeof list);
        trm_calls_decode_more(&got, &in);
        assert_true(trm_reader_ok(&in) == !i && got.count == (i ? 0 : 2) && got.totals_count == !i);
        trm_calls_close(&got);
    }
}

/* Calls 0 and 1 are of one job, call 2 is of another. */
static void the_last_run_of_a_job_gives_its_totals(void **state)
{
    static const uint32_t orders[][3] = {{0, 1, 2}, {2, 1, 0}, {2, 0, 1}};
    for (unsigned order = 0; order < 3; order++) {
        trm_exact_total totals[2] = {{{0}}}, *added[3] = {NULL};
        double last[2] = {0};
        table = (trm_table_job){
            .identity.totals = 2,
            .totals = totals,
            .added = added,
            .stages = {.count = 3, .at = (trm_stage[]){{.call = 1}, {.call = 2}, {.call = 3}}},
            .stage = (trm_table_stage[3]){{0}}};
        for (uint8_t i = 0; i < 3; i++)
            trm_calls_add(&table.calls, &(trm_call){.job = i / 2, .totals = i / 2, .totals_count = 1});
        for (unsigned i = 0; i < 3; i++) {
            uint32_t n = orders[order][i];
            trm_total_add(&trm_table_added(&table, n)[n / 2], 10 + n);
            assert_int_equal(trm_table_answer(&table, n), TRM_OK);
            assert_true(table.calls.total[table.calls.at[n].answer] == 10 + n && !added[n]);
            last[n / 2] = last[n / 2] > 10 + n ? last[n / 2] : 10 + n;
            assert_true(trm_total_round(&totals[0]) == last[0] && trm_total_round(&totals[1]) == last[1]);
        }
        trm_calls_close(&table.calls);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_program_is_laid_out),
        cmocka_unit_test(samples_are_few),
        cmocka_unit_test(nothing_is_added_beyond_the_limits),
        cmocka_unit_test(unsound_stages_are_refused),
        cmocka_unit_test(lost_partitions_get_shares),
        cmocka_unit_test(impossible_losses_are_refused),
        cmocka_unit_test(impossible_requests_are_refused),
        cmocka_unit_test(a_damaged_list_adds_no_call),
        cmocka_unit_test(the_last_run_of_a_job_gives_its_totals),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
