#include "tests/bench/mpi/plain_jobs.h"

#include <fcntl.h>
#include <limits.h>
#include <sys/mman.h>
#include <unistd.h>

int plain_rank, plain_ranks;

void plain_require(bool holds, const char *what)
{
    if (holds)
        return;
    fprintf(stderr, "plain: cannot %s\n", what);
    exit(EXIT_FAILURE);
}

void *plain_allocate(size_t bytes)
{
    int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;
    void *memory = mmap(NULL, bytes ? bytes : 1, PROT_READ | PROT_WRITE, flags, -1, 0);
    plain_require(memory != MAP_FAILED, "allocate memory");
    madvise(memory, bytes, MADV_HUGEPAGE);
    return memory;
}

static size_t share_begin(plain_span file, size_t record_bytes, int rank)
{
    size_t offset = file.len * (size_t)rank / (size_t)plain_ranks;
    if (record_bytes)
        return offset - offset % record_bytes;
    const char *newline = memrchr(file.at, '\n', offset);
    return newline ? (size_t)(newline + 1 - file.at) : 0;
}

plain_span plain_read(const char *path, size_t record_bytes)
{
    int fd = open(path, O_RDONLY);
    plain_require(fd >= 0, "open the input");
    plain_span file = {.len = (size_t)lseek(fd, 0, SEEK_END)};
    file.at = mmap(NULL, file.len, PROT_READ, MAP_PRIVATE, fd, 0);
    plain_require(file.at != MAP_FAILED, "map the input");
    close(fd);
    size_t begin = share_begin(file, record_bytes, plain_rank);
    return (plain_span){file.at + begin, share_begin(file, record_bytes, plain_rank + 1) - begin};
}

void plain_outbox_init(plain_outbox *self, size_t bytes_per_rank)
{
    size_t bytes = bytes_per_rank * (size_t)plain_ranks;
    plain_require(bytes <= INT_MAX, "send more than 2 GB");
    *self = (plain_outbox){.bytes = plain_allocate(bytes)};
    for (int rank = 0; rank < plain_ranks; rank++)
        self->begin[rank] = rank * (int)bytes_per_rank;
}

plain_span plain_exchange(const plain_outbox *self)
{
    int len[PLAIN_RANKS_MAX], begin[PLAIN_RANKS_MAX];
    plain_span inbox = {0};
    MPI_Alltoall(self->len, 1, MPI_INT, len, 1, MPI_INT, MPI_COMM_WORLD);
    for (int rank = 0; rank < plain_ranks; rank++) {
        begin[rank] = (int)inbox.len;
        inbox.len += (size_t)len[rank];
    }
    inbox.at = plain_allocate(inbox.len);
    MPI_Alltoallv(self->bytes, self->len, self->begin, MPI_BYTE, inbox.at, len, begin, MPI_BYTE,
                  MPI_COMM_WORLD);
    return inbox;
}
