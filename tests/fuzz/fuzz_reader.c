/* Input files of any bytes, read as every format: as they are, behind a gzip header, and as a compressed
 * file whose damage is one turned byte. Records of plain files are those that the format says, wherever
 * splits and buffers end, and all of them; the rest is read to its end or refused as an input, within its
 * memory.
 *
 * And the same bytes as a list of inputs (@LIST). */
#include "config.h" /* memfd_create, before any header of the system */

#include "jobs/plan/record_begins.h"
#include "tests/support/pack.h"
#include "tests/support/scanned.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

#define BYTES_MAX 65536u
#define LINE_MAX_BYTES 200u

static void check(bool holds)
{
    if (!holds)
        abort();
}

/* An open file without a name, and the path that leads to it. */
static int hold(const void *bytes, size_t len, char path[64])
{
    int fd = memfd_create("input", MFD_CLOEXEC);
    check(fd >= 0 && (len == 0 || write(fd, bytes, len) == (ssize_t)len));
    snprintf(path, 64, "/proc/self/fd/%d", fd);
    return fd;
}

/* The next line of `text` from *at on; NULL behind the last. */
static const uint8_t *next_line(const uint8_t *text, size_t len, size_t *at, size_t *line_len)
{
    if (*at >= len)
        return NULL;
    const uint8_t *line = text + *at, *newline = memchr(line, '\n', len - *at);
    *line_len = newline ? (size_t)(newline - line) : len - *at;
    *at += *line_len + 1;
    return line;
}

/* Whether a line that begins at `at` or behind it is over the limit. */
static bool has_long_line(const uint8_t *text, size_t len, size_t at)
{
    size_t line_len = 0;
    while (next_line(text, len, &at, &line_len))
        if (line_len > LINE_MAX_BYTES)
            return true;
    return false;
}

static uint32_t count_newlines(const uint8_t *text, size_t len)
{
    uint32_t count = 0;
    for (size_t i = 0; i < len; i++)
        count += text[i] == '\n';
    return count;
}

/* Whether a line behind the first one begins so. */
static bool has_begin(const char *begin, const uint8_t *text, size_t len)
{
    size_t begin_len = strlen(begin);
    for (size_t i = 0; i + begin_len < len; i++)
        if (text[i] == '\n' && memcmp(text + i + 1, begin, begin_len) == 0)
            return true;
    return false;
}

/* Whether they end within quotes; *rows: how many newlines lie outside. */
static bool is_quoted(const uint8_t *text, size_t len, size_t *rows)
{
    trm_csv state = TRM_CSV_OPEN;
    *rows = 0;
    for (size_t i = 0; i < len; i++) {
        state = trm_csv_step(state, 0, i ? (char)text[i - 1] : '\n', (char)text[i]);
        *rows += text[i] == '\n' && state == TRM_CSV_OPEN;
    }
    return state == TRM_CSV_QUOTED;
}

/* A record that begins at *at must be this one; *at becomes where the next begins. */
static void check_record(const trm_record_form *form, const trm_record *record, const uint8_t *text,
                         size_t len, size_t *at)
{
    const uint8_t *begin = text + *at;
    check(record->offset == *at && record->len <= len - *at && memcmp(begin, record->data, record->len) == 0);
    check(record->data[record->len] == 0);
    *at += record->len;
    size_t rows;
    bool has_newline = form->form == TRM_FORM_LINE || form->form == TRM_FORM_LINES ||
                       form->form == TRM_FORM_BEGIN || form->form == TRM_FORM_CSV;
    if (has_newline && *at < len)
        check(text[(*at)++] == '\n');
    switch ((trm_form)form->form) {
    case TRM_FORM_LINE:
        check(count_newlines(begin, record->len) == 0);
        break;
    case TRM_FORM_LINES:
        check(count_newlines(begin, record->len) == form->size - 1);
        break;
    case TRM_FORM_BEGIN:
        check(!has_begin(form->begin, begin, record->len));
        check(*at == len || strncmp((const char *)text + *at, form->begin, strlen(form->begin)) == 0);
        break;
    case TRM_FORM_CSV:
        check(!is_quoted(begin, record->len, &rows) && rows == 0);
        break;
    case TRM_FORM_BLOCK:
        check(record->len > 0 && (begin[record->len - 1] == '\n' || *at == len));
        break;
    case TRM_FORM_BYTES:
        check(record->len == form->size);
        break;
    default:
        check(record->len == len);
    }
}

static trm_status read_task(trm_record_reader *reader, const trm_plan *plan, uint32_t task,
                            const uint8_t *text, size_t len, size_t *at)
{
    trm_err err;
    trm_status status;
    trm_record_reader_begin(reader, plan, task, NULL);
    while ((status = trm_record_reader_next(reader, &err)) == TRM_OK)
        if (text)
            check_record(&plan->source[0].form, &reader->record, text, len, at);
    trm_record_reader_end(reader);
    return status;
}

/* `text`: what must be read, if the plan's file is to be taken for plain. */
static void read_all(const trm_plan *plan, size_t buffer_bytes, const uint8_t *text, size_t len)
{
    trm_record_reader reader;
    trm_record_reader_init(&reader, LINE_MAX_BYTES, 1 << 16, 1 << 20);
    reader.buffer_bytes = buffer_bytes;
    trm_status status = scan_for(&reader, plan, NULL);
    status = status == TRM_OK ? TRM_EOF : status;
    size_t at = 0;
    for (uint32_t task = 0; task < plan->tasks && status == TRM_EOF; task++)
        status = read_task(&reader, plan, task, text, len, &at);
    uint32_t form = plan->source[0].form.form;
    bool lines = form == TRM_FORM_LINE || form == TRM_FORM_BLOCK;
    check(status == TRM_EOF || status == TRM_EINPUT || status == TRM_ETEXT || status == TRM_ELIMIT);
    while (text && status == TRM_EOF && form == TRM_FORM_LINES && at < len &&
           (text[at] == '\n' || text[at] == '\r'))
        at++; /* blank lines at the end */
    if (text && status == TRM_EOF)
        check(at == len && !(lines && has_long_line(text, len, 0)));
    if (text && status == TRM_ELIMIT)
        check(lines && has_long_line(text, len, at));
    size_t rows;
    if (text && status == TRM_ETEXT && form == TRM_FORM_CSV)
        check(is_quoted(text + at, len - at, &rows) && rows == 0);
    else if (text && status == TRM_EINPUT) /* too few lines for another record */
        check(form == TRM_FORM_LINES && count_newlines(text + at, len - at) < plan->source[0].form.size);
    trm_record_reader_close(&reader);
}

static void as_format(const char *input_name, trm_record_form form, uint64_t split_bytes, size_t buffer_bytes,
                      const uint8_t *text, size_t len)
{
    char *inputs[] = {(char *)(uintptr_t)input_name};
    trm_plan plan;
    trm_err err;
    trm_metadata metadata = {.name = "t", .sources_count = 1, .source = {{.form = form}}, .outputs_count = 1};
    trm_spec spec = {.inputs = inputs, .inputs_count = 1, .split_bytes = split_bytes};
    trm_status status = trm_plan_build(&plan, &spec, &metadata, 1, 64u << 20, &err);
    if (status != TRM_OK) {
        check(status == TRM_EINPUT || status == TRM_ETEXT || status == TRM_EUSAGE);
        return;
    }
    bool plain = plan.files_count == 1 && !plan.files[0].whole;
    read_all(&plan, buffer_bytes, plain ? text : NULL, len);
    trm_plan_close(&plan);
}

/* A piece of the text itself, so that some of its lines begin so. */
static trm_record_form a_begin(const uint8_t *bytes, size_t len, uint8_t where)
{
    trm_record_form form = {.form = TRM_FORM_BEGIN, .begin = ">"};
    for (size_t i = 0; i < 3 && where + i < len && bytes[where + i] && bytes[where + i] != '\n'; i++)
        form.begin[i] = (char)bytes[where + i];
    return form;
}

static void as_file(const uint8_t *bytes, size_t len, const uint8_t shape[3])
{
    char path[64];
    int fd = hold(bytes, len, path);
    uint64_t split = 1 + shape[0] % 64;
    size_t buffer = 16u << shape[1] % 8;
    const trm_record_form forms[] = {{TRM_FORM_LINE, 0, ""},
                                     {TRM_FORM_BLOCK, 0, ""},
                                     {TRM_FORM_FILE, 0, ""},
                                     {TRM_FORM_LINES, 1 + shape[2] % 4, ""},
                                     {TRM_FORM_BYTES, 1 + shape[2] % 16, ""},
                                     {TRM_FORM_CSV, 0, ""},
                                     a_begin(bytes, len, shape[2])};
    for (size_t i = 0; i < sizeof forms / sizeof forms[0]; i++)
        as_format(path, forms[i], split, buffer, bytes, len);
    for (uint32_t format = TRM_SCIENCE_SDF; format <= TRM_SCIENCE_LAST; format++)
        as_format(path, (trm_record_form){TRM_FORM_SCIENCE, format, ""}, split, buffer, NULL, 0);
    close(fd);
}

/* A member with the right trailer; then one byte is another. */
static void as_packed(trm_compression format, const uint8_t *bytes, size_t len, const uint8_t shape[3])
{
    static uint8_t packed[12 * BYTES_MAX];
    size_t packed_len = trm_test_pack(format, bytes, len, packed, sizeof packed);
    if (packed_len == 0)
        return;
    packed[(shape[1] | shape[2] << 8) % packed_len] ^= shape[0];
    as_file(packed, packed_len, shape);
}

static void as_stored_gzip(const uint8_t *bytes, size_t len, const uint8_t shape[3])
{
    static uint8_t file[BYTES_MAX + 10] = {0x1f, 0x8b, 8};
    memcpy(file + 10, bytes, len);
    as_file(file, len + 10, shape);
}

/* No name in it may lead out of what a fuzzer should touch: relative ones only, without "..". */
static void as_list(const uint8_t *bytes, size_t len)
{
    char path[64], name[72];
    for (size_t i = 0; i < len; i++)
        if (bytes[i] == '/' || bytes[i] == '.')
            return;
    int fd = hold(bytes, len, path);
    snprintf(name, sizeof name, "@%s", path);
    as_format(name, (trm_record_form){.form = TRM_FORM_LINE}, 0, 4096, NULL, 0);
    close(fd);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    if (len < 4 || len > BYTES_MAX)
        return 0;
    const uint8_t *shape = bytes + 1, *text = bytes + 4;
    switch (bytes[0] % 4) {
    case 0:
        as_file(text, len - 4, shape);
        break;
    case 1:
        as_packed(TRM_GZIP + bytes[0] / 4 % 5, text, len - 4, shape);
        break;
    case 2:
        as_stored_gzip(text, len - 4, shape);
        break;
    default:
        as_list(text, len - 4);
    }
    return 0;
}
