/* Counts this process's low file descriptors, to find leaks. */
#ifndef TRM_TESTS_SUPPORT_OPEN_DESCRIPTORS_H
#define TRM_TESTS_SUPPORT_OPEN_DESCRIPTORS_H

#include <fcntl.h>

static inline unsigned open_descriptors(void)
{
    unsigned count = 0;
    for (int fd = 0; fd < 64; fd++)
        count += fcntl(fd, F_GETFD) >= 0;
    return count;
}

#endif
