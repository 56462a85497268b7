/* inspect/report: the data in the page is JSON that says what has happened, whatever the record holds, and
 * the page stays small however many tasks there were. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/temp_tree.h"
#include "inspect/export/report.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#define BEGIN_MS UINT64_C(1700000000000)
#define MANY 100000u
#define PAGE_BYTES_MAX (5u << 20)

static trm_err err;

typedef struct page {
    temp_tree tree;
    FILE *events;
    uint8_t *bytes;
    size_t len;
    json_t *data;
} page;

static void begin(page *self, unsigned ranks, unsigned executors)
{
    temp_tree_init(&self->tree);
    temp_tree_dir(&self->tree, ".trireme");
    temp_tree_text(&self->tree, ".trireme/lock", "");
    temp_tree_text(&self->tree, ".trireme/status.json", "{\"version\":1,\"job\":\"<b>\",\"state\":\"done\"}");
    self->events = fopen(temp_tree_name(&self->tree, ".trireme/events.jsonl"), "w");
    assert_non_null(self->events);
    fprintf(self->events, "{\"v\":1,\"t\":%" PRIu64 ",\"event\":\"launch\",\"job\":\"<b>\",\"epoch\":1}\n",
            BEGIN_MS);
    for (unsigned i = 0; i < ranks; i++)
        fprintf(self->events,
                "{\"v\":1,\"t\":%" PRIu64
                ",\"event\":\"rank_ready\",\"rank\":%u,\"host\":\"h%u\",\"executors\":%u}\n",
                BEGIN_MS, i, i / 2, executors);
}

static void task(page *self, unsigned number, unsigned rank, unsigned executor, uint64_t from_ms, uint64_t ms)
{
    fprintf(self->events,
            "{\"v\":1,\"t\":%" PRIu64
            ",\"event\":\"task\",\"stage\":\"map\",\"task\":%u,\"rank\":%u,\"executor\":%u,"
            "\"from\":%" PRIu64 ",\"to\":%" PRIu64 "}\n",
            BEGIN_MS + from_ms + ms, number, rank, executor, BEGIN_MS + from_ms, BEGIN_MS + from_ms + ms);
}

static void read_page(page *self)
{
    static const char mark[] = "<script type=\"application/json\" id=\"data\">";
    fclose(self->events);
    const char *path = temp_tree_name(&self->tree, "page.html");
    assert_int_equal(trm_report_write(self->tree.path, path, &err), TRM_OK);
    assert_int_equal(trm_fs_read_whole(trm_fs_posix(), path, PAGE_BYTES_MAX, &self->bytes, &self->len, &err),
                     TRM_OK);
    const char *data = strstr((const char *)self->bytes, mark);
    assert_non_null(data);
    data += sizeof mark - 1;
    const char *end = strstr(data, "</script>");
    assert_int_equal(trm_json_parse(&self->data, data, (size_t)(end - data), &err), TRM_OK);
}

static void end(page *self)
{
    json_decref(self->data);
    free(self->bytes);
    temp_tree_close(&self->tree);
}

/* ---- Tests ------------------------------------------------------------------------------------------------
 */

static void what_is_in_it(void **state)
{
    page self;
    begin(&self, 2, 1);
    task(&self, 0, 0, 0, 0, 1000);
    task(&self, 1, 1, 0, 10, 500);
    task(&self, 2, 1, 0, 600, 300);
    fprintf(self.events,
            "{\"v\":1,\"t\":%" PRIu64 ",\"event\":\"rank_lost\",\"rank\":1,\"host\":\"h0\","
            "\"why\":\"</script><script>alert(1)</script>\"}\n",
            BEGIN_MS + 950);
    read_page(&self);
    assert_string_equal(trm_json_get_string(self.data, "state", ""), "done");
    const json_t *lane = json_array_get(json_object_get(self.data, "lanes"), 0);
    assert_string_equal(trm_json_get_string(lane, "name", ""), "0.0");
    lane = json_array_get(json_object_get(self.data, "lanes"), 1);
    static const uint64_t blocks[] = {10, 500, TRM_STAGE_MAP, 1, 1, 590, 300, TRM_STAGE_MAP, 2, 1};
    const json_t *found = json_object_get(lane, "blocks");
    assert_int_equal(json_array_size(found), sizeof blocks / sizeof blocks[0]);
    for (size_t i = 0; i < json_array_size(found); i++)
        assert_int_equal(json_integer_value(json_array_get(found, i)), blocks[i]);
    const json_t *mark = json_array_get(json_object_get(self.data, "marks"), 0);
    assert_string_equal(trm_json_get_string(mark, "text", ""),
                        "Rank 1 (h0) was lost: </script><script>alert(1)</script>");
    assert_null(strstr((const char *)self.bytes, "<script>alert"));
    assert_non_null(strstr((const char *)self.bytes, "<title>&lt;b> – Trireme</title>"));
    assert_null(strstr((const char *)self.bytes, "{{"));
    end(&self);
}

static void many_tasks(void **state)
{
    page self;
    begin(&self, 100, 8);
    for (unsigned i = 0; i < MANY; i++)
        task(&self, i, i / 8 % 100, i % 8, i / 800 * 1000ull + i % 7, 900 + i % 13);
    read_page(&self);
    const json_t *lanes = json_object_get(self.data, "lanes");
    assert_int_equal(json_array_size(lanes), 100); /* ranks: there are too many executors */
    uint64_t tasks = 0;
    for (size_t k = 0; k < json_array_size(lanes); k++) {
        const json_t *blocks = json_object_get(json_array_get(lanes, k), "blocks");
        for (size_t i = 4; i < json_array_size(blocks); i += 5)
            tasks += (uint64_t)json_integer_value(json_array_get(blocks, i));
    }
    assert_int_equal(tasks, MANY);
    end(&self);
}

/* No two neighbours are alike. */
static void every_other_attempt_fails(void **state)
{
    page self;
    begin(&self, 1, 1);
    for (unsigned i = 0; i < 21000; i++) {
        uint64_t at_ms = BEGIN_MS + i * 10;
        fprintf(self.events,
                "{\"t\":%" PRIu64 ",\"event\":\"failed\",\"stage\":\"map\",\"from\":%" PRIu64
                ",\"to\":%" PRIu64 "}\n",
                at_ms + 5, at_ms, at_ms + 5);
        task(&self, i, 0, 0, i * 10 + 5, 5);
    }
    read_page(&self);
    assert_true(self.len < 1u << 20);
    end(&self);
}

static void no_job(void **state)
{
    temp_tree tree;
    temp_tree_init(&tree);
    assert_int_equal(trm_report_write(tree.path, NULL, &err), TRM_EINPUT);
    temp_tree_close(&tree);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_in_it),
        cmocka_unit_test(many_tasks),
        cmocka_unit_test(every_other_attempt_fails),
        cmocka_unit_test(no_job),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
