/* The readers of option_rows.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/job_options/option_rows.h"

#include "cli/args/option_values.h"
#include "jobs/model/options/params.h"
#include "jobs/model/spec_memory.h"

#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>

static_assert(offsetof(trm_options, spec) == 0, "an offset in the options is one in the spec");

/* Formats a size with a unit: 16M instead of 16777216. */
static const char *size_text(uint64_t bytes, char out[24])
{
    static const char units[] = "\0KMGT";
    unsigned unit = 0;
    while (bytes && bytes % 1024 == 0 && unit < 4) {
        bytes /= 1024;
        unit++;
    }
    snprintf(out, 24, "%" PRIu64 "%.1s", bytes, units + unit);
    return out;
}

trm_status trm_option_size(void *self, const trm_option *option, const char *value, trm_err *err)
{
    uint64_t bytes;
    if (!trm_parse_size(value, &bytes))
        return trm_err_set(err, TRM_EUSAGE, "--%s takes a size such as 64M, not '%s'", option->name, value);
    if (bytes < option->min || bytes > option->max) {
        char min[24], max[24];
        return trm_err_set(err, TRM_EUSAGE, "--%s %s is out of range: %s to %s", option->name, value,
                           size_text(option->min, min), size_text(option->max, max));
    }
    *(uint64_t *)trm_option_field(self, option) = bytes;
    return TRM_OK;
}

/* Formats a duration with a unit: 30s instead of 30000ms. */
static const char *duration_text(uint64_t ms, char out[24])
{
    static const struct {
        uint64_t ms;
        const char *name;
    } units[] = {{3600000, "h"}, {60000, "m"}, {1000, "s"}, {1, "ms"}};
    unsigned unit = 0;
    while (ms % units[unit].ms)
        unit++;
    snprintf(out, 24, "%" PRIu64 "%s", ms / units[unit].ms, units[unit].name);
    return out;
}

trm_status trm_option_duration(void *self, const trm_option *option, const char *value, trm_err *err)
{
    uint64_t ms;
    if (!trm_parse_duration_ms(value, &ms))
        return trm_err_set(err, TRM_EUSAGE, "--%s takes a time such as 500ms, 30s or 2h, not '%s'",
                           option->name, value);
    if (ms < option->min || ms > option->max) {
        char min[24], max[24];
        return trm_err_set(err, TRM_EUSAGE, "--%s %s is out of range: %s to %s", option->name, value,
                           duration_text(option->min, min), duration_text(option->max, max));
    }
    *(uint64_t *)trm_option_field(self, option) = ms;
    return TRM_OK;
}

static bool keep_text(trm_options *self, const trm_option *option, char *text)
{
    char **field = trm_option_field(self, option);
    free(*field);
    *field = text;
    if (option->at < sizeof self->spec)
        trm_spec_own_text(&self->spec, option->at);
    return text;
}

trm_status trm_option_text(void *self, const trm_option *option, const char *value, trm_err *err)
{
    if (!value[0])
        return trm_err_set(err, TRM_EUSAGE, "--%s takes %s, not an empty string", option->name,
                           option->argument);
    return keep_text(self, option, strdup(value)) ? TRM_OK : trm_options_no_memory(err);
}

trm_status trm_option_path(void *self, const trm_option *option, const char *value, trm_err *err)
{
    if (!value[0])
        return trm_err_set(err, TRM_EUSAGE, "--%s takes %s, not an empty string", option->name,
                           option->argument);
    if (strlen(value) >= PATH_MAX / 2)
        return trm_err_set(err, TRM_EUSAGE, "--%s: the path is too long", option->name);
    if (keep_text(self, option, trm_options_absolute(value)))
        return TRM_OK;
    return trm_err_set(err, TRM_EUSAGE, "--%s %s: the working directory cannot be read", option->name, value);
}

/* Sets a flag that is true for "off". */
trm_status trm_option_off(void *target, const trm_option *option, const char *value, trm_err *err)
{
    bool on = strcmp(value, "on") == 0;
    if (!on && strcmp(value, "off") != 0)
        return trm_err_set(err, TRM_EUSAGE, "--%s takes on or off, not '%s'", option->name, value);
    *(bool *)((char *)target + option->at) = !on;
    return TRM_OK;
}
