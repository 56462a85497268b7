// trireme_test.h in C++. The `extern "C"` is how kernels included trireme.h before it supported C++.
extern "C" {
#include <trireme.h>
}
#include <trireme_test.h>

static int map(trm_task *task, const trm_record *line)
{
    trm_emitf(task, line->data, 2, "%zu", line->len);
    return 0;
}

static int count(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    uint64_t seen = 0;
    while (trm_next(values))
        seen++;
    trm_emit_u64(task, key, key_len, seen);
    return !task->reducing;
}

static int double_price(trm_task *task, const trm_record *line)
{
    const trm_field *field = trm_fields(task, line)->field;
    char twice[TRM_NUMBER_BYTES];
    trm_field row[2] = {field[0], field[1]};
    row[1].len = trm_write_f64(twice, 2 * trm_field_f64(task, &field[1]));
    row[1].data = twice;
    trm_emit_row(task, row, 2);
    return 0;
}

static bool reads_fields()
{
    const char good[] = "1.25,\"a, \"\"b\"\"\"", bad[] = "n/a,c";
    trm_test_source.fields = "2,1";
    trm_test_source.csv = true;
    return trm_test_map(double_price, good, strlen(good)) == 0 &&
           strcmp(trm_test.pairs[0].data, "\"a, \"\"b\"\"\",2.5") == 0 &&
           trm_test_map(double_price, bad, strlen(bad)) == -1 && strstr(trm_test.failure, "no number");
}

int main()
{
    if (!reads_fields())
        return 1;
    if (trm_test_map(map, "to be", 5) != 0 || trm_test.count != 1 || strcmp(trm_test.pairs[0].data, "5") != 0)
        return 1;
    const trm_record values[2] = {};
    return trm_test_reduce(count, "to", 2, values, 2) != 0 || *(uint64_t *)trm_test.pairs[0].value != 2;
}
