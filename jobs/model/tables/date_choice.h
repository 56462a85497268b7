/* The value of --dates. */
#ifndef TRM_JOBS_MODEL_TABLES_DATE_CHOICE_H
#define TRM_JOBS_MODEL_TABLES_DATE_CHOICE_H

#include "runtime/base/status.h"

#define TRM_ZONE_NAME_BYTES 64u
#define TRM_SHIFT_MONTHS_MAX 11

typedef struct trm_date_choice {
    char zone[TRM_ZONE_NAME_BYTES]; /* "": none is named, which means UTC */
    bool by_middle;
    int shift_months;
} trm_date_choice;

/* Adds the words of a list to `self`. Accepts any text, and returns TRM_EUSAGE for a wrong word. */
trm_status trm_date_choice_parse(trm_date_choice *self, const char *list, trm_err *err);
/* Returns TRM_EUSAGE if this host lacks the zone, for which the C library would silently take UTC. */
trm_status trm_date_choice_check(const trm_date_choice *self, trm_err *err);

#endif
