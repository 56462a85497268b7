/* System V shared memory that leaves nothing behind. See shared_segment.h. */
#include "runtime/os/shared_segment.h"

#include <stdint.h>
#include <sys/shm.h>

void *trm_shared_segment_attach(size_t *bytes, int id)
{
    struct shmid_ds about;
    if (shmctl(id, IPC_STAT, &about) != 0)
        return NULL;
    void *memory = shmat(id, NULL, 0);
    if ((intptr_t)memory == -1)
        return NULL;
    *bytes = about.shm_segsz;
    return memory;
}

void *trm_shared_segment_create(int *id, size_t bytes)
{
    int made = shmget(IPC_PRIVATE, bytes, IPC_CREAT | 0600);
    if (made < 0)
        return NULL;
    void *memory = trm_shared_segment_attach(&bytes, made);
    shmctl(made, IPC_RMID, NULL); /* Linux lets others attach it as long as it is mapped */
    if (memory)
        *id = made;
    return memory;
}
