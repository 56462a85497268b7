/* Tries out how much memory and how many descriptors are left. See shortage.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/shortage.h"

#include "runtime/os/process_memory.h"

#include <errno.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#define DESCRIPTORS_WANTED 16u /* more than a failed map has closed again */
#define SEVERE_DIVISOR 8u
#define POSSIBLE_DIVISOR 2u

static bool lacks_descriptors(void)
{
    int taken[DESCRIPTORS_WANTED];
    unsigned count = 0;
    for (; count < DESCRIPTORS_WANTED; count++) {
        taken[count] = eventfd(0, EFD_CLOEXEC);
        if (taken[count] < 0)
            break;
    }
    bool lacks = count < DESCRIPTORS_WANTED && errno == EMFILE;
    while (count > 0)
        close(taken[--count]);
    return lacks;
}

static bool can_reserve(uint64_t bytes)
{
    void *block =
        mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (block == MAP_FAILED)
        return false;
    munmap(block, bytes);
    return true;
}

trm_shortage trm_shortage_measure(void)
{
    if (lacks_descriptors())
        return TRM_SHORTAGE_SEVERE;
    uint64_t cap_bytes = trm_process_limit(RLIMIT_DATA);
    if (cap_bytes == UINT64_MAX || can_reserve(cap_bytes / POSSIBLE_DIVISOR))
        return TRM_SHORTAGE_NONE;
    return can_reserve(cap_bytes / SEVERE_DIVISOR) ? TRM_SHORTAGE_POSSIBLE : TRM_SHORTAGE_SEVERE;
}

trm_status trm_shortage_trial_status(trm_shortage shortage, trm_status failure)
{
    bool is_of_user_code = failure == TRM_EKERNEL || failure == TRM_EREFUSED;
    return is_of_user_code && shortage == TRM_SHORTAGE_SEVERE ? TRM_ELIMIT : failure;
}
