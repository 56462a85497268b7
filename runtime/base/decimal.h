/* Locale-independent conversion of numbers. A user's program may select a locale with a decimal comma, but
 * other programs also use its parameters, its parts and the job's record. Any thread. */
#ifndef TRM_RUNTIME_BASE_DECIMAL_H
#define TRM_RUNTIME_BASE_DECIMAL_H

#include <locale.h>
#include <stddef.h>

/* The "C" locale, for the functions that end in _l; never freed. */
locale_t trm_plain_locale(void);

/* As strtod. */
double trm_decimal_read(const char *text, char **end);
/* As snprintf of "%.*g". */
int trm_decimal_write(char *out, size_t out_bytes, int digits, double value);

#endif
