/* Chooses the network over which MPI carries a rank's messages.
 *
 * Each rank chooses for itself, just before MPI_Init, by setting variables in its own environment. So the
 * choice holds under every launcher, and follows the configuration of the host on which the rank runs.
 * docs/cluster/launching.md has the rules as a table. */
#ifndef TRM_RUNTIME_MPI_NETWORK_CHOICE_H
#define TRM_RUNTIME_MPI_NETWORK_CHOICE_H

#include "runtime/mpi/mpi_version.h"

#include <stdbool.h>

typedef enum trm_network_mode {
    TRM_NETWORK_AUTO, /* the fastest transport that is expected to survive a death */
    TRM_NETWORK_FAST, /* whatever MPI and the site choose */
    TRM_NETWORK_TCP   /* TCP and shared memory, whatever else is set */
} trm_network_mode;

#define TRM_NETWORK_SETTINGS_BYTES 512u

typedef struct trm_network_choice {
    bool may_fall_back; /* TRM_NETWORK_TCP could give another transport */
    bool is_trial;      /* Trireme itself has allowed a fast network, which may not work here */
    /* For messages: the settings of the user or the site that decide, "OMPI_MCA_pml=ucx"; "": none. */
    char settings[TRM_NETWORK_SETTINGS_BYTES];
    char ucx_obstacle[TRM_NETWORK_SETTINGS_BYTES]; /* as in ucx_settings.h */
} trm_network_choice;

/* Sets the variables. `one_host`: all ranks run on this host. May fork, so call it before any thread
 * exists. */
void trm_network_choose(trm_network_choice *out, trm_network_mode mode, const trm_mpi_version *mpi,
                        bool one_host);

/* For a rank whose mpirun may lack `--with-ft`: turns on Open MPI 5's fault tolerance, without which a broken
 * TCP connection ends all ranks. It forces the pml ob1, so this does nothing where Open MPI might choose a
 * faster one, or if the user has decided. May fork, like trm_network_choose. */
void trm_network_tolerate_deaths(const trm_mpi_version *mpi, bool one_host);

/* Names the transport that MPI has really opened: "ob1 (sm, tcp)", "ucx", "cm (ofi)", "ch4:ucx". Call it
 * after MPI_Init. */
#define TRM_NETWORK_NAME_BYTES 128u
void trm_network_name(char out[TRM_NETWORK_NAME_BYTES]);

/* Returns the settings of the user or the site with which the transport of that name is known not to survive
 * a death on another host, or "". The text is part of `self`. */
const char *trm_network_obstacle(const trm_network_choice *self, const trm_mpi_version *mpi,
                                 const char *name);

#endif
