/* The command line of `trireme each`: its own options, which are GNU parallel's, those of `trireme run`, the
 * command and the sources of values.
 *
 *     [OPTION…] [COMMAND WORD…] [::: VALUE… | :::: FILE…]…       as in GNU parallel
 *     [OPTION…] COMMAND OPTION… [::: VALUE… | :::: FILE…]…       a command of one argument
 *
 * What follows a command's first argument is options if that argument has a blank or a '{' and an option
 * comes next, or if it is all known options and -o is among them. */
#ifndef TRM_CLI_ARGS_FARM_OPTIONS_H
#define TRM_CLI_ARGS_FARM_OPTIONS_H

#include "cli/args/arguments.h"
#include "jobs/queue/queue_entry.h"

#include <stdint.h>

#define TRM_FARM_SOURCES_MAX 64u
#define TRM_FARM_REDOS_MAX 64u

typedef enum trm_mark_kind {
    TRM_MARK_VALUE,     /* {} */
    TRM_MARK_STEM,      /* {.} */
    TRM_MARK_BASE,      /* {/} */
    TRM_MARK_DIR,       /* {//} */
    TRM_MARK_BASE_STEM, /* {/.} */
    TRM_MARK_NUMBER,    /* {#} */
    TRM_MARK_SLOT,      /* {%} */
    TRM_MARK_KINDS
} trm_mark_kind;

typedef struct trm_list_source {
    const char *file; /* "-": standard input; NULL: `words` */
    char **words;
    unsigned words_count;
    bool linked; /* goes in step with the source before */
} trm_list_source;

/* Strings point into argv, except for `command` and the array `run`. */
typedef struct trm_farm_options {
    char *command; /* its words joined by blanks; "": the values are the commands */
    trm_list_source source[TRM_FARM_SOURCES_MAX];
    unsigned sources;
    const char **run; /* the arguments for `trireme run` */
    int run_count;
    trm_syntax others;     /* their options */
    int first_word, words; /* of the command, in argv */
    bool names_list;       /* else the values are on standard input */

    const char *mark[TRM_MARK_KINDS];  /* spellings of the placeholders */
    const char *list_mark, *file_mark; /* ":::" and "::::" */
    const char *delimiter, *last_value, *colsep, *encoding, *results, *shell, *jobs, *halt, *timeout;
    uint32_t per_command; /* -N; UINT32_MAX: not given */
    uint32_t tries;       /* --retries; 0: not given */
    bool null, csv, header, link, skip_empty, tag, dry_run, finished, keep_order;
    const char *redo[TRM_FARM_REDOS_MAX];
    unsigned redos;
    bool redoes_changed;
    bool has_output, help;
    bool old_braces;     /* only {} and its forms are placeholders: for the importer, with one plain list */
    bool has_q, has_n;   /* these letters, which mean something else to GNU parallel */
    bool loses_quotes;   /* the command has several words, and the shell will read one of them anew */
    const char *unknown; /* after a failure: the option that is not supported, or NULL */
} trm_farm_options;

/* Whether the command line asks for more than one plain value per command. */
static inline bool trm_farm_options_have_columns(const trm_farm_options *self)
{
    return self->sources > 1 || self->colsep || self->csv || self->header || self->per_command != UINT32_MAX;
}

/* Whether `word` is an option of `trireme each` or of `trireme run`. */
bool trm_farm_option_is_known(const char *word);

/* argv[0] is the command's name. Errors: TRM_EUSAGE, TRM_ENOMEM. Close `self` even after a failure. */
trm_status trm_farm_options_read(trm_farm_options *self, int argc, char **argv, trm_err *err);
/* The same for others->command, with `others` in place of the options of `trireme run`. */
trm_status trm_farm_options_read_with(trm_farm_options *self, const trm_syntax *others, int argc, char **argv,
                                      trm_err *err);
void trm_farm_options_close(trm_farm_options *self);
/* The table that `each` and `submit` share. */
const trm_syntax *trm_farm_options_syntax(void);

/* The processors that this process may use, for -j. */
unsigned trm_farm_processors(void);

/* These convert the text of --halt, for a farm of `commands`, and those of -j and --timeout. Errors:
 * TRM_EUSAGE. */
trm_status trm_farm_halt_read(trm_queue_halt *out, const char *text, uint64_t commands, trm_err *err);
trm_status trm_farm_jobs_read(unsigned *out, const char *text, unsigned processors, trm_err *err);
trm_status trm_farm_timeout_read(uint64_t *out_ms, const char *text, trm_err *err);

#endif
