/* -p by: the periods into which the steps of a time axis fall. A period is a number that has the chosen parts
 * of a date. It sorts as the calendar does, and fits a double. */
#ifndef TRM_COLLAPSE_PERIODS_H
#define TRM_COLLAPSE_PERIODS_H

#include <trireme.h>

typedef enum date_part { YEAR, MONTH, SEASON, DAY, HOUR, DATE_PARTS } date_part;

extern const char *const date_part_names[DATE_PARTS];

typedef struct grouping {
    trm_string axis;
    size_t parts; /* 0: there is no -p by */
    date_part part[DATE_PARTS];
    bool has[DATE_PARTS];
} grouping;

/* Reads a list such as "time.year,time.month", and borrows it. Returns NULL or a message. */
const char *grouping_configure(grouping *self, const char *by);
/* Whether each period is one stretch of time, unlike all Januaries. */
bool grouping_is_consecutive(const grouping *self);

void periods_begin(void); /* once per task */
/* Returns the period of axis->at[i], or refuses the input. It remembers the last steps. */
uint64_t period_of_step(const grouping *by, trm_task *task, const trm_axis *axis, uint64_t i);
uint64_t period_of_date(const grouping *by, trm_date date);

int64_t period_part(uint64_t period, date_part part);
trm_string period_season(uint64_t period);
/* Returns a time that has the period's parts, near the `first` of the data. Later periods get later times. */
double period_time(const grouping *by, trm_task *task, const trm_axis *axis, uint64_t period, double first);

#endif
