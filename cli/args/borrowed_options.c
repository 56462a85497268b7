#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/borrowed_options.h"

#include "cli/args/options.h"
#include "jobs/model/options/params.h"
#include "runtime/base/diag.h"

/* As --skip-lines 0, which every release has accepted wherever it knew the option. */
static bool asks_for_nothing(const trm_option *option, const char *value)
{
    int64_t number;
    uint64_t bytes;
    if (!value || option->min || !option->max)
        return false;
    if (trm_parse_int(value, &number))
        return number == 0;
    return trm_parse_size(value, &bytes) && bytes == 0;
}

static trm_status check(void *context, const trm_option *option, const char *value, trm_err *err)
{
    const trm_syntax *syntax = context;
    if (asks_for_nothing(option, value))
        return TRM_OK;
    return trm_option_check(option, syntax->command, err);
}

static trm_status warn(void *context, const trm_option *option, const char *value, trm_err *err)
{
    const trm_syntax *syntax = context;
    if (check(context, option, value, err) != TRM_OK)
        trm_warn("%s", err->text);
    else if (!(option->taken_by & syntax->command))
        trm_warn("--%s has no effect on `trireme %s`: leave it out", option->name,
                 trm_option_scope_name(syntax->command));
    return TRM_OK;
}

trm_status trm_borrowed_options_check(trm_option_scope command, const char *const *words, int count,
                                      trm_err *err)
{
    trm_syntax syntax = trm_syntax_for(trm_options_syntax(), command);
    return trm_syntax_visit(&syntax, words, count, check, &syntax, err);
}

void trm_borrowed_options_warn(trm_option_scope command, const char *const *words, int count)
{
    trm_syntax syntax = trm_syntax_for(trm_options_syntax(), command);
    trm_syntax_visit(&syntax, words, count, warn, &syntax, &(trm_err){0});
}
