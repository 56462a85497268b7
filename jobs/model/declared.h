/* The jobs and parameters that a shared object or a program declares with the macros of trireme.h.
 *
 * Constructors register the declarations, before main or within dlopen(). Single-threaded. */
#ifndef TRM_JOBS_MODEL_DECLARED_H
#define TRM_JOBS_MODEL_DECLARED_H

#include "jobs/trireme.h"
#include "runtime/base/status.h"

#define TRM_PARAMS_MAX 64u
#define TRM_ABI_OLDEST 2u

typedef struct trm_declared_param {
    const char *name, *help;
    int type;       /* TRM_DECLARE_U64 … TRM_DECLARE_STRING */
    void *variable; /* of that type */
    bool required;  /* it has no default; a string may also say so by being NULL */
} trm_declared_param;

/* Points into the object that declared it. */
typedef struct trm_declared {
    const trm_job *job;                /* the first job */
    const trm_job *all[TRM_JOBS_MAX];  /* the first TRM_JOBS_MAX jobs */
    uint32_t jobs;                     /* number declared; may exceed TRM_JOBS_MAX */
    int (*driver)(trm_driver *driver); /* NULL: there is none */
    const char *driver_name, *driver_help;
    uint32_t drivers;
    uint32_t traits; /* trireme_private.h */
    uint32_t params_count;
    uint32_t abi;      /* ABI of a declaration that this release cannot read; 0: none */
    bool unknown_kind; /* a declaration is of a kind that a later release has added */
    bool too_many_params;
    trm_declared_param param[TRM_PARAMS_MAX];
} trm_declared;

/* Clears all declarations. Call it before loading a shared object. */
void trm_declared_begin(void);
/* Returns the declarations since trm_declared_begin, or since the process started. */
trm_declared trm_declared_get(void);
/* Returns the program's name: that of its driver, or else of its first job. */
const char *trm_declared_name(const trm_declared *self);
const char *trm_declared_help(const trm_declared *self); /* "": it has none */

#endif
