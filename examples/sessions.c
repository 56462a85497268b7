/* sessions: joins users (lines "id TAB name") with their events (lines "id TAB seconds") and finds each
 * user's sessions. A session ends after an idle period. Ids with events but no user go to a separate
 * output.
 *
 *     trireme run sessions users=users.tsv events=logs/ -o out
 *
 * An event's value is marked, "<i": a key's events arrive by time, whatever their order in the input. The
 * user comes first, since its value has no mark. So a user with a billion events needs no memory.
 */
#include <trireme.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { USERS, EVENTS };

TRM_PARAM(int64_t, idle, 1800, "seconds without an event that end a session");

static int map_user(trm_task *task, const trm_record *line)
{
    size_t id = strcspn(line->data, "\t");
    if (id == line->len)
        return trm_fail(task, "no tab in \"%.80s\"", line->data);
    trm_emit(task, line->data, id, line->data + id + 1, line->len - id - 1);
    return 0;
}

static int map_event(trm_task *task, const trm_record *line)
{
    size_t id = strcspn(line->data, "\t");
    char *end = line->data + id;
    int64_t at = strtoll(end, &end, 10);
    if (id == line->len || *end)
        return trm_fail(task, "expected an id and seconds: \"%.80s\"", line->data);
    trm_emit(task, line->data, id, &at, sizeof at);
    return 0;
}

static int reduce(trm_task *task, const void *id, size_t id_len, trm_records *values)
{
    const trm_record *user = trm_next_from(values, USERS), *event;
    char name[256] = "";
    if (!user) {
        trm_emit_to(task, 1, id, id_len, "", 0);
        return 0;
    }
    snprintf(name, sizeof name, "%s", user->data);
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

TRM_JOB(sessions, .help = "joins users with their events and groups the events into sessions",
        .in = {[USERS] = {.from = "users", .map = map_user},
               [EVENTS] = {.from = "events", .map = map_event, .value = "<i"}},
        .reduce = reduce, .out = {{.file = "sessions"}, {.file = "unknown", .value = ""}});
