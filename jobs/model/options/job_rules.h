/* The choices between two readings of an input, where neither is wrong. A job's *rules* are a bit set of
 * those for which it has the second value, so the defaults are 0.
 *
 *     --rule ─▶ STATE/identity ─▶ SETUP ─▶ executors
 *
 * Executors follow the stored rules and never the command line, so no job mixes two readings. */
#ifndef TRM_JOBS_MODEL_OPTIONS_JOB_RULES_H
#define TRM_JOBS_MODEL_OPTIONS_JOB_RULES_H

#include "jobs/model/spec.h"

/* These values are stored. */
enum {
    TRM_RULE_POSITIONS = 1 << 0,
    TRM_RULE_KEEP_HEADERS = 1 << 1,
    TRM_RULE_KEEP_EMPTY_ROWS = 1 << 2,
    TRM_RULE_SKIP_MARKED_ROWS = 1 << 3,
    TRM_RULE_NAN_IS_NUMBER = 1 << 4,
    TRM_RULE_PLAIN_NUMBERS = 1 << 6,
    TRM_RULE_TEXT_IS_BAD = 1 << 7,
    TRM_RULE_BYTES = 1 << 9,
    TRM_RULE_WARN_OF_FILES = 1 << 11,
    TRM_RULE_BEGUN_PLAINLY = 1 << 16, /* only in the state: the job began without --overwrite */
    /* No option sets these. A new job has each that applies to it; a stored one may lack it. */
    TRM_RULE_ARRAY_MEANINGS = 1 << 24,  /* signs, groups and round-off in arrays count */
    TRM_RULE_FOLD_GROUPS = 1 << 25,     /* a loop folds large values in groups */
    TRM_RULE_DECLARED_ORDERS = 1 << 26, /* Parquet's statistics need a declared order */
    TRM_RULE_DOUBTED_WRITERS = 1 << 27, /* some of Polars' statistics do not count */
    TRM_RULE_WHOLE_DAYS = 1 << 21,      /* --where on arrays takes whole days, and wraps longitudes */
    TRM_RULE_ONE_TIME_UNIT = 1 << 22,   /* for all sources of a kernel */
    TRM_RULE_TEXT = 1 << 23,            /* lines are text, unless their source asks for bytes */
    /* Only stored jobs have these, and bit 29, which means nothing. */
    TRM_RULES_REMOVED = 1 << 5 | 1 << 8 | 1 << 10 | 1 << 28,
    TRM_RULES_OF_RELEASE =
        1 << 30 /* the state has no rules, so they are those of the release that wrote it */
};

#define TRM_RULES_COUNT 12u
#define TRM_RULES_NAMED (((1u << TRM_RULES_COUNT) - 1) & ~(uint32_t)TRM_RULES_REMOVED)
#define TRM_RULES_TEXT_BYTES 320u

typedef struct trm_rule_row {
    const char *name;
    const char *value[2]; /* by the rule's bit; NULL: the rule is removed */
    const char *instead;  /* what to do if it is */
} trm_rule_row;

/* In the order of the bits. A test compares it with docs/reference/warnings.md. */
extern const trm_rule_row trm_rule_rows[TRM_RULES_COUNT];

/* Takes the value of --rule: NAME=VALUE, or a list with commas. Returns TRM_EUSAGE if it is anything else. */
trm_status trm_rules_parse(trm_spec *spec, const char *list, trm_err *err);
/* Writes the values that `rules` has for those in `which`, as --rule takes them. */
void trm_rules_format(char out[TRM_RULES_TEXT_BYTES], uint32_t rules, uint32_t which);
/* Whether `rules` has this NAME=VALUE. */
bool trm_rules_have(uint32_t rules, const char *setting);

/* Returns the rules that the command line asks for. */
uint32_t trm_rules_asked(const trm_spec *spec);
uint32_t trm_rules_of_new_job(const trm_spec *spec);

#endif
