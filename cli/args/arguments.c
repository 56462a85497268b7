#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/arguments.h"

#include "jobs/model/options/params.h"
#include "runtime/base/diag.h"
#include "cli/args/usage.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#define BRIEF_OPTIONS_MAX 32u

trm_status trm_option_string(void *target, const trm_option *option, const char *value, trm_err *err)
{
    *(const char **)trm_option_field(target, option) = value;
    return TRM_OK;
}

trm_status trm_option_flag(void *target, const trm_option *option, const char *value, trm_err *err)
{
    *(bool *)trm_option_field(target, option) = true;
    return TRM_OK;
}

static trm_status check_bounds(const trm_option *option, const char *value, uint64_t number, trm_err *err)
{
    if (number >= option->min && number <= option->max)
        return TRM_OK;
    return trm_err_set(err, TRM_EUSAGE, "--%s %s is out of range: %" PRIu64 " to %" PRIu64, option->name,
                       value, option->min, option->max);
}

static trm_status read_number(const trm_option *option, const char *value, uint64_t *out, trm_err *err)
{
    int64_t number;
    if (!trm_parse_int(value, &number) || number < 0)
        return trm_err_set(err, TRM_EUSAGE, "--%s takes a whole number, not '%s'", option->name, value);
    *out = (uint64_t)number;
    return check_bounds(option, value, *out, err);
}

trm_status trm_option_u32(void *target, const trm_option *option, const char *value, trm_err *err)
{
    uint64_t number = 0;
    trm_status status = read_number(option, value, &number, err);
    if (status == TRM_OK)
        *(uint32_t *)trm_option_field(target, option) = (uint32_t)number;
    return status;
}

trm_status trm_option_u64(void *target, const trm_option *option, const char *value, trm_err *err)
{
    uint64_t number = 0;
    trm_status status = read_number(option, value, &number, err);
    if (status == TRM_OK)
        *(uint64_t *)trm_option_field(target, option) = number;
    return status;
}

const char *trm_option_scope_name(unsigned commands)
{
    static const char *const names[] = {"run",  "each",   "test",   "submit", "serve", "queue",
                                        "wait", "cancel", "repair", "clean",  "sbatch"};
    static_assert(1u << (sizeof names / sizeof names[0] - 1) == TRM_IN_SBATCH, "a name for each command");
    assert(commands && commands < 2 * TRM_IN_SBATCH);
    return names[__builtin_ctz(commands)];
}

trm_status trm_option_check(const trm_option *self, trm_option_scope command, trm_err *err)
{
    assert(self->taken_by && !(self->taken_by & self->ignored_by));
    if ((self->taken_by | self->ignored_by) & command)
        return TRM_OK;
    if (self->remedy.commands & command)
        return trm_err_set(err, TRM_EUSAGE, "--%s does not apply to `trireme %s`: %s", self->name,
                           trm_option_scope_name(command), self->remedy.text);
    return trm_err_set(err, TRM_EUSAGE,
                       "--%s does not apply to `trireme %s`: it is an option of `trireme %s`", self->name,
                       trm_option_scope_name(command), trm_option_scope_name(self->taken_by));
}

static bool takes(const trm_syntax *syntax, const trm_option *option)
{
    return !syntax->command || (option->taken_by & syntax->command);
}

/* Of the rows that have the name of `first`, returns the command's own, or else `first`. */
static const trm_option *choose_row(const trm_syntax *syntax, const trm_option *first)
{
    for (const trm_option *row = first; row < syntax->options + syntax->count; row++)
        if (takes(syntax, row) && strcmp(row->name, first->name) == 0)
            return row;
    return first;
}

typedef struct parser {
    const trm_syntax *syntax;
    void *target, *operand_target;
    int argc, next;
    const char *const *argv;
    trm_option_reader *visit; /* NULL: each option's own reader */
} parser;

static const trm_option *find_name(const trm_syntax *syntax, const char *name, size_t len)
{
    const trm_option *abbreviated = NULL;
    unsigned matches = 0;
    for (size_t i = 0; i < syntax->count; i++) {
        const trm_option *option = &syntax->options[i];
        if (strncmp(option->name, name, len) != 0)
            continue;
        if (!option->name[len])
            return choose_row(syntax, option);
        abbreviated = option;
        matches++;
    }
    return syntax->abbreviates && matches == 1 ? abbreviated : NULL;
}

const trm_option *trm_syntax_find(const trm_syntax *self, const char *word)
{
    if (strncmp(word, "--", 2) != 0)
        return NULL;
    const trm_option *option = find_name(self, word + 2, strcspn(word + 2, "="));
    return option && takes(self, option) ? option : NULL;
}

static const trm_option *find_letter(const trm_syntax *syntax, char letter)
{
    for (size_t i = 0; i < syntax->count; i++)
        if (syntax->options[i].letter == letter)
            return choose_row(syntax, &syntax->options[i]);
    return NULL;
}

static trm_status take_operand(const parser *self, const char *arg, trm_err *err)
{
    if (self->visit)
        return TRM_OK;
    return self->syntax->take_operand(self->operand_target, arg, err);
}

static trm_status read_value(parser *self, const trm_option *option, const char *value, trm_err *err)
{
    trm_option_scope command = self->syntax->command;
    if (command && !self->visit && trm_option_check(option, command, err) != TRM_OK)
        return TRM_EUSAGE;
    if (option->argument && !value && option->argument[0] != '[') {
        if (self->next == self->argc)
            return trm_err_set(err, TRM_EUSAGE, "--%s takes %s", option->name, option->argument);
        value = self->argv[self->next++];
    }
    if (self->visit)
        return self->visit(self->target, option, value, err);
    return option->read(self->target, option, value, err);
}

static trm_status read_long(parser *self, const char *arg, trm_err *err)
{
    const char *name = arg + 2;
    size_t len = strcspn(name, "=");
    const trm_option *option = find_name(self->syntax, name, len);
    if (!option && self->syntax->passes_unknown)
        return take_operand(self, arg, err);
    if (!option)
        return trm_err_set(err, TRM_EUSAGE, "unknown option --%.*s", (int)(len < 64 ? len : 64), name);
    if (name[len] && !option->argument)
        return trm_err_set(err, TRM_EUSAGE, "--%s takes no value", option->name);
    return read_value(self, option, name[len] ? name + len + 1 : NULL, err);
}

static trm_status read_short(parser *self, const char *arg, trm_err *err)
{
    if (self->syntax->passes_unknown && !find_letter(self->syntax, arg[1]))
        return take_operand(self, arg, err);
    trm_status status = TRM_OK;
    for (const char *at = arg + 1; *at && status == TRM_OK; at++) {
        const trm_option *option = find_letter(self->syntax, *at);
        if (!option)
            return trm_err_set(err, TRM_EUSAGE, "unknown option -%c", *at);
        if (option->argument)
            return read_value(self, option, at[1] ? at + 1 : NULL, err);
        status = read_value(self, option, NULL, err);
    }
    return status;
}

static trm_status read_all(parser *self, trm_err *err)
{
    bool options_ended = false;
    trm_status status = TRM_OK;
    while (self->next < self->argc && status == TRM_OK) {
        const char *arg = self->argv[self->next++];
        if (options_ended || arg[0] != '-' || !arg[1]) {
            status = take_operand(self, arg, err);
        } else if (strcmp(arg, "--") == 0) {
            options_ended = true;
            status = self->syntax->passes_unknown ? take_operand(self, arg, err) : TRM_OK;
        } else {
            status = arg[1] == '-' ? read_long(self, arg, err) : read_short(self, arg, err);
        }
    }
    return status == TRM_AGAIN ? TRM_OK : status;
}

trm_status trm_syntax_parse(const trm_syntax *self, void *target, int argc, char **argv, trm_err *err)
{
    return trm_syntax_parse_words(self, target, (const char *const *)argv + 1, argc - 1, err);
}

trm_status trm_syntax_parse_words(const trm_syntax *self, void *target, const char *const *words, int count,
                                  trm_err *err)
{
    return read_all(&(parser){self, target, target, count, 0, words, NULL}, err);
}

trm_status trm_syntax_visit(const trm_syntax *self, const char *const *words, int count,
                            trm_option_reader *visit, void *context, trm_err *err)
{
    return read_all(&(parser){self, context, NULL, count, 0, words, visit}, err);
}

static trm_status take_only_operand(void *target, const char *arg, trm_err *err)
{
    const char **operand = target;
    if (*operand)
        return trm_err_set(err, TRM_EUSAGE, "unexpected argument '%s'", arg);
    *operand = arg;
    return TRM_OK;
}

bool trm_syntax_parse_one(const trm_syntax *self, void *target, const char **operand, const char *required,
                          int argc, char **argv)
{
    trm_err err = {0};
    trm_syntax syntax = *self;
    syntax.take_operand = take_only_operand;
    *operand = NULL;
    trm_status status =
        read_all(&(parser){&syntax, target, operand, argc, 1, (const char *const *)argv, NULL}, &err);
    if (status == TRM_OK && required && !*operand)
        status = trm_err_set(&err, TRM_EUSAGE, "missing %s", required);
    if (status == TRM_OK)
        return true;
    trm_error("%s", err.text);
    trm_help_hint(argv[0]);
    return false;
}

static size_t count_shown(const trm_syntax *tables, size_t count)
{
    size_t shown = 0;
    for (const trm_syntax *table = tables; table < tables + count; table++)
        for (size_t i = 0; i < table->count; i++)
            shown += table->options[i].help && takes(table, &table->options[i]);
    return shown;
}

void trm_syntax_print(const trm_syntax *tables, size_t count, trm_help_depth depth)
{
    static const char *const headings[TRM_GROUPS] = {
        "Options",          "Input options",        "Output options",           "Launch options",
        "Resource options", "Options for failures", "Options for placeholders", "Options for messages"};
    bool only_common = depth == TRM_HELP_COMMON && count_shown(tables, count) > BRIEF_OPTIONS_MAX;
    const char *heading = NULL;
    for (trm_option_group group = 0; group < TRM_GROUPS; group++) {
        if (depth != TRM_HELP_COMMON || group == TRM_GROUP_MAIN)
            heading = headings[group];
        for (const trm_syntax *table = tables; table < tables + count; table++) {
            for (const trm_option *row = table->options; row < table->options + table->count; row++) {
                bool is_wanted = row->group == group && (row->is_common || !only_common);
                if (!is_wanted || !row->help || !takes(table, row))
                    continue;
                if (heading)
                    printf("\n%s:\n", heading);
                heading = NULL;
                trm_help_option(row->letter, row->name, row->argument, row->help, depth != TRM_HELP_FULL);
            }
        }
    }
    if (only_common)
        printf("\nThese are the common options. --help explains all %zu.\n", count_shown(tables, count));
}
