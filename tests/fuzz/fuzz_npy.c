/* Any bytes as a .npy file: it is refused, or each of its arrays gives as many rows as it has cells. */
#include "config.h"

#include "jobs/trireme_format.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void check(bool holds)
{
    if (!holds)
        abort();
}

static void read_array(void *file, uint32_t index)
{
    trm_choice choice = {.variable = &index, .count = 1, .memory_bytes = 4 << 20};
    trm_batch schema = {0}, batch = {0};
    uint64_t pieces = 0, cells = 1;
    check(!trm_module_format.choose(file, &choice, &schema, &pieces));
    for (size_t a = 0; a < schema.axes; a++)
        cells *= schema.axis[a].size;
    for (uint64_t piece = 0; piece < pieces; piece += !batch.rows) {
        if (trm_module_format.read(file, piece, !batch.rows, &batch))
            return;
        cells -= batch.rows;
    }
    check(cells == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    char path[32];
    int fd = memfd_create("npy", 0);
    check(fd >= 0 && write(fd, bytes, len) == (ssize_t)len && pwrite(fd, "\x93NUMPY", 6, 0) == 6);
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    for (uint32_t i = 0, count = 1; i < count; i++) {
        trm_contents contents = {0};
        void *file = NULL;
        if (trm_module_format.open(&file, path, &contents))
            break;
        count = contents.count;
        if (count && !contents.variable[i].unreadable)
            read_array(file, i);
        trm_module_format.close(file);
    }
    close(fd);
    return 0;
}
