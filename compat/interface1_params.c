/* Parameters of interface 1: a list with defaults as text, bounds, and look-up by name. */
#include "config.h"

#include "compat/interface1_self.h"

#include <ctype.h>
#include <errno.h>
#include <locale.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define PARAMS1_MAX 64u

typedef union value {
    const char *string;
    int64_t integer;
    uint64_t size;
    double number;
    bool flag;
} value;

static const struct {
    int declared;
    const char *kind;
} types[] = {[PARAM1_STRING] = {TRM_DECLARE_STRING, "text"},
             [PARAM1_INT] = {TRM_DECLARE_I64, "a whole number"},
             [PARAM1_SIZE] = {TRM_DECLARE_U64, "a size"},
             [PARAM1_DOUBLE] = {TRM_DECLARE_F64, "a number"},
             [PARAM1_BOOL] = {TRM_DECLARE_BOOL, "true or false"}};

static const trm_param1 *params;
static unsigned params_count;
static value values[PARAMS1_MAX];

/* ---- Defaults ---------------------------------------------------------------------------------------- */

static bool parse_size(uint64_t *out, const char *text)
{
    static const char units[] = "KMGT";
    char *end;
    uint64_t count = strtoull(text, &end, 10);
    const char *unit = *end ? strchr(units, toupper((unsigned char)*end)) : NULL;
    unsigned shift = unit ? 10 * (unsigned)(unit - units + 1) : 0;
    bool ends = !*end || (unit && (!end[1] || !strcasecmp(end + 1, "B") || !strcasecmp(end + 1, "iB")));
    *out = count << shift;
    return isdigit((unsigned char)text[0]) && !errno && ends && count <= UINT64_MAX >> shift;
}

static bool parse_bool(bool *out, const char *text)
{
    static const char *const words[] = {"false", "true", "no", "yes", "0", "1"};
    for (unsigned i = 0; i < sizeof words / sizeof words[0]; i++) {
        *out = i % 2;
        if (strcasecmp(text, words[i]) == 0)
            return true;
    }
    return false;
}

static bool parse(value *out, unsigned type, const char *text)
{
    char *end;
    errno = 0;
    switch (type) {
    case PARAM1_INT:
        out->integer = strtoll(text, &end, 10);
        return end != text && !*end && !errno;
    case PARAM1_SIZE:
        return parse_size(&out->size, text);
    case PARAM1_DOUBLE:
        out->number = strtod(text, &end);
        return end != text && !*end && isfinite(out->number);
    case PARAM1_BOOL:
        return parse_bool(&out->flag, text);
    default:
        out->string = text;
        return true;
    }
}

/* A program may have selected a locale with a decimal comma. */
static bool parse_plainly(value *out, unsigned type, const char *text)
{
    locale_t plain = newlocale(LC_ALL_MASK, "C", (locale_t)0), before = uselocale(plain);
    bool parsed = parse(out, type, text);
    uselocale(before);
    if (plain)
        freelocale(plain);
    return parsed;
}

/* ---- Declaring --------------------------------------------------------------------------------------- */

static bool in_bounds(const trm_param1 *param, const value *given)
{
    if ((param->min == 0 && param->max == 0) || param->type == PARAM1_STRING || param->type == PARAM1_BOOL)
        return true;
    /* A long double holds every 64-bit number exactly. */
    long double number = param->type == PARAM1_INT    ? (long double)given->integer
                         : param->type == PARAM1_SIZE ? (long double)given->size
                                                      : given->number;
    return number >= param->min && number <= param->max;
}

const char *trm_interface1_declare_params(const trm_param1 *list)
{
    params = list;
    for (params_count = 0; list && list[params_count].name; params_count++) {
        const trm_param1 *param = &list[params_count];
        if (params_count == PARAMS1_MAX)
            return "the job has more than 64 parameters";
        if (param->type > PARAM1_BOOL)
            return trm_interface1_say("parameter '%.64s' has an unknown type", param->name);
        value *variable = &values[params_count];
        memset(variable, 0, sizeof *variable);
        if (param->value &&
            !(parse_plainly(variable, param->type, param->value) && in_bounds(param, variable)))
            return trm_interface1_say(
                "the default of parameter '%.64s' must be %s within its bounds, not '%.64s'", param->name,
                types[param->type].kind, param->value);
        trm_declare(TRM_ABI, types[param->type].declared, param->name, param->help, variable);
        if (!param->value)
            trm_declare(TRM_ABI, TRM_DECLARE_REQUIRED, param->name, NULL, variable);
    }
    return NULL;
}

const char *trm_interface1_check_bounds(trm_job *job)
{
    for (unsigned i = 0; i < params_count; i++)
        if (!in_bounds(&params[i], &values[i]))
            return trm_interface1_say("parameter '%.64s' must be %s from %.15g to %.15g", params[i].name,
                                      types[params[i].type].kind, params[i].min, params[i].max);
    return NULL;
}

/* ---- Inside a task ----------------------------------------------------------------------------------- */

/* A wrong request fails the attempt when the kernel's function returns; until then it gets "" or zero. */
static value find(trm_task *task, const char *name, unsigned type)
{
    for (unsigned i = 0; i < params_count; i++)
        if (params[i].type == type && strcmp(params[i].name, name) == 0)
            return values[i];
    trm_task_fail(task, "the kernel asked for parameter '%s' as %s, but the job lists no such parameter",
                  name, types[type].kind);
    return type == PARAM1_STRING ? (value){.string = ""} : (value){.size = 0};
}

const char *trm_param_string(trm_task *task, const char *name)
{
    return find(task, name, PARAM1_STRING).string;
}

int64_t trm_param_int(trm_task *task, const char *name)
{
    return find(task, name, PARAM1_INT).integer;
}

uint64_t trm_param_size(trm_task *task, const char *name)
{
    return find(task, name, PARAM1_SIZE).size;
}

double trm_param_double(trm_task *task, const char *name)
{
    return find(task, name, PARAM1_DOUBLE).number;
}

bool trm_param_bool(trm_task *task, const char *name)
{
    return find(task, name, PARAM1_BOOL).flag;
}
