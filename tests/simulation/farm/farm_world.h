/* Several `trireme each` on one output (tests/README.md). Each is a fiber that runs the real
 * trm_farm_work. The linker's --wrap gives that code simulated hosts, clocks, launches and an output. */
#ifndef TRM_TESTS_SIMULATION_FARM_FARM_WORLD_H
#define TRM_TESTS_SIMULATION_FARM_FARM_WORLD_H

#include "cli/farm/farm.h"
#include "runtime/base/clock.h"
#include "tests/simulation/violation.h"
#include "tests/support/draw.h"
#include "tests/support/fibers.h"
#include "tests/support/fs_client.h"

#define MS TRM_NS_PER_MS
#define SECOND TRM_NS_PER_S
#define NOW trm_fibers_now_ns()
#define OUTPUT "out"
#define QUEUE_PATH OUTPUT "/" TRM_FARM_NAME

/* Declares sim_NAME, which takes the place of NAME. Makefile.inc must list it. */
#define STAND_IN(name) __typeof__(name) sim_##name __asm__("__wrap_" #name)

enum { MEMBERS_MAX = 12, VALUES_MAX = 4 };

typedef enum sim_count {
    HISTORIES,
    OUTPUTS,
    HELPERS,
    TAKEOVERS,
    WRITERS_EVICTED,
    WRITERS_BACK,
    OTHER_LISTS,
    REFUSALS,
    POWER_LOSSES,
    COUNTS
} sim_count;
typedef enum sim_fault { FAULT_KILL, FAULT_POWER, FAULT_SUSPEND, FAULT_STOP, FAULTS } sim_fault;

/* One `trireme each`. Its process ID is its number. */
typedef struct member {
    unsigned number, host;
    unsigned values; /* its list is 1 to this */
    trm_fs_client client;
    trm_farm *farm;
    bool is_dead, has_returned, stops;
    bool was_suspended;
    bool is_concluding;  /* it has freed the lock, and has written no entry since */
    bool was_locked_out; /* a writer that was suspended, or has another list, has kept the lock from it */
    bool saw_own_output; /* at some time of its life, the output was that of its list */
    uint64_t resume_ns;  /* it is suspended until then */
    uint64_t vain_ns;    /* for how long it has waited while no writer lived */
    uint64_t seen_entry; /* the last one, when it last waited */
} member;

extern struct farm_world {
    uint64_t seed, *count;
    bool traces;
    trm_draw draw;
    trm_fs *disk;
    member member[MEMBERS_MAX], *current;
    unsigned members;
    uint64_t calls;

    /* The output. */
    const member *locker; /* NULL: its lock is free */
    bool has_state;       /* a launch has accepted it, so its lock's directory exists */
    unsigned output;      /* the values whose results it holds; 0: none */

    /* The scenario. */
    unsigned hosts;
    bool is_short, has_two_lists, refuses_launches;
    bool crosses_notes;   /* a writer is suspended as it publishes, until its successor does so too */
    bool stalls_looks;    /* every third process is suspended just before it looks at the lock */
    unsigned aimed_kills; /* that are left for writers which have freed the lock */
    uint64_t start_ns, command_ns, output_ns; /* the longest that each takes */
    uint64_t fault_call;                      /* from 1; 0: none */
    sim_fault fault;
} world;

static inline uint64_t below(uint64_t bound)
{
    return trm_draw_below(&world.draw, bound);
}

/* farm_hosts.c */
void trace(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Lets others run for at least so long. Returns whether the current member, if any, lives. */
bool pass_time(uint64_t ns);
trm_status before_call(void *context, trm_fs_call call, const char *path);
void strike(member *victim, sim_fault fault);
void wake_all(void);

/* farm_check.c */
void check_begin(void); /* also after a loss of power */
trm_status check_log(void *context, trm_fs_call call);
void check_wait(member *self, uint64_t ns);
void check_exit(const member *self, trm_status status, int code, const trm_err *err);
void check_end(void);

#endif
