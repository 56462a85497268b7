/* Single-decree Paxos (Lamport, "Paxos Made Simple", 2001, section 2): one value, decided once, by a
 * majority of durable stores. Here it decides which launch of a job owns the next epoch of its state. (The
 * log uses Raft.)
 *
 *   proposer            acceptor (a store)
 *   PREPARE b    ──►    promises not to answer ballots below b        phase 1
 *                ◄──    PROMISE b, with the ballot and value last accepted
 *   ACCEPT b, v  ──►    accepts v, unless it has promised more        phase 2
 *                ◄──    ACCEPTED b
 *                ◄──    REFUSED b, with the ballot that was promised, in either phase
 *
 * No I/O: messages in, messages out; time and randomness are passed in. All structs are
 * plain data and may be copied. One thread at a time.
 *
 * Rules beyond the paper's: a ballot is (round, node), where node identifies one incarnation of one
 * proposer (choose it at random), so no ballot is used twice. Every message names its store by a random id
 * chosen when the store was created; a wiped store has a new id and cannot answer for the old one. An
 * acceptor's state must be durable before it replies (paxos_store.h ensures this).
 */
#ifndef TRM_RUNTIME_CONSENSUS_PAXOS_H
#define TRM_RUNTIME_CONSENSUS_PAXOS_H

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define TRM_PAXOS_ACCEPTORS_MAX 31u
#define TRM_PAXOS_VALUE_BYTES_MAX 1024u
/* Upper bound on rounds. */
#define TRM_PAXOS_ROUND_MAX (1ull << 62)

typedef struct trm_ballot {
    uint64_t round; /* 0: none */
    uint64_t node;
} trm_ballot;

/* < 0, 0, > 0, by round, then by node. */
static inline int trm_ballot_compare(trm_ballot a, trm_ballot b)
{
    if (a.round != b.round)
        return a.round < b.round ? -1 : 1;
    return a.node < b.node ? -1 : a.node > b.node;
}

typedef struct trm_paxos_value {
    uint32_t len;
    uint8_t bytes[TRM_PAXOS_VALUE_BYTES_MAX];
} trm_paxos_value;

typedef enum trm_paxos_type {
    TRM_PAXOS_PREPARE = 1,
    TRM_PAXOS_PROMISE = 2,
    TRM_PAXOS_ACCEPT = 3,
    TRM_PAXOS_ACCEPTED = 4,
    TRM_PAXOS_REFUSED = 5
} trm_paxos_type;

typedef struct trm_paxos_message {
    trm_paxos_type type;
    uint64_t register_id;  /* the subject of the decision: a job's epoch */
    uint64_t store_id;     /* the sending or receiving acceptor */
    trm_ballot ballot;     /* of the proposer's request */
    trm_ballot other;      /* PROMISE: of the accepted value, round 0: none; REFUSED: promised */
    trm_paxos_value value; /* ACCEPT; PROMISE when other.round is not 0 */
} trm_paxos_message;

/* ---- Acceptor. ---- */

typedef struct trm_paxos_acceptor {
    uint64_t store_id;
    uint64_t register_id;
    trm_ballot promised;
    trm_ballot accepted; /* round 0: nothing */
    trm_paxos_value value;
} trm_paxos_acceptor;

typedef enum trm_paxos_action {
    TRM_PAXOS_DROP,   /* not for this store and register, or not a request: no answer */
    TRM_PAXOS_ANSWER, /* the state is unchanged: send the answer */
    TRM_PAXOS_PERSIST /* make *next durable, then take it as the state, then send the answer */
} trm_paxos_action;

/* Initialises an empty register. */
void trm_paxos_acceptor_init(trm_paxos_acceptor *self, uint64_t store_id, uint64_t register_id);
/* Computes the acceptor's next state and its answer to a request ("Paxos Made Simple", 2.2, phases 1b and
 * 2b). Does not modify `self`, so a failed write leaves the acceptor unchanged. */
trm_paxos_action trm_paxos_acceptor_step(const trm_paxos_acceptor *self, const trm_paxos_message *request,
                                         trm_paxos_acceptor *next, trm_paxos_message *answer);

/* ---- Proposer. ---- */

typedef enum trm_paxos_phase {
    TRM_PAXOS_PREPARING = 1,
    TRM_PAXOS_ACCEPTING = 2,
    TRM_PAXOS_WAITING = 3, /* backing off before the next round */
    TRM_PAXOS_DECIDED = 4
} trm_paxos_phase;

typedef struct trm_paxos_proposer_config {
    uint64_t register_id;
    uint64_t node;             /* random, unique to this proposer instance */
    const uint64_t *store_ids; /* of all acceptors, whether they can be reached or not */
    uint32_t acceptors;        /* 1 to TRM_PAXOS_ACCEPTORS_MAX */
    const uint8_t *value;
    uint32_t value_len;
    uint64_t timeout_ns; /* for a phase; then a new round */
    uint64_t backoff_ns; /* limit of the first back-off; doubles up to 64 times this */
    uint64_t seed;
} trm_paxos_proposer_config;

typedef struct trm_paxos_proposer {
    uint64_t register_id;
    uint64_t node;
    uint64_t timeout_ns;
    uint64_t backoff_ns;
    uint64_t random;
    uint32_t acceptors;
    uint64_t store_ids[TRM_PAXOS_ACCEPTORS_MAX];
    trm_paxos_phase phase;
    trm_ballot ballot;
    trm_ballot best;      /* highest accepted ballot among the promises */
    uint64_t round_seen;  /* the highest round seen so far */
    uint32_t to_send;     /* bits: acceptors yet to be sent this phase's request */
    uint32_t agreed;      /* bits: answered with PROMISE or ACCEPTED */
    uint32_t refused;     /* bits */
    uint32_t failures;    /* failed rounds */
    uint64_t deadline_ns; /* trm_paxos_proposer_tick is due */
    trm_paxos_value own;
    trm_paxos_value value; /* proposed in phase 2; the decided one in the end */
} trm_paxos_proposer;

/* Begins the first round. Copies all of config. */
void trm_paxos_proposer_init(trm_paxos_proposer *self, const trm_paxos_proposer_config *config,
                             uint64_t now_ns);
/* Gets the next message to send and its acceptor (an index into store_ids). Returns false if there is none
 * now. The caller may drop a message that it cannot send. */
bool trm_paxos_proposer_next(trm_paxos_proposer *self, uint32_t *acceptor, trm_paxos_message *out);
/* Handles an answer to the current ballot and ignores all other messages. */
void trm_paxos_proposer_receive(trm_paxos_proposer *self, const trm_paxos_message *answer, uint64_t now_ns);
/* Call when now_ns >= deadline_ns: a phase took too long, or a back-off is over. */
void trm_paxos_proposer_tick(trm_paxos_proposer *self, uint64_t now_ns);
/* Whether this proposer knows that the register is decided. If so, self->value is the final value, and *own
 * says whether it is the proposer's own. */
bool trm_paxos_proposer_decided(const trm_paxos_proposer *self, bool *own);

#endif
