/* What json_reader.h adds to Jansson. */
#include "runtime/base/json_reader.h"

#include <errno.h>
#include <stdlib.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static trm_err err;

static json_t *parse(const char *text)
{
    json_t *doc;
    assert_int_equal(trm_json_parse(&doc, text, strlen(text), &err), TRM_OK);
    return doc;
}

static void members_of_another_kind_give_the_default(void **state)
{
    json_t *doc =
        parse("{\"s\":\"a\",\"n\":9007199254740993,\"f\":false,\"minus\":-1,\"half\":0.5,\"huge\":1e20}");
    assert_string_equal(trm_json_get_string(doc, "s", ""), "a");
    assert_int_equal(trm_json_get_u64(doc, "n", 7), 9007199254740993);
    assert_false(trm_json_get_bool(doc, "f", true));
    static const char *const others[] = {"s", "f", "minus", "half", "huge", "none"};
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        assert_int_equal(trm_json_get_u64(doc, others[i], 7), 7);
    assert_string_equal(trm_json_get_string(doc, "n", "?"), "?");
    assert_true(trm_json_get_bool(doc, "n", true));
    assert_int_equal(trm_json_get_u64(NULL, "n", 7), 7);
    json_decref(doc);
}

static void all_that_our_writer_writes_is_read(void **state)
{
    trm_writer out = {0};
    trm_json json = {.out = &out};
    json_t *doc;
    trm_json_object(&json, NULL);
    trm_json_u64(&json, "most", UINT64_MAX);
    trm_json_u64(&json, "half", UINT64_C(1) << 63);
    trm_json_u64(&json, "small", 12);
    trm_json_number(&json, "least", "-18446744073709551615");
    trm_json_number(&json, "infinite", "inf");
    trm_json_text(&json, "\xff", "a\0\xe4", 3);
    trm_json_close(&json);
    assert_int_equal(trm_json_parse(&doc, out.data, out.len, &err), TRM_OK);
    assert_int_equal(trm_json_get_u64(doc, "most", 0), UINT64_MAX);
    assert_int_equal(trm_json_get_u64(doc, "half", 0), UINT64_C(1) << 63);
    assert_int_equal(trm_json_get_u64(doc, "small", 0), 12);
    assert_int_equal(trm_json_get_u64(doc, "least", 7), 7);
    assert_memory_equal(trm_json_get_string(doc, "\xef\xbf\xbd", "none."), "a\0\xef\xbf\xbd", 6);
    json_decref(doc);
    trm_writer_close(&out);
}

static trm_status add_item(const json_t *item, void *sum)
{
    *(uint64_t *)sum += trm_json_get_u64(item, "n", 0);
    return trm_json_get_bool(item, "stop", false) ? TRM_EOF : TRM_OK;
}

static const char large[] = " {\"text\" : \"\\\"list\\\":[\", \"inner\":{\"count\":1,\"list\":[]},\n"
                            "\"list\":[ {\"n\":1} , {\"n\":20,\"most\":18446744073709551615},3,[] ],"
                            "\"empty\":[ ],\"stops\":[{\"n\":1,\"stop\":true},{\"n\":2}],\"count\":456}";

static trm_status visit(uint64_t *sum, const char *text, const char *key)
{
    *sum = 0;
    return trm_json_visit_list(text, strlen(text), key, add_item, sum);
}

static void only_members_of_the_outer_object_are_found(void **state)
{
    json_t *count;
    uint64_t sum;
    assert_int_equal(trm_json_parse_member(&count, large, strlen(large), "count"), TRM_OK);
    assert_int_equal(json_integer_value(count), 456);
    json_decref(count);
    assert_int_equal(trm_json_parse_member(&count, large, strlen(large), "n"), TRM_ELOST);
    assert_true(visit(&sum, large, "list") == TRM_OK && sum == 21);
    assert_true(visit(&sum, large, "empty") == TRM_OK && sum == 0);
    assert_true(visit(&sum, large, "stops") == TRM_EOF && sum == 1);
    assert_int_equal(visit(&sum, large, "inner"), TRM_ECORRUPT);
    assert_int_equal(visit(&sum, "{}", "list"), TRM_ELOST);
}

static void wrong_punctuation_is_damage(void **state)
{
    static const char *const texts[] = {"[]",         "{1:2}",        "{\"a\" []}",    "{\"b\":1 \"a\":[]}",
                                        "{\"b\":1,}", "{\"a\":[1,]}", "{\"a\":[1 2]}", "{\"b\":[1,\"a\":[]}"};
    uint64_t sum;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        assert_int_equal(visit(&sum, texts[i], "a"), TRM_ECORRUPT);
}

static void a_torn_document_gives_only_whole_members(void **state)
{
    size_t text_end = (size_t)(strstr(large, " \"inner") - large);
    for (size_t len = 0; len < strlen(large); len++) {
        char *torn = memcpy(malloc(len + !len), large, len); /* a sanitizer sees a byte too far */
        json_t *value;
        assert_int_equal(trm_json_parse(&value, torn, len, &err), TRM_ECORRUPT);
        assert_int_equal(trm_json_parse_member(&value, torn, len, "count"), TRM_ECORRUPT);
        assert_null(value);
        assert_int_equal(trm_json_parse_member(&value, torn, len, "text"),
                         len < text_end ? TRM_ECORRUPT : TRM_OK);
        json_decref(value);
        free(torn);
    }
}

static size_t bytes_max;

static void *small_malloc(size_t bytes)
{
    if (bytes <= bytes_max)
        return malloc(bytes);
    errno = ENOMEM;
    return NULL;
}

static void lack_of_memory_is_not_damage(void **state)
{
    static const char text[] = "{\"a\":[1]}";
    json_t *doc;
    bytes_max = 16; /* enough for the lexer's buffer */
    json_set_alloc_funcs(small_malloc, free);
    trm_status status = trm_json_parse(&doc, text, strlen(text), &err);
    json_set_alloc_funcs(malloc, free);
    assert_int_equal(status, TRM_ENOMEM);
    errno = ENOMEM;
    assert_int_equal(trm_json_parse(&doc, "{", 1, &err), TRM_ECORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(members_of_another_kind_give_the_default),
        cmocka_unit_test(all_that_our_writer_writes_is_read),
        cmocka_unit_test(only_members_of_the_outer_object_are_found),
        cmocka_unit_test(wrong_punctuation_is_damage),
        cmocka_unit_test(a_torn_document_gives_only_whole_members),
        cmocka_unit_test(lack_of_memory_is_not_damage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
