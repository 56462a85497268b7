/* Jobs of interface 1, over lines "KEY NUMBER". The variable JOB selects one, so that the file is compiled
 * only once. It is a kernel and a standalone program. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <trireme.h>

TRM_API trm_job trm_exported_job;

static size_t key_len_of(const trm_record *line)
{
    return (size_t)((const char *)memchr(line->data, ' ', line->len) - line->data);
}

static double number_of(const trm_record *line)
{
    char text[64];
    size_t key_len = key_len_of(line);
    snprintf(text, sizeof text, "%.*s", (int)(line->len - key_len), line->data + key_len);
    return strtod(text, NULL);
}

static int map_integer(trm_task *task, const trm_record *line)
{
    trm_emit_u64(task, line->data, key_len_of(line), (uint64_t)(int64_t)number_of(line));
    return 0;
}

static int map_double(trm_task *task, const trm_record *line)
{
    double number = number_of(line);
    trm_emit(task, line->data, key_len_of(line), &number, sizeof number);
    return 0;
}

static int map_line(trm_task *task, const trm_record *line)
{
    trm_emit(task, line->data, key_len_of(line), line->data, line->len);
    return 0;
}

static int map_many(trm_task *task, const trm_record *line)
{
    const trm_key keys[] = {{line->data, key_len_of(line)}, {"all", 3}, {"", 0}};
    trm_emit_many_u64(task, keys, 3, 2);
    return 0;
}

static int map_unescaped(trm_task *task, const trm_record *line)
{
    trm_emit(task, "tab\tkey", 7, "two\nlines", 9);
    trm_emit(task, NULL, 0, NULL, 0);
    return 0;
}

static int map_numeric_key(trm_task *task, const trm_record *line)
{
    double third = number_of(line) / 3;
    trm_emit_u64(task, &third, sizeof third, line->offset);
    return 0;
}

static int map_size(trm_task *task, const trm_record *record)
{
    trm_emit_u64(task, "bytes", 5, record->len);
    return 0;
}

/* ---- A fold of 12 bytes whose values are text ---- */

typedef struct lengths {
    uint32_t count, sum, longest;
} lengths;

static void init_lengths(void *state, const void *value, size_t len)
{
    *(lengths *)state = (lengths){1, (uint32_t)len, (uint32_t)len};
}

static void merge_lengths(void *state, const void *other)
{
    lengths *into = state, more;
    memcpy(&more, other, sizeof more);
    into->count += more.count;
    into->sum += more.sum;
    into->longest = more.longest > into->longest ? more.longest : into->longest;
}

static void add_lengths(void *state, const void *value, size_t len)
{
    lengths one;
    init_lengths(&one, value, len);
    merge_lengths(state, &one);
}

static int finish_lengths(trm_task *task, const void *key, size_t key_len, const void *state)
{
    const lengths *all = state;
    char text[64];
    trm_emit(task, key, key_len, text, (size_t)sprintf(text, "%u %u %u", all->count, all->sum, all->longest));
    return 0;
}

static const trm_fold fold_lengths = {sizeof(lengths), init_lengths, add_lengths, merge_lengths};

/* ---- Reduce, state, counters and parameters ---- */

static int add_up(trm_task *task, const void *key, size_t key_len, trm_values *values)
{
    uint64_t sum = 0, number;
    const void *value;
    for (size_t len; trm_values_next(values, &value, &len); sum += number)
        memcpy(&number, value, sizeof number);
    trm_emit_u64(task, key, key_len, sum);
    return 0;
}

static int reduce_without_state(trm_task *task, const void *key, size_t key_len, trm_values *values)
{
    return trm_task_state(task) ? trm_task_fail(task, "state in a reduce")
                                : add_up(task, key, key_len, values);
}

static int begin_counting(trm_task *task)
{
    static uint64_t lines;
    lines = trm_task_state(task) ? 1000 : 0;
    trm_task_set_state(task, &lines);
    return 0;
}

static int map_counting(trm_task *task, const trm_record *line)
{
    ++*(uint64_t *)trm_task_state(task);
    trm_count(task, 0, (1ull << 40) + 1);
    return line->index != trm_task_index(task) || line->index >= line->tasks || !trm_task_partitions(task);
}

static int end_counting(trm_task *task)
{
    trm_emit_u64(task, "lines", 5, *(uint64_t *)trm_task_state(task));
    return 0;
}

static int map_params(trm_task *task, const trm_record *record)
{
    char text[256];
    int len = snprintf(text, sizeof text, "%s %lld %llu %g %d", trm_param_string(task, "label"),
                       (long long)trm_param_int(task, "shift"),
                       (unsigned long long)trm_param_size(task, "block_size"),
                       trm_param_double(task, "ratio"), trm_param_bool(task, "fast"));
    trm_emit(task, "params", 6, text, (size_t)len);
    return 0;
}

static int map_undeclared(trm_task *task, const trm_record *record)
{
    return (int)trm_param_int(task, "nothing");
}

static int map_failing(trm_task *task, const trm_record *record)
{
    return trm_task_fail(task, "failed in %s", "map");
}

static uint32_t partition(trm_task *task, const void *key, size_t key_len, uint32_t partitions)
{
    return 0;
}

static int compare(const void *a, size_t a_len, const void *b, size_t b_len)
{
    return 0;
}

static const char *const counters[] = {"large", NULL};
static const trm_param params[] = {
    {"label", TRM_PARAM_STRING, "none", NULL, 0, 0},      {"shift", TRM_PARAM_INT, NULL, "how far", -5, 5},
    {"block_size", TRM_PARAM_SIZE, "4KiB", NULL, 1, 1e6}, {"ratio", TRM_PARAM_DOUBLE, "0.25", NULL, 0, 1},
    {"fast", TRM_PARAM_BOOL, "Yes", NULL, 0, 0},          {0}};
static const trm_param bad_default[] = {{"ratio", TRM_PARAM_DOUBLE, "2", NULL, 0, 1}, {0}};

#define JOB(id, ...)                                                                                         \
    {                                                                                                        \
        TRM_JOB_HEADER, .name = #id, __VA_ARGS__                                                             \
    }
static const trm_job jobs[] = {
    JOB(sum_u64, .map = map_integer, .fold = TRM_FOLD_SUM_U64, .value_type = TRM_U64),
    JOB(min_u64, .map = map_integer, .fold = TRM_FOLD_MIN_U64, .value_type = TRM_U64),
    JOB(max_u64, .map = map_integer, .fold = TRM_FOLD_MAX_U64, .value_type = TRM_U64),
    JOB(sum_i64, .map = map_integer, .fold = TRM_FOLD_SUM_I64, .value_type = TRM_I64),
    JOB(min_i64, .map = map_integer, .fold = TRM_FOLD_MIN_I64, .value_type = TRM_I64),
    JOB(max_i64, .map = map_integer, .fold = TRM_FOLD_MAX_I64, .value_type = TRM_I64),
    JOB(sum_f64, .map = map_double, .fold = TRM_FOLD_SUM_F64, .value_type = TRM_F64),
    JOB(min_f64, .map = map_double, .fold = TRM_FOLD_MIN_F64, .value_type = TRM_F64),
    JOB(max_f64, .map = map_double, .fold = TRM_FOLD_MAX_F64, .value_type = TRM_F64),
    JOB(first, .map = map_integer, .fold = TRM_FOLD_FIRST, .value_type = TRM_I64),
    JOB(count, .map = map_line, .fold = TRM_FOLD_COUNT, .value_type = TRM_U64),
    JOB(count_many, .map = map_many, .fold = TRM_FOLD_COUNT, .value_type = TRM_U64),
    JOB(own_fold, .map = map_line, .fold = &fold_lengths, .finish = finish_lengths),
    JOB(own_fold_pairs, .map = map_line, .fold = &fold_lengths, .output = TRM_OUTPUT_PAIRS),
    JOB(combine, .map = map_integer, .combine = add_up, .reduce = add_up, .value_type = TRM_I64),
    JOB(unescaped, .map = map_unescaped),
    JOB(numeric_key, .map = map_numeric_key, .key_type = TRM_F64, .value_type = TRM_U64),
    JOB(raw, .map = map_line, .output = TRM_OUTPUT_RAW),
    JOB(sorted, .map = map_many, .reduce = trm_reduce_identity, .partitioner = TRM_PARTITION_RANGE,
        .value_type = TRM_U64),
    JOB(sorted_raw, .map = map_many, .reduce = trm_reduce_identity, .partitioner = TRM_PARTITION_RANGE,
        .output = TRM_OUTPUT_RAW),
    JOB(files, .input = TRM_INPUT_FILES, .map = map_size, .value_type = TRM_U64),
    JOB(fixed, .input = TRM_INPUT_FIXED, .record_bytes = 16, .map = map_size, .value_type = TRM_U64),
    JOB(blocks, .input = TRM_INPUT_BLOCKS, .map = map_size, .fold = TRM_FOLD_SUM_U64, .value_type = TRM_U64),
    JOB(state, .setup = begin_counting, .map = map_counting, .cleanup = end_counting,
        .reduce = reduce_without_state, .counters = counters, .value_type = TRM_U64),
    JOB(params, .input = TRM_INPUT_NONE, .params = params, .map = map_params),
    JOB(bad_default, .params = bad_default, .map = map_line),
    JOB(undeclared, .map = map_undeclared),
    JOB(failing, .map = map_failing),
    JOB(short_value, .map = map_line, .fold = TRM_FOLD_SUM_U64),
    JOB(short_number, .map = map_line, .value_type = TRM_U64),
    JOB(partition, .map = map_line, .reduce = trm_reduce_identity, .partition = partition),
    JOB(compare, .map = map_line, .reduce = trm_reduce_identity, .compare = compare),
};

/* With COPY_FOLD, the job's fold is a copy, which Trireme knows only by its functions. */
__attribute__((constructor)) static void select_job(void)
{
    static trm_fold copy;
    const char *name = getenv("JOB");
    for (size_t i = 0; name && i < sizeof jobs / sizeof jobs[0]; i++)
        if (strcmp(jobs[i].name, name) == 0)
            trm_exported_job = jobs[i];
    if (getenv("COPY_FOLD") && trm_exported_job.fold) {
        copy = *trm_exported_job.fold;
        trm_exported_job.fold = &copy;
    }
}

#ifdef STANDALONE
int main(int argc, char **argv)
{
    return trm_main(argc, argv, &trm_exported_job);
}
#endif
