/* See own_settings.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/own_settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void trm_own_settings_replace(trm_own_settings *self, const char *name, const char *value)
{
    const char *before = getenv(name);
    size_t len = strlen(self->text);
    if (before && strcmp(before, value) == 0)
        return;
    snprintf(self->text + len, sizeof self->text - len, "%s%s=%s", len ? " " : "", name, value);
    setenv(name, value, 1);
}

void trm_own_settings_add(trm_own_settings *self, const char *name, const char *value)
{
    if (!getenv(name))
        trm_own_settings_replace(self, name, value);
}
