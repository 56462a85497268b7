/* Whole jobs against a plain model: what maps emit, through runs, lists and reduces, is what sorting all of
 * it in memory gives, whatever the records, rows, marks, sources, folds, combiners, partitions, outputs and
 * memory; in this process and by a real pool. Kernels write into whatever memory they are given.
 *
 * TRM_TEST_SEED=N (or the first argument) runs case N alone. */
#include "config.h"

#include "tests/support/whole_job.h"
#include "tests/support/task_model.h"
#include "tests/support/task_tree.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#ifdef TRM_SANITIZED
#define CASES 25u
#else
#define CASES 80u
#endif
#define LINE_BYTES 17u /* of an input: a number of 16 digits */
#define POOL_CASE_EVERY 10u
#define TIGHT_CASE_EVERY 6u /* many tasks and little memory: merges in passes */

static uint64_t first_case = 1, cases = CASES, all_passes, all_spills, mixed_passes;

#define CHECK(holds)                                                                                         \
    do {                                                                                                     \
        if (!(holds))                                                                                        \
            fail_msg("case %llu: %s (TRM_TEST_SEED=%llu tests/unit/workers/test_task)",                      \
                     (unsigned long long)now.seed, #holds, (unsigned long long)now.seed);                    \
    } while (0)

/* In a kernel, which may run in another process. */
#define KERNEL_CHECK(holds)                                                                                  \
    do {                                                                                                     \
        if (!(holds)) {                                                                                      \
            fprintf(stderr, "case %llu: %s (TRM_TEST_SEED=%llu tests/unit/workers/test_task)\n",             \
                    (unsigned long long)now.seed, #holds, (unsigned long long)now.seed);                     \
            abort();                                                                                         \
        }                                                                                                    \
    } while (0)

static void scribble(const void *memory, size_t len)
{
    memset((void *)(uintptr_t)memory, 0xe5, len);
}

/* ---- The kernel: maps ------------------------------------------------------------------ */

enum { RECORDS, AMOUNT, KEYS };

/* Of all sizes, so that a sum that is rounded on the way is another one. */
static double amount_of(uint64_t seed)
{
    return ldexp((double)(seed >> 20), (int)(seed % 120) - 60) * (seed & 1 ? -1 : 1);
}

/* By whichever call there is for the value. */
static void emit_somehow(trm_task *task, const source_case *source, const void *key, size_t key_len,
                         const void *value, size_t value_len)
{
    bool is_text = source->text && !source->numbers && value_len && !memchr(value, 0, value_len);
    uint64_t hash = hash_bytes(value, value_len);
    if (now.map_only && now.outputs > 1)
        trm_emit_to(task, (uint32_t)(hash % now.outputs), key, key_len, value, value_len);
    else if (strcmp(source->row, "u") == 0 && hash % 2)
        trm_emit_u64(task, key, key_len, trm_load_u64(value));
    else if (is_text && hash % 2)
        trm_emitf(task, key, key_len, "%.*s", (int)value_len, (const char *)value);
    else
        trm_emit(task, key_len ? key : NULL, key_len, value_len ? value : NULL, value_len);
}

static void emit_to_task(void *context, const void *key, size_t key_len, const void *value, size_t value_len)
{
    trm_task *task = context;
    emit_somehow(task, &now.source[task->source], key, key_len, value, value_len);
}

static bool prepared; /* by setup, in this process */

/* Two cursors over one input do not disturb each other. */
static void read_side(trm_task *task)
{
    trm_records *slow = trm_side(task, "words"), *fast = trm_side(task, "words");
    const trm_record *it;
    unsigned lines = 0;
    for (; (it = trm_next(fast)); lines++) {
        KERNEL_CHECK(it->len == 5 && !it->key && it->offset == 6 * lines && it->data[it->len] == 0);
        scribble(it->data, it->len);
        it = lines % 2 ? trm_next(slow) : NULL;
        KERNEL_CHECK(!it || strtoul(it->data, NULL, 10) == lines / 2);
    }
    KERNEL_CHECK(lines == 100 && !trm_next(fast));
}

static void emit_text(trm_task *task, const char *text)
{
    static const uint64_t no_key[8];
    trm_emit(task, no_key, 8 * now.key_numbers, text, strlen(text));
}

static int kernel_setup(trm_task *task)
{
    prepared = true;
    KERNEL_CHECK(task->index < task->count && task->source < now.sources);
    if (now.around && task->reducing && now.reduces)
        emit_text(task, "begin");
    if (now.around && !task->reducing)
        make_pairs(around_seed(task->index, false), task->source, emit_to_task, task);
    read_side(task);
    return 0;
}

static int kernel_map(trm_task *task, const trm_record *record)
{
    KERNEL_CHECK(prepared && record->source == task->source && !record->key &&
                 record->data[record->len] == 0);
    if (record->len == 0)
        make_pairs(task->index, task->source, emit_to_task, task);
    for (size_t at = 0; at < record->len; at += LINE_BYTES) {
        uint64_t seed = strtoull(record->data + at, NULL, 16);
        trm_add(task, RECORDS, 1);
        trm_add(task, AMOUNT, amount_of(seed));
        make_pairs(seed, task->source, emit_to_task, task);
    }
    scribble(record->data, record->len);
    return 0;
}

static int kernel_cleanup(trm_task *task)
{
    KERNEL_CHECK(prepared);
    if (now.around && task->reducing && now.reduces)
        emit_text(task, "end");
    if (now.around && !task->reducing)
        make_pairs(around_seed(task->index, true), task->source, emit_to_task, task);
    return 0;
}

/* ---- The kernel: values ------------------------------------------------------------------ */

typedef struct task_values {
    value_stream values; /* first */
    trm_task *task;
    trm_records *records;
    const trm_record *last;
    const void *key;
    size_t key_len;
} task_values;

static bool take_record(task_values *self, const trm_record *it, item *out)
{
    self->last = it;
    if (!it)
        return false;
    KERNEL_CHECK(it->key == self->key && it->key_len == self->key_len && !*it->path);
    KERNEL_CHECK(((uintptr_t)it->value & 7) == 0 && it->data[it->len] == 0 && it->source < now.sources);
    *out = (item){it->value, it->len, it->source};
    return true;
}

/* What was given last may be written to. */
static void spoil_last(task_values *self)
{
    if (self->last)
        scribble(self->last->value, self->last->len);
}

static bool next_of_task(value_stream *values, item *out)
{
    task_values *self = (task_values *)values;
    spoil_last(self);
    return take_record(self, trm_next(self->records), out);
}

static bool next_of_task_from(value_stream *values, uint32_t source, item *out)
{
    task_values *self = (task_values *)values;
    spoil_last(self);
    return take_record(self, trm_next_from(self->records, source), out);
}

static void emit_combined(value_stream *values, const item *it)
{
    task_values *self = (task_values *)values;
    emit_somehow(self->task, &now.source[it->source], self->key, self->key_len, it->value, it->len);
}

static void emit_reduced(value_stream *values, const item *it)
{
    static uint8_t room[VALUE_BYTES_DRAWN];
    task_values *self = (task_values *)values;
    uint32_t output;
    bool as_text;
    size_t len = show_item(it, room, &output, &as_text);
    if (as_text)
        trm_emitf(self->task, self->key, self->key_len, "%s", (char *)room);
    else if (output == 0 && len % 2)
        trm_emit(self->task, self->key, self->key_len, room, len);
    else
        trm_emit_to(self->task, output, self->key, self->key_len, room, len);
    scribble(room, len);
}

static task_values values_of(trm_task *task, const void *key, size_t key_len, trm_records *records)
{
    KERNEL_CHECK(prepared && ((uintptr_t)key & 7) == 0 && ((const char *)key)[key_len] == 0);
    return (task_values){.values = {.next = next_of_task, .next_from = next_of_task_from},
                         .task = task,
                         .records = records,
                         .key = key,
                         .key_len = key_len};
}

static int kernel_combine(trm_task *task, const void *key, size_t key_len, trm_records *records)
{
    task_values it = values_of(task, key, key_len, records);
    it.values.put = emit_combined;
    scribble(drawn_key, sizeof drawn_key);
    scribble(drawn_value, 4096);
    combine_values(&it.values, hash_bytes(key, key_len));
    scribble(key, key_len);
    return 0;
}

static int kernel_reduce(trm_task *task, const void *key, size_t key_len, trm_records *records)
{
    task_values it = values_of(task, key, key_len, records);
    KERNEL_CHECK(task->reducing);
    it.values.put = emit_reduced;
    reduce_values(&it.values, hash_bytes(key, key_len));
    trm_add(task, KEYS, 1);
    scribble(key, key_len);
    return 0;
}

/* The sum, the largest, and the difference. */
static void own_fold(void *into, const void *value)
{
    uint64_t *a = into, before[3];
    const uint64_t *b = value;
    memcpy(before, a, sizeof before);
    trm_sum(into, value);
    a[1] = before[1] > b[1] ? before[1] : b[1];
    a[2] = before[2] ^ b[2];
}

static void (*const fold_functions[WAYS])(void *into, const void *value) = {
    [FOLD_SUM] = trm_sum, [FOLD_ROW] = trm_sum, [FOLD_LEAST] = trm_min, [FOLD_OWN] = own_fold};

/* ---- Inputs ------------------------------------------------------------------------------- */

static void map_seed(uint64_t seed)
{
    trm_total_add(&model.totals[RECORDS], 1);
    trm_total_add(&model.totals[AMOUNT], amount_of(seed));
    make_pairs(seed, model_source, emit_to_model, NULL);
}

/* Lines belong to the piece in which they begin. */
static void map_piece(const trm_piece *piece)
{
    uint8_t *bytes;
    size_t len;
    CHECK(trm_fs_read_whole(trm_fs_posix(), piece->file->path, 1 << 30, &bytes, &len, NULL) == TRM_OK);
    uint64_t at = (piece->offset + LINE_BYTES - 1) / LINE_BYTES * LINE_BYTES;
    for (; at < piece->offset + piece->bytes; at += LINE_BYTES)
        map_seed(strtoull((char *)bytes + at, NULL, 16));
    free(bytes);
}

/* What the maps of the plan emit, task after task, as the plan says which record is whose. */
static void run_model(const trm_plan *plan)
{
    for (uint32_t task = 0; task < plan->tasks; task++) {
        model_source = trm_plan_source_of_task(plan, task);
        uint32_t index = task - trm_plan_first_task(plan, model_source);
        bool without_input = trm_plan_is_without_input(plan);
        if (now.around)
            make_pairs(around_seed(index, false), model_source, emit_to_model, NULL);
        if (without_input)
            make_pairs(index, model_source, emit_to_model, NULL);
        trm_piece pieces[64];
        unsigned count = without_input ? 0 : trm_plan_pieces(plan, task, 0, pieces, 64);
        CHECK(count < 64);
        for (unsigned i = 0; i < count; i++)
            map_piece(&pieces[i]);
        if (now.around)
            make_pairs(around_seed(index, true), model_source, emit_to_model, NULL);
    }
    make_output();
    trm_total_add(&model.totals[KEYS], now.reduces ? (double)model.keys : 0);
}

/* Records are seeds in hexadecimal, 16 digits; the newline makes them fixed records of 17. */
static void write_input(const char *dir, unsigned files, unsigned records, trm_draw *random)
{
    static char text[LINE_BYTES * 65536u + 1];
    temp_tree_dir(&tree, dir);
    for (unsigned file = 0; file < files; file++) {
        size_t len = 0;
        for (unsigned i = 0; i < records / files / 2 * 2; i++) /* records of two lines, perhaps */
            len += (size_t)sprintf(text + len, "%016llx\n", (unsigned long long)trm_draw_next(random) >> 8);
        char name[32];
        snprintf(name, sizeof name, "%s/%u", dir, file);
        temp_tree_file(&tree, name, text, len);
    }
}

static void write_side(void)
{
    char text[700];
    size_t len = 0;
    for (unsigned i = 0; i < 100; i++)
        len += (size_t)sprintf(text + len, "%05u\n", i);
    temp_tree_text(&tree, "words", text);
}

/* ---- The output ----------------------------------------------------------------------------- */

static void parse_part(pairs *out, const whole_job *job, uint32_t output, uint32_t task)
{
    size_t len, at = 0;
    uint8_t *bytes = whole_job_part_of(job, output, task, &len);
    while (at < len) {
        CHECK(len - at >= 8);
        size_t key_len = trm_load_u32(bytes + at), value_len = trm_load_u32(bytes + at + 4);
        CHECK(len - at - 8 >= key_len + value_len);
        add_pair(out, task, bytes + at + 8, key_len, bytes + at + 8 + key_len, value_len);
        at += 8 + key_len + value_len;
    }
    free(bytes);
}

static bool is_text(const pair *it, const char *text)
{
    return it->value_len == strlen(text) && memcmp(it->value, text, it->value_len) == 0;
}

/* What setup and cleanup of a reduce have emitted, around all else. */
static void drop_around(pairs *self, size_t from)
{
    CHECK(self->count >= from + 2);
    CHECK(is_text(&self->at[from], "begin") && is_text(&self->at[self->count - 1], "end"));
    free(self->at[from].key);
    free(self->at[self->count - 1].key);
    self->count -= 2;
    memmove(&self->at[from], &self->at[from + 1], (self->count - from) * sizeof *self->at);
}

/* The parts, one after the other; with hashed keys brought into their order: then all pairs of a key must
 * have been in one part. */
static pairs find_output(const whole_job *job, uint32_t output)
{
    pairs found = {0};
    uint32_t parts = now.map_only ? job->plan.tasks : job->plan.partitions;
    for (uint32_t i = 0; i < parts; i++) {
        size_t from = found.count;
        parse_part(&found, job, output, i);
        if (now.around && now.reduces && output == 0)
            drop_around(&found, from);
        for (size_t at = from + 1; at < found.count && !now.map_only; at++)
            CHECK(compare_keys(&found.at[at - 1], &found.at[at]) <= 0);
    }
    for (size_t i = 0; i < found.count; i++)
        found.at[i].number = i;
    if (found.count && !now.sorted && !now.map_only)
        qsort(found.at, found.count, sizeof *found.at, by_key);
    for (size_t i = 1; i < found.count && !now.map_only; i++)
        CHECK(found.at[i - 1].source == found.at[i].source || compare_keys(&found.at[i - 1], &found.at[i]));
    return found;
}

static size_t check_output(const whole_job *job, uint32_t output)
{
    pairs found = find_output(job, output), *expected = &model.output[output];
    size_t count = found.count;
    CHECK(count == expected->count);
    for (size_t i = 0; i < count; i++) {
        const pair *a = &found.at[i], *b = &expected->at[i];
        CHECK(a->key_len == b->key_len && memcmp(a->key, b->key, a->key_len) == 0);
        CHECK(a->value_len == b->value_len && memcmp(a->value, b->value, a->value_len) == 0);
    }
    drop_pairs(&found);
    return count;
}

static void check_job(const whole_job *job)
{
    const uint64_t *value = job->counters.value;
    size_t found = now.around && now.reduces ? 2 * job->plan.partitions : 0;
    for (uint32_t i = 0; i < now.outputs; i++)
        found += check_output(job, i);
    for (unsigned i = 0; i < 3; i++)
        CHECK(memcmp(&job->totals[i], &model.totals[i], sizeof model.totals[i]) == 0);
    CHECK(value[TRM_COUNTER_OUTPUT_RECORDS] == found);
    CHECK(value[TRM_COUNTER_MAP_RECORDS_OUT] == model.emitted.count);
    all_passes += value[TRM_COUNTER_MERGE_PASSES];
    all_spills += value[TRM_COUNTER_SPILLS];
    mixed_passes += now.sources > 1 && now.reduces ? value[TRM_COUNTER_MERGE_PASSES] : 0;
    if (now.map_only)
        return;
    CHECK(value[TRM_COUNTER_REDUCE_KEYS_IN] == model.keys);
    CHECK(value[TRM_COUNTER_REDUCE_RECORDS_IN] == value[TRM_COUNTER_COMBINE_RECORDS_OUT]);
    CHECK(value[TRM_COUNTER_SHUFFLE_RAW_BYTES] == value[TRM_COUNTER_RUN_BYTES_RAW]);
    CHECK(value[TRM_COUNTER_SHUFFLE_REMOTE_BYTES] == 0);
}

/* ---- Random cases ------------------------------------------------------------------------------ */

static void draw_records(trm_source *source, trm_draw *r)
{
    switch (trm_draw_below(r, 5)) {
    case 0:
        source->bytes = LINE_BYTES;
        break;
    case 1:
        source->lines = 2;
        break;
    case 2:
        source->input = TRM_BLOCK;
        break;
    case 3:
        source->input = TRM_FILE;
        break;
    }
}

static trm_job make_job(trm_draw *r)
{
    static const char *const names[SOURCES] = {NULL, "b", "c"};
    trm_job job = {WHOLE_JOB("random"),
                   .key = now.key,
                   .setup = kernel_setup,
                   .cleanup = kernel_cleanup,
                   .side = {"words"},
                   .totals = {[RECORDS] = "records", [AMOUNT] = "amount", [KEYS] = "keys"},
                   .reduce = now.reduces ? kernel_reduce : NULL,
                   .sorted = now.sorted,
                   .out = {{.format = TRM_PAIRS}}};
    for (uint32_t i = 0; i < now.sources; i++) {
        const source_case *it = &now.source[i];
        job.in[i] = (trm_source){.from = names[i],
                                 .map = kernel_map,
                                 .value = it->row,
                                 .fold = fold_functions[it->way],
                                 .combine = combines(it->way) ? kernel_combine : NULL};
        draw_records(&job.in[i], r);
    }
    if (now.outputs > 1)
        job.out[1] =
            (trm_output){.file = "more", .format = TRM_PAIRS, .value = now.reduces ? "s" : now.source[0].row};
    return job;
}

/* The process that reduces is another one. */
static void forget_globals(void)
{
    prepared = false;
}

static void draw_spec(whole_job *job, trm_draw *r)
{
    job->spec.partitions = 1 + (uint32_t)trm_draw_below(r, trm_draw_below(r, 3) == 0 ? 40 : 5);
    job->spec.split_bytes = 1000 + trm_draw_below(r, 20000);
    job->spec.compress = (trm_compress_mode)trm_draw_below(r, 3);
    job->memory_bytes = (4 + trm_draw_below(r, 12)) << 20;
    job->attempt = (uint32_t)trm_draw_below(r, 4);
    job->spec.executors = 2;
    job->spec.memory_bytes = POOL_MEMORY_BYTES;
}

static void run_job(whole_job *job, bool tight, trm_draw *r)
{
    static char inputs[SOURCES + 1][700];
    static char *pointers[SOURCES + 1];
    trm_job kernel = make_job(r);
    draw_spec(job, r);
    for (uint32_t i = 0; i < now.sources; i++) {
        char dir[16];
        snprintf(dir, sizeof dir, "in%u", i);
        write_input(dir, 1 + (unsigned)trm_draw_below(r, 6), (unsigned)trm_draw_below(r, tight ? 6000 : 3000),
                    r);
        snprintf(inputs[i + 1], sizeof inputs[0], "%s%s%s", i ? kernel.in[i].from : "", i ? "=" : "",
                 temp_tree_name(&tree, "%s", dir));
    }
    write_side();
    snprintf(inputs[0], sizeof inputs[0], "words=%s", temp_tree_name(&tree, "words"));
    if (now.sources == 1 && trm_draw_below(r, 6) == 0) {
        kernel.in[0] = (trm_source){.map = kernel_map,
                                    .value = kernel.in[0].value,
                                    .fold = kernel.in[0].fold,
                                    .combine = kernel.in[0].combine,
                                    .input = TRM_NONE};
        job->spec.tasks = 1 + trm_draw_below(r, 20);
    }
    for (unsigned i = 0; i <= now.sources; i++)
        pointers[i] = inputs[i];
    job->spec.inputs = pointers;
    job->spec.inputs_count = kernel.in[0].input == TRM_NONE ? 1 : now.sources + 1;
    if (tight) {
        job->spec.partitions = 1;
        job->spec.split_bytes = 2000;
        job->memory_bytes = 4u << 20;
    }
    whole_job_declare(job, &kernel);
    trm_status status = whole_job_run(job);
    if (status != TRM_OK)
        fail_msg("case %llu: %s: %s (TRM_TEST_SEED=%llu tests/unit/workers/test_task)",
                 (unsigned long long)now.seed, trm_status_name(status), job->err.text,
                 (unsigned long long)now.seed);
}

static void run_case(uint64_t seed)
{
    trm_draw random = trm_draw_from(seed);
    whole_job job;
    memset(&now, 0, sizeof now);
    now.seed = seed;
    bool tight = seed % TIGHT_CASE_EVERY == 3;
    draw_case(&random, tight);
    temp_tree_init(&tree);
    whole_job_init(&job, tree.path);
    job.through_pool = seed % POOL_CASE_EVERY == 0;
    job.mapped = seed % 2 ? forget_globals : NULL;
    run_job(&job, tight, &random);
    run_model(&job.plan);
    check_job(&job);
    CHECK(whole_job_attempts(&job) == 0);
    if (cases == 1)
        print_message(
            "%u sources, ways %d %d %d, key \"%s\", values \"%s\", %u tasks, %u partitions, %zu pairs, %llu "
            "keys, %llu passes\n",
            now.sources, now.source[0].way, now.source[1].way, now.source[2].way, now.key, now.source[0].row,
            job.plan.tasks, job.plan.partitions, model.emitted.count, (unsigned long long)model.keys,
            (unsigned long long)job.counters.value[TRM_COUNTER_MERGE_PASSES]);
    whole_job_close(&job);
    drop_model();
    temp_tree_close(&tree);
}

static void random_jobs_are_right(void **state)
{
    for (uint64_t i = 0; i < cases; i++)
        run_case(first_case + i);
    print_message("%llu spills, %llu passes, %llu of them over several sources\n",
                  (unsigned long long)all_spills, (unsigned long long)all_passes,
                  (unsigned long long)mixed_passes);
}

/* A kernel that crashes says nothing of it. */
static int say_case(void **state)
{
    print_message("the last case was %llu: TRM_TEST_SEED=%llu tests/unit/workers/test_task\n",
                  (unsigned long long)now.seed, (unsigned long long)now.seed);
    return 0;
}

int main(int argc, char **argv)
{
    const char *seed = argc > 1 ? argv[1] : getenv("TRM_TEST_SEED");
    if (seed) {
        first_case = strtoull(seed, NULL, 0);
        cases = 1;
    }
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(random_jobs_are_right, say_case),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
