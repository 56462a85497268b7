#include "config.h" /* system extensions, before any header of the system */

#include "runtime/base/decimal.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

static locale_t plain;

static void make_plain(void)
{
    plain = newlocale(LC_ALL_MASK, "C", (locale_t)0);
    if (!plain)
        abort(); /* the "C" locale is built in and needs no allocation */
}

locale_t trm_plain_locale(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, make_plain);
    return plain;
}

double trm_decimal_read(const char *text, char **end)
{
    return strtod_l(text, end, trm_plain_locale());
}

int trm_decimal_write(char *out, size_t out_bytes, int digits, double value)
{
    locale_t before = uselocale(trm_plain_locale());
    int len = snprintf(out, out_bytes, "%.*g", digits, value);
    uselocale(before);
    return len;
}
