/* Tells the library when dlopen is about to run constructors (workers/task/loading/kernel_loader.h), and
 * which variables user code asks for (workers/watch/watching.h).
 *
 * This is in the program because every file that is linked with the library would otherwise come to need the
 * symbol from it, and so would not load with an earlier release. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/loading/kernel_loader.h"
#include "workers/watch/watching.h"

#pragma weak trm_private_objects_loaded /* LD_LIBRARY_PATH may lead to the library of an earlier release */
#pragma weak trm_private_variable_asked

#include <dlfcn.h>
#include <locale.h>
#include <stdlib.h>
#include <unistd.h>

/* A sanitizer's library may ask before it can check any access. */
__attribute__((no_sanitize("address", "thread", "undefined"))) static char *find_variable(const char *name)
{
    for (char **at = environ; at && *at; at++) {
        size_t len = 0;
        while (name[len] && (*at)[len] == name[len])
            len++;
        if (len && !name[len] && (*at)[len] == '=')
            return *at + len + 1;
    }
    return NULL;
}

TRM_API __attribute__((no_sanitize("address", "thread", "undefined"))) char *getenv(const char *name)
{
    if (trm_private_variable_asked)
        trm_private_variable_asked(name);
    return find_variable(name);
}

/* The C library takes the locale "" from the environment by a getenv of its own. */
static void note_locale(const char *locale)
{
    for (const char *name = TRM_LOCALE_VARIABLES; *name && locale && !*locale; name += strlen(name) + 1)
        if (trm_private_variable_asked)
            trm_private_variable_asked(name);
}

TRM_API char *setlocale(int category, const char *locale)
{
    char *(*next)(int, const char *);
    *(void **)&next = dlsym(RTLD_NEXT, "setlocale");
    note_locale(locale);
    return next(category, locale);
}

TRM_API locale_t newlocale(int categories, const char *locale, locale_t base)
{
    locale_t (*next)(int, const char *, locale_t);
    *(void **)&next = dlsym(RTLD_NEXT, "newlocale");
    note_locale(locale);
    return next(categories, locale, base);
}

/* Weak, because a build with -pg brings its own. */
TRM_API __attribute__((weak)) void __gmon_start__(void);

void __gmon_start__(void)
{
    if (trm_private_objects_loaded)
        trm_private_objects_loaded();
}
