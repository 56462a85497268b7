/* Collects the ranks' HELLO messages: the job metadata from the first executors to start, and the ranks
 * that can run tasks. */
#ifndef TRM_TOOL_REGISTRY_H
#define TRM_TOOL_REGISTRY_H

#include "jobs/spec.h"
#include "jobs/wire.h"

/* A HELLO, kept: whoever becomes the master is given it. */
typedef struct trm_registration {
    uint8_t *body; /* NULL: it has not come */
    size_t len;
    trm_wire_header header;
    bool able;     /* its executors work */
    uint32_t host; /* the same number for ranks that share one */
    uint64_t pid, boot, processes;
    char *host_name;
} trm_registration;

typedef struct trm_registry {
    uint32_t ranks;
    trm_registration *registration; /* one a rank */
    uint32_t greeted, able;
    uint64_t executors, executor_memory_bytes; /* of all ranks; of the smallest executor */
    trm_metadata metadata;                     /* when one is able: of the lowest such rank */
    uint32_t metadata_from;
    char other_kernel[512];  /* whose kernel is another file than the first one's; "": nobody's */
    trm_status first_status; /* why the first rank that is not able is not … */
    char first_text[TRM_TEXT_BYTES_MAX];
    bool show_bindings;
} trm_registry;

trm_status trm_registry_init(trm_registry *self, uint32_t ranks, bool show_bindings, trm_err *err);
void trm_registry_close(trm_registry *self); /* also of a zeroed one */
/* The first HELLO of a rank counts; what cannot be read or kept is said again by the worker. */
void trm_registry_take(trm_registry *self, uint32_t from, const trm_wire_header *header, trm_reader *body);
/* Whether the process of one of the two is seen by its number where the other is. Both have greeted. */
bool trm_registration_is_near(const trm_registration *a, const trm_registration *b);
/* Who has not greeted: "1, 4, 5 and 12 more". */
void trm_registry_name_silent(const trm_registry *self, char *out, size_t out_bytes);

#endif
