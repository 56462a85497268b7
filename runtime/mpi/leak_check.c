#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/leak_check.h"

#include <dlfcn.h>
#include <link.h>

#if defined __SANITIZE_ADDRESS__ /* gcc */
#define CHECKS_LEAKS 1
#elif defined __has_feature /* clang */
#if __has_feature(address_sanitizer)
#define CHECKS_LEAKS 1
#endif
#endif

#ifdef CHECKS_LEAKS
#include <sanitizer/lsan_interface.h>
#endif

void trm_leak_check_pause(void)
{
#ifdef CHECKS_LEAKS
    __lsan_disable();
#endif
}

void trm_leak_check_resume(void)
{
#ifdef CHECKS_LEAKS
    for (const struct link_map *loaded = _r_debug.r_map; loaded; loaded = loaded->l_next)
        (void)dlopen(loaded->l_name, RTLD_LAZY | RTLD_NOLOAD | RTLD_NODELETE);
    __lsan_enable();
#endif
}
