/* convert: writes the rows of a table as it has read them, so options such as --column-types do all the work.
 */
#include <trireme_private.h>

static bool keeps_columns; /* from typed columns to Parquet: rows never become text */

static int setup(trm_task *task)
{
    const trm_batch *schema = trm_schema(task, 0);
    if (trm_private_has_types(task) && !trm_columns(task, 0)->line)
        trm_refuse_input(task,
                         "Parquet needs the names of the columns: give --header, and an input that has one");
    keeps_columns = schema && !schema->axes && trm_private_has_types(task);
    return 0;
}

static int map(trm_task *task, const trm_record *record)
{
    if (keeps_columns) {
        trm_private_copy_rows(task);
        return 0;
    }
    const trm_parsed *row = trm_fields(task, record);
    trm_emit_record(task, row->line, row->len);
    return 0;
}

static const char *header(trm_task *task)
{
    return trm_columns(task, 0)->line;
}

TRM_JOB(convert, .help = "writes a table in another format, with other types or fewer rows",
        .in = {{.map = map, .fields = ""}}, .setup = setup,
        .out = {{.format = TRM_RECORDS, .header = header}});
TRM_TRAITS(TRM_TRAITS_OF_TOOLS | TRM_TRAIT_NULLS);
