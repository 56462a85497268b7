/* Inputs that are given by name, and hold nothing: files of no bytes, results without a part, gzip files of
 * nothing. Each source has a task all the same, and whoever reads one finds its end. */
#include "config.h"

#include "tests/support/whole_job.h"
#include "tests/support/task_tree.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LEFT, RIGHT, NAMES, INPUTS };
static const char *const names[INPUTS] = {"left", "right", "names"};

typedef enum content { NO_BYTES, NO_FILES, NOTHING_PACKED, TWO_LINES, CONTENTS } content;

static unsigned seen[INPUTS], tasks[INPUTS]; /* records; tasks of a source */

static int setup(trm_task *task)
{
    if (task->reducing)
        return 0;
    assert_true(task->index < task->count);
    tasks[task->source]++;
    return 0;
}

static int map(trm_task *task, const trm_record *line)
{
    assert_int_equal(line->source, task->source);
    seen[line->source]++;
    trm_emit(task, line->data, line->len, names[line->source], strlen(names[line->source]));
    return 0;
}

static int reduce(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    const trm_record *next;
    char all[32] = "";
    for (trm_records *side = trm_side(task, "names"); trm_next(side);)
        seen[NAMES]++;
    for (uint32_t source = LEFT; source <= RIGHT; source++)
        while ((next = trm_next_from(values, source)))
            strcat(all, next->data);
    trm_emit(task, key, key_len, all, strlen(all));
    return 0;
}

static const trm_job kernel = {WHOLE_JOB("named"), .setup = setup,
                               .in = {{.from = "left", .map = map}, {.from = "right", .map = map}},
                               .side = {"names"}, .reduce = reduce};

/* As the command line says it. */
static char *make_input(unsigned number, content what)
{
    static char words[INPUTS][600];
    static const char packed[] =
        "\x1f\x8b\x08\0\0\0\0\0\0\x03\x03\0\0\0\0\0\0\0\0"; /* and the string's own 0 */
    char name[32];
    const char *path = "";
    snprintf(name, sizeof name, "%s-%u", names[number], (unsigned)what);
    if (what == NO_BYTES)
        path = temp_tree_text(&tree, name, "");
    else if (what == NOTHING_PACKED)
        path = temp_tree_file(&tree, name, packed, sizeof packed);
    else if (what == TWO_LINES)
        path = temp_tree_text(&tree, name, "a\nb\n");
    else {
        path = temp_tree_dir(&tree, name);
        snprintf(name, sizeof name, "%s-%u/_SUCCESS", names[number], (unsigned)what);
        temp_tree_text(&tree, name, "");
    }
    snprintf(words[number], sizeof words[number], "%s=%s", names[number], path);
    return words[number];
}

static void nothing_is_read_of_nothing(void **state)
{
    for (unsigned mix = 0; mix < CONTENTS * CONTENTS * CONTENTS; mix++) {
        const content what[INPUTS] = {mix % CONTENTS, mix / CONTENTS % CONTENTS, mix / CONTENTS / CONTENTS};
        char *inputs[INPUTS], want[64];
        whole_job job;
        size_t len;
        memset(seen, 0, sizeof seen);
        memset(tasks, 0, sizeof tasks);
        temp_tree_init(&tree);
        for (unsigned i = 0; i < INPUTS; i++)
            inputs[i] = make_input(i, what[i]);
        whole_job_init(&job, tree.path);
        whole_job_declare(&job, &kernel);
        job.spec.inputs = inputs;
        job.spec.inputs_count = INPUTS;
        job.spec.partitions = 1;
        if (whole_job_run(&job) != TRM_OK)
            fail_msg("%s", job.err.text);
        bool left = what[LEFT] == TWO_LINES, right = what[RIGHT] == TWO_LINES;
        const char *both = left && right ? "leftright" : left ? "left" : "right";
        uint8_t *part = whole_job_part(&job, 0, &len);
        snprintf(want, sizeof want, "a\t%s\nb\t%s\n", both, both);
        if (!left && !right)
            want[0] = 0;
        assert_int_equal(len, strlen(want));
        assert_memory_equal(part, want, len);
        for (unsigned i = LEFT; i <= RIGHT; i++) {
            assert_int_equal(tasks[i], 1);
            assert_int_equal(seen[i], what[i] == TWO_LINES ? 2 : 0);
        }
        assert_int_equal(seen[NAMES], (left || right) && what[NAMES] == TWO_LINES ? 4 : 0);
        free(part);
        whole_job_close(&job);
        temp_tree_close(&tree);
    }
}

/* The files of a list are others when it is: no launch takes them for those of the one before. */
static void a_list_by_name_may_differ(void **state)
{
    temp_tree_init(&tree);
    char list[700], *inputs[INPUTS] = {make_input(LEFT, TWO_LINES), make_input(RIGHT, TWO_LINES), list};
    char *file = strchr(make_input(NAMES, TWO_LINES), '=') + 1;
    for (unsigned by_list = 0; by_list < 2; by_list++) {
        whole_job job;
        snprintf(list, sizeof list, "names=%s%s", by_list ? "@" : "",
                 by_list ? temp_tree_text(&tree, "list", file) : file);
        whole_job_init(&job, tree.path);
        whole_job_declare(&job, &kernel);
        job.spec.inputs = inputs;
        job.spec.inputs_count = INPUTS;
        if (whole_job_open(&job) != TRM_OK)
            fail_msg("%s", job.err.text);
        assert_int_equal(job.plan.named_crc == 0, by_list);
        whole_job_close(&job);
    }
    temp_tree_close(&tree);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_is_read_of_nothing),
        cmocka_unit_test(a_list_by_name_may_differ),
    };
    return cmocka_run_group_tests_name("named_inputs", tests, NULL, NULL);
}
