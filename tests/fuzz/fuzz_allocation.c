/* The host lists of batch systems: any text gives only names that are safe as an argument of srun. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/allocation.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void check(bool (*parse)(trm_allocation *, const char *), const char *text)
{
    trm_allocation allocation = {0};
    parse(&allocation, text);
    if (allocation.count > TRM_ALLOCATION_HOSTS_MAX)
        abort();
    for (uint32_t i = 0; i < allocation.count; i++) {
        const char *name = allocation.hosts[i].name;
        if (!name[0] || name[0] == '-' || strlen(name) >= TRM_ALLOCATION_NAME_BYTES ||
            strpbrk(name, "[], \n/"))
            abort();
    }
    trm_allocation_close(&allocation);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const char likely[] = "n[]-,019 \n(x)"; /* drawn bytes alone are hardly ever well formed */
    char *text = calloc(1, len + 1);
    if (!text)
        abort();
    for (size_t i = 0; i < len; i++)
        text[i] = data[i] < 128 ? (char)data[i] : likely[data[i] % (sizeof likely - 1)];
    check(trm_allocation_add_slurm, text);
    check(trm_allocation_add_pbs, text);
    check(trm_allocation_add_lsf, text);
    for (uint32_t i = 0; i < 4; i++)
        trm_slurm_count_at(text, i);
    free(text);
    return 0;
}
