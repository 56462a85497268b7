/* The jobs and parameters that a shared object or a program declares with the macros of trireme.h.
 *
 * Constructors register the declarations, before main or within dlopen(). Single-threaded. */
#ifndef TRM_JOBS_DECLARED_H
#define TRM_JOBS_DECLARED_H

#include "jobs/trireme.h"
#include "runtime/status.h"

#define TRM_PARAMS_MAX 64u

typedef struct trm_declared_param {
    const char *name, *help;
    int type;       /* TRM_DECLARE_U64 … TRM_DECLARE_STRING */
    void *variable; /* of that type */
} trm_declared_param;

/* Points into the object that declared it. */
typedef struct trm_declared {
    const trm_job *job;                /* the first one … */
    const trm_job *all[TRM_JOBS_MAX];  /* … and those that there is room for … */
    uint32_t jobs;                     /* … of so many */
    int (*driver)(trm_driver *driver); /* NULL: there is none */
    const char *driver_name, *driver_help;
    uint32_t drivers;
    uint32_t params_count;
    uint32_t abi; /* of a declaration for another interface; 0: there was none */
    bool too_many_params;
    trm_declared_param param[TRM_PARAMS_MAX];
} trm_declared;

/* Forgets all declarations: an object is to be loaded. */
void trm_declared_begin(void);
/* Those since then, or since the process began. */
trm_declared trm_declared_get(void);
/* Of the program: its driver's, or its first job's. */
const char *trm_declared_name(const trm_declared *self);
const char *trm_declared_help(const trm_declared *self); /* "": it has none */

#endif
