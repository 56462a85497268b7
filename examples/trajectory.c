/* trajectory: a histogram of the distances between all pairs of atoms, over all frames of binary files.
 *
 *     trireme run trajectory --skip-bytes 276 -p atoms=200 'run*.dcd' -o distances
 *
 * A frame is three records of an unformatted Fortran file, for x, y and z. Each has one float per atom,
 * between two 4-byte markers that hold its length. Frames have a fixed size, so all cores share even a single
 * file. */
#include <trireme.h>

#include <math.h>
#include <string.h>

#define MARKER_BYTES sizeof(uint32_t)
#define ATOMS_MAX (1u << 28)

enum { FRAMES, BEYOND };

TRM_PARAM(uint64_t, atoms, 0, "atoms per frame");
TRM_PARAM(uint64_t, bins, 100, "number of bins");
TRM_PARAM(double, reach, 10, "where the last bin ends");

static size_t axis_bytes(void)
{
    return atoms * sizeof(float) + 2 * MARKER_BYTES;
}

static bool is_marker(const char *at)
{
    uint32_t marker;
    memcpy(&marker, at, sizeof marker);
    return marker == atoms * sizeof(float);
}

/* A record of a file need not be aligned, hence memcpy. */
static double coordinate(const char *frame, size_t axis, size_t atom)
{
    float value;
    memcpy(&value, frame + axis * axis_bytes() + MARKER_BYTES + atom * sizeof value, sizeof value);
    return (double)value;
}

static double distance(const char *frame, size_t one, size_t other)
{
    double squares = 0;
    for (size_t axis = 0; axis < 3; axis++) {
        double apart = coordinate(frame, axis, one) - coordinate(frame, axis, other);
        squares += apart * apart;
    }
    return sqrt(squares);
}

static int map(trm_task *task, const trm_record *frame)
{
    for (const char *at = frame->data; at < frame->data + frame->len; at += axis_bytes())
        if (!is_marker(at) || !is_marker(at + axis_bytes() - MARKER_BYTES))
            return trm_fail(task, "no frame of %llu atoms begins here: check -p atoms and --skip-bytes",
                            (unsigned long long)atoms);
    uint64_t *pairs = trm_vector_u64(task, "", 0, bins), beyond = 0;
    for (size_t one = 0; one < atoms; one++)
        for (size_t other = 0; other < one; other++) {
            double bin = distance(frame->data, one, other) * (double)bins / reach;
            if (isnan(bin))
                return trm_fail(task, "atom %zu or %zu has no finite position", other + 1, one + 1);
            if (bin < (double)bins)
                pairs[(size_t)bin]++;
            else
                beyond++;
        }
    trm_add(task, FRAMES, 1);
    trm_add(task, BEYOND, (double)beyond);
    return 0;
}

/* One line per bin: where it begins, and its count. */
static int reduce(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    const uint64_t *pairs = trm_next(values)->value;
    (void)key, (void)key_len;
    for (uint64_t bin = 0; bin < bins; bin++) {
        double from = (double)bin * reach / (double)bins;
        trm_emit_u64(task, &from, sizeof from, pairs[bin]);
    }
    return 0;
}

static const char *configure(trm_job *job)
{
    if (!atoms || atoms > ATOMS_MAX)
        return "-p atoms must be the number of atoms in a frame";
    job->in[0].bytes = 3 * axis_bytes();
    return bins && reach > 0 && isfinite(reach) ? NULL : "-p bins and -p reach must be positive";
}

TRM_JOB(trajectory, .help = "makes a histogram of the distances between atoms in binary frames", .key = "",
        .in = {{.map = map, .value = "*u", .fold = trm_sum}}, .reduce = reduce,
        .out = {{.key = "f", .value = "u"}}, .configure = configure,
        .totals = {[FRAMES] = "frames", [BEYOND] = "pairs_beyond_reach"});
