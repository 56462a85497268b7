/* The choices that releases 0.2 and 0.3 made differently, where neither is wrong. A job's *rules* are a bit
 * set of those for which it has 0.2's value, so the defaults are 0.
 *
 *     --rule, TRIREME_DEFAULTS ─▶ STATE/identity ─▶ SETUP ─▶ executors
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
    TRM_RULE_DECIMAL_POINTS = 1 << 5,
    TRM_RULE_PLAIN_NUMBERS = 1 << 6,
    TRM_RULE_TEXT_IS_BAD = 1 << 7,
    TRM_RULE_FIRST_COLUMN = 1 << 8,
    TRM_RULE_BYTES = 1 << 9,
    TRM_RULE_CUT_SMALL_INPUT = 1 << 10,
    TRM_RULE_WARN_OF_FILES = 1 << 11,
    /* No option sets these. */
    TRM_RULE_ARRAY_MEANINGS = 1 << 24,   /* signs, groups and round-off in arrays count, unlike in 0.3.0 */
    TRM_RULE_FOLD_GROUPS = 1 << 25,      /* a loop folds large values in groups, unlike in 0.4.0 */
    TRM_RULE_DECLARED_ORDERS = 1 << 26,  /* Parquet's statistics need one, unlike in 0.4.0 */
    TRM_RULE_DOUBTED_WRITERS = 1 << 27,  /* some of Polars' statistics do not count, unlike in 0.5.0 */
    TRM_RULE_BYTES_IF_NO_ROWS = 1 << 28, /* as --map always has it: FITS and the like are not refused */
    TRM_RULE_COMPARE_KEYS = 1 << 29,     /* join looks at values to choose its column, which 0.3.0 did not */
    TRM_RULES_OF_RELEASE = 1 << 30       /* the job dates from before 0.3, and nobody chose its rules */
};

#define TRM_RULES_COUNT 12u
#define TRM_RULES_OF_0_2 ((1u << TRM_RULES_COUNT) - 1)
#define TRM_RULES_OF_0_1                                                                                     \
    (TRM_RULES_OF_0_2 &                                                                                      \
     ~(uint32_t)(TRM_RULE_SKIP_MARKED_ROWS | TRM_RULE_TEXT_IS_BAD | TRM_RULE_CUT_SMALL_INPUT))
#define TRM_RULES_TEXT_BYTES 320u

typedef struct trm_rule_row {
    const char *name;
    const char *value[2]; /* by the rule's bit */
} trm_rule_row;

/* In the order of the bits. A test compares it with docs/reference/compatibility.md. */
extern const trm_rule_row trm_rule_rows[TRM_RULES_COUNT];

/* Takes the value of --rule: NAME=VALUE, or a list with commas. Returns TRM_EUSAGE if it is anything else. */
trm_status trm_rules_parse(trm_spec *spec, const char *list, trm_err *err);
/* Writes the values that `rules` has for those in `which`, as --rule takes them. */
void trm_rules_format(char out[TRM_RULES_TEXT_BYTES], uint32_t rules, uint32_t which);
/* Whether `rules` has this NAME=VALUE. */
bool trm_rules_have(uint32_t rules, const char *setting);

/* Returns the rules that the command line and the user's environment ask for. */
uint32_t trm_rules_asked(const trm_spec *spec);
/* Returns the rules of a new job with so many sources of files. */
uint32_t trm_rules_of_new_job(const trm_spec *spec, uint32_t sources);

/* Whether the job gets the bytes of a binary file for which Trireme has no rows. */
static inline bool trm_rules_accept_bytes(uint32_t rules, const trm_spec *spec)
{
    return spec->maps_by_command || rules & TRM_RULE_BYTES_IF_NO_ROWS;
}

#endif
