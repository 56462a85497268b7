/* See named_variables.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/watch/named_variables.h"

#include "runtime/base/array.h"
#include "runtime/base/fnv.h"
#include "runtime/os/shared_files.h"

#include <ctype.h>

#define NAME_BYTES 128u
#define CAPITALS_MIN 4u /* shorter strings are often just bytes of code */
#define SCANNED_FILES_MAX 65536u
#define SCANNED_BYTES_MAX (16u << 20)

static struct {
    trm_int_map set;     /* the names of the environment */
    trm_writer names;    /* of this attempt, each with its zero byte */
    trm_int_map named;   /* the same */
    trm_int_map scanned; /* by a file's value: 1 + where its names begin in `found` */
    trm_writer found;    /* an empty name ends those of a file */
} known;

static uint64_t key_of(const char *name, size_t len)
{
    return trm_fnv(TRM_FNV_BASIS, name, len) | 1;
}

static void add(const char *name)
{
    trm_watch *shared = trm_watcher.shared;
    uint64_t key = key_of(name, strlen(name));
    if (trm_int_map_get(&known.named, key))
        return;
    trm_put_bytes(&known.names, name, strlen(name) + 1);
    trm_watcher_needs(trm_int_map_put(&known.named, key, 1) && trm_writer_ok(&known.names));
    shared->names_task |= strcmp(name, "TRIREME_TASK") == 0 || strncmp(name, "mapred", strlen("mapred")) == 0;
    shared->names_file |= strcmp(name, "TRIREME_FILE") == 0 || strcmp(name, "map_input_file") == 0;
    shared->is_touched = 1;
}

/* ---- Scanning ---- */

static bool is_set(const char *name, size_t len)
{
    static const char *const of_tasks[] = {"TRIREME_TASK", "TRIREME_FILE", "map_input_file"};
    const trm_writer *table = &trm_watcher.of.world->variables;
    if (!known.set.count) {
        for (size_t i = 0; i < sizeof of_tasks / sizeof of_tasks[0]; i++)
            trm_watcher_needs(trm_int_map_put(&known.set, key_of(of_tasks[i], strlen(of_tasks[i])), 1));
        for (const char *at = (const char *)table->data; at < (const char *)table->data + table->len;
             at += strlen(at) + 1)
            trm_watcher_needs(trm_int_map_put(&known.set, key_of(at, strcspn(at, "=")), 1));
    }
    return trm_int_map_get(&known.set, key_of(name, len));
}

static bool follows_dollar(const char *text, size_t at)
{
    return (at && text[at - 1] == '$') || (at > 1 && text[at - 1] == '{' && text[at - 2] == '$');
}

static bool is_word_for_environment(const char *word, size_t len)
{
    static const char *const words[] = {"getenv", "environ", "env", "get_environment_variable"};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (len == strlen(words[i]) && strncasecmp(word, words[i], len) == 0)
            return true;
    return false;
}

static bool is_capital(const char *word, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (islower((unsigned char)word[i]))
            return false;
    return len >= CAPITALS_MIN;
}

static void find_names(trm_writer *out, const char *text, size_t len, bool is_text)
{
    unsigned expected = 0; /* words that may still be the name, as in environ.get("NAME") */
    for (size_t at = 0, end; at < len; at = end + 1) {
        for (end = at; end < len && (isalnum((unsigned char)text[end]) || text[end] == '_'); end++)
            continue;
        size_t word_len = end - at;
        if (!word_len || word_len >= NAME_BYTES || isdigit((unsigned char)text[at]))
            continue;
        bool is_string = at && end < len && !text[at - 1] && !text[end];
        bool is_named =
            is_text ? expected || follows_dollar(text, at) : is_string && is_capital(text + at, word_len);
        if (is_named || ((is_text || is_string) && is_set(text + at, word_len))) {
            trm_put_bytes(out, text + at, word_len);
            trm_put_u8(out, 0);
        }
        expected = is_text && is_word_for_environment(text + at, word_len) ? 2 : expected - !!expected;
    }
    trm_put_u8(out, 0);
    trm_watcher_needs(trm_writer_ok(out));
}

static void add_all(const char *names)
{
    for (; *names; names += strlen(names) + 1)
        add(names);
}

void trm_named_variables_scan(const char *text, size_t len)
{
    static trm_writer names;
    trm_writer_reset(&names);
    find_names(&names, text, len, true);
    add_all((const char *)names.data);
}

static void find_names_in_file(const char *path, bool is_program)
{
    char real[TRM_FS_PATH_BYTES_MAX];
    uint8_t *bytes = NULL;
    size_t len = 0, bytes_max = is_program ? TRM_USE_READ_BYTES_MAX : TRM_SCRIPT_BYTES_MAX;
    if (!realpath(path, real) ||
        trm_fs_read_whole(trm_fs_posix(), real, bytes_max, &bytes, &len, NULL) != TRM_OK)
        len = 0;
    bool is_text = len && !memchr(bytes, 0, len);
    find_names(&known.found, (const char *)bytes, is_text || is_program ? len : 0, is_text);
    free(bytes);
}

void trm_named_variables_scan_file(const char *path, uint64_t value, bool is_program)
{
    uint64_t key = 2 * value + is_program;
    if (known.scanned.count > SCANNED_FILES_MAX || known.found.len > SCANNED_BYTES_MAX) {
        trm_int_map_close(&known.scanned);
        trm_writer_reset(&known.found);
    }
    if (!key)
        return;
    if (!trm_int_map_get(&known.scanned, key)) {
        trm_watcher_needs(trm_int_map_put(&known.scanned, key, known.found.len + 1));
        find_names_in_file(path, is_program);
    }
    add_all((const char *)known.found.data + trm_int_map_get(&known.scanned, key) - 1);
}

/* ---- Those of the C library ---- */

void trm_named_variables_add_locale(void)
{
    add_all(TRM_LOCALE_VARIABLES);
}

void trm_named_variables_note_zone(const char *path)
{
    if (strcmp(path, "/etc/localtime") == 0 || strstr(path, "/zoneinfo/"))
        add("TZ");
}

/* ---- The uses ---- */

bool trm_named_variables_describe(trm_writer *out, bool forgets)
{
    const trm_use_world *world = trm_watcher.of.world;
    trm_watch *shared = trm_watcher.shared;
    bool is_whole = shared->names_len < sizeof shared->names;
    for (size_t at = 0; is_whole && at < shared->names_len; at += strlen(shared->names + at) + 1)
        add(shared->names + at);
    for (size_t at = 0; at < known.names.len; at += strlen((const char *)known.names.data + at) + 1) {
        trm_use use = {.kind = TRM_USE_VARIABLE, .name = (const char *)known.names.data + at};
        if (strlen(use.name) >= NAME_BYTES || !trm_use_variable_counts(use.name) ||
            trm_use_is_exempt(world, &use))
            continue;
        trm_use_renew(&use, world);
        trm_use_encode(&use, out);
    }
    if (!forgets)
        return is_whole;
    shared->names_len = 0;
    trm_writer_reset(&known.names);
    trm_int_map_close(&known.named);
    return is_whole;
}
