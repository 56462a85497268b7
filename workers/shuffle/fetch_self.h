/* The fetcher's internals. Slices are found by their id (a hash table of chains), and each is in at most one
 * list: waiting at its peer, at its peer with more to ask for, done, or to be removed. */
#ifndef TRM_WORKERS_SHUFFLE_FETCH_SELF_H
#define TRM_WORKERS_SHUFFLE_FETCH_SELF_H

#include "workers/shuffle/fetch.h"
#include "workers/shuffle/fetch_file.h"
#include "workers/shuffle/fetch_rooms.h"

#define NONE UINT32_MAX
#define BUCKETS_MIN 64u
#define SLICE_BYTES_MAX (1ull << 46)
#define REMOVALS_MAX 8u     /* concurrent removals of complete files */
#define ALONG_SEEN_MAX 256u /* waiting slices examined for one request */
#define FILES_MAX (TRM_FETCH_CREDITS_ALL + REMOVALS_MAX)

typedef enum place { IN_NO_LIST = 0, IN_WAITING, IN_MORE, IN_DONE, IN_REMOVAL } place;

typedef struct slice {
    trm_slice_id id;
    uint32_t from;
    uint32_t again; /* rank to refetch a forgotten slice from, or NONE */
    uint8_t place;
    bool used;
    bool may_pack;
    uint32_t along;          /* 1 + the credit of the request that names it as a further run, or 0 */
    uint32_t pack;           /* not 0: it has arrived in this pack */
    bool ended, forgotten;   /* `status` is final; discarded, only file cleanup remains */
    uint32_t next, previous; /* links in its list or the free list */
    uint32_t next_hashed;    /* in its bucket */
    uint64_t total;          /* 0: not known yet */
    uint64_t asked, got;
    trm_fetch_file *file; /* from the first request until closed or removed */
    trm_status status;
    trm_err *why; /* may be NULL */
} slice;

typedef struct list {
    uint32_t first, last;
} list;

typedef struct peer {
    list waiting, more;
    trm_fetch_window window;
    uint32_t credits;     /* outstanding requests */
    uint32_t slice_bytes; /* of the last slice; 0: not known */
    bool busy;            /* listed in the fetcher's `busy` */
} peer;

typedef struct credit {
    uint32_t slice; /* NONE: free */
    uint32_t bytes;
    uint32_t tries;
    uint64_t offset;
    uint64_t asked_ns;
    uint64_t due_ns;       /* reply deadline; UINT64_MAX: writing the reply */
    uint32_t more, packed; /* further runs that the request names; those of them in the reply */
    bool has_room;         /* the reply may be an attachment */
} credit;

struct trm_fetcher {
    trm_fs *fs;
    trm_background *background;
    trm_sender *sender;
    const char *run_store;
    uint32_t ranks;
    char kind;
    peer *peers;
    uint32_t *busy; /* peers with queued or outstanding requests */
    uint32_t busy_count, turn;
    slice *slices;
    uint32_t count, room, free;
    uint32_t open; /* requested slices that are unfinished */
    uint32_t *buckets, buckets_count;
    list done, removals;
    trm_fetch_file *files[FILES_MAX]; /* being fetched, closed or removed */
    uint32_t files_count, removals_out;
    trm_fetch_buffer *spare; /* free list; released when idle */
    credit credits[TRM_FETCH_CREDITS_ALL];
    uint8_t names[TRM_FETCH_CREDITS_ALL][TRM_FETCH_MORE_MAX * TRM_FETCH_NAME_BYTES]; /* by credit */
    uint32_t credits_out;
    uint32_t packs, last_pack; /* the number of the newest; for trm_fetcher_pack */
    uint64_t bytes;
    trm_fetch_rooms rooms;
    bool wants_rooms; /* a peer's window is large enough */
    trm_link link;
    uint64_t quiet_ns; /* of the last step before which no block had arrived */
    bool has_taken;    /* a block since the last step */
};

/* ---- fetch_table.c ---- */

void fetch_list_add(trm_fetcher *self, uint32_t number, place where);
void fetch_list_remove(trm_fetcher *self, uint32_t number);
uint32_t fetch_find(const trm_fetcher *self, const trm_slice_id *id);
/* Doubles the slice array and rehashes, with one bucket per slot. */
bool fetch_grow(trm_fetcher *self);
bool fetch_slice_add(trm_fetcher *self, const slice *what, uint32_t *number);
void fetch_slice_free(trm_fetcher *self, uint32_t number);

/* ---- fetch_pack.c ---- */

/* Takes further slices of the same partitions out of the waiting list, as many as are likely to fit. */
void fetch_take_along(trm_fetcher *self, credit *with);
/* The further slices that are in a written pack are done, and the others wait again. Some may have been
 * discarded meanwhile. */
void fetch_end_along(trm_fetcher *self, credit *with);
/* Whether a pack holds the runs that the request names. */
bool fetch_names_match(const trm_fetcher *self, const credit *with, const trm_block *block);
/* Gives the slice's file, which is not yet made, the name of a pack. */
bool fetch_rename_as_pack(trm_fetcher *self, slice *first);

#endif
