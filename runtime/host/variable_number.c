/* See variable_number.h. */
#include "runtime/host/variable_number.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>

bool trm_variable_number(const char *name, unsigned long *out)
{
    const char *text = getenv(name);
    if (!text || !isdigit((unsigned char)*text))
        return false;
    char *end;
    errno = 0;
    unsigned long value = strtoul(text, &end, 10);
    /* Slurm writes "4(x2)" and "4,3". Use the first number, which applies to most nodes. */
    if (errno || (*end && *end != '(' && *end != ','))
        return false;
    *out = value;
    return true;
}
