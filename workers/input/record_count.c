/* See record_count.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/input/record_count.h"

#include "jobs/model/options/job_rules.h"
#include "workers/input/source_rules.h"

#include <stdlib.h>

static trm_text_rules rules_of(const trm_record_cutter *cutter)
{
    const trm_record_cut *cut = &cutter->metadata->source[cutter->source].cut;
    const trm_record_form *form = &cutter->plan->source[cutter->source].form;
    trm_source in = {.fields = cut->is_table ? "" : NULL,
                     .whole = cut->has_whole ? "*" : NULL,
                     .separator = cut->separator,
                     .reading = cut->reading};
    if (form->form == TRM_FORM_CSV)
        in.input = TRM_CSV;
    else if (form->form == TRM_FORM_END)
        in.end = form->begin;
    else if (form->form == TRM_FORM_BEGIN)
        in.begin = form->begin;
    else if (!trm_form_is_text(form->form))
        in.input = TRM_FILE; /* all such forms have the same rules, and so have the remaining ones */
    else if (form->form != TRM_FORM_LINE)
        in.input = TRM_BLOCK;
    trm_format_context job = {.spec = cutter->spec, .plan = cutter->plan, .metadata = cutter->metadata};
    return trm_text_rules_of(&in, &job, cutter->source, trm_rules_of_new_job(cutter->spec));
}

/* The planner finds the delimiter before a record by its length as declared. */
static uint64_t start_of_record(const trm_record_reader *reader)
{
    return reader->record.offset - (reader->file->whole ? 0 : reader->crs_before);
}

trm_record_reader *trm_record_reader_of_source(const trm_record_cutter *cutter)
{
    const trm_spec *spec = cutter->spec;
    trm_record_reader *reader = malloc(sizeof *reader);
    if (!reader)
        return NULL;
    trm_record_reader_init(reader, spec->line_bytes_max ? spec->line_bytes_max : TRM_LINE_BYTES_DEFAULT,
                           spec->record_bytes_max ? spec->record_bytes_max : TRM_RECORD_BYTES_DEFAULT,
                           cutter->memory_bytes / TRM_RECORD_SHARE);
    reader->rules[cutter->source] = rules_of(cutter);
    trm_record_reader_begin_side(reader, cutter->plan, cutter->source);
    reader->header = reader->rules[cutter->source].header;
    reader->one_line = true;
    return reader;
}

trm_status trm_read_records_to_cut(trm_record_cutter *cutter, trm_err *err)
{
    trm_record_reader *reader = trm_record_reader_of_source(cutter);
    if (!reader)
        return trm_err_set(err, TRM_ENOMEM, "no memory to count the records of the input");
    trm_status status = TRM_OK;
    while (status == TRM_OK && (status = trm_record_reader_next(reader, err)) == TRM_OK)
        status = trm_record_cutter_take(cutter, reader->file, start_of_record(reader), err);
    trm_record_reader_close(reader);
    free(reader);
    return status == TRM_EOF ? TRM_OK : status;
}
