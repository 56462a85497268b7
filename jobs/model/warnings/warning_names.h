/* The names of Trireme's own warnings (warnings.h). Scripts give them to --allow, so a name stays for ever.
 * `make reference` writes the table into docs/reference/warnings.md. */
#ifndef TRM_JOBS_MODEL_WARNINGS_WARNING_NAMES_H
#define TRM_JOBS_MODEL_WARNINGS_WARNING_NAMES_H

typedef enum trm_warning_class {
    TRM_WARNING_LEFT_OUT,
    TRM_WARNING_GUESS,
    TRM_WARNING_STALE,
    TRM_WARNING_OTHER,
    TRM_WARNING_UNKNOWN_PAST, /* only --strict mentions it */
    TRM_WARNING_ADVICE        /* --strict accepts it */
} trm_warning_class;

/* TRM_WARNING_OTHER for a name that a user's kernel has chosen. */
trm_warning_class trm_warning_class_of(const char *name);
/* Prints all names with their meanings, as Markdown that also suits a terminal. */
void trm_warning_names_print(void);

#endif
