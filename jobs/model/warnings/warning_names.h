/* The names of Trireme's own warnings (warnings.h). Scripts give them to --allow, so a name stays accepted.
 * `make reference` writes the table into docs/reference/warnings.md. */
#ifndef TRM_JOBS_MODEL_WARNINGS_WARNING_NAMES_H
#define TRM_JOBS_MODEL_WARNINGS_WARNING_NAMES_H

typedef enum trm_warning_class {
    TRM_WARNING_NOTE,      /* the result is right */
    TRM_WARNING_OF_KERNEL, /* it stops the job only with --strict */
    TRM_WARNING_STOP,      /* --allow is the way to go on */
    TRM_WARNING_CHOICE     /* a stop whose text has a better remedy, so the name is not shown */
} trm_warning_class;

/* TRM_WARNING_OF_KERNEL for any name that is not Trireme's. */
trm_warning_class trm_warning_class_of(const char *name);
/* Prints the names with their meanings, as Markdown that also suits a terminal. */
void trm_warning_names_print(void);

#endif
