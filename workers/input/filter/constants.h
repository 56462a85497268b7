/* Numbers and ISO dates in text, read without rounding. All functions accept any bytes. */
#ifndef TRM_WORKERS_INPUT_CONSTANTS_H
#define TRM_WORKERS_INPUT_CONSTANTS_H

#include "jobs/trireme.h"

#define TRM_SECOND_NS INT64_C(1000000000)
#define TRM_DAY_NS (86400 * TRM_SECOND_NS)

__extension__ typedef __int128 trm_i128;

/* sign * 0.DIGITS * 10^exponent. It points into the text. */
typedef struct trm_numeral {
    int sign;
    const char *digits, *end; /* from the first to the last that is not 0; a point may be among them */
    int64_t exponent;
    bool is_integer; /* as it is written: without a point or an exponent */
} trm_numeral;

/* Reads -12, 1.50 or 1e-3. */
bool trm_numeral_read(trm_numeral *self, trm_field text);
/* Returns -1, 0 or 1. */
int trm_numeral_compare(const trm_numeral *one, const trm_numeral *other);
/* Rounds the number times 10^scale up and down. Results beyond 64 bits only stay beyond them. */
void trm_numeral_round(const trm_numeral *self, trm_i128 *up, trm_i128 *down, unsigned scale);

/* Only a calendar can tell whether the month has that day. */
typedef struct trm_moment {
    trm_date date;     /* without `second` */
    int64_t clock_ns;  /* since that day's midnight in UTC: with a time zone, it may lie outside the day */
    int64_t offset_ns; /* of that zone */
    bool has_zone;
} trm_moment;

/* Reads 2000-01-31, which may go on with T or a space and a time of day, and then Z, " UTC", +01 or +01:00.
 */
bool trm_moment_read(trm_moment *self, trm_field text);
/* Reads 06:30, 06:30:15 or 06:30:15.25. */
bool trm_time_of_day_read(int64_t *ns, trm_field text);

#endif
