#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/borrowed_options.h"

#include "cli/args/options.h"
#include "runtime/base/diag.h"

static trm_status check(void *context, const trm_option *option, const char *value, trm_err *err)
{
    const trm_syntax *syntax = context;
    return trm_option_check(option, syntax->command, err);
}

static trm_status warn(void *context, const trm_option *option, const char *value, trm_err *err)
{
    const trm_syntax *syntax = context;
    if (!(option->taken_by & syntax->command))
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
