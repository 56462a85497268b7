/* Tells the library when dlopen is about to run constructors (workers/task/loading/kernel_loader.h).
 *
 * This is in the program because every file that is linked with the library would otherwise come to need the
 * symbol from it, and so would not load with an earlier release. */
#include "workers/task/loading/kernel_loader.h"

#pragma weak trm_private_objects_loaded /* LD_LIBRARY_PATH may lead to the library of an earlier release */

/* Weak, because a build with -pg brings its own. */
TRM_API __attribute__((weak)) void __gmon_start__(void);

void __gmon_start__(void)
{
    if (trm_private_objects_loaded)
        trm_private_objects_loaded();
}
