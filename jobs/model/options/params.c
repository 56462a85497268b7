#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/options/params.h"

#include "runtime/base/decimal.h"
#include "runtime/base/fnv.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* ---- Numbers ------------------------------------------------------------------- */

/* Compares ignoring case, in the C locale: in Turkish, 'i' is not the lower case of 'I'. */
static bool is_word(const char *text, const char *word)
{
    return strcasecmp_l(text, word, trm_plain_locale()) == 0;
}

bool trm_parse_int(const char *text, int64_t *out)
{
    if (!isdigit((unsigned char)text[0]) &&
        !((text[0] == '-' || text[0] == '+') && isdigit((unsigned char)text[1])))
        return false;
    char *end;
    errno = 0;
    long long value = strtoll(text, &end, 10);
    if (errno || *end)
        return false;
    *out = value;
    return true;
}

bool trm_parse_size(const char *text, uint64_t *out)
{
    if (!isdigit((unsigned char)text[0]))
        return false;
    char *end;
    errno = 0;
    unsigned long long value = strtoull(text, &end, 10);
    if (errno)
        return false;
    unsigned shift = 0;
    if (*end) {
        static const char units[] = "KMGT";
        const char *unit = strchr(units, toupper((unsigned char)*end));
        if (!unit)
            return false;
        shift = 10 * (unsigned)(unit - units + 1);
        end++;
        if (*end && !is_word(end, "B") && !is_word(end, "iB"))
            return false;
    }
    if (value > UINT64_MAX >> shift)
        return false;
    *out = (uint64_t)value << shift;
    return true;
}

#define DURATION_TERM_MS_MAX 1e17

/* Reads the first number and unit of a duration. Returns their length, or 0 if they are malformed. */
static size_t read_duration_term(const char *text, uint64_t *out_ms)
{
    static const struct {
        const char *name;
        double ms;
    } units[] = {{"ms", 1}, {"s", 1e3}, {"m", 60e3}, {"h", 3600e3}, {"d", 86400e3}, {"", 1e3}};
    size_t len = strspn(text, "0123456789."), unit = 0;
    char digits[32];
    double value;
    if (len >= sizeof digits)
        return 0;
    memcpy(digits, text, len);
    digits[len] = 0;
    while (strncmp(text + len, units[unit].name, strlen(units[unit].name)) != 0) /* the last always matches */
        unit++;
    if (!trm_parse_double(digits, &value) || value * units[unit].ms >= DURATION_TERM_MS_MAX)
        return 0;
    *out_ms = (uint64_t)(value * units[unit].ms + 0.5);
    return len + strlen(units[unit].name);
}

bool trm_parse_duration_ms(const char *text, uint64_t *out)
{
    uint64_t sum_ms = 0;
    do {
        uint64_t ms = 0;
        size_t len = read_duration_term(text, &ms);
        if (!len || __builtin_add_overflow(sum_ms, ms, &sum_ms))
            return false;
        text += len;
    } while (*text);
    *out = sum_ms;
    return true;
}

bool trm_parse_double(const char *text, double *out)
{
    const char *digits = text + (text[0] == '-' || text[0] == '+');
    if (!isdigit((unsigned char)digits[0]) && !(digits[0] == '.' && isdigit((unsigned char)digits[1])))
        return false;
    char *end;
    double value = trm_decimal_read(text, &end);
    if (*end || !isfinite(value))
        return false;
    *out = value;
    return true;
}

bool trm_parse_bool(const char *text, bool *out)
{
    static const char *const words[] = {"false", "true", "no", "yes", "0", "1"};
    for (unsigned i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (is_word(text, words[i])) {
            *out = i & 1;
            return true;
        }
    }
    return false;
}

/* ---- Names and values ---------------------------------------------------------- */

void trm_param_name(const trm_declared_param *param, char out[TRM_PARAM_NAME_BYTES])
{
    snprintf(out, TRM_PARAM_NAME_BYTES, "%s", param->name);
    for (char *at = out; *at; at++)
        *at = *at == '_' ? '-' : *at;
}

static bool is_name(const char *name, const char *given)
{
    for (; *name && (*name == *given || (*name == '_' && *given == '-')); name++)
        given++;
    return *name == *given;
}

const char *trm_param_kind(const trm_declared_param *param)
{
    switch (param->type) {
    case TRM_DECLARE_U64:
        return "a non-negative whole number, or a size such as 64K or 1G";
    case TRM_DECLARE_I64:
        return "a whole number";
    case TRM_DECLARE_F64:
        return "a number";
    case TRM_DECLARE_BOOL:
        return "true or false";
    default:
        return "text";
    }
}

void trm_param_text(const trm_declared_param *param, char *out, size_t out_bytes)
{
    const void *at = param->variable;
    if (param->type == TRM_DECLARE_U64)
        snprintf(out, out_bytes, "%" PRIu64, *(const uint64_t *)at);
    else if (param->type == TRM_DECLARE_I64)
        snprintf(out, out_bytes, "%" PRId64, *(const int64_t *)at);
    else if (param->type == TRM_DECLARE_F64)
        trm_decimal_write(out, out_bytes, 15, *(const double *)at);
    else if (param->type == TRM_DECLARE_BOOL)
        snprintf(out, out_bytes, "%s", *(const bool *)at ? "true" : "false");
    else
        snprintf(out, out_bytes, "%s", *(const char *const *)at ? *(const char *const *)at : "");
}

/* Returns false if the text is invalid for the parameter's type. */
static bool store(const trm_declared_param *param, const char *text)
{
    switch (param->type) {
    case TRM_DECLARE_U64:
        return trm_parse_size(text, param->variable);
    case TRM_DECLARE_I64:
        return trm_parse_int(text, param->variable);
    case TRM_DECLARE_F64:
        return trm_parse_double(text, param->variable);
    case TRM_DECLARE_BOOL:
        return trm_parse_bool(text, param->variable);
    default:
        *(const char **)param->variable = text;
        return true;
    }
}

/* ---- Setting ------------------------------------------------------------------- */

/* "it has 'a', 'b'" or "it has none". */
static void name_them(const trm_declared *declared, char *out, size_t out_bytes)
{
    char name[TRM_PARAM_NAME_BYTES];
    size_t at = (size_t)snprintf(out, out_bytes, declared->params_count ? "it has" : "it has none");
    for (uint32_t i = 0; i < declared->params_count && at < out_bytes; i++) {
        trm_param_name(&declared->param[i], name);
        at += (size_t)snprintf(out + at, out_bytes - at, "%s '%s'", i ? "," : "", name);
    }
}

static trm_status set_one(const trm_declared_param *param, const char *text, trm_err *err)
{
    char name[TRM_PARAM_NAME_BYTES];
    trm_param_name(param, name);
    if (!text && param->type == TRM_DECLARE_BOOL)
        text = "true";
    if (!text)
        return trm_err_set(err, TRM_EUSAGE, "parameter '%s' needs a value: -p %s=%s", name, name,
                           param->type == TRM_DECLARE_STRING ? "TEXT" : "NUMBER");
    if (!store(param, text))
        return trm_err_set(err, TRM_EUSAGE, "parameter '%s' must be %s, not '%s'", name,
                           trm_param_kind(param), text);
    return TRM_OK;
}

/* Stores each argument in its parameter, and marks that parameter in `given`. */
static trm_status set_given(const trm_declared *declared, const trm_param_arg *args, unsigned count,
                            bool *given, trm_err *err)
{
    trm_status status = TRM_OK;
    for (unsigned a = 0; a < count && status == TRM_OK; a++) {
        uint32_t i = 0;
        while (i < declared->params_count && !is_name(declared->param[i].name, args[a].name))
            i++;
        if (i == declared->params_count) {
            char have[512];
            name_them(declared, have, sizeof have);
            return trm_err_set(err, TRM_EUSAGE, "job '%s' has no parameter '%s' (%s)",
                               trm_declared_name(declared), args[a].name, have);
        }
        if (given[i])
            return trm_err_set(
                err, TRM_EUSAGE,
                "parameter '%s' is given twice: give it once, a list as a,b and patterns as a|b",
                args[a].name);
        given[i] = true;
        status = set_one(&declared->param[i], args[a].value, err);
    }
    return status;
}

static trm_status check_missing(const trm_declared *declared, trm_err *err)
{
    char name[TRM_PARAM_NAME_BYTES];
    for (uint32_t i = 0; i < declared->params_count; i++) {
        const trm_declared_param *param = &declared->param[i];
        if (param->type != TRM_DECLARE_STRING || *(const char *const *)param->variable)
            continue;
        trm_param_name(param, name);
        return trm_err_set(err, TRM_EUSAGE, "parameter '%s' must be given: -p %s=TEXT%s%s", name, name,
                           param->help ? "; " : "", param->help ? param->help : "");
    }
    return TRM_OK;
}

uint64_t trm_params_hash(const trm_declared *declared)
{
    uint64_t hash = TRM_FNV_BASIS;
    for (uint32_t i = 0; i < declared->params_count; i++) {
        const trm_declared_param *param = &declared->param[i];
        const void *value = param->variable;
        size_t len = param->type == TRM_DECLARE_BOOL ? sizeof(bool) : sizeof(uint64_t);
        if (param->type == TRM_DECLARE_STRING) {
            value = *(const char *const *)value;
            len = strlen(value) + 1;
        }
        hash = trm_fnv(hash, param->name, strlen(param->name) + 1);
        hash = trm_fnv(hash, &param->type, sizeof param->type);
        hash = trm_fnv(hash, value, len);
    }
    return hash;
}

/* Two source files of a job could declare the same name, and one variable would never be set. */
static trm_status check_declared(const trm_declared *declared, trm_err *err)
{
    if (declared->too_many_params)
        return trm_err_set(err, TRM_EJOB, "job '%s' has more than %u parameters", trm_declared_name(declared),
                           TRM_PARAMS_MAX);
    for (uint32_t i = 0; i < declared->params_count; i++)
        for (uint32_t other = 0; other < i; other++)
            if (strcmp(declared->param[i].name, declared->param[other].name) == 0)
                return trm_err_set(err, TRM_EJOB, "job '%s' has two parameters '%s'",
                                   trm_declared_name(declared), declared->param[i].name);
    return TRM_OK;
}

trm_status trm_params_set(const trm_declared *declared, const trm_param_arg *args, unsigned count,
                          uint64_t *hash, trm_err *err)
{
    bool given[TRM_PARAMS_MAX] = {false};
    trm_status status = check_declared(declared, err);
    if (status == TRM_OK)
        status = set_given(declared, args, count, given, err);
    if (status == TRM_OK)
        status = check_missing(declared, err);
    if (status == TRM_OK)
        *hash = trm_params_hash(declared);
    return status;
}

/* ---- Parameters of a driver's calls ------------------------------------------------ */

static size_t value_bytes(const trm_declared_param *param)
{
    return param->type == TRM_DECLARE_BOOL ? sizeof(bool) : sizeof(uint64_t);
}

static uint64_t bits_of(const trm_declared_param *param)
{
    uint64_t bits = 0;
    memcpy(&bits, param->variable, value_bytes(param));
    return bits;
}

void trm_params_keep(trm_params *self, const trm_declared *declared)
{
    self->declared = declared;
    for (uint32_t i = 0; i < declared->params_count; i++)
        self->given[i] = bits_of(&declared->param[i]);
}

void trm_params_restore(const trm_params *self, const trm_call *call)
{
    for (uint32_t i = 0, changed = 0; i < self->declared->params_count; i++) {
        const trm_declared_param *param = &self->declared->param[i];
        uint64_t bits = self->given[i];
        if (call && changed < call->params_count && call->param[changed] == i)
            bits = call->value[changed++];
        memcpy(param->variable, &bits, value_bytes(param));
    }
}

trm_status trm_params_compare(const trm_params *self, trm_call *call, trm_err *err)
{
    call->params_count = 0;
    for (uint32_t i = 0; i < self->declared->params_count; i++) {
        const trm_declared_param *param = &self->declared->param[i];
        uint64_t bits = bits_of(param);
        if (bits == self->given[i])
            continue;
        if (param->type == TRM_DECLARE_STRING)
            return trm_err_set(err, TRM_EREFUSED,
                               "the driver has changed the parameter '%s', which is text: a driver can pass "
                               "only numbers to tasks",
                               param->name);
        if (call->params_count == TRM_CALL_PARAMS_MAX)
            return trm_err_set(err, TRM_EREFUSED, "the driver has changed more than %u parameters",
                               TRM_CALL_PARAMS_MAX);
        call->param[call->params_count] = (uint8_t)i;
        call->value[call->params_count++] = bits;
    }
    return TRM_OK;
}
