/* runtime/mpi/mpi_version: what the libraries and launchers that are in use say of themselves. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/mpi_version.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static const struct {
    const char *text;
    trm_mpi_family family;
    const char *name;
} cases[] = {
    /* MPI_Get_library_version */
    {"Open MPI v4.1.4, package: Debian OpenMPI, ident: 4.1.4, repo rev: v4.1.4, May 26, 2022", TRM_MPI_OPEN,
     "Open MPI 4.1.4"},
    {"Open MPI v5.0.7, package: Debian OpenMPI, ident: 5.0.7, repo rev: v5.0.7, Feb 14, 2025", TRM_MPI_OPEN,
     "Open MPI 5.0.7"},
    {"MPICH Version:      4.0.2\nMPICH Release date: Thu Apr  7 12:34:45 CDT 2022\nMPICH Device:       "
     "ch4:ucx\n"
     "MPICH configure:    --with-pm=hydra --prefix=/opt/not-Open MPI/7\n",
     TRM_MPI_MPICH, "MPICH 4.0.2"},
    {"MPICH Version:\t3.3.2\nMPICH Release date:\tTue Nov 12 21:23:16 CST 2019\n", TRM_MPI_MPICH,
     "MPICH 3.3.2"},
    {"Intel(R) MPI Library 2021.6 for Linux* OS\n\n", TRM_MPI_MPICH, "Intel MPI 2021.6"},
    {"Intel(R) MPI Library 2019 Update 6 for Linux* OS\n", TRM_MPI_MPICH, "Intel MPI 2019"},
    {"MVAPICH2 Version      :\t2.3.7\nMVAPICH2 Release date : Wed March 02 22:00:00 EST 2022\n",
     TRM_MPI_MPICH, "MVAPICH 2.3.7"},
    {"MPI VERSION    : CRAY MPICH version 8.1.25.17 (ANL base 3.4a2)\nMPI BUILD INFO : Sun Feb 26 16:42 "
     "2023\n",
     TRM_MPI_MPICH, "Cray MPICH 8.1.25.17"},
    /* mpirun --version */
    {"mpirun (Open MPI) 4.1.4\n\nReport bugs to http://www.open-mpi.org/community/help/\n", TRM_MPI_OPEN,
     "Open MPI 4.1.4"},
    {"mpirun (Open MPI) 5.0.9\n\nReport bugs to https://www.open-mpi.org/community/help/\n", TRM_MPI_OPEN,
     "Open MPI 5.0.9"},
    {"prterun (PRRTE) 3.0.12a1\n\nReport bugs to: https://github.com/openpmix/prrte\n", TRM_MPI_OPEN,
     "PRRTE 3.0.12"},
    {"HYDRA build details:\n    Version:                                 4.0.2\n    Release Date: Thu Apr  "
     "7\n",
     TRM_MPI_MPICH, "MPICH 4.0.2"},
    {"Intel(R) MPI Library for Linux* OS, Version 2021.12 Build 20240213 (id: 4f55822)\n"
     "Copyright 2003-2024, Intel Corporation.\n",
     TRM_MPI_MPICH, "Intel MPI 2021.12"},
    /* Others */
    {"slurm 23.02.7", TRM_MPI_UNKNOWN, "an unknown MPI"},
    {"mpirun (Open MPI)", TRM_MPI_OPEN, "Open MPI"},
    {"HYDRA build details:\n", TRM_MPI_MPICH, "MPICH"},
    {"Open MPI v ", TRM_MPI_OPEN, "Open MPI"},
    {"Open MPI 1234567890123456789012345678901234567890123456789012345678901234567890", TRM_MPI_OPEN,
     "Open MPI 1234567890123456"},
    {"", TRM_MPI_UNKNOWN, "an unknown MPI"},
};

static void what_they_say(void **state)
{
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        trm_mpi_version version;
        trm_mpi_version_read(cases[i].text, &version);
        assert_string_equal(version.name, cases[i].name);
        assert_int_equal(version.family, cases[i].family);
        assert_int_equal(version.by_prrte,
                         strstr(version.name, "Open MPI 5") || strstr(version.name, "PRRTE"));
    }
}

static void the_library(void **state)
{
    trm_mpi_version version;
    trm_mpi_version_of_library(&version);
    printf("this build's library: %s\n", version.name);
    assert_int_not_equal(version.name[0], 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(what_they_say), cmocka_unit_test(the_library)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
