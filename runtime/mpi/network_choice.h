/* Chooses the network over which MPI carries a rank's messages.
 *
 * Each rank chooses for itself, just before MPI_Init, by setting variables in its own environment. So the
 * choice holds under every launcher, and follows the configuration of the host on which the rank runs.
 * docs/cluster/launching.md has the rules as a table. */
#ifndef TRM_RUNTIME_MPI_NETWORK_CHOICE_H
#define TRM_RUNTIME_MPI_NETWORK_CHOICE_H

#include "runtime/mpi/mpi_version.h"
#include "runtime/mpi/own_settings.h"

typedef enum trm_network_mode {
    TRM_NETWORK_AUTO, /* the fastest transport that is expected to survive a death */
    TRM_NETWORK_FAST, /* whatever MPI and the site choose */
    TRM_NETWORK_TCP   /* TCP and shared memory, whatever else is set */
} trm_network_mode;

#define TRM_NETWORK_SETTINGS_BYTES 512u

typedef struct trm_network_choice {
    bool may_fall_back;   /* TRM_NETWORK_TCP could give another transport */
    bool is_trial;        /* Trireme itself has allowed a fast network, which may not work here */
    bool needs_ucx;       /* only the pml ucx survives a death, because fault tolerance is off */
    trm_own_settings own; /* on several hosts, those that TRM_NETWORK_FAST would not make */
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
void trm_network_tolerate_deaths(trm_network_choice *choice, const trm_mpi_version *mpi, bool one_host);

/* Whether Open MPI's btl uct is told of an active device. */
bool trm_network_uct_has_device(void);

/* Returns the settings of the user or the site with which the transport of that name is known not to survive
 * a death on another host, or "". The text is part of `self`. */
const char *trm_network_obstacle(const trm_network_choice *self, const trm_mpi_version *mpi,
                                 const char *name);

#endif
