/* See own_files.h. */
#include "config.h"

#include "runtime/os/own_files.h"

#include "runtime/os/fs.h"

#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

void trm_own_dir(char out[TRM_OWN_DIR_BYTES], const char *kind, const char *variable)
{
    static const char installed[] = "trireme";
    const char *named = variable ? getenv(variable) : NULL;
    char library[PATH_MAX];
    Dl_info about;
    if (named && named[0]) {
        snprintf(out, TRM_OWN_DIR_BYTES, "%s", named);
        return;
    }
    if (!dladdr(installed, &about) || !realpath(about.dli_fname, library))
        strcpy(library, "/"); /* the library was deleted while in use */
    *strrchr(library, '/') = 0;
    if (access(trm_fs_path(out, "%s/../%s/.libs", library, kind), X_OK) != 0)
        trm_fs_path(out, "%s/%s/%s", library, installed, kind);
}
