/* Stands in for costly computing by sleeping, so that many executors fit on few cores. */
#ifndef TRM_TESTS_BENCH_COSTLY_SPEND_H
#define TRM_TESTS_BENCH_COSTLY_SPEND_H

#include <fcntl.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

/* Afterwards adds the seconds to the file `ledger`, which so counts the work that was finished. */
static inline void spend(double seconds)
{
    struct timespec left = {(time_t)seconds, (long)(seconds * 1e9) % 1000000000};
    while (nanosleep(&left, &left))
        continue;
    int fd = open("ledger", O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return;
    dprintf(fd, "%f\n", seconds);
    close(fd);
}

#endif
