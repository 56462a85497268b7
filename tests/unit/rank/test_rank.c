/* rank/rank: the order of start-up and shutdown, what the launcher is told, and how the loop sleeps. This
 * file defines the components that the rank connects, so the linker does not take the library's. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/base/clock.h"
#include "runtime/mpi/call_watchdog.h"
#include "runtime/mpi/network_name.h"
#include "runtime/mpi/pmix_deaths.h"
#include "tests/support/command_case.h"
#include "rank/control.h"
#include "rank/idle_cores.h"
#include "rank/neighbours.h"
#include "rank/rank.h"
#include "inspect/export/report.h"
#include "runtime/os/watchdog.h"
#include "rank/roll_call.h"
#include "workers/worker/worker.h"

#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>

#define TOKEN "TRIREME_LAUNCH=0123456789abcdef "
#define TURNS_MAX 64u
#define NOTE(...) APPEND(world.trace, __VA_ARGS__)

enum { WORKER_FD = 900, LOG_FD, NEIGHBOURS_FD };

static struct {
    char trace[1024];
    trm_transport transport;
    trm_control_config config;
    uint64_t now_ns, longest_ns, slept_us[TURNS_MAX]; /* after each turn */
    unsigned turns, watched, dead, doubted;
    int watchdog_code;
    bool woken;
    uint64_t stuck_ms;
    trm_call_stuck_cb *stuck;
    jmp_buf exit;
} world;

/* The environment describes the case. */
static unsigned given(const char *name)
{
    return getenv(name) ? (unsigned)atoi(getenv(name)) : 0;
}

static trm_status make(const char *name, void *out, trm_err *err)
{
    NOTE("%s ", name);
    if (getenv("FAILS") && strcmp(getenv("FAILS"), name) == 0)
        return trm_err_set(err, TRM_ELAUNCH, "no-%s ", name);
    *(void **)out = &world.transport;
    return TRM_OK;
}

static void close_transport(trm_transport *self, uint64_t linger_ms)
{
    NOTE("%s", linger_ms ? "close" : "cut");
}

// clang-format off
trm_status trm_pool_start_in_team(trm_pool **out, const trm_spec *spec, int rank, trm_team *team, trm_err *err)
{ return make("pool", out, err); }
void trm_pool_wake(trm_pool *self, unsigned count) { NOTE("wake "); }
void trm_worker_set_lenders(trm_worker *self, const trm_lenders *lenders) { assert_int_equal(lenders->count, 0); }
bool trm_worker_is_unfit(const trm_worker *self) { return false; }
void trm_control_begin(trm_control *self, uint64_t epoch, const trm_begin *begin, uint64_t ns) { NOTE("begin "); }
void trm_pool_leaves(trm_pool *self, const char *path) { NOTE("%s ", path); }
void trm_pool_stop(trm_pool *self, uint64_t grace_ms) { NOTE("~pool "); }
/* The real one needs the real clock. */
void trm_watchdog_start(uint64_t timeout_ms, int exit_code, int interrupted_code, int error_fd, const char *hint)
{ world.watchdog_code = exit_code; }
void trm_watchdog_stop(void) {}

trm_status trm_transport_mpi_open(trm_transport **out, trm_err *err) { return make("mpi", out, err); }
void trm_transport_mpi_exit_status(int status, unsigned wait_s)
{ NOTE("%s(%d) ", wait_s > 1 ? "finalize" : wait_s ? "briefly" : "exit", status == world.watchdog_code ? status : -1); }
const char *trm_transport_mpi_segment(void) { return "segment"; }
const trm_topology *trm_pool_topology(const trm_pool *self) { return NULL; }
uint64_t trm_cores_given(const trm_topology *topology) { return 0; }
void trm_transport_mpi_version(char *out, size_t bytes)
{ strcpy(out, given("MPICH") ? "MPICH" : given("PRRTE") ? "Open MPI v5.0.7" : "Open MPI"); }
void trm_network_choose(trm_network_choice *out, trm_network_mode mode, const trm_mpi_version *mpi, bool one_host)
{ *out = (trm_network_choice){.may_fall_back = given("FAST"), .is_trial = given("FAST") > 1};
  if (given("FAST")) { NOTE("network(%d,%d) ", mode, one_host); strcpy(out->settings, given("FAST") > 1 ? "" : "A=b"); } }
void trm_network_tolerate_deaths(trm_network_choice *choice, const trm_mpi_version *mpi, bool one_host) { NOTE("tolerate "); }
const char *trm_network_obstacle(const trm_network_choice *self, const trm_mpi_version *mpi, const char *name) { return ""; }
bool trm_network_name(char out[TRM_NETWORK_NAME_BYTES], bool one_host) { strcpy(out, "ucx"); return true; }
void trm_call_watchdog_start(uint64_t timeout_ms, trm_call_stuck_cb *stuck) { world.stuck_ms = timeout_ms; world.stuck = stuck; }
bool trm_transport_mpi_give_up(int status) { world.watchdog_code = given("ENDED") ? 0 : status; return !given("ENDED"); }
void trm_transport_mpi_exit(void) { longjmp(world.exit, 1); }
void trm_pmix_deaths_begin(void) { world.doubted = given("DOUBTED"); }
bool trm_pmix_deaths_next(uint32_t *rank) { return world.doubted && (*rank = world.doubted--); }

void trm_neighbours_watch(trm_neighbours *self, const trm_begin *begin) { world.dead = given("DEAD"); }
bool trm_neighbours_next_dead(trm_neighbours *self, uint32_t *rank, uint64_t now_ns)
{ return world.woken && world.dead && (*rank = world.dead--); }
int trm_neighbours_fd(const trm_neighbours *self) { return NEIGHBOURS_FD; }
void trm_neighbours_woken(trm_neighbours *self) { world.woken = true; }
void trm_neighbours_close(trm_neighbours *self) {}

trm_status trm_worker_create(trm_worker **out, const trm_spec *spec, trm_fs *fs, trm_background *files,
                             trm_transport *net, trm_pool *pool, trm_status not, const char *why, trm_err *err)
{ trm_background_destroy(files, 0); NOTE("%s", not ? why : ""); return make("worker", out, err); }
void trm_worker_destroy(trm_worker *self) { NOTE("%s", self ? "~worker " : ""); }
void trm_worker_set_master(trm_worker *self, uint32_t master, uint64_t epoch, uint64_t term) {}
void trm_worker_receive(trm_worker *self, uint32_t from, const trm_wire_header *h, trm_reader *in,
                        uint64_t ns) {}
bool trm_worker_step(trm_worker *self, uint64_t now_ns, uint64_t *wake_ns) { return false; }
uint64_t trm_worker_idle_ns(const trm_worker *self, uint64_t now_ns)
{ return given("IDLE_US") ? given("IDLE_US") * 1000 : UINT64_MAX; }
bool trm_worker_shuffles(const trm_worker *self) { return false; }
bool trm_worker_only_computes(const trm_worker *self) { return given("COMPUTES"); }
unsigned trm_worker_fds(const trm_worker *self, int *out, unsigned max) { *out = WORKER_FD; return 1; }
void trm_worker_leave(trm_worker *self, const trm_end *end) {}
bool trm_worker_ended(const trm_worker *self, trm_end *end) { return false; }

trm_status trm_control_create(trm_control **out, const trm_control_config *config, trm_err *err)
{ world.config = *config; config->meet(config->context, NULL); return make("control", out, err); }
void trm_control_destroy(trm_control *self) { NOTE("%s", self ? "~control " : ""); }
void trm_control_rank_dead(trm_control *self, uint32_t rank, uint64_t ns) { NOTE("dead(%u) ", rank); }
void trm_control_rank_doubted(trm_control *self, uint32_t rank, uint64_t ns) { NOTE("doubted(%u) ", rank); }
void trm_control_interrupt(trm_control *self, uint64_t now_ns) { NOTE("interrupt "); }
int trm_control_fd(const trm_control *self) { return LOG_FD; }
bool trm_control_is_over(const trm_control *self, trm_end *end)
{ end->exit_code = given("CODE"); return world.turns == given("TURNS"); }
bool trm_control_knows_end(const trm_control *self, const trm_end *end) { return !given("LEFT"); }
uint64_t trm_control_dropped(const trm_control *self) { return 0; }
const trm_node *trm_control_node(const trm_control *self) { return NULL; }
void trm_node_state_get(const trm_node *self, trm_node_state *out)
{ *out = (trm_node_state){.begun = world.turns >= 2, .epoch = world.turns}; }
const trm_master *trm_control_master(const trm_control *self) { return (void *)getenv("LEADS"); }

trm_status trm_roll_call_init(trm_roll_call *self, trm_transport *transport, trm_err *err) { return TRM_OK; }
void trm_roll_call_close(trm_roll_call *self) {}
void trm_roll_call_receive(trm_roll_call *self, uint32_t from, trm_reader *body, uint64_t now_ns) {}
void trm_roll_call_present(trm_roll_call *self, uint32_t leader, uint64_t now_ns) {}
void trm_roll_call_closed(trm_roll_call *self, uint64_t now_ns) {}
trm_roll_verdict trm_roll_call_step(trm_roll_call *self, uint64_t now_ns)
{ return given("MISSING") ? TRM_ROLL_DISMISS : TRM_ROLL_FINALIZE; }

trm_work *trm_report_begin(trm_background *background, const char *state_dir, trm_work *before)
{ NOTE("report(%u) ", world.turns); return NULL; }
// clang-format on

bool trm_control_turn(trm_control *self, uint64_t now_ns, uint64_t wall_ms, uint64_t *wake_ns)
{
    if (given("SIGNAL"))
        raise((int)given("SIGNAL"));
    if (given("BLOCKS"))
        trm_blocking("open", "in a turn");
    if (getenv("WAKE_US"))
        *wake_ns = now_ns + given("WAKE_US") * 1000 - 1;
    world.longest_ns = *world.config.platform->longest_turn_ns;
    world.now_ns += world.turns % 2 ? 0 : given("TURN_S") * TRM_NS_PER_S;
    return ++world.turns == given("BUSY");
}

__typeof__(trm_clock_now_ns) __real_trm_clock_now_ns, __wrap_trm_clock_now_ns;
__typeof__(ppoll) __wrap_ppoll;
int __wrap___ppoll_chk(struct pollfd *fds, nfds_t count, const struct timespec *time, const sigset_t *mask,
                       size_t bytes);

uint64_t __wrap_trm_clock_now_ns(void)
{
    return world.now_ns;
}

static void do_nothing(trm_work *work) {}

int __wrap_ppoll(struct pollfd *fds, nfds_t count, const struct timespec *time, const sigset_t *mask)
{
    static trm_work work;
    trm_background *background = world.config.platform->background;
    struct pollfd files = {.fd = trm_background_fd(background), .events = POLLIN};
    bool finishes = world.turns == given("FILES");
    if (finishes) {
        work = (trm_work){.run = do_nothing, .destroy = do_nothing};
        trm_background_submit(background, &work);
    }
    if (poll(&files, 1, finishes ? -1 : 0) > 0)
        NOTE("files ");
    world.slept_us[world.turns] = (uint64_t)time->tv_nsec / 1000;
    world.watched = (unsigned)count;
    for (nfds_t i = 0; i < count; i++)
        fds[i].revents = fds[i].fd == files.fd ? files.revents : fds[i].fd == NEIGHBOURS_FD ? POLLIN : 0;
    return 1;
}

int __wrap___ppoll_chk(struct pollfd *fds, nfds_t count, const struct timespec *time, const sigset_t *mask,
                       size_t bytes)
{
    return __wrap_ppoll(fds, count, time, mask);
}

static int run(const char *environment)
{
    static const trm_transport_ops ops = {.close = close_transport};
    start_afresh();
    split("run", environment);
    memset(&world, 0, sizeof world);
    world.now_ns = __real_trm_clock_now_ns() + 60 * TRM_NS_PER_S; /* real threads are joined by this clock */
    world.transport = (trm_transport){&ops, given("PMI_RANK"), given("ALONE") ? 1 : 3};
    capture();
    int code = trm_rank_run(&(trm_options){.ranks = given("WANTED"),
                                           .network = (trm_network_mode)given("MODE"),
                                           .spec = {.scratch_dir = ".",
                                                    .result = getenv("RESULT"),
                                                    .election_timeout_ms = given("ELECTION_MS")}});
    restore_fds();
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1); /* the watcher is gone */
    for (char *at; (at = strchr(here.said, '\x1e'));)
        memmove(at, at + 18, strlen(at + 17));
    return code;
}

static void from_start_to_end(void **state)
{
    static const struct {
        const char *environment;
        int code;
        const char *trace, *says; /* a part of the one, the beginning of the other */
    } cases[] = {
        {TOKEN "CODE=1 LEADS=1 WANTED=5", 1,
         "pool mpi segment worker control report(0) ~worker ~control finalize(1) close",
         "began 0\nready 0\nresult 1\n"},
        {TOKEN "PMI_RANK=2 CODE=1 LEADS=1 MISSING=1", 1, "exit(1) close", "result 1\ndismissed"},
        {TOKEN "PMI_RANK=2 CODE=5", 5, "control ~worker ~control finalize(5)", "result 5\n"},
        {TOKEN "PMI_RANK=2 CODE=4 LEFT=1", 4, "exit(4)", "left 2\n"},
        {TOKEN "PMI_RANK=2 CODE=4 LEFT=1 PRRTE=1", 0, "exit(0)", "left 2\n"},
        {"PMI_RANK=2 CODE=4 LEFT=1 PRRTE=1", 4, "finalize(4)", ""},
        {TOKEN "PMI_RANK=2 CODE=5 LEFT=1", 5, "exit(5)", "leaderless 2\nleft 2\n"},
        {TOKEN "MPICH=1 MPI_LOCALRANKID=0 TRIREME_CHILD=1", 0, "briefly(0)", "began"},
        {"MPICH=1 LEFT=1 CODE=4 WANTED=3", 4, "finalize(4)", ""},
        {TOKEN "FAST=1 MODE=1", 0, "pool network(1,0) mpi", "began 0\nnetwork other\nsettings A=b\nready"},
        {TOKEN "FAST=2 PMI_RANK=0 PMI_SIZE=1", 0, "network(0,1)", "began 0\nnetwork trial\nready"},
        {TOKEN "FAST=1 PMI_RANK=1 TRIREME_NETWORK=tcp", 0, "network(2,0)", "result"},
        {"FAST=1 MODE=2", 0, "network(2,0)", ""},
        {"TRIREME_KEEPER=999 LEFT=1 CODE=4", 4,
         "pool tolerate mpi segment worker control ~worker ~control finalize(4)", ""},
        {"TRIREME_KEEPER=999 MPI_LOCALRANKID=0 PMI_FD=998 LEFT=1 CODE=4", 4, "exit(4)", ""},
        {"FAST=1", 0, "pool network(0,0) mpi", ""},
        {"FAILS=pool", 0, "pool mpi no-pool worker control", ""},
        {TOKEN "FAILS=mpi PMI_RANK=2", 5, "pool mpi ~pool ", "trireme[2]: error: no-mpi \nresult 5\n"},
        {"FAILS=worker", 5, "segment worker finalize(5)", "trireme: error: no-worker"},
        {"FAILS=control PMI_RANK=2", 5, "control ~worker finalize(5)", "trireme[2]: error: no-control"},
        {"WANTED=2", 2, "~pool finalize(2)", "trireme: error: -n 2: already"},
        {"WANTED=4 PMI_RANK=1", 2, "~pool finalize(2)", ""},
        {"SLURM_STEP_NUM_TASKS=3", 0, "finalize(0)", ""},
        {"ALONE=1 SLURM_STEP_NUM_TASKS=1", 0, "finalize(0)", ""},
        {"ALONE=1 PMI_RANK=0 PMI_SIZE=1", 0, "finalize(0)", ""},
        {"ALONE=1 PMI_RANK=0 PMI_SIZE=2", 5, "~pool", "trireme: error: the launcher has started 2"},
        {"ALONE=1 SLURM_STEP_NUM_TASKS=2", 5, "~pool", "trireme: error: srun has started 2"},
        {"TURNS=2 DEAD=2 DOUBTED=1", 0, "control doubted(1) dead(2) dead(1) ~worker", ""},
        {"TURNS=3 FILES=1", 0, "control files ~worker", ""},
        {"TURNS=9 TURN_S=30 LEADS=1", 0, "control report(3) report(7) report(9) ~worker", ""},
        {"TURNS=9 TURN_S=30 LEADS=1 RESULT=-", 0, "control ~worker", ""},
    };
    struct rlimit files;
    getrlimit(RLIMIT_NOFILE, &files);
    setrlimit(RLIMIT_NOFILE, &(struct rlimit){200, files.rlim_max});
    for (size_t i = 0; i < COUNT(cases); i++) {
        int code = run(cases[i].environment);
        if (code != cases[i].code || !strstr(world.trace, cases[i].trace) ||
            strncmp(here.said, cases[i].says, strlen(cases[i].says) + !cases[i].says[0]))
            fail_msg("%s: %d, %s, '%s'", cases[i].environment, code, world.trace, here.said);
        assert_null(getenv("TRIREME_CHILD"));
    }
    assert_int_equal(world.longest_ns, 30 * TRM_NS_PER_S);
    assert_true(getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur > 200);
}

static const char *said_when_stuck(const char *environment, uint32_t peer)
{
    run(environment);
    here.said[0] = 0;
    capture();
    if (!setjmp(world.exit))
        world.stuck(peer, world.stuck_ms);
    restore_fds();
    return here.said;
}

static void a_stuck_call_ends_the_rank(void **state)
{
    assert_has(said_when_stuck(TOKEN "PMI_RANK=2 ELECTION_MS=1000", 1),
               " froze rank 2 has been stuck sending to rank 1 for 10 s; the transport ucx");
    assert_int_equal(world.watchdog_code, 5);
    assert_has(said_when_stuck("ELECTION_MS=50", TRM_CALL_NO_PEER),
               "error: rank 0 has been stuck in an MPI call for 5 s");
    assert_string_equal(said_when_stuck(TOKEN "ENDED=1", 1), "");
}

static void the_keeper_learns_the_epoch_before_there_is_a_leader(void **state)
{
    int ends[2];
    char environment[64], told[128] = "";
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    snprintf(environment, sizeof environment, "TRIREME_KEEPER=%d PMI_RANK=1 TURNS=4", ends[1]);
    run(environment);
    close(ends[1]);
    assert_true(read(ends[0], told, sizeof told - 1) > 0);
    close(ends[0]);
    assert_string_equal(told, "ready 0epoch 2result 0finalized ");
}

static void an_idle_loop_backs_off(void **state)
{
    run("TURNS=32 BUSY=30");
    assert_int_equal(world.watched, 4); /* the worker, file work, the log and the neighbours */
    assert_int_equal(world.slept_us[1], TRM_LOOP_SLEEP_US_MIN);
    assert_int_equal(world.slept_us[29], TRM_LOOP_SLEEP_US_MAX);
    assert_int_equal(world.slept_us[30], 0);
    assert_in_range(world.slept_us[31], TRM_LOOP_SLEEP_US_MAX / 4, TRM_LOOP_SLEEP_US_MAX * 3 / 4);
    run("TURNS=30 IDLE_US=8000");
    assert_in_range(world.slept_us[30], 2 * TRM_LOOP_SLEEP_US_MIN, 1000);
    run("TURNS=30 COMPUTES=1");
    assert_int_equal(world.slept_us[1], 4000);
    assert_int_equal(world.slept_us[29], TRM_LOOP_SLEEP_US_MAX);
    run("TURNS=30 WAKE_US=700");
    assert_int_equal(world.slept_us[30], 699);
    run("TURNS=30 WAKE_US=0");
    assert_int_equal(world.slept_us[30], 0);
}

/* In a child each, because a rank never forgets a signal. Hydra sends SIGUSR1 when another rank has died. */
static void signals_interrupt(void **state)
{
    static const struct {
        int number;
        bool mpich, interrupts;
    } cases[] = {{SIGTERM, true, true},  {SIGINT, false, true}, {SIGUSR1, false, true},
                 {SIGUSR1, true, false}, {SIGUSR2, true, true}, {SIGPIPE, false, false}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        char line[64];
        int status;
        snprintf(line, sizeof line, "TURNS=2 SIGNAL=%d MPICH=%d", cases[i].number, cases[i].mpich);
        fflush(NULL);
        if (fork() == 0) {
            signal(cases[i].number, SIG_DFL);
            run(line);
            _exit(strstr(world.trace, "interrupt") != NULL);
        }
        wait(&status);
        assert_int_equal(status, W_EXITCODE(cases[i].interrupts, 0));
    }
}

/* The cluster tests rely on this to find file calls on the control thread. */
static void a_file_call_aborts_only_within_the_loop(void **state)
{
    for (unsigned blocks = 0; blocks < 2; blocks++) {
        int status;
        fflush(NULL);
        if (fork() == 0) {
            signal(SIGABRT, _exit);
            run(blocks ? "TRIREME_STRICT=1 TURNS=1 BLOCKS=1" : "TRIREME_STRICT=1 TURNS=1");
            trm_blocking("open", "after the loop");
            _exit(0);
        }
        wait(&status);
        assert_int_equal(status, W_EXITCODE(blocks ? SIGABRT : 0, 0));
    }
}

static const char *library_path;

/* The rank's child is this program again, which main() kills. */
static void hydra_never_sees_a_rank_die_of_a_signal(void **state)
{
    int status;
    fflush(NULL);
    if (fork() == 0) {
        signal(SIGCHLD, SIG_IGN);
        setenv("LD_LIBRARY_PATH", library_path, 1);
        split("run", TOKEN "MPICH=1 MPI_LOCALRANKID=0");
        _exit(trm_rank_run(&(trm_options){.spec.scratch_dir = "."}));
    }
    wait(&status);
    assert_int_equal(status, W_EXITCODE(128 + SIGKILL, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        command_test(from_start_to_end),
        command_test(a_stuck_call_ends_the_rank),
        command_test(the_keeper_learns_the_epoch_before_there_is_a_leader),
        command_test(an_idle_loop_backs_off),
        command_test(signals_interrupt),
        command_test(a_file_call_aborts_only_within_the_loop),
        command_test(hydra_never_sees_a_rank_die_of_a_signal),
    };
    int death = 0;
    prctl(PR_GET_PDEATHSIG, &death);
    if (getenv("MPICH") && getenv("TRIREME_LAUNCH"))
        return getenv("TRIREME_CHILD") && raise(death); /* as if its parent had died */
    library_path = getenv("LD_LIBRARY_PATH") ? getenv("LD_LIBRARY_PATH") : "";
    return cmocka_run_group_tests(tests, NULL, NULL);
}
