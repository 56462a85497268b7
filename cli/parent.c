#include "config.h" /* system extensions, before any header of the system */

#include "cli/parent.h"

#include "jobs/model/options/params.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>

bool trm_tie_to_parent(void)
{
    const char *text = getenv("TRIREME_PARENT");
    int64_t parent = 0;
    if (!text || !trm_parse_int(text, &parent))
        return true;
    unsetenv("TRIREME_PARENT");
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    return kill((pid_t)parent, 0) == 0; /* not getppid: a wrapper script may stand between */
}
