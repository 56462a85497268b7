/* Loads Jansson, and passes our calls on to it. A function that is missing here fails to link.
 *
 * Linking Jansson would put it in every library's scope. json-c has two functions of the same names, so an
 * MPI, a network library or a user's program with json-c would call Jansson's, and crash. */
#include "runtime/base/diag.h"
#include "runtime/base/json_reader.h"

#include <dlfcn.h>
#include <unistd.h>

#define EXIT_NOT_LOADED 127 /* the loader's status for a missing library */

static void *library; /* NULL: it is not loaded */
__attribute__((constructor)) static void load_jansson(void);

/* clang-format off */
#define EACH_FUNCTION(F) \
    F(json_t *,     json_array_get,          (const json_t *array, size_t index), (array, index)) \
    F(size_t,       json_array_size,         (const json_t *array), (array)) \
    F(json_int_t,   json_integer_value,      (const json_t *integer), (integer)) \
    F(json_t *,     json_loadb,              (const char *buffer, size_t buflen, size_t flags, json_error_t *error), \
                                             (buffer, buflen, flags, error)) \
    F(double,       json_number_value,       (const json_t *json), (json)) \
    F(json_t *,     json_object,             (void), ()) \
    F(json_t *,     json_object_get,         (const json_t *object, const char *key), (object, key)) \
    F(void *,       json_object_iter,        (json_t *object), (object)) \
    F(const char *, json_object_iter_key,    (void *iter), (iter)) \
    F(void *,       json_object_iter_next,   (json_t *object, void *iter), (object, iter)) \
    F(json_t *,     json_object_iter_value,  (void *iter), (iter)) \
    F(void *,       json_object_key_to_iter, (const char *key), (key)) \
    F(int,          json_object_set_new,     (json_t *object, const char *key, json_t *value), (object, key, value)) \
    F(size_t,       json_string_length,      (const json_t *string), (string)) \
    F(const char *, json_string_value,       (const json_t *string), (string)) \
    F(json_t *,     json_true,               (void), ())

/* NOLINTBEGIN(bugprone-macro-parentheses): the arguments are parts of declarations */
#define PASS_ON(type, name, parameters, arguments) \
    static typeof(name) *real_##name;          \
    type name parameters { load_jansson(); return real_##name arguments; }
/* NOLINTEND(bugprone-macro-parentheses) */
/* clang-format on */

EACH_FUNCTION(PASS_ON)

static typeof(json_delete) *real_json_delete;

void json_delete(json_t *json)
{
    load_jansson();
    real_json_delete(json);
}

static void *found(void *address)
{
    if (address)
        return address;
    trm_error("cannot load Jansson (%s): install it on this host", dlerror());
    _exit(EXIT_NOT_LOADED);
}

/* At the start, so that no reader can take a missing library for a damaged file. */
static void load_jansson(void)
{
    if (library)
        return;
    library = found(dlopen("libjansson.so.4", RTLD_NOW | RTLD_LOCAL));
#define FIND(type, name, parameters, arguments) real_##name = found(dlsym(library, #name));
    EACH_FUNCTION(FIND)
    real_json_delete = found(dlsym(library, "json_delete"));
}

void trm_json_unload(void)
{
    if (library)
        dlclose(library);
    library = NULL;
}
