/* The master of hand_master.h with exact timing. It is stepped only when a frame has arrived or at the time
 * it asked for, so a missing wake-up shows as a delay. Ranks send pulses and answer SETUP by themselves.
 * Speculation is off unless a test turns it on, because it hides other faults. */
#ifndef TRM_TESTS_SUPPORT_TIMED_MASTER_H
#define TRM_TESTS_SUPPORT_TIMED_MASTER_H

#define ORDERS_MAX 2800u

#include "jobs/model/exit_code.h"
#include "runtime/base/diag.h"
#include "scheduler/master/status/events.h"
#include "tests/support/hand_master.h"

#include <stdlib.h>

#define PEERS_MAX 8u
#define SOON_MS 10u /* enough for a few log entries, too short for any periodic check */
#define COUNT(array) (sizeof(array) / sizeof(array)[0])
#define EACH(at, array)                                                                                      \
    __typeof__(&(array)[0]) at = (array);                                                                    \
    at < (array) + COUNT(array);                                                                             \
    at++

static world *w;
static char messages[1u << 16]; /* to the user */
static struct {
    uint32_t executors;
    bool mute;       /* does not answer SETUP */
    uint8_t refuses; /* its queue has no room for frames of this type */
    trm_pulse pulse;
    unsigned got[TRM_WIRE_TYPE_MAX + 1]; /* frames */
    uint8_t setup[1024];                 /* the start of the last one */
    size_t setup_len;
} peer[PEERS_MAX];

/* ---- Time ---------------------------------------------------------------------------------------- */

/* Returns the time of the next step. */
static inline uint64_t step_until_idle(void)
{
    for (unsigned steps = 0;; steps++) {
        uint64_t wake_ns = UINT64_MAX;
        IN_MASTER(true);
        bool any = trm_master_step(w->master, w->now_ns, w->now_ns / MS, &wake_ns);
        IN_MASTER(false);
        any |= trm_background_turn(w->background, w->now_ns, &wake_ns);
        for (uint32_t i = 0; i < w->ranks; i++) {
            if (!w->set_up[i] || w->dead[i] || peer[i].mute)
                continue;
            w->set_up[i] = false;
            say_resync(w, i);
            any = true;
        }
        assert_true(steps < 1000); /* it must not spin */
        if (!any && wake_ns > w->now_ns)
            return wake_ns;
    }
}

static inline void run_ms(uint64_t ms)
{
    for (uint64_t end_ns = w->now_ns + ms * MS; w->now_ns < end_ns;) {
        uint64_t since_pulse_ns = w->now_ns % (TRM_PULSE_MS * MS);
        for (uint32_t i = 0; i < w->ranks && !since_pulse_ns; i++)
            if (!w->dead[i])
                say_pulse_of(w, i, &peer[i].pulse);
        uint64_t wake_ns = step_until_idle(), next_ns = w->now_ns - since_pulse_ns + TRM_PULSE_MS * MS;
        next_ns = wake_ns < next_ns ? wake_ns : next_ns;
        w->now_ns = next_ns < end_ns ? next_ns : end_ns;
    }
}

/* The condition is false after `from_ms` and true after `to_ms`. */
#define assert_between(from_ms, to_ms, condition)                                                            \
    do {                                                                                                     \
        run_ms(from_ms);                                                                                     \
        assert_false(condition);                                                                             \
        run_ms((to_ms) - (from_ms));                                                                         \
        assert_true(condition);                                                                              \
    } while (0)
#define assert_soon(condition) assert_between(0, SOON_MS, condition)

/* ---- What the master has done ---------------------------------------------------------------------- */

static inline unsigned occurrences(const char *in, size_t len, const char *text)
{
    unsigned count = 0;
    for (const char *at = in; (at = memmem(at, len - (size_t)(at - in), text, strlen(text))); at++)
        count++;
    return count;
}

static inline unsigned said(const char *text)
{
    return occurrences(messages, strlen(messages), text);
}

/* Waits until the file of the state directory is current, and counts `text`, in which ' stands for ". */
static inline unsigned written(const char *name, const char *text)
{
    char path[64], quoted[256];
    uint8_t *bytes;
    size_t len;
    run_ms(2 * TRM_EVENTS_FLUSH_MS);
    snprintf(path, sizeof path, "%s/%s", w->spec.state_dir, name);
    snprintf(quoted, sizeof quoted, "%s", text);
    for (char *at; (at = strchr(quoted, '\''));)
        *at = '"';
    assert_int_equal(trm_fs_read_whole(w->fs, path, 1u << 20, &bytes, &len, &(trm_err){0}), TRM_OK);
    unsigned count = occurrences((const char *)bytes, len, quoted);
    free(bytes);
    return count;
}

static inline unsigned events(const char *text)
{
    return written(TRM_EVENTS_NAME, text);
}

static inline trm_progress progress(void)
{
    trm_progress at;
    trm_master_progress(w->master, &at);
    return at;
}

static inline const trm_table_job *job(void)
{
    return w->replica.table.jobs[0];
}

static inline bool is_over(void)
{
    return trm_master_is_over(w->master);
}

static inline bool has_ended(void)
{
    return trm_master_ended(w->master, &w->end);
}

static inline bool lives(uint32_t rank)
{
    return trm_master_rank_lives(w->master, rank);
}

#define assert_end(code, part)                                                                               \
    do {                                                                                                     \
        assert_int_equal(w->end.exit_code, code);                                                            \
        if (!strstr(w->end.text, part))                                                                      \
            fail_msg("the job ended with: %s", w->end.text);                                                 \
    } while (0)

static inline given *map(uint32_t number)
{
    return order_of(w, TRM_STAGE_MAP, number);
}

static inline given *reduce(uint32_t number)
{
    return order_of(w, TRM_STAGE_REDUCE, number);
}

static inline unsigned maps_ordered(void)
{
    return orders_of(w, TRM_STAGE_MAP);
}

/* Whether it is the last order of its task, and the rank has yet to report on it. */
static inline bool is_open(const given *at, uint32_t rank)
{
    return at->to == rank && !at->done && !at->cancelled && order_of(w, at->kind, at->number) == at;
}

static inline unsigned in_hand(uint32_t rank)
{
    unsigned count = 0;
    for (unsigned i = 0; i < w->count; i++)
        count += is_open(&w->given[i], rank);
    return count;
}

static inline given *oldest(uint32_t rank)
{
    for (unsigned i = 0; i < w->count; i++)
        if (is_open(&w->given[i], rank))
            return &w->given[i];
    return NULL;
}

/* ---- What ranks do ----------------------------------------------------------------------------------- */

/* Closes `body`. */
static inline void send_frame(uint32_t from, trm_wire_type type, trm_writer *body)
{
    hear(w, from, type, body);
    trm_writer_close(body);
}

/* The master is not stepped. */
static inline void send_report(given *of, trm_report report)
{
    trm_writer body = {0};
    assert_non_null(of);
    report.task = of->order.task;
    report.attempt = of->order.attempt;
    report.probe = of->order.probe;
    report.text_len = report.text ? (uint32_t)strlen(report.text) : 0;
    of->done = true;
    trm_report_encode(&report, &body);
    send_frame(of->to, TRM_WIRE_REPORT, &body);
}

/* Parts are empty, so that there is no file to rename. */
static inline void succeed(given *of, uint64_t took_ms)
{
    assert_non_null(of);
    bool has_run = of->order.task < job()->parts_begin && !of->order.probe;
    send_report(of, (trm_report){.started_ms = 7000,
                                 .ended_ms = 7000 + took_ms,
                                 .output[0] = {has_run, has_run, of->kind == TRM_STAGE_SPLIT, 0}});
    run_ms(SOON_MS);
}

static inline void fail_with(given *of, trm_status status)
{
    send_report(of, (trm_report){.status = status, .text = "it broke\nand printed this"});
    run_ms(SOON_MS);
}

static inline void finish_maps(void)
{
    for (given *at = w->given; at < w->given + w->count; at++)
        if (at->kind == TRM_STAGE_MAP && is_open(at, at->to) && !w->dead[at->to])
            succeed(at, 100);
}

static inline void lose_run(uint32_t task)
{
    say_lost(w, 0, &w->outputs[task]);
    run_ms(SOON_MS);
}

static inline void join(uint32_t rank, uint32_t executors)
{
    w->dead[rank] = false;
    say_hello(w, rank, peer[rank].executors = executors);
    run_ms(SOON_MS);
}

static inline void die(uint32_t rank)
{
    w->dead[rank] = true;
    trm_master_rank_dead(w->master, rank);
    run_ms(SOON_MS);
}

static inline void leave(uint32_t rank)
{
    w->dead[rank] = true;
    send_frame(rank, TRM_WIRE_BYE, &(trm_writer){0});
    run_ms(SOON_MS);
}

static inline void fall_silent(uint32_t rank)
{
    w->dead[rank] = true;
    assert_between(9500, 10400, !lives(rank));
}

static inline void come_back(uint32_t rank)
{
    w->dead[rank] = false;
    say_pulse(w, rank);
    run_ms(SOON_MS);
}

static inline void become_unfit(uint32_t rank, trm_status status)
{
    static trm_hello hello;
    trm_writer body = {0};
    hello.status = status;
    snprintf(hello.host, sizeof hello.host, "host%u", rank);
    snprintf(hello.text, sizeof hello.text, "trouble on rank %u", rank);
    trm_hello_encode(&hello, &body);
    send_frame(rank, TRM_WIRE_HELLO, &body);
    run_ms(SOON_MS);
}

/* ---- Start and end ------------------------------------------------------------------------------------- */

static inline bool peer_takes(uint32_t to, uint8_t type, trm_reader body)
{
    assert_true(type == TRM_WIRE_LEADS || type == TRM_WIRE_END || lives(to));
    assert_true(type == TRM_WIRE_OUTPUTS || trm_reader_left(&body));
    if (peer[to].refuses == type)
        return false;
    peer[to].got[type]++;
    if (type == TRM_WIRE_SETUP) {
        size_t len = trm_reader_left(&body);
        peer[to].setup_len = len < sizeof peer[to].setup ? len : sizeof peer[to].setup;
        memcpy(peer[to].setup, body.at, peer[to].setup_len);
    }
    return true;
}

static inline void keep_message(void *context, const char *line, size_t len)
{
    size_t at = strlen(messages);
    snprintf(messages + at, sizeof messages - at, "%.*s", (int)len, line);
}

/* A digit for each rank: its executors, or 0 if it does not register. */
static inline void register_ranks(const char *executors)
{
    for (uint32_t i = 0; i < w->ranks; i++) {
        peer[i].executors = (uint32_t)(executors[i] - '0');
        w->dead[i] = !peer[i].executors;
    }
    run_ms(SOON_MS);
    for (uint32_t i = 0; i < w->ranks; i++)
        if (!w->dead[i])
            say_hello(w, i, peer[i].executors);
    run_ms(SOON_MS);
}

static inline int tear_down(void **state)
{
    if (w)
        end(w);
    w = NULL;
    return 0;
}

/* Replaces the last world with one whose master has not been stepped. By default each rank has its own host.
 */
static inline void prepare(size_t ranks, shape of)
{
    tear_down(NULL);
    of.ranks = (uint32_t)ranks;
    of.hosts = of.hosts ? of.hosts : of.ranks;
    memset(peer, 0, sizeof peer);
    for (EACH(at, peer))
        at->pulse.running = 1;
    messages[0] = '\0';
    trm_diag_redirect(keep_message, NULL);
    w = begin(&of);
    w->term = progress().term;
    w->takes = peer_takes;
    w->spec.never_twice = true;
}

#define START(executors, ...) (prepare(strlen(executors), (shape){__VA_ARGS__}), register_ranks(executors))

static inline void fail_over(const char *executors)
{
    follow(w);
    register_ranks(executors);
}

static inline void relaunch(const char *executors)
{
    unmake_master(w);
    w->ranks = (uint32_t)strlen(executors);
    w->count = w->asked_count = w->adopting_count = 0;
    w->end.exit_code = UINT32_MAX;
    make_master(w, 0);
    register_ranks(executors);
}

#endif
