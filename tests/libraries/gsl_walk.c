/* A case is the temperature of a Metropolis walk in a well. As in much scientific code, names are not static
 * and some are libc's too, and the trajectory is never closed. */
#include "both_ways.h"

#include <gsl/gsl_randist.h>

double exp(double x); /* math.h would declare gamma */

gsl_rng *generator;
double gamma = 1.4, step = 0.5;

int accept(double change, double temperature)
{
    return change <= 0 || gsl_rng_uniform(generator) < exp(-change / temperature);
}

static FILE *open_file(const char *name, const char *mode)
{
    FILE *file = fopen(name, mode);
    if (!file)
        abort();
    return file;
}

static double restart(void)
{
    double x;
    FILE *file = open_file("restart", "r");
    if (fread(&x, sizeof x, 1, file) != 1 || gsl_rng_fread(file, generator) != 0 || fclose(file) != 0)
        abort();
    return x;
}

static void write_restart(double x)
{
    FILE *file = open_file("restart", "w");
    if (fwrite(&x, sizeof x, 1, file) != 1 || gsl_rng_fwrite(file, generator) != 0 || fclose(file) != 0)
        abort();
}

static double compute(double value, int first)
{
    generator = gsl_rng_alloc(gsl_rng_taus2);
    gsl_rng_set(generator, (unsigned long)(1000 * value));
    double x = first == 1 ? 0 : restart();
    FILE *trajectory = open_file("trajectory", "a");
    for (int block = first; block <= 7; block++) {
        for (int i = 0; i < 100; i++) {
            double next = x + gsl_ran_gaussian(generator, step);
            if (accept(gamma * (next * next - x * x), value))
                x = next;
            fprintf(trajectory, "%.17g\n", x);
        }
        write_restart(x);
        end_block(block);
    }
    gsl_rng_free(generator);
    return x;
}
