/* See unit_spellings.h. */
#include "workers/input/typed/unit_spellings.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FACTORS_MAX 8u
#define SYMBOL_BYTES 32u

typedef struct factor {
    char symbol[SYMBOL_BYTES];
    int power;
} factor;

/* CF conventions, sections 4.1 and 4.2, and common names of UDUNITS. A row's first stands for all. */
static const char *const synonyms[] = {
    " degrees_north degree_north degree_N degrees_N degreeN degreesN ",
    " degrees_east degree_east degree_E degrees_E degreeE degreesE ",
    " degree degrees ",
    " rad radian radians ",
    " K kelvin Kelvin degK deg_K degree_K degrees_K ",
    " degC deg_C degree_C degrees_C celsius Celsius degree_Celsius degrees_Celsius ",
    " m meter meters metre metres ",
    " mm millimeter millimeters millimetre millimetres ",
    " cm centimeter centimeters centimetre centimetres ",
    " km kilometer kilometers kilometre kilometres ",
    " s sec second seconds ",
    " min minute minutes ",
    " h hr hour hours ",
    " d day days ",
    " kg kilogram kilograms ",
    " W watt watts ",
    " Pa pascal pascals ",
    " hPa mbar millibar millibars ",
    " % percent ",
};

static bool skip(const char **at, const char *text)
{
    if (strncmp(*at, text, strlen(text)) != 0)
        return false;
    *at += strlen(text);
    return true;
}

static bool read_symbol(factor *out, const char **at)
{
    const char *symbol = *at;
    char word[SYMBOL_BYTES + 2];
    while (isalpha((unsigned char)**at) || **at == '_' || **at == '%')
        ++*at;
    size_t len = (size_t)(*at - symbol);
    if (!len || len >= SYMBOL_BYTES)
        return false;
    snprintf(word, sizeof word, " %.*s ", (int)len, symbol);
    for (size_t i = 0; i < sizeof synonyms / sizeof *synonyms; i++) {
        if (strstr(synonyms[i], word)) {
            symbol = synonyms[i] + 1;
            len = strcspn(symbol, " ");
        }
    }
    memcpy(out->symbol, symbol, len);
    return true;
}

static bool read_power(factor *out, const char **at)
{
    const char *begin = *at;
    if (!skip(at, "**"))
        skip(at, "^");
    out->power = skip(at, "-") ? -1 : 1;
    if (!isdigit((unsigned char)**at))
        return *at == begin;
    out->power *= *(*at)++ - '0';
    return true;
}

static int compare_factors(const void *one, const void *other)
{
    return memcmp(one, other, sizeof(factor));
}

/* `out` is zeroed. People and UDUNITS disagree on "kg/m2 s", so only divisors may follow a divisor. */
static bool read_product(factor out[FACTORS_MAX], const char *at)
{
    at += strspn(at, " ");
    bool divides = skip(&at, "1/");
    for (size_t count = 0; count < FACTORS_MAX; count++) {
        if (!read_symbol(&out[count], &at) || !read_power(&out[count], &at))
            return false;
        if (divides)
            out[count].power *= -1;
        const char *end = at;
        at += strspn(at, " ");
        if (!*at) {
            qsort(out, count + 1, sizeof *out, compare_factors);
            return true;
        }
        if (divides && *at != '/')
            return false;
        divides = *at == '/';
        if (strchr("/.*", *at))
            at++;
        if (at == end)
            return false;
        at += strspn(at, " ");
    }
    return false;
}

bool trm_is_same_unit(const char *one, const char *other)
{
    factor first[FACTORS_MAX] = {0}, second[FACTORS_MAX] = {0};
    if (!one)
        one = "";
    if (!other)
        other = "";
    if (strcmp(one, other) == 0)
        return true;
    return read_product(first, one) && read_product(second, other) &&
           memcmp(first, second, sizeof first) == 0;
}
