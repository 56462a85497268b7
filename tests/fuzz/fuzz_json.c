/* Reading one member agrees with parsing the whole document, and stays within any bytes. */
#include "runtime/base/json_reader.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Drawn bytes are seldom JSON: these are what small numbers stand for. */
static const char letters[] = "{}[]\",:1\\u0t rue-.e9ad8fls\n";

static trm_status count_item(const json_t *item, void *count)
{
    ++*(size_t *)count;
    return TRM_OK;
}

static void compare(const uint8_t *data, size_t size, const char *key, const json_t *expected)
{
    json_t *member;
    size_t count = 0;
    trm_json_parse_member(&member, data, size, key);
    trm_status status = trm_json_visit_list(data, size, key, count_item, &count);
    if (expected && !json_equal(member, expected))
        abort();
    if (json_is_array(expected) && (status != TRM_OK || count != json_array_size(expected)))
        abort();
    json_decref(member);
}

static void parse(const uint8_t *data, size_t size)
{
    const char *key;
    json_t *doc = json_loadb((const char *)data, size, JSON_REJECT_DUPLICATES, NULL), *value;
    /* Jansson drops a NUL byte after a number, which JSON does not allow. */
    if (!memchr(data, 0, size))
        json_object_foreach (doc, key, value)
            compare(data, size, key, value);
    json_decref(doc);
    compare(data, size, "", NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t *spelt = malloc(size ? size : 1);
    if (!spelt)
        return 0;
    parse(data, size);
    for (size_t i = 0; i < size; i++)
        spelt[i] = (uint8_t)letters[data[i] % (sizeof letters - 1)];
    parse(spelt, size);
    free(spelt);
    return 0;
}
