#include "jobs/model/warnings/warning_policy.h"

#include "jobs/model/warnings/warning_names.h"
#include "runtime/base/diag.h"

#include <stdio.h>
#include <string.h>

static thread_local trm_warnings *captured;

trm_status trm_warning_policy_allow(trm_warning_policy *self, const char *names, trm_err *err)
{
    size_t used = strlen(self->allowed);
    for (const char *at = names;; at++) {
        size_t len = strcspn(at, ",");
        if (!trm_is_warning_name(at, len))
            return trm_err_set(err, TRM_EUSAGE,
                               "--allow takes names of `trireme help warnings`, as in overlap,short-row; "
                               "not '%.200s'",
                               names);
        at += len;
        if (!*at)
            break;
    }
    if (used + strlen(names) + sizeof "," > sizeof self->allowed)
        return trm_err_set(err, TRM_EUSAGE, "--allow takes at most %u bytes of names: leave some out",
                           TRM_ALLOWED_BYTES);
    snprintf(self->allowed + used, sizeof self->allowed - used, "%s,", names);
    return TRM_OK;
}

bool trm_warning_is_allowed(const trm_warning_policy *policy, const char *name)
{
    size_t len = strlen(name);
    for (const char *at = policy->allowed; *at; at += strcspn(at, ",") + 1)
        if (strncmp(at, name, len) == 0 && at[len] == ',')
            return true;
    return false;
}

bool trm_warning_stops(const trm_warning_policy *policy, const char *name)
{
    trm_warning_class of = trm_warning_class_of(name);
    if (of == TRM_WARNING_NOTE || trm_warning_is_allowed(policy, name))
        return false;
    return of != TRM_WARNING_OF_KERNEL || policy->is_strict;
}

bool trm_warning_is_shown(const trm_warning_policy *policy, const char *name)
{
    return !trm_warning_is_allowed(policy, name) && !trm_warning_stops(policy, name);
}

void trm_warnings_show(const trm_warnings *self, uint32_t from, const trm_warning_policy *policy)
{
    for (trm_named_warning one; trm_warnings_next(self, &from, &one);) {
        if (!trm_warning_is_shown(policy, one.name))
            continue;
        if (trm_warning_class_of(one.name) == TRM_WARNING_NOTE)
            trm_note("%s", one.text);
        else
            trm_warn("%s [%s]", one.text, one.name);
    }
}

static trm_status refuse(const trm_named_warning *one, trm_err *err)
{
    trm_warning_class of = trm_warning_class_of(one->name);
    if (of == TRM_WARNING_CHOICE)
        return trm_err_set(err, TRM_EINPUT, "%s", one->text);
    if (of == TRM_WARNING_STOP)
        return trm_err_set(err, TRM_EINPUT, "%.800s; to accept that, add --allow %s", one->text, one->name);
    return trm_err_set(err, TRM_EINPUT,
                       "--strict refuses a warning: %.600s; remove the cause, or add --allow %s", one->text,
                       one->name);
}

trm_status trm_warnings_judge(const trm_warnings *self, const trm_warning_policy *policy, trm_err *err)
{
    trm_named_warning one;
    for (uint32_t at = 0; trm_warnings_next(self, &at, &one);)
        if (trm_warning_stops(policy, one.name))
            return refuse(&one, err);
    return TRM_OK;
}

void trm_warn_named(const char *format, ...)
{
    char text[TRM_WARNING_BYTES];
    va_list args;
    va_start(args, format);
    if (captured)
        trm_warnings_addv(captured, format, args);
    else if (vsnprintf(text, sizeof text, format, args) >= 0)
        trm_warn("%s", text);
    va_end(args);
}

trm_warnings *trm_warnings_capture(trm_warnings *list)
{
    trm_warnings *before = captured;
    captured = list;
    return before;
}
