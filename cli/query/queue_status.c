#include "config.h" /* system extensions, before any header of the system */

#include "cli/query/queue_status.h"

#include "jobs/model/exit_code.h"
#include "jobs/queue/queue_warnings.h"
#include "runtime/base/diag.h"

#include <stdlib.h>

#define UNFINISHED_SHOWN 10u
#define ENDED_SHOWN 5u

static void put_notice(void *json, uint64_t id, const trm_queue_annex *notice)
{
    trm_named_warning one;
    for (uint32_t at = 0; trm_warnings_next(&notice->warnings, &at, &one);) {
        trm_json_object(json, NULL);
        trm_json_string(json, "name", one.name);
        trm_json_string(json, "text", one.text);
        trm_json_bool(json, "allowed", trm_warning_is_allowed(&notice->policy, one.name));
        trm_json_u64(json, "id", id);
        trm_json_close(json);
    }
}

static trm_status compose_json(trm_queue_view *view, const trm_queue_totals *totals, FILE *out, trm_err *err)
{
    trm_writer bytes = {0};
    trm_json json = {.out = &bytes};
    trm_status status = trm_queue_view_add_current(view, UINT32_MAX, TRM_QUEUE_RECENT_MAX, err);
    trm_json_object(&json, NULL);
    trm_queue_totals_json(totals, &json);
    trm_queue_view_json(view, &json);
    trm_json_list(&json, "warnings");
    if (status == TRM_OK)
        status = trm_queue_notices_read(&view->queue.dir, 0, TRM_NOTICE_SUBMIT, put_notice, &json, err);
    trm_json_close(&json);
    trm_json_close(&json);
    trm_json_line(&json);
    if (trm_writer_ok(&bytes))
        fwrite(bytes.data, 1, bytes.len, out);
    else
        status = trm_queue_no_memory(err);
    trm_writer_close(&bytes);
    return status;
}

static trm_status compose_text(trm_queue_view *view, const trm_queue_totals *totals, FILE *out, trm_err *err)
{
    char counts[TRM_QUEUE_TOTALS_TEXT_BYTES];
    trm_status status = trm_queue_view_add_current(view, UNFINISHED_SHOWN, ENDED_SHOWN, err);
    trm_queue_totals_describe(totals, counts);
    fprintf(out, "queue: %s; %s\n", totals->state, counts);
    trm_queue_view_write(view, out);
    return status;
}

trm_status trm_queue_status_read(char **text, trm_queue_totals *totals, const char *dir, bool json,
                                 trm_err *err)
{
    trm_queue_view view = {0};
    char *made = NULL;
    size_t len;
    FILE *out = open_memstream(&made, &len);
    if (!out)
        return trm_queue_no_memory(err);
    trm_status status = trm_queue_view_open(&view, dir, err);
    if (status == TRM_OK) {
        *totals = trm_queue_totals_of(&view);
        status = (json ? compose_json : compose_text)(&view, totals, out, err);
    }
    trm_queue_view_close(&view);
    if (fclose(out) != 0)
        status = trm_queue_no_memory(err);
    if (status == TRM_OK)
        *text = made;
    else
        free(made);
    return status;
}

int trm_queue_status_show(const char *dir, bool json)
{
    trm_queue_totals totals;
    trm_err err = {0};
    char *text;
    if (trm_queue_status_read(&text, &totals, dir, json, &err) != TRM_OK) {
        trm_error("%s", err.text);
        return TRM_EXIT_REFUSED;
    }
    fputs(text, stdout);
    free(text);
    return totals.exit_status;
}
