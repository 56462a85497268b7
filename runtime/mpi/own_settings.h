/* The variables that Trireme sets to choose a network, kept so that a failed start of MPI can name them. */
#ifndef TRM_RUNTIME_MPI_OWN_SETTINGS_H
#define TRM_RUNTIME_MPI_OWN_SETTINGS_H

#define TRM_OWN_SETTINGS_BYTES 512u

/* All zero at first. */
typedef struct trm_own_settings {
    char text[TRM_OWN_SETTINGS_BYTES]; /* "A=b C=d"; cut off if too long */
} trm_own_settings;

/* Both set a variable, and note it if that changes it. The second leaves one that is set already. Call them
 * before any thread exists. */
void trm_own_settings_replace(trm_own_settings *self, const char *name, const char *value);
void trm_own_settings_add(trm_own_settings *self, const char *name, const char *value);

#endif
