/* Finds the present version among those of a store, and says how another differs. The functions block. */
#ifndef TRM_SCHEDULER_STATE_REUSE_KNOWN_VERSIONS_H
#define TRM_SCHEDULER_STATE_REUSE_KNOWN_VERSIONS_H

#include "jobs/reuse/code_version.h"
#include "jobs/reuse/reuse_dir.h"

typedef struct trm_known_version {
    uint64_t id; /* 0: there is none */
    uint64_t used_ms;
    bool has_work; /* results or saved states */
    bool is_described;
    trm_code_version code;
} trm_known_version;

/* Set `spec`, and zero the rest. */
typedef struct trm_known_versions {
    const trm_spec *spec;
    trm_known_version present; /* it has an id even if it is new */
    trm_known_version other;   /* of the rest that have work, the one that was used last */
} trm_known_versions;

/* Errors: those of listing the store, and TRM_EVERSION. Close `self` in any case. */
trm_status trm_known_versions_find(trm_known_versions *self, const trm_reuse_dir *dir,
                                   const trm_code_version *now, trm_err *err);
void trm_known_versions_close(trm_known_versions *self);

/* Calls `say` with a clause for each difference of `other`, such as "the kernel has changed". */
void trm_known_versions_explain(const trm_known_versions *self, const trm_reuse_dir *dir,
                                const trm_code_version *now, void (*say)(void *context, const char *clause),
                                void *context);

/* Whether `other` differs only by the files that its parameters name, which were a part of it in 0.6.0. */
bool trm_known_versions_differ_in_files(const trm_known_versions *self, const trm_code_version *now);

/* When a launch or an adoption last began with the version; 0: unknown. */
uint64_t trm_known_versions_used_ms(const trm_reuse_dir *dir, uint64_t id);

/* Makes the present version's directory unless it exists, and notes that it is used. */
trm_status trm_known_versions_use(const trm_known_versions *self, const trm_reuse_dir *dir,
                                  const trm_code_version *now, trm_err *err);

/* Durably removes all versions, with their work. */
trm_status trm_known_versions_remove(trm_known_versions *self, const trm_reuse_dir *dir, trm_err *err);

#endif
