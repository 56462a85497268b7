/* A driver whose jobs pass numbers around: each node has a value, and sends a part of it to two others in
 * each round; what the driver reads of a round decides the next one. In round `after` some tasks make
 * `gate`.waiting and wait until the file `gate` is there. `how` makes a driver that is wrong. */
#include "jobs/trireme.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

TRM_PARAM(const char *, gate, "/", "the file");
TRM_PARAM(uint64_t, after, 0, "the round that waits");
TRM_PARAM(uint64_t, rounds, 8, "at least");
TRM_PARAM(const char *, how, "right",
          "or: late, time, hangs, fails, crashes, aborts, exits, early, unknown, text, "
          "global, half, without_first, side, shorter");
TRM_PARAM(uint64_t, number, 0, "of the round: the driver sets it");
TRM_PARAM(int64_t, shift, 1, "whom a node tells: the driver sets it");

static uint64_t unseen; /* by tasks, what the driver assigns to it */

static int read_node(trm_task *task, const trm_record *line)
{
    uint64_t node = strtoull(line->data, NULL, 10);
    trm_emit(task, &node, sizeof node, &node, sizeof node);
    return 0;
}

static void say_that_it_waits(void)
{
    char waiting[4096];
    snprintf(waiting, sizeof waiting, "%s.waiting", gate);
    close(open(waiting, O_CREAT | O_WRONLY, 0600));
}

static int wait_at_gate(trm_task *task)
{
    if (strcmp(how, "crashes") == 0 && number == 2)
        abort();
    if (!after || number != after || !task->reducing || task->index % 2)
        return 0;
    say_that_it_waits();
    while (access(gate, F_OK) != 0)
        usleep(10000);
    return 0;
}

enum { NODES, MAIL };
enum { SUM, SENT, PARTS };

static void add_up(void *into, const void *value)
{
    *(uint64_t *)into += *(const uint64_t *)value;
}

static int pass_on(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    uint64_t node = *(const uint64_t *)key, value = number + unseen;
    for (const trm_record *next; (next = trm_next(values));)
        value = value * 31 + *(uint64_t *)next->value % 1000003;
    value %= 1000003;
    for (uint64_t i = 1; i <= 2; i++) {
        uint64_t to = (node * i + (uint64_t)shift) % 997, part = value / (i + 1);
        trm_emit_to(task, MAIL, &to, sizeof to, &part, sizeof part);
        trm_add(task, SENT, 1);
        trm_add(task, PARTS, (double)part);
    }
    trm_emit_to(task, NODES, key, key_len, &value, sizeof value);
    trm_add(task, SUM, (double)value / 7);
    return 0;
}

static int write_node(trm_task *task, const trm_record *pair)
{
    trm_emitf(task, pair->key, pair->key_len, "%llu", *(unsigned long long *)pair->value);
    return 0;
}

static int fail_if_half(trm_task *task)
{
    return strcmp(how, "half") == 0 ? trm_fail(task, "one of two outputs fails") : 0;
}

#define OUT                                                                                                  \
    {                                                                                                        \
        {.to = "nodes", .value = "u"},                                                                       \
        {                                                                                                    \
            .to = "mail", .value = "u"                                                                       \
        }                                                                                                    \
    }
TRM_JOB(load, .in = {{.map = read_node, .value = "u"}}, .key = "u", .reduce = pass_on, .out = OUT,
        .totals = {"load_sum", "load_sent", "load_parts"});
TRM_JOB(step, .setup = wait_at_gate, .in = {{.from = "nodes"}, {.from = "mail", .fold = add_up}},
        .reduce = pass_on, .out = OUT, .totals = {"sum", "sent", "parts"});
TRM_JOB(aside, .in = {{.from = "nodes", .map = write_node}}, .reduce = NULL, .key = "u",
        .out = {{.to = "texts"}});
TRM_JOB(peek, .in = {{.from = "nodes", .map = write_node}}, .side = {"texts"}, .key = "u",
        .out = {{.to = "texts"}});
TRM_JOB(show, .setup = fail_if_half, .in = {{.from = "nodes", .map = write_node}}, .key = "u");
TRM_JOB(first_texts, .in = {{.from = "texts"}}, .out = {{.file = "first"}});

static bool is(const char *what)
{
    return strcmp(how, what) == 0;
}

/* All who read the mail fold it, so a driver sees one value a key. */
static bool mail_is_folded(trm_driver *driver)
{
    bool seen[997] = {false}, once = true;
    double parts = 0;
    trm_records *mail = trm_read(driver, "mail");
    for (const trm_record *next; (next = trm_next(mail));) {
        uint64_t node = *(const uint64_t *)next->key;
        once &= !seen[node];
        seen[node] = true;
        parts += (double)*(const uint64_t *)next->value;
    }
    return once && parts == trm_total(driver, &step, PARTS);
}

/* The job's other data set, of which it has made the mail. */
static bool nodes_fit_mail(trm_driver *driver)
{
    uint64_t parts = 0;
    trm_records *nodes = trm_read(driver, "nodes");
    for (const trm_record *next; (next = trm_next(nodes));)
        parts += *(const uint64_t *)next->value / 2 + *(const uint64_t *)next->value / 3;
    return (double)parts == trm_total(driver, &step, PARTS);
}

static int drive(trm_driver *driver)
{
    double sum = 0;
    if (is("unknown"))
        trm_run(driver, &step);
    trm_run(driver, &load);
    if (is("side"))
        trm_run(driver, &peek);
    trm_run(driver, &aside); /* beside the rounds */
    if (!is("without_first"))
        trm_run(driver, &first_texts);
    fprintf(stderr, "round 0: on standard error\n");
    if (is("shorter") && unlink(gate) != 0) /* only the first attempt finds the file */
        return 0;
    for (number = 1; number <= rounds; number++) {
        struct timespec now;
        clock_gettime(CLOCK_MONOTONIC, &now);
        shift = is("time") ? now.tv_nsec : (int64_t)sum % 991;
        how = is("text") ? "right" : how;
        unseen = is("global") ? number : 0;
        if (is("exits") && number == 4)
            exit(0);
        if (is("aborts") && number == 4) {
            printf("the fourth round is too much\n");
            abort();
        }
        trm_run(driver, &step);
        if (number % 3 == 0) /* several rounds may be asked for at once */
            sum += trm_total(driver, &step, SUM);
        for (unsigned again = 0; number == 6 && again < 100; again++) /* as if there were many rounds */
            if (!mail_is_folded(driver) || !nodes_fit_mail(driver))
                return 6;
        for (unsigned i = 0; is("fails") && number == 3 && i < 100; i++)
            printf("%0999u\n", i); /* more than a report or a pipe holds */
        if (number % 3 == 0)
            printf("round %llu: %.17g\n", (unsigned long long)number, sum);
        if (is("late") && number == 2) /* it is read when later rounds have replaced it */
            trm_run(driver, &show);
        if (is("hangs") && number == 3)
            say_that_it_waits();
        while (is("hangs") && number == 3)
            usleep(10000);
        if (is("fails") && number == 3)
            return 3;
    }
    if (is("early"))
        sum += trm_total(driver, &show, 0);
    if (!is("late"))
        trm_run(driver, &show);
    return 0;
}
TRM_DRIVER(drive, "passes numbers around");
