/* The cases of random_campaigns.py, as a kernel or, with PROGRAM, as a command. The record is a number.
 *
 * A case reads its inputs once, so a saved state that outlives them gives a wrong result. Before each step it
 * reports to the test through the socket GATE, and waits for the answer.
 *
 *     FILES     0: none; 1: a track with a fixed name; 2: the same, with trm_enter_dir and trm_keep_file
 *     SAVES     whether it saves itself after each step
 *     COMMON    every COMMON-th case reads the file `common`
 *     UNIT      every UNIT-th case reads the variable CAMPAIGN_UNIT
 *     FORMULA   changes the results; BUILD changes only the code */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#ifndef PROGRAM
#include <trireme.h>
#endif

#define STEPS 3
#ifndef GATE /* for the linter */
#define GATE ""
extern const int FILES, SAVES, COMMON, UNIT, FORMULA;
#define BUILD 0
#endif

const int build = BUILD;

typedef struct state {
    int step, sum;
    char own[16], common[16], unit[16];
} state;

static void read_word(char out[16], const char *name)
{
    FILE *file = fopen(name, "r");
    if (file && fscanf(file, "%15s", out) != 1)
        abort();
    if (file)
        fclose(file);
}

static state begin(int record)
{
    char name[32];
    state made = {.sum = record + FORMULA, .own = "-", .common = "-", .unit = "-"};
    snprintf(name, sizeof name, "data/%d", record);
    read_word(made.own, name);
    if (record % COMMON == 0)
        read_word(made.common, "common");
    if (record % UNIT == 0 && getenv("CAMPAIGN_UNIT"))
        snprintf(made.unit, sizeof made.unit, "%s", getenv("CAMPAIGN_UNIT"));
    return made;
}

static int open_gate(void)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = GATE};
    int gate = socket(AF_UNIX, SOCK_SEQPACKET, 0);
    if (connect(gate, (struct sockaddr *)&address, sizeof address) != 0)
        abort();
    return gate;
}

/* Returns whether the case may go on. */
static int report(int gate, int record, unsigned long long seed, const state *now)
{
    char text[160], answer = 0;
    int len = snprintf(text, sizeof text, "%d %d %d %d %llu %s %s %s", getpid(), getppid(), now->step, record,
                       seed, now->own, now->common, now->unit);
    return send(gate, text, (size_t)len, 0) == len && recv(gate, &answer, 1, 0) == 1 && answer == 'y';
}

static void advance(state *now)
{
    now->sum = now->sum * 7 + ++now->step;
    FILE *track = FILES ? fopen("track", "a") : NULL;
    if (track &&
        (fprintf(track, "%d %s %s %s\n", now->sum, now->own, now->common, now->unit) < 0 || fclose(track)))
        abort();
}

static int count_track(void)
{
    int lines = 0;
    FILE *track = FILES ? fopen("track", "r") : NULL;
    for (int byte; track && (byte = getc(track)) != EOF;)
        lines += byte == '\n';
    if (track)
        fclose(track);
    return lines;
}

#ifdef PROGRAM
int main(int argc, char **argv)
{
    int record, gate = open_gate();
    if (argc != 2 || scanf("%d", &record) != 1)
        return 2;
    state now = begin(record);
    for (; report(gate, record, strtoull(argv[1], NULL, 10), &now); advance(&now))
        if (now.step == STEPS)
            return printf("%d\t%d %s %s %s %d\n", record, now.sum, now.own, now.common, now.unit,
                          count_track()) < 0;
    return 1;
}
#else
static int map(trm_task *task, const trm_record *line)
{
    char name[64];
    int record = (int)strtol(line->data, NULL, 10), gate = open_gate();
    unsigned long long seed = trm_seed(task);
    const state *saved = SAVES ? trm_saved(task, NULL) : NULL;
    state now = saved ? *saved : begin(record);
    if (FILES == 2) {
        snprintf(name, sizeof name, "%d-%llx/track", record, seed);
        trm_enter_dir(task);
        trm_keep_file(task, "track", name);
    }
    while (report(gate, record, seed, &now)) {
        if (now.step == STEPS) {
            trm_emitf(task, line->data, line->len, "%d %s %s %s %d", now.sum, now.own, now.common, now.unit,
                      count_track());
            trm_add(task, 0, now.sum);
            return 0;
        }
        advance(&now);
        if (SAVES)
            trm_save(task, &now, sizeof now);
    }
    return trm_fail(task, "the test has refused it");
}

TRM_JOB(campaign, .in = {{.map = map, .task_records = 1}}, .totals = {"sum"});
#endif
