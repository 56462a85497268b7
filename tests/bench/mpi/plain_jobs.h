/* The MPI programs that a kernel's author could write instead. They keep all data in memory, and abort on any
 * failure. Each writes out/part-RANK and syncs it, as Trireme does. */
#ifndef TRM_TESTS_BENCH_MPI_PLAIN_JOBS_H
#define TRM_TESTS_BENCH_MPI_PLAIN_JOBS_H

#include "config.h"

#include <mpi.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PLAIN_RANKS_MAX 256

typedef struct plain_span {
    char *at;
    size_t len;
} plain_span;

/* The data of one MPI_Alltoallv: up to 2 GB. */
typedef struct plain_outbox {
    char *bytes;
    int len[PLAIN_RANKS_MAX], begin[PLAIN_RANKS_MAX];
} plain_outbox;

extern int plain_rank, plain_ranks;

void plain_require(bool holds, const char *what);
/* Returns zeros, in huge pages if possible. Only touched pages cost memory, and none is ever freed. */
void *plain_allocate(size_t bytes);
/* Maps this rank's share of a file of records; of lines if `record_bytes` is 0. */
plain_span plain_read(const char *path, size_t record_bytes);

void plain_outbox_init(plain_outbox *self, size_t bytes_per_rank);
static inline void plain_post(plain_outbox *self, int rank, const void *bytes, size_t len)
{
    memcpy(self->bytes + self->begin[rank] + self->len[rank], bytes, len);
    self->len[rank] += (int)len;
}
/* Returns the bytes that all ranks have posted to this one. */
plain_span plain_exchange(const plain_outbox *self);

void plain_sort(const char *path, FILE *out);
void plain_count_words(const char *path, FILE *out);
void plain_kmeans(const char *path, FILE *out, long rounds);
void plain_logistic(const char *path, FILE *out, long rounds);

#endif
