#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/environment.h"

#include "runtime/host/machine.h"
#include "runtime/host/variable_list.h"
#include "runtime/host/variables.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define TEXT_BYTES_MAX ((size_t)TRM_PACKED_PIECE_BYTES * TRM_PACKED_PIECES_MAX)
#define PIECE_NAME_BYTES 48u
#define PLAIN "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789/._-:=+@"

static const char digits[] = "0123456789ABCDEF";

static const char *const search_paths[] = {"PATH", "LD_LIBRARY_PATH"};
#define SEARCH_PATHS (sizeof search_paths / sizeof search_paths[0])

static struct {
    char **variables; /* ends with NULL; points into the other fields and this process's environment */
    char *text;
    char *paths[SEARCH_PATHS]; /* with a wrapper's directories */
    char host[sizeof "HOSTNAME=" + 256];
} unpacked;

static trm_status no_memory(trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory for a copy of the environment");
}

static const char *piece_name(size_t offset, char out[PIECE_NAME_BYTES])
{
    snprintf(out, PIECE_NAME_BYTES, "%s_%zu", TRM_PACKED_VARIABLE, offset / TRM_PACKED_PIECE_BYTES);
    return out;
}

static size_t piece_len(size_t offset, size_t len)
{
    return len - offset < TRM_PACKED_PIECE_BYTES ? len - offset : TRM_PACKED_PIECE_BYTES;
}

/* Names like PMI_DEBUG are the user's own, unless a launcher has made this process a rank. A shell under
 * `srun --pty` is one too. */
static bool is_rank(void)
{
    return getenv("PMIX_RANK") || getenv("PMI_RANK") || getenv("OMPI_COMM_WORLD_RANK");
}

static bool is_for_user_code(const char *variable, bool in_rank)
{
    if (trm_variable_is_internal(variable))
        return false;
    return !in_rank || !trm_variable_is_of_rank(variable);
}

/* ---- Packing ------------------------------------------------------------------------------------ */

static bool is_packed(const char *variable)
{
    return strncmp(variable, TRM_PACKED_VARIABLE, strlen(TRM_PACKED_VARIABLE)) == 0;
}

static void encode(FILE *to)
{
    bool in_rank = is_rank();
    for (char **at = environ; at && *at; at++) {
        if (!strchr(*at, '=') || !is_for_user_code(*at, in_rank))
            continue;
        for (const char *c = *at; *c; c++)
            if (strchr(PLAIN, *c))
                fputc(*c, to);
            else
                fprintf(to, "%%%02X", (unsigned char)*c);
        fputc(',', to);
    }
}

static bool set_pieces(char *text, size_t len)
{
    char name[PIECE_NAME_BYTES], number[24];
    trm_machine_forget(is_packed);
    snprintf(number, sizeof number, "%zu", len);
    bool set = setenv(TRM_PACKED_VARIABLE, number, 1) == 0;
    for (size_t offset = 0; set && offset < len; offset += TRM_PACKED_PIECE_BYTES) {
        char *end = text + offset + piece_len(offset, len), next = *end;
        *end = 0;
        set = setenv(piece_name(offset, name), text + offset, 1) == 0;
        *end = next;
    }
    return set;
}

trm_status trm_environment_pack(trm_err *err)
{
    char *text = NULL;
    size_t len = 0;
    FILE *stream = open_memstream(&text, &len);
    if (!stream)
        return no_memory(err);
    encode(stream);
    bool whole = !ferror(stream);
    whole &= fclose(stream) == 0;
    trm_status status = TRM_OK;
    if (whole && len > TEXT_BYTES_MAX)
        status = trm_err_set(err, TRM_ELAUNCH,
                             "the environment is too large to pass on (%zu bytes when encoded, at most %zu): "
                             "unset its largest variables",
                             len, TEXT_BYTES_MAX);
    else if (!whole || !set_pieces(text, len))
        status = no_memory(err);
    free(text);
    return status;
}

void trm_environment_mark_wrapper(bool is_script)
{
    unsetenv(TRM_WRAPPED_VARIABLE);
    unsetenv(TRM_INHERITED_VARIABLE);
    if (!is_script)
        return;
    setenv(TRM_WRAPPED_VARIABLE, "1", 1);
    setenv(TRM_INHERITED_VARIABLE, "1", 1);
}

/* ---- Unpacking ---------------------------------------------------------------------------------- */

/* Returns -1 if `c` is no digit. */
static int digit_value(char c)
{
    const char *found = c ? strchr(digits, c) : NULL;
    return found ? (int)(found - digits) : -1;
}

bool trm_environment_decode(char *text, size_t *count)
{
    char *out = text, *begin = text;
    size_t found = 0;
    for (const char *at = text; *at; at++) {
        if (*at == ',') {
            if (!memchr(begin, '=', (size_t)(out - begin)))
                return false;
            *out++ = 0;
            begin = out;
            found++;
        } else if (*at == '%') {
            int high = digit_value(at[1]), low = high < 0 ? -1 : digit_value(at[2]);
            if (low < 0 || high + low == 0)
                return false;
            *out++ = (char)(high * 16 + low);
            at += 2;
        } else {
            *out++ = *at;
        }
    }
    *count = found;
    return out == begin;
}

/* `out` has room for `len` bytes and a NUL. Returns false if a piece is missing or has another length. */
static bool join_pieces(char *out, size_t len)
{
    char name[PIECE_NAME_BYTES];
    for (size_t offset = 0; offset < len; offset += TRM_PACKED_PIECE_BYTES) {
        const char *piece = getenv(piece_name(offset, name));
        if (!piece || strlen(piece) != piece_len(offset, len))
            return false;
        memcpy(out + offset, piece, piece_len(offset, len));
    }
    out[len] = 0;
    return true;
}

/* Returns the entry with the name of `name`, or NULL. */
static char *find(char *const *variables, const char *name)
{
    for (; variables && *variables; variables++)
        if (trm_variable_is(*variables, name))
            return *variables;
    return NULL;
}

static bool is_kept(const char *variable, const char *const *kept, size_t kept_count)
{
    for (size_t i = 0; i < kept_count; i++)
        if (trm_variable_is(variable, kept[i]))
            return true;
    return trm_variable_is_of_host(variable) && !trm_variable_is(variable, "HOSTNAME");
}

/* Adapts one of the user's variables to this host. Returns NULL if it has no meaning here. */
static char *adapt(char *variable)
{
    char host[256] = "";
    struct stat about;
    if (trm_variable_is_local_dir(variable) && stat(strchr(variable, '=') + 1, &about) != 0)
        return NULL;
    if (!trm_variable_is(variable, "HOSTNAME") || gethostname(host, sizeof host - 1) != 0)
        return variable;
    /* The rank's own value does not help: hydra and srun copy it from the first host. */
    snprintf(unpacked.host, sizeof unpacked.host, "HOSTNAME=%s", host);
    return unpacked.host;
}

/* Returns the entry for a variable that a wrapper may have changed; NULL without memory. Open MPI may put
 * /usr first in a search path, which would hide the user's programs, so the user's directories stay in front.
 */
static char *prefer_wrapper(char *users, char *own)
{
    for (size_t i = 0; i < SEARCH_PATHS; i++) {
        if (!trm_variable_is(own, search_paths[i]) || !strchr(users, '=')[1])
            continue;
        const char *more = strchr(own, '=') + 1;
        if (!more[0] || strcmp(users, own) == 0 || unpacked.paths[i])
            return users;
        if (asprintf(&unpacked.paths[i], "%s:%s", users, more) < 0)
            unpacked.paths[i] = NULL;
        return unpacked.paths[i];
    }
    return own;
}

/* `variables` has room for all of this process's. On a host that ssh has reached, a different value is the
 * login's and not the wrapper's. Returns false without memory. */
static bool add_wrappers(char **variables)
{
    bool is_inherited = getenv(TRM_INHERITED_VARIABLE) != NULL;
    for (char **own = environ; *own; own++) {
        if (!trm_variable_may_be_of_wrapper(*own))
            continue;
        char **at = variables;
        while (*at && !trm_variable_is(*at, *own))
            at++;
        if (!*at)
            *at = *own;
        else if (is_inherited)
            *at = prefer_wrapper(*at, *own);
        if (!*at)
            return false;
    }
    return true;
}

/* `text` holds `count` decoded variables. Returns NULL without memory. */
static char **merge(char *text, size_t count, const char *const *kept, size_t kept_count)
{
    size_t own = 0, used = 0;
    while (environ[own])
        own++;
    char **variables = calloc(own + count + 1, sizeof *variables);
    if (!variables)
        return NULL;
    for (size_t i = 0; i < own; i++)
        if (is_kept(environ[i], kept, kept_count))
            variables[used++] = environ[i];
    for (size_t i = 0; i < count; i++, text += strlen(text) + 1) {
        char *variable = is_kept(text, kept, kept_count) && find(environ, text) ? NULL : adapt(text);
        if (variable)
            variables[used++] = variable;
    }
    if (getenv(TRM_WRAPPED_VARIABLE) && !add_wrappers(variables)) {
        free(variables);
        return NULL;
    }
    return variables;
}

trm_status trm_environment_unpack(const char *const *kept, size_t kept_count, trm_err *err)
{
    const char *length = getenv(TRM_PACKED_VARIABLE);
    free(unpacked.variables);
    free(unpacked.text);
    for (size_t i = 0; i < SEARCH_PATHS; i++)
        free(unpacked.paths[i]);
    memset(&unpacked, 0, sizeof unpacked);
    if (!length)
        return TRM_OK;
    char *end;
    size_t len = strtoul(length, &end, 10), count = 0;
    bool fits = end != length && !*end && len <= TEXT_BYTES_MAX;
    unpacked.text = malloc(fits ? len + 1 : 1);
    if (!unpacked.text)
        return no_memory(err);
    if (!fits || !join_pieces(unpacked.text, len) || !trm_environment_decode(unpacked.text, &count))
        return trm_err_set(err, TRM_ELAUNCH,
                           "the environment has not reached this rank whole: mpirun, and any program that it "
                           "starts ranks with, must pass on all variables that begin with %s",
                           TRM_PACKED_VARIABLE);
    unpacked.variables = merge(unpacked.text, count, kept, kept_count);
    return unpacked.variables ? TRM_OK : no_memory(err);
}

const char *trm_environment_get(const char *name)
{
    const char *variable = find(unpacked.variables, name);
    return variable ? strchr(variable, '=') + 1 : NULL;
}

const char *trm_environment_value(const char *name)
{
    const char *value = trm_environment_get(name);
    return value ? value : getenv(name);
}

void trm_environment_enter(void)
{
    if (unpacked.variables) {
        environ = unpacked.variables;
        return;
    }
    if (is_rank())
        trm_machine_forget(trm_variable_is_of_rank);
    trm_machine_forget(trm_variable_is_internal);
}

void trm_environment_write(trm_writer *out)
{
    if (unpacked.variables) {
        for (char **at = unpacked.variables; *at; at++)
            trm_variable_list_put(out, *at);
        return;
    }
    bool in_rank = is_rank();
    for (char **at = environ; at && *at; at++)
        if (is_for_user_code(*at, in_rank))
            trm_variable_list_put(out, *at);
}

void trm_environment_adopt(char **variables)
{
    static char **volatile replaced; /* a leak checker must still find it */
    assert(variables);
    assert(!replaced);
    replaced = unpacked.variables;
    unpacked.variables = variables;
}
