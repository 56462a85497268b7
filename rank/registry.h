/* Collects the ranks' HELLO messages: the job metadata from the first executors to start, and the ranks
 * that can run tasks. */
#ifndef TRM_RANK_REGISTRY_H
#define TRM_RANK_REGISTRY_H

#include "jobs/model/spec.h"
#include "jobs/protocol/wire.h"

#define TRM_REGISTRY_NONE UINT32_MAX

/* A saved HELLO, to be replayed to the master. */
typedef struct trm_registration {
    uint8_t *body; /* NULL: not received */
    size_t len;
    trm_wire_header header;
    bool able;             /* its executors work */
    uint32_t host;         /* the same number for all ranks on a host */
    uint32_t next_on_host; /* the next higher registered rank there, or TRM_REGISTRY_NONE */
    uint64_t pid, boot, processes;
    char *host_name;
    bool is_lender; /* its patron has registered it, so it has no `body` */
    uint32_t patron;
} trm_registration;

typedef struct trm_registry {
    uint32_t ranks;
    trm_registration *registration; /* one per rank */
    uint32_t *host_table;           /* private; hashed by host: its lowest rank, or TRM_REGISTRY_NONE */
    uint32_t greeted, able, hosts;
    uint64_t executors, executor_memory_bytes; /* total over all ranks; the smallest executor's memory */
    trm_metadata metadata;                     /* from the lowest able rank, if there is one */
    uint32_t metadata_from;
    char other_kernel[512];  /* names two ranks whose kernels differ; "": none do */
    trm_status first_status; /* error of the first rank that cannot run tasks */
    char first_text[TRM_TEXT_BYTES_MAX];
    bool show_bindings;
} trm_registry;

trm_status trm_registry_init(trm_registry *self, uint32_t ranks, bool show_bindings, trm_err *err);
void trm_registry_close(trm_registry *self); /* accepts a zeroed registry */
/* Records a rank's first HELLO. Drops one that cannot be decoded or stored; the worker resends it. */
void trm_registry_take(trm_registry *self, uint32_t from, const trm_wire_header *header, trm_reader *body);
/* Returns the lowest registered rank on the host of `rank`; TRM_REGISTRY_NONE if `rank` has not registered.
 */
uint32_t trm_registry_first_on_host(const trm_registry *self, uint32_t rank);
/* Whether the two ranks can see each other's processes by pid. Both must have registered. */
bool trm_registration_is_near(const trm_registration *a, const trm_registration *b);
/* Lists the ranks that have not registered: "1, 4, 5 and 12 more". */
void trm_registry_name_silent(const trm_registry *self, char *out, size_t out_bytes);

#endif
