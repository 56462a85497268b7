/* Parses the command line of any command, by a table of its options.
 *
 *     -q  -qv  -n 4  -n4  --name  --name VALUE  --name=VALUE
 *
 * Options and operands may be mixed. "--" ends the options, and "-" is an operand. */
#ifndef TRM_CLI_ARGS_ARGUMENTS_H
#define TRM_CLI_ARGS_ARGUMENTS_H

#include "runtime/base/status.h"

#include <stddef.h>
#include <stdint.h>

/* The commands that share tables of options. Each is a bit, so that a row can name several. */
typedef enum trm_option_scope {
    TRM_IN_RUN = 1 << 0,
    TRM_IN_EACH = 1 << 1,
    TRM_IN_TEST = 1 << 2,
    TRM_IN_SUBMIT = 1 << 3,
    TRM_IN_SERVE = 1 << 4,
    TRM_IN_QUEUE = 1 << 5,
    TRM_IN_WAIT = 1 << 6,
    TRM_IN_CANCEL = 1 << 7,
    TRM_IN_REPAIR = 1 << 8,
    TRM_IN_CLEAN = 1 << 9,
    TRM_IN_SBATCH = 1 << 10,
} trm_option_scope;

typedef enum trm_option_kind {
    TRM_DECIDES_LAUNCH = 0, /* it may change when a job is resumed */
    TRM_DECIDES_RESULT,     /* it is part of the job's identity (jobs/model/options/settings.h) */
    TRM_DECIDES_HOST        /* it may also differ between the ranks of one mpirun */
} trm_option_kind;

/* The headings of --help, in their order. */
typedef enum trm_option_group {
    TRM_GROUP_MAIN = 0,
    TRM_GROUP_INPUT,
    TRM_GROUP_OUTPUT,
    TRM_GROUP_HOSTS,
    TRM_GROUP_RESOURCES,
    TRM_GROUP_FAILURES,
    TRM_GROUP_SPELLING,
    TRM_GROUP_MESSAGES,
    TRM_GROUPS
} trm_option_group;

typedef struct trm_option trm_option;

/* Stores `value` in `target`. `value` points into argv, and is NULL for a switch or an omitted value. Returns
 * TRM_EUSAGE for a bad value, or TRM_AGAIN to ignore the remaining arguments. */
typedef trm_status trm_option_reader(void *target, const trm_option *option, const char *value, trm_err *err);

struct trm_option { /* NOLINT(clang-analyzer-optin.performance.Padding): in the order of the rows */
    char letter;    /* 0: none */
    const char *name;
    const char *argument; /* as shown by --help; NULL: a switch; in brackets: optional, given after '=' */
    trm_option_reader *read;
    size_t at; /* offset in the target */
    uint64_t min, max;
    const char *help; /* NULL: trm_syntax_print omits the option */
    trm_option_group group;

    /* Only in shared tables. An option that means something else to another command has a second row. */
    unsigned taken_by;   /* a set of trm_option_scope */
    unsigned ignored_by; /* these warn, so that they can take another command's line; all others refuse it */
    struct {
        unsigned commands;
        const char *text;
    } remedy; /* ends the refusal of these commands */

    /* Only in the table of options.h. */
    trm_option_kind kind; /* that of the file with its row */
    bool is_frozen;       /* stored jobs have it in their identity as kernel_identity.h hashes it */

    bool is_common; /* -h shows it even among many options */
};

static inline void *trm_option_field(void *target, const trm_option *option)
{
    return (char *)target + option->at;
}

typedef struct trm_syntax {
    const trm_option *options;
    size_t count;
    trm_status (*take_operand)(void *target, const char *operand, trm_err *err);
    bool abbreviates;         /* accepts an unambiguous prefix of a long option */
    bool passes_unknown;      /* take_operand also receives unknown options and "--", for another parser */
    trm_option_scope command; /* whose arguments these are; 0: every row applies */
} trm_syntax;

/* A shared table as one command sees it. */
static inline trm_syntax trm_syntax_for(const trm_syntax *table, trm_option_scope command)
{
    trm_syntax syntax = *table;
    syntax.command = command;
    return syntax;
}

/* "run", "each" and so on. For a set, the name of its first command. */
const char *trm_option_scope_name(unsigned commands);
/* Returns TRM_EUSAGE with a remedy, unless `command` takes or ignores the option. */
trm_status trm_option_check(const trm_option *self, trm_option_scope command, trm_err *err);
/* Returns the row of `word`, which is --name or --name=VALUE, if the command takes it. Otherwise NULL. */
const trm_option *trm_syntax_find(const trm_syntax *self, const char *word);

/* Parses argv[1] and on into `target`. Returns TRM_EUSAGE with a message that names the argument, or the
 * first error of a reader. */
trm_status trm_syntax_parse(const trm_syntax *self, void *target, int argc, char **argv, trm_err *err);

/* The same for words without a command's name before them. */
trm_status trm_syntax_parse_words(const trm_syntax *self, void *target, const char *const *words, int count,
                                  trm_err *err);
/* Calls `visit` in place of the reader of each option, whether or not the command takes it. Skips operands.
 */
trm_status trm_syntax_visit(const trm_syntax *self, const char *const *words, int count,
                            trm_option_reader *visit, void *context, trm_err *err);

/* As trm_syntax_parse, for a command with one operand, which *operand borrows; ignores take_operand.
 * `required` describes the operand if it must be given; otherwise *operand may be NULL. On an error, prints
 * it with a hint for the command argv[0] and returns false. */
bool trm_syntax_parse_one(const trm_syntax *self, void *target, const char **operand, const char *required,
                          int argc, char **argv);
#define TRM_JOB_DIRECTORY "directory (the output directory of a job, or its state directory)"

typedef enum trm_help_depth {
    TRM_HELP_FULL,
    TRM_HELP_LINES, /* one line for each option */
    TRM_HELP_COMMON /* the same without headings, and of many options only the common ones */
} trm_help_depth;

/* Prints the options that the commands of these tables take, by group. */
void trm_syntax_print(const trm_syntax *tables, size_t count, trm_help_depth depth);

/* Readers for the field at option->at: a bool, a borrowed string, and numbers from option->min to
 * option->max. */
trm_option_reader trm_option_flag, trm_option_string, trm_option_u32, trm_option_u64;

#endif
