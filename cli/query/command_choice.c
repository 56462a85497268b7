#include "config.h" /* system extensions, before any header of the system */

#include "cli/query/command_choice.h"

#include "jobs/farm/farm_submissions.h"
#include "jobs/model/exit_code.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "scheduler/state/state_look.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

/* Reads A or A.B, both from 1. */
static bool read_numbers(const char *text, uint64_t numbers[2])
{
    for (unsigned i = 0; i < 2 && isdigit((unsigned char)*text); i++) {
        char *end;
        numbers[i] = strtoull(text, &end, 10);
        if (!numbers[i] || numbers[i] > TRM_QUEUE_NUMBER_MAX)
            return false;
        if (*end != '.')
            return !*end;
        text = end + 1;
    }
    return false;
}

bool trm_query_parse(const trm_syntax *syntax, void *target, const char **dir, int argc, char **argv)
{
    const char *queue = getenv("TRIREME_QUEUE");
    if (!trm_syntax_parse_one(syntax, target, dir, queue && queue[0] ? NULL : TRM_JOB_DIRECTORY, argc, argv))
        return false;
    if (!*dir)
        *dir = queue;
    else if (queue && read_numbers(*dir, (uint64_t[2]){0}) && access(*dir, F_OK) != 0)
        trm_info("'%s' is taken as a directory: for an ID, use `trireme status -c %s` or `trireme logs -c`",
                 *dir, *dir);
    return true;
}

static trm_status open_farm(trm_queue_view *view, uint64_t *latest_id, const char *dir, trm_err *err)
{
    trm_state_look look;
    trm_farm_submissions submissions;
    trm_queue_summary latest = {0};
    trm_status status = trm_farm_queue_open(&view->queue, dir, err);
    if (status == TRM_ELOST && trm_state_look_at(&look, dir, trm_fs_posix(), NULL) == TRM_OK)
        status = trm_farm_queue_open(&view->queue, look.output_dir, err);
    if (status == TRM_OK)
        status = trm_farm_submissions_read(&submissions, &latest, &view->queue, err);
    if (status != TRM_OK && status != TRM_ELOST)
        return status;
    if (!latest.id)
        return trm_err_set(
            err, TRM_EINPUT,
            "'%.700s' has no commands: --command needs a queue, or the output of `trireme each`", dir);
    *latest_id = latest.id;
    return trm_queue_view_begin(view, trm_clock_wall_ms(), err);
}

trm_status trm_command_choice_open(trm_command_choice *self, const char *dir, const char *text, trm_err *err)
{
    uint64_t given[2] = {0, 0}, latest_id = 0;
    bool is_farm = !trm_is_queue(dir);
    if (!read_numbers(text, given) && !(is_farm && strcmp(text, "all") == 0))
        return trm_err_set(
            err, TRM_EUSAGE,
            "--command takes ID or ID.N for a queue, and N or `all` for a farm, with N from 1; not '%.80s'",
            text);
    trm_status status =
        is_farm ? open_farm(&self->view, &latest_id, dir, err) : trm_queue_view_open(&self->view, dir, err);
    uint64_t id = given[0], number = given[1];
    self->omits_id = is_farm && !number;
    if (self->omits_id) {
        id = latest_id;
        number = given[0];
    }
    if (status == TRM_OK)
        status = trm_command_states_open(&self->states, &self->view, id, err);
    if (status != TRM_OK)
        return status;
    self->count = self->states.list.settings.commands;
    if (number > self->count)
        return trm_err_set(err, TRM_EUSAGE, "there is no command %.80s: its list ends with number %u", text,
                           self->count);
    uint64_t repeat = trm_queue_past_next(&self->view.queue.table.past, id);
    uint64_t last = trm_queue_past_latest(&self->view.queue.table.past, id, TRM_LINK_REST);
    if (repeat && last != repeat)
        trm_info("%" PRIu64 " was repeated as %" PRIu64 ", and last as %" PRIu64, id, repeat, last);
    else if (repeat)
        trm_info("%" PRIu64 " was repeated as %" PRIu64 ", which has the later attempts", id, repeat);
    if (number) {
        self->first = (uint32_t)number - 1;
        self->count = 1;
    }
    return TRM_OK;
}

const char *trm_command_choice_label(const trm_command_choice *self, char out[TRM_COMMAND_LABEL_BYTES],
                                     uint32_t number)
{
    return trm_command_label(self->omits_id ? 0 : self->states.is.id, number, out);
}

int trm_command_choice_close(trm_command_choice *self, trm_status status, const trm_err *err)
{
    trm_command_states_close(&self->states);
    trm_queue_view_close(&self->view);
    if (status == TRM_OK)
        return TRM_EXIT_DONE;
    fflush(stdout);
    trm_error("%s", err->text);
    return status == TRM_EUSAGE ? TRM_EXIT_USAGE : TRM_EXIT_REFUSED;
}
