/* For a test that is linked with --wrap=dlsym and defines fake_dlsym. Clang links its sanitizer into the
 * program, and that needs the real dlsym before the constructors run. */
#ifndef TRM_TESTS_SUPPORT_FAKE_DLSYM_H
#define TRM_TESTS_SUPPORT_FAKE_DLSYM_H

#include <dlfcn.h>

static void *fake_dlsym(const char *name);
static void *(*volatile dlsym_stand_in)(const char *name); /* or the compiler runs the constructor itself */

__attribute__((constructor)) static void replace_dlsym(void)
{
    dlsym_stand_in = fake_dlsym;
}

__typeof__(dlsym) __real_dlsym, __wrap_dlsym;
__attribute__((no_sanitize_address)) void *__wrap_dlsym(void *handle, const char *name)
{
    return dlsym_stand_in ? dlsym_stand_in(name) : __real_dlsym(handle, name);
}

#endif
