/* Reading a directory can be made to break off, as a file server does that goes away. For one source of a
 * program, after config.h. */
#ifndef TRM_TESTS_SUPPORT_BROKEN_LISTING_H
#define TRM_TESTS_SUPPORT_BROKEN_LISTING_H

#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>

/* Each listing fails with this number (0: none does) after so many names, "." and ".." among them. */
static int listing_errno;
static unsigned listing_names;

/* In place of the system's. */
struct dirent *readdir(DIR *dir)
{
    static unsigned told;
    struct dirent *(*real)(DIR *) = (__typeof__(&readdir))dlsym(RTLD_NEXT, "readdir");
    if (!real)
        abort();
    if (!listing_errno || told < listing_names) {
        struct dirent *entry = real(dir);
        told = entry && listing_errno ? told + 1 : 0;
        return entry;
    }
    told = 0;
    errno = listing_errno;
    return NULL;
}

#endif
