// A file format in C++: any file is a column `n` with the rows 1, 2 and 3. And a job that adds them up in
// batches.
#include <stdexcept>
#include <trireme_format.h>

#ifdef AS_FORMAT
static const int64_t numbers[] = {1, 2, 3};
static trm_variable variable;
static trm_column column;

static const char *open_file(void **file, const char *, trm_contents *contents)
{
    *file = &column;
    variable.name = column.name = "n";
    column.type = TRM_COLUMN_I64;
    column.i64 = numbers;
    contents->variable = &variable;
    contents->count = 1;
    return nullptr;
}

static const char *read_batch(void *, uint64_t, bool begin, trm_batch *batch)
{
    batch->rows = begin ? 3 : 0;
    batch->column = &column;
    batch->count = 1;
    return nullptr;
}

static const char *choose(void *file, const trm_choice *, trm_batch *schema, uint64_t *pieces)
{
    *pieces = 1;
    return read_batch(file, 0, false, schema);
}

static void close_file(void *) {}

TRM_FILE_FORMAT(.open = open_file, .choose = choose, .read = read_batch, .close = close_file);
#else
TRM_PARAM(bool, throws, false, "map_batch throws");

static int add(trm_task *task, const trm_batch *batch)
{
    if (throws)
        throw std::runtime_error("map_batch");
    const int64_t *n = trm_column_i64(task, &batch->column[0]);
    for (size_t i = 0; i < batch->rows; i++)
        trm_emit_u64(task, "sum", 3, n[i]);
    return 0;
}

TRM_JOB(total, .in = {{.value = "u", .fold = trm_sum, .fields = "n", .map_batch = add}});
#endif
