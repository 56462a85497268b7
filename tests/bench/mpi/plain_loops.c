/* k-means and logistic regression, with one MPI_Allreduce per round. */
#include "tests/bench/mpi/plain_jobs.h"

#include "tests/bench/mpi/logistic_step.h"

#define CENTRES 8u

typedef struct points {
    double *at;
    size_t count, width;
} points;

static points read_points(const char *path)
{
    plain_span text = plain_read(path, 0);
    points all = {.at = plain_allocate(text.len / 2 * sizeof(double))};
    size_t numbers = 0;
    for (char *next = text.at; next < text.at + text.len; next++) {
        all.at[numbers++] = strtod(next, &next);
        all.count += *next == '\n';
    }
    all.width = all.count ? numbers / all.count : 0;
    plain_require(all.count >= CENTRES, "work with so few points");
    return all;
}

/* Writes when each round has ended, in seconds, to the file `rounds`. */
static void note_round(void)
{
    static FILE *file;
    if (plain_rank)
        return;
    file = file ? file : fopen("rounds", "w");
    plain_require(file && fprintf(file, "%.6f\n", MPI_Wtime()) > 0, "note a round");
}

static void add_up(void *numbers, size_t count)
{
    MPI_Allreduce(MPI_IN_PLACE, numbers, (int)count, MPI_DOUBLE, MPI_SUM, MPI_COMM_WORLD);
}

/* That of examples/kmeans.c, so that both start from the same centres. */
static uint64_t hash_point(const double *point, size_t width)
{
    uint64_t hash = 1, bits;
    for (size_t i = 0; i < width; i++) {
        memcpy(&bits, &point[i], sizeof bits);
        hash = (hash ^ bits ^ bits >> 32) * 0x9e3779b97f4a7c15u;
        hash = (hash ^ hash >> 32) * 0xbf58476d1ce4e5b9u;
    }
    return hash;
}

/* Returns the points with the lowest hashes of all ranks. */
static double *first_centres(points own)
{
    double *centres = plain_allocate(CENTRES * own.width * sizeof *centres);
    int64_t *hashes = plain_allocate(own.count * sizeof *hashes); /* some MPIs compare unsigned as signed */
    for (size_t i = 0; i < own.count; i++)
        hashes[i] = (int64_t)(hash_point(own.at + i * own.width, own.width) >> 1);
    for (size_t centre = 0; centre < CENTRES; centre++) {
        size_t best = 0;
        int64_t lowest;
        for (size_t i = 1; i < own.count; i++)
            if (hashes[i] < hashes[best])
                best = i;
        MPI_Allreduce(&hashes[best], &lowest, 1, MPI_INT64_T, MPI_MIN, MPI_COMM_WORLD);
        if (hashes[best] != lowest)
            continue;
        memcpy(centres + centre * own.width, own.at + best * own.width, own.width * sizeof *centres);
        hashes[best] = INT64_MAX;
    }
    add_up(centres, CENTRES * own.width);
    return centres;
}

static size_t nearest_centre(const double *point, const double *centres, size_t width)
{
    size_t nearest = 0;
    double least = INFINITY;
    for (size_t centre = 0; centre < CENTRES; centre++, centres += width) {
        double squares = 0;
        for (size_t i = 0; i < width; i++)
            squares += (point[i] - centres[i]) * (point[i] - centres[i]);
        if (squares < least) {
            least = squares;
            nearest = centre;
        }
    }
    return nearest;
}

void plain_kmeans(const char *path, FILE *out, long rounds)
{
    points own = read_points(path);
    size_t width = own.width, cells = CENTRES * width;
    double *centres = first_centres(own);
    double *sums = plain_allocate((cells + CENTRES) * sizeof *sums), *members = sums + cells;
    while (rounds--) {
        memset(sums, 0, (cells + CENTRES) * sizeof *sums);
        for (const double *point = own.at; point < own.at + own.count * width; point += width) {
            size_t centre = nearest_centre(point, centres, width);
            members[centre]++;
            for (size_t i = 0; i < width; i++)
                sums[centre * width + i] += point[i];
        }
        add_up(sums, cells + CENTRES);
        for (size_t i = 0; i < cells; i++)
            centres[i] = sums[i] / members[i / width];
        note_round();
    }
    for (size_t centre = 0; centre < CENTRES && plain_rank == 0; centre++) {
        fprintf(out, "%zu", centre);
        for (size_t i = 0; i < width; i++)
            fprintf(out, "\t%.17g", *centres++);
        fprintf(out, "\n");
    }
}

void plain_logistic(const char *path, FILE *out, long rounds)
{
    points own = read_points(path);
    double weights[FEATURES] = {0};
    plain_require(own.width == FEATURES + 1, "use points of this width");
    while (rounds--) {
        gradient total = {0};
        for (size_t i = 0; i < own.count; i++)
            gradient_add(&total, weights, own.at + i * own.width);
        add_up(&total, FEATURES + 1);
        gradient_apply(&total, weights);
        note_round();
    }
    for (int i = 0; i < FEATURES && plain_rank == 0; i++)
        fprintf(out, "%.17g\n", weights[i]);
}
