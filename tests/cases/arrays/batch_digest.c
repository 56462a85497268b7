/* A loop that prints for each round a digest of all that map_batch can see, and how many tasks read files. */
#include <trireme.h>

#include <stdio.h>
#include <string.h>

TRM_PARAM(const char *, fields, "*", "of the source");
TRM_PARAM(const char *, asks, "mmmm",
          "by round: m matrix, v views, l fields from a task's second batch on, x fails, M V C write to the "
          "matrix, a view, a column");
TRM_PARAM(uint64_t, turn, 0, "the round");

enum { DIGEST, READERS };
#define OWN_READ_BYTES 400 /* bytes_read() counts itself */

static uint32_t digest, batches;
static unsigned long long read_before;

static unsigned long long bytes_read(void)
{
    char line[100] = "";
    uint64_t bytes = 0;
    FILE *file = fopen("/proc/self/io", "r");
    if (!file)
        return 0;
    if (fscanf(file, "rchar: %99s", line) == 1)
        trm_read_u64(line, strlen(line), &bytes);
    fclose(file);
    return bytes;
}

static void add(const void *bytes, size_t len)
{
    for (size_t i = 0; bytes && i < len; i++)
        digest = (digest ^ ((const uint8_t *)bytes)[i]) * 16777619u + 1;
}

static void add_text(const char *text)
{
    add(text, text ? strlen(text) : 0);
}

static void add_strings(const trm_string *text, size_t count)
{
    for (size_t i = 0; text && i < count; i++)
        add(text[i].data, text[i].len);
}

static void add_axis(const trm_axis *axis)
{
    add((uint64_t[]){axis->size, axis->first, axis->count}, 3 * sizeof(uint64_t));
    add(axis->at, axis->count * sizeof(double));
    add_strings(axis->label, axis->count);
    add_text(axis->name);
    add_text(axis->units);
    add_text(trm_attribute(axis->attributes, "units"));
}

static void add_column(const trm_column *column, size_t rows)
{
    if (column->type == TRM_COLUMN_TEXT)
        add_strings(column->text, rows);
    else
        add(column->i64, rows * sizeof(int64_t));
    add(column->missing, rows);
    add(column->code, rows * sizeof(uint32_t));
    add_text(column->name);
    add_text(column->units);
    add_text(trm_attribute(column->attributes, "units"));
    for (const trm_numeric_attribute *one = column->numeric; one && one->name; one++)
        add(one->number, one->count * sizeof(double));
}

static void add_views(trm_task *task, const trm_column *column, size_t rows)
{
    const trm_column *numbers = trm_column_numbers(task, column);
    if (numbers)
        add_column(numbers, rows);
    if (numbers && numbers->type == TRM_COLUMN_I64 && !numbers->missing)
        add(trm_column_i64(task, column), rows * sizeof(int64_t));
    add(trm_column_f64(task, column), rows * sizeof(double));
    add_strings(trm_column_text(task, column), rows);
}

static void write_to(const void *constant)
{
    char *byte;
    memcpy(&byte, &constant, sizeof byte);
    *byte ^= 1;
}

static int map(trm_task *task, const trm_batch *batch)
{
    if (asks[turn] == 'x' && batches)
        return trm_fail(task, "as asked");
    if (asks[turn] == 'l' && batches) {
        trm_field last = trm_batch_field(task, batch->column, batch->rows - 1);
        add(last.data, last.len);
        add_strings(trm_batch_join(task, batch->column, batch->count), batch->rows);
    }
    if (asks[turn] != 'v') {
        const trm_matrix *matrix = trm_batch_matrix(task);
        add(&(uint64_t){trm_batch_place(task)}, sizeof(uint64_t));
        add(matrix->at, matrix->rows * matrix->columns * sizeof(double));
    }
    for (size_t i = 0; i < batch->count; i++) {
        add_column(&batch->column[i], batch->rows);
        if (asks[turn] == 'v')
            add_views(task, &batch->column[i], batch->rows);
    }
    for (size_t a = 0; a < batch->axes; a++) {
        add_axis(&batch->axis[a]);
        add_axis(&batch->whole[a]);
    }
    add(&batch->first, sizeof batch->first);
    add_text(batch->path);
    if (asks[turn] == 'M')
        write_to(trm_batch_matrix(task)->at);
    if (asks[turn] == 'V')
        write_to(trm_column_f64(task, batch->column));
    if (asks[turn] == 'C')
        write_to(batch->column->text->data);
    batches++;
    return 0;
}

static int begin(trm_task *task)
{
    (void)task;
    digest = batches = 0;
    read_before = bytes_read();
    return 0;
}

static int end(trm_task *task)
{
    trm_add(task, READERS, bytes_read() - read_before > OWN_READ_BYTES);
    add_text(trm_header(task, 0));
    trm_add(task, DIGEST, digest);
    trm_emit_u64(task, "", 0, batches);
    return 0;
}

static const char *configure(trm_job *job)
{
    job->in[0].fields = fields;
    return NULL;
}

TRM_JOB(pass, .configure = configure, .key = "", .totals = {"digest", "readers"}, .out = {{.to = "count"}},
        .in = {
            {.map_batch = map, .whole = "*", .setup = begin, .cleanup = end, .value = "u", .fold = trm_sum}});

static int loop(trm_driver *driver)
{
    for (turn = 0; asks[turn]; turn++) {
        trm_run(driver, &pass);
        printf("%c %.0f %.0f\n", asks[turn], trm_total(driver, &pass, DIGEST),
               trm_total(driver, &pass, READERS));
    }
    return 0;
}
TRM_DRIVER(loop, "digests its input in each round");
