/* What typed outputs parse: .arrays, .chunks, .columns, values, the layout in a part, and Parquet's footers.
 */
#include "config.h"

#include "jobs/output/array_list.h"
#include "jobs/output/cell_text.h"
#include "jobs/output/column_list.h"
#include "workers/input/typed/value_text.h"

#include "formats/parquet/parquet_joiner.c" /* NOLINT(bugprone-suspicious-include) */

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void check(bool holds)
{
    if (!holds)
        abort();
}

static bool decodes(const uint8_t *bytes, size_t len)
{
    trm_array_layout layout = {0};
    trm_reader in;
    trm_reader_init(&in, bytes, len);
    trm_array_layout_decode(&layout, &in);
    for (uint32_t i = 0; trm_reader_done(&in) && i < layout.all.arrays; i++)
        trm_array_layout_divide(&layout, i, &(trm_err){0});
    trm_array_layout_close(&layout);
    return trm_reader_done(&in);
}

static void try_lists(char *text)
{
    trm_array_list arrays = {0};
    trm_writer encoded = {0};
    trm_listed_column column;
    trm_err err;
    char name[TRM_TYPE_NAME_BYTES], *chunks = strchr(text, '|');
    for (const char *list = text; list && trm_column_list_next(&column, &list, &err) == TRM_OK;)
        check(trm_column_type_parse(&column.type, name, strlen(trm_column_type_name(name, &column.type))));
    if (chunks)
        *chunks++ = 0;
    if (trm_array_list_parse(&arrays, text, chunks, &err) == TRM_OK) {
        trm_array_layout_encode(&arrays.layout, &encoded);
        check(decodes(encoded.data, encoded.len));
    }
    trm_writer_close(&encoded);
    trm_array_layout_close(&arrays.layout);
}

/* The text of any value reads back as that value. */
static void try_values(const uint8_t *bytes, size_t len)
{
    for (uint32_t type = TRM_COLUMN_I64; type <= TRM_COLUMN_UTC && len >= sizeof(int64_t); type++) {
        char text[TRM_VALUE_TEXT_BYTES];
        uint64_t back;
        int64_t value = (int64_t)trm_load_u64(bytes);
        trm_column column = {.type = type, .i64 = &value};
        if (type == TRM_COLUMN_BOOL)
            value &= 1;
        else if (type == TRM_COLUMN_DATE || type == TRM_COLUMN_TIME)
            value = (int32_t)value;
        if (type == TRM_COLUMN_DECIMAL || type >= TRM_COLUMN_TIME)
            column.scale = 3 + len % 3 * 3;
        trm_cell_parse(&back, type, column.scale, (trm_string){(const char *)bytes, len});
        check(trm_cell_parse(&back, type, column.scale,
                             (trm_string){text, trm_value_text(text, &column, 0, false)}));
        check(back == (uint64_t)value);
    }
}

static bool read_file(void *context, size_t file, uint64_t offset, void *out, size_t len)
{
    const trm_writer *all = context;
    check(offset + len <= all->len);
    memcpy(out, all->data + offset, len);
    return true;
}

static bool discard(void *context, const void *bytes, size_t len)
{
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    trm_writer file = {0};
    trm_put_bytes(&file, bytes, len);
    trm_put_u64(&file, len);
    check(trm_writer_ok(&file));
    join(&(trm_joined_files){2, (uint64_t[]){file.len, file.len}, read_file, discard, &file});
    file.data[len] = 0;
    try_lists((char *)file.data);
    try_values(bytes, len);
    decodes(bytes, len);
    trm_writer_close(&file);
    return 0;
}
