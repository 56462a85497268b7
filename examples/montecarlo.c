/* montecarlo: follows particles through a slab that scatters and absorbs them, and counts where they end.
 *
 *     trireme run montecarlo --tasks 64 -p particles=100M -o absorbed
 *
 * The result has the same digits for any number of tasks and ranks, and after any failure, because
 *  - a random number depends only on the seed, the particle and its step, not on which task draws it;
 *  - counts are integers, and trm_add adds doubles exactly, so the order of adding does not matter. */
#include <trireme.h>

#include <math.h>

enum { REFLECTED, TRANSMITTED, PATH_LENGTH };

TRM_PARAM(uint64_t, particles, 1000000, "number of particles");
TRM_PARAM(uint64_t, seed, 0, "each seed gives an independent sample");
TRM_PARAM(double, thickness, 2, "of the slab, in mean free paths");
TRM_PARAM(double, albedo, 0.9, "the probability that a collision scatters, and does not absorb");
TRM_PARAM(uint64_t, bins, 100, "layers in which absorptions are counted");

/* Four uniform numbers in (0, 1), by Philox4x32-10 (Salmon, Moraes, Dror and Shaw, SC 2011). */
static void draw(double out[4], uint64_t stream, uint64_t counter)
{
    uint32_t word[4] = {(uint32_t)counter, (uint32_t)(counter >> 32), (uint32_t)stream,
                        (uint32_t)(stream >> 32)};
    uint32_t key[2] = {(uint32_t)seed, (uint32_t)(seed >> 32)};
    for (int i = 0; i < 10; i++) {
        uint64_t one = 0xd2511f53ull * word[0], other = 0xcd9e8d57ull * word[2];
        word[0] = (uint32_t)(other >> 32) ^ word[1] ^ key[0];
        word[1] = (uint32_t)other;
        word[2] = (uint32_t)(one >> 32) ^ word[3] ^ key[1];
        word[3] = (uint32_t)one;
        key[0] += 0x9e3779b9u;
        key[1] += 0xbb67ae85u;
    }
    for (int i = 0; i < 4; i++)
        out[i] = (word[i] + 0.5) * 0x1p-32;
}

/* The model: replace it with yours. The particle enters at a right angle and scatters isotropically. */
static void follow(trm_task *task, uint64_t particle, uint64_t *absorbed)
{
    double depth = 0, cosine = 1, path = 0, uniform[4];
    for (uint64_t step = 0;; step++) {
        draw(uniform, particle, step);
        double flight = -log(uniform[0]), next = depth + flight * cosine;
        if (next < 0 || next >= thickness) {
            path += (fmin(fmax(next, 0), thickness) - depth) / cosine;
            trm_add(task, next < 0 ? REFLECTED : TRANSMITTED, 1);
            break;
        }
        depth = next;
        path += flight;
        if (uniform[1] >= albedo) {
            absorbed[(size_t)(depth / thickness * (double)bins)]++;
            break;
        }
        cosine = 2 * uniform[2] - 1;
    }
    trm_add(task, PATH_LENGTH, path);
}

static int map(trm_task *task, const trm_record *none)
{
    uint64_t *absorbed = trm_vector_u64(task, "", 0, bins);
    (void)none;
    for (uint64_t particle = task->index; particle < particles; particle += task->count)
        follow(task, particle, absorbed);
    return 0;
}

/* One line per layer: its middle, the fraction of the particles that it absorbed, and the standard error. */
static int reduce(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    const uint64_t *absorbed = trm_next(values)->value;
    for (uint64_t bin = 0; bin < bins; bin++) {
        double fraction = (double)absorbed[bin] / (double)particles;
        double line[3] = {((double)bin + 0.5) * thickness / (double)bins, fraction,
                          sqrt(fraction * (1 - fraction) / (double)particles)};
        trm_emit(task, key, key_len, line, sizeof line);
    }
    return 0;
}

static const char *check(trm_job *job)
{
    (void)job;
    if (!particles || !bins || !(thickness > 0 && isfinite(thickness)))
        return "-p particles, -p bins and -p thickness must be positive";
    return albedo >= 0 && albedo <= 1 ? NULL : "-p albedo must be from 0 to 1";
}

TRM_JOB(montecarlo, .help = "simulates particles in a slab, with reproducible random numbers", .key = "",
        .in = {{.input = TRM_NONE, .map = map, .value = "*u", .fold = trm_sum}}, .reduce = reduce,
        .out = {{.value = "3f"}}, .configure = check,
        .totals = {[REFLECTED] = "reflected", [TRANSMITTED] = "transmitted", [PATH_LENGTH] = "path_length"});
