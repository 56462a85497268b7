/* The shuffle's internals, shared by shuffle.c (the states of inputs) and shuffle_packs.c (their files). */
#ifndef TRM_WORKERS_SHUFFLE_SHUFFLE_SELF_H
#define TRM_WORKERS_SHUFFLE_SHUFFLE_SELF_H

#include "workers/shuffle/packer.h"
#include "workers/shuffle/shuffle.h"

#define EMPTY (UINT32_MAX - 1) /* known.rank: committed, but emitted nothing */
#define RANGES_MAX 4096u       /* reduces of other ranks' partitions at once */

typedef enum input_state {
    UNKNOWN = 0,
    MISSING, /* reported as LOST; waiting for a new location */
    WANTED,
    READY
} input_state;

typedef struct known {
    uint32_t attempt, rank;
    bool is_located; /* else no commit is known, and all is zero */
    bool is_logged;  /* its place in `partitions` has the run */
    /* These flags outlive the range that set them: */
    bool fetch_only : 1; /* it cannot be opened in place */
    bool was_bad : 1;    /* a task could not read a fetched slice of it */
    bool alone : 1;      /* it was in a pack that a task could not read */
    bool is_lost : 1;    /* reported as LOST; cleared at the next retry */
} known;

/* The state of one task's output within a range. */
typedef struct input {
    uint8_t state;
    uint8_t fetched; /* READY: copied from another host, not a run in place */
    uint8_t tries;   /* failed tries */
    bool is_void;    /* READY: it has nothing for the range, and so no file */
    uint32_t pack;   /* READY: 1 + the slot of the pack that holds it, or 0 */
} input;

typedef struct range {
    uint32_t stage;       /* the stage that wrote the runs */
    uint32_t first, last; /* partitions [first, last) of those runs */
    uint32_t begin, end;  /* the stage's tasks, or one group of them */
    uint32_t users;       /* assigned attempts that read it; 0: being cleared */
    bool stays;           /* the rank counts as a user, for tasks that prefer it */
    uint32_t at;          /* task cursor: rises to place, falls to clear */
    uint32_t ready;
    input *inputs;    /* of task begin + i */
    trm_writer loose; /* u32 tasks, each for a file that waits to be packed */
    uint32_t packing; /* work items */
    bool sealed; /* nothing more is packed here: a reduce may be reading the files, or packing has failed */
    trm_status failure;
    trm_err why;
    struct range *next;
} range;

typedef struct again { /* a scheduled retry */
    uint32_t first, last, task;
    uint64_t due_ns;
} again;

typedef struct pack {
    uint32_t number; /* with made_here, its name (trm_pack_name) */
    bool made_here;
    uint32_t live;      /* inputs that it holds; 0: the slot is free */
    trm_writer tasks;   /* u32: all that it has held; in a fetched one they may be of several stages */
    uint64_t listed_in; /* the batch of a list that names it, as file … */
    uint32_t listed_as; /* … this; in a free slot, 1 + the next free one */
} pack;

typedef struct packing {
    trm_packer *packer;
    range *of;
    uint32_t number;
} packing;

struct trm_shuffle {
    trm_fs *fs;
    trm_background *background;
    trm_sender *sender;
    const char *run_store;
    trm_fetcher *fetcher;
    trm_stages stages;
    uint32_t preferred; /* first stage without its preferred ranges */
    uint32_t rank, ranks;
    uint32_t position, lenders;    /* scheduler/master/ranks/team_order.h */
    uint32_t tasks;                /* size of `known`: up to the last task whose run is read */
    char **store;                  /* by rank; NULL: cannot be opened here */
    known *known;                  /* by task; a sparse array */
    trm_partition_sets partitions; /* of the runs in `known` */
    range *ranges;                 /* those that prefer this rank first */
    uint32_t ranges_count;
    again *later;
    uint32_t later_count, later_room;
    trm_output_at *lost;
    uint32_t lost_at, lost_count, lost_room;
    uint64_t now_ns;
    pack *packs;
    uint32_t packs_count, packs_room, free_pack; /* free_pack: 1 + a free slot, or 0 */
    uint32_t packs_made;
    uint32_t arriving; /* 1 + the slot of the last pack that was fetched */
    packing works[TRM_PACK_WORKS_MAX];
    uint32_t works_count;
    uint32_t executors; /* 0: no packing here */
    size_t pack_bytes;
    uint64_t batches; /* of lists */
};

static inline bool reads(const range *of, uint32_t task)
{
    return task >= of->begin && task < of->end;
}

static inline input *input_of(const range *of, uint32_t task)
{
    return &of->inputs[task - of->begin];
}

static inline trm_slice_id slice_of(const trm_shuffle *self, const range *of, uint32_t task, uint32_t attempt)
{
    return (trm_slice_id){.task = task, .attempt = attempt, .first = of->first, .last = of->last};
}

static inline bool is_near(const trm_shuffle *self, uint32_t rank)
{
    return rank == self->rank || self->store[rank];
}

static inline bool is_complete(const range *of)
{
    return of->ready == of->end - of->begin;
}

/* Writes the path of the file that holds a READY input to `out`, which has TRM_FETCH_PATH_BYTES. */
void shuffle_input_path(const trm_shuffle *self, const range *of, uint32_t task, char *out);
/* Gives up the input's slice, fetched or not, or its place in a pack. A pack goes with its last input. */
void shuffle_drop_file(trm_shuffle *self, range *of, uint32_t task, uint32_t attempt);
/* Records that an input has arrived in the pack with this number. Returns false if memory runs out. */
bool shuffle_packs_arrived(trm_shuffle *self, range *of, uint32_t task, uint32_t number);
/* Call when an input that is not empty has become READY. */
void shuffle_packs_offer(trm_shuffle *self, range *of, uint32_t task);
/* Whether the files of a complete range stay as they are. */
bool shuffle_packs_settled(const trm_shuffle *self, const range *of);
bool shuffle_packs_step(trm_shuffle *self);
void shuffle_packs_close(trm_shuffle *self);

#endif
