/* -p by: the periods into which the steps of a time axis fall. A period is a number that has the chosen parts
 * of a date. It sorts as the calendar does, and fits a double. */
#ifndef TRM_COLLAPSE_PERIODS_H
#define TRM_COLLAPSE_PERIODS_H

#include <trireme_private.h>

/* Whether each period is one stretch of time, unlike all Januaries. */
bool grouping_is_consecutive(const trm_periods *self);

void periods_begin(void); /* once per task */
/* Returns the period of axis->at[i], or refuses the input. It remembers the last steps. */
uint64_t period_of_step(const trm_periods *by, trm_task *task, const trm_axis *axis, uint64_t i);

int64_t period_part(uint64_t period, trm_date_part part);
trm_string period_season(uint64_t period);
/* Returns a time that has the period's parts, near the `first` of the data. Later periods get later times. */
double period_time(const trm_periods *by, trm_task *task, const trm_axis *axis, uint64_t period,
                   double first);

#endif
