/* A case is the temperature of a Lennard-Jones melt. LAMMPS starts MPI itself, and goes on from its own
 * restart file. */
#include "both_ways.h"

void *lammps_open_no_mpi(int argc, char **argv, void **unused);
void lammps_commands_string(void *handle, const char *commands);
double lammps_get_thermo(void *handle, const char *keyword);
void lammps_close(void *handle);

static double compute(double value, int first)
{
    char script[512], *words[] = {"lmp", "-log", "none", "-screen", "none", "-nocite"};
    void *lammps = lammps_open_no_mpi(6, words, NULL);
    snprintf(
        script, sizeof script,
        "units lj\nlattice fcc 0.8442\nregion box block 0 4 0 4 0 4\ncreate_box 1 box\ncreate_atoms 1 box\n"
        "mass 1 1\nvelocity all create %g 4711\npair_style lj/cut 2.5\npair_coeff 1 1 1 1\nwrite_restart "
        "restart\n",
        value);
    double energy = 0;
    if (first == 1)
        lammps_commands_string(lammps, script);
    for (int block = first; block <= 7; block++) {
        lammps_commands_string(lammps, "clear\nread_restart restart\nfix 1 all nve\nrun 10\n");
        energy = lammps_get_thermo(lammps, "pe");
        lammps_commands_string(lammps,
                               "write_dump all atom trajectory modify append yes\nwrite_restart restart\n");
        end_block(block);
    }
    lammps_close(lammps);
    return energy;
}
