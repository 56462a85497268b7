/* A case that does nothing but what its parameters ask for. Its record is the name of its file. */
#include <stdio.h>
#include <trireme.h>

TRM_PARAM(bool, reads, false, "emits the word in its file");
TRM_PARAM(bool, writes, false, "copies that word to a file of its own");

static int map(trm_task *task, const trm_record *line)
{
    char word[32] = "-", name[256];
    FILE *in = reads ? fopen(line->data, "r") : NULL;
    if (reads && (!in || fscanf(in, "%31s", word) != 1 || fclose(in) != 0))
        return trm_fail(task, "cannot read its file");
    snprintf(name, sizeof name, "%s.copy", (const char *)line->data);
    FILE *out = writes ? fopen(name, "w") : NULL;
    if (writes && (!out || fputs(word, out) < 0 || fclose(out) != 0))
        return trm_fail(task, "cannot write its file");
    trm_emitf(task, line->data, line->len, "%s", word);
    return 0;
}

TRM_JOB(watched_case, .in = {{.map = map, .task_records = 1}});
