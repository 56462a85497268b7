/* Each case reads all pages of a model, and waits for the file `go`. The record `crash` crashes. */
#include "config.h" /* system extensions, before any header of the system */

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <trireme.h>
#include <unistd.h>

#define PAGE_BYTES 4096u

TRM_PARAM(uint64_t, model_bytes, 1000000000, "the size of the model");

static unsigned char *model;

static const char *load(void)
{
    model = malloc(model_bytes);
    if (!model)
        return "no memory for the model";
    memset(model, 1, model_bytes);
    return NULL;
}

static int map(trm_task *task, const trm_record *line)
{
    uint64_t sum = 0;
    if (strcmp(line->data, "crash") == 0)
        raise(SIGSEGV);
    for (size_t at = 0; at < model_bytes; at += PAGE_BYTES)
        sum += model[at];
    close(creat(line->data, 0600));
    while (access("go", F_OK) != 0)
        usleep(50000);
    trm_emit_u64(task, line->data, line->len, sum);
    return 0;
}

TRM_JOB(model_screen, .in = {{.map = map, .value = "u", .task_records = 1}}, .load = load);
