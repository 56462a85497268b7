/* sessions: joins users (lines "id TAB name") with their events (lines "id TAB seconds") and finds each
 * user's sessions. A session ends after an idle period. Ids with events but no user go to a separate
 * output.
 *
 *     trireme run sessions users=users.tsv events=logs/ -o out
 *
 * An event's value is marked, "<i": a key's events arrive by time, whatever their order in the input. The
 * user comes first, since its value has no mark. So a user with a billion events needs no memory.
 */
#include <trireme_private.h>

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { USERS, EVENTS };

TRM_PARAM(int64_t, idle, 1800, "seconds without an event that end a session");
TRM_PARAM(const char *, user_fields, "1,2", "the fields of users with the id and the name");
TRM_PARAM(const char *, event_fields, "1,2", "the fields of events with the id and the seconds");

static int map(trm_task *task, const trm_record *line)
{
    const trm_parsed *row = trm_fields(task, line);
    if (row->count != 2)
        return trm_fail(task, "-p user-fields and -p event-fields take two fields each");
    const trm_field *id = &row->field[0], *what = &row->field[1];
    if (line->source == EVENTS) {
        if (trm_field_is_null(what)) {
            trm_warning(task, "events with a missing value were left out: \"%.80s\" [note]", line->data);
            return 0;
        }
        int64_t at = trm_field_i64(task, what);
        trm_emit(task, id->data, id->len, &at, sizeof at);
        return 0;
    }
    /* In a plain file of ids and names, the name is the rest of the line. */
    bool rest =
        row->separator == '\t' && !row->quoted && !trm_header(task, USERS) && strcmp(user_fields, "1,2") == 0;
    trm_emit(task, id->data, id->len, what->data, rest ? row->len - id->len - 1 : what->len);
    return 0;
}

static const char *configure(trm_job *job)
{
    for (unsigned i = USERS; i <= EVENTS; i++) {
        job->in[i].fields = i == USERS ? user_fields : event_fields;
        job->in[i].separator = job->in[i].input == TRM_CSV ? NULL : "\t;,";
        job->in[i].reading = TRM_READ_TABLE | TRM_READ_CHOSEN | TRM_READ_COMMENTS | TRM_READ_MARKED_ROWS;
    }
    return NULL;
}

static int reduce(trm_task *task, const void *id, size_t id_len, trm_records *values)
{
    const trm_record *user = trm_next_from(values, USERS), *event;
    static char *name;
    if (!user) {
        trm_emit_to(task, 1, id, id_len, "", 0);
        return 0;
    }
    free(name);
    if (!(name = strdup(user->data)))
        return trm_fail(task, "no memory for a name of %zu bytes", user->len);
    event = trm_next_from(values, EVENTS);
    while (event) {
        int64_t begin = *(int64_t *)event->value, last = begin, events = 0;
        for (; event && *(int64_t *)event->value - last <= idle; event = trm_next(values), events++)
            last = *(int64_t *)event->value;
        trm_emitf(task, id, id_len, "%s\t%" PRId64 "\t%" PRId64 "\t%" PRId64, name, begin, last - begin,
                  events);
    }
    return 0;
}

TRM_JOB(
    sessions, .help = "joins users with their events and groups the events into sessions",
    .in = {[USERS] = {.from = "users", .map = map}, [EVENTS] = {.from = "events", .map = map, .value = "<i"}},
    .reduce = reduce, .configure = configure,
    .out = {{.file = "sessions"}, {.file = "unknown", .value = ""}});
TRM_TRAITS(TRM_TRAITS_OF_TOOLS | TRM_TRAIT_OWN_TIMES);
