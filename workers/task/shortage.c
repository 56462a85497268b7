/* Tries out how much memory and how many descriptors are left. See shortage.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/shortage.h"

#include "runtime/os/process_memory.h"

#include <errno.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#define DESCRIPTORS_WANTED 16u /* more than a failed map has closed again */
#define SEVERE_DIVISOR 8u
#define POSSIBLE_DIVISOR 2u

typedef struct baseline {
    bool is_noted;
    uint64_t bytes;
} baseline;

static baseline after_setup, after_record;

static void note_once(baseline *self)
{
    if (self->is_noted)
        return;
    self->is_noted = true;
    if (trm_process_limit(RLIMIT_DATA) != UINT64_MAX)
        self->bytes = trm_process_memory_of_tree(getpid()).data_bytes;
}

void trm_shortage_note_setup(void)
{
    note_once(&after_setup);
}

void trm_shortage_note_record(void)
{
    note_once(&after_record);
}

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

static bool has_part_of_room(const baseline *held, unsigned divisor)
{
    uint64_t cap_bytes = trm_process_limit(RLIMIT_DATA);
    if (cap_bytes == UINT64_MAX)
        return true;
    if (cap_bytes <= held->bytes)
        return false;
    uint64_t bytes = (cap_bytes - held->bytes) / divisor;
    void *block =
        mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (block == MAP_FAILED)
        return false;
    munmap(block, bytes);
    return true;
}

trm_shortage trm_shortage_measure(int error)
{
    if (error == EMFILE || lacks_descriptors())
        return TRM_SHORTAGE_SEVERE;
    if (has_part_of_room(&after_setup, POSSIBLE_DIVISOR))
        return error == ENOMEM ? TRM_SHORTAGE_POSSIBLE : TRM_SHORTAGE_NONE;
    unsigned divisor = error == ENOMEM ? POSSIBLE_DIVISOR : SEVERE_DIVISOR;
    return has_part_of_room(&after_record, divisor) ? TRM_SHORTAGE_POSSIBLE : TRM_SHORTAGE_SEVERE;
}

trm_status trm_shortage_trial_status(trm_shortage shortage, trm_status failure)
{
    if (failure != TRM_EKERNEL && failure != TRM_EREFUSED && failure != TRM_ELIMIT)
        return failure;
    if (shortage == TRM_SHORTAGE_SEVERE)
        return TRM_ELIMIT;
    return failure == TRM_ELIMIT ? TRM_EKERNEL : failure;
}
