/* Carries an executor across exec. See executor_exec.h.
 *
 * Descriptors, binding, limits and variables survive exec. A shared segment has the rest: a `handover`, then
 * the spec. TRIREME_EXECUTOR holds the numbers of that segment and of the executor, and its role. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/executor_exec.h"

#include "runtime/base/clock.h"
#include "runtime/host/machine.h"
#include "runtime/os/process_maps.h"
#include "runtime/os/shared_segment.h"
#include "jobs/model/spec_memory.h"
#include "workers/executor/memory_limit.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#define EXECUTOR_VARIABLE "TRIREME_EXECUTOR"
#define OWN_PROGRAM "/proc/self/exe" /* the rank's own file, even if the user has rebuilt it */
#define STAYS_A_FORK "; a linked BLAS or OpenMP may start too many threads, unless you set OMP_NUM_THREADS"

typedef struct build {
    char version[32];
    size_t spec_bytes, channel_bytes;
} build;

typedef struct handover {
    build build; /* first, in every release */
    int channels_id, supervisor;
    unsigned executors;
    uint64_t memory_bytes;
    char memory_origin[TRM_MEMORY_ORIGIN_BYTES];
    trm_fs_bound scratch_bound;
    char run_store[TRM_SCRATCH_PATH_BYTES + 32];
} handover;

static const build own_build = {PACKAGE_VERSION, sizeof(trm_spec), sizeof(trm_channel)};

/* The loader must find what it found for the rank. The user's values wait under other names meanwhile. */
static struct {
    const char *name, *saved_as, *of_rank;
} loader_variables[] = {{"LD_LIBRARY_PATH", EXECUTOR_VARIABLE "_PATH", NULL},
                        {"LD_PRELOAD", EXECUTOR_VARIABLE "_PRELOAD", NULL}};
#define LOADER_VARIABLES (sizeof loader_variables / sizeof loader_variables[0])

static char **arguments;
static int published_id = -1;
static trm_executor_role role;

/* ---- On both sides of exec ----------------------------------------------------------- */

static void set_variable(const char *name, const char *value)
{
    if (value)
        setenv(name, value, 1);
    else
        unsetenv(name);
}

static void set_descriptor_flags(int flags)
{
    fcntl(TRM_EXECUTOR_ORDER_FD, F_SETFD, flags);
    fcntl(TRM_EXECUTOR_WAKE_FD, F_SETFD, flags);
    if (role == TRM_EXECUTOR_LOADER)
        fcntl(TRM_EXECUTOR_LOADER_FD, F_SETFD, flags);
}

static void begin_exec(void)
{
    for (size_t i = 0; i < LOADER_VARIABLES; i++) {
        set_variable(loader_variables[i].saved_as, getenv(loader_variables[i].name));
        set_variable(loader_variables[i].name, loader_variables[i].of_rank);
    }
    set_descriptor_flags(0);
}

static void end_exec(void)
{
    for (size_t i = 0; i < LOADER_VARIABLES; i++) {
        set_variable(loader_variables[i].name, getenv(loader_variables[i].saved_as));
        unsetenv(loader_variables[i].saved_as);
    }
    unsetenv(EXECUTOR_VARIABLE);
    set_descriptor_flags(FD_CLOEXEC);
}

/* ---- Before it ----------------------------------------------------------------------- */

void trm_executor_exec_publish(const trm_supervisor_args *args)
{
    if (!arguments)
        return;
    for (size_t i = 0; i < LOADER_VARIABLES; i++)
        loader_variables[i].of_rank = getenv(loader_variables[i].name);
    handover head = {.build = own_build,
                     .channels_id = args->channels.segment_id,
                     .supervisor = getpid(),
                     .executors = args->executors,
                     .memory_bytes = args->executor_memory_bytes,
                     .scratch_bound = *trm_fs_posix_bound_state()};
    memcpy(head.memory_origin, trm_memory_limit_origin(), strlen(trm_memory_limit_origin()));
    snprintf(head.run_store, sizeof head.run_store, "%s", args->scratch->runs);
    trm_writer out = {0};
    trm_put_bytes(&out, &head, sizeof head);
    trm_spec_copy_put(args->spec, &out);
    void *segment = NULL;
    if (trm_writer_ok(&out) && head.channels_id >= 0)
        segment = trm_shared_segment_create(&published_id, out.len);
    if (segment)
        memcpy(segment, out.data, out.len);
    else
        trm_warn("this host gives no System V shared memory (see `ipcs -l`)" STAYS_A_FORK);
    trm_writer_close(&out);
}

static bool is_replaced_library(const trm_mapping *file, const void *program)
{
    return file->is_code && file->is_removed && strstr(file->path, ".so") &&
           strncmp(file->path, program, strlen(file->path)) != 0;
}

static bool has_replaced_library(void)
{
    char program[PATH_MAX] = "";
    trm_mapping library;
    if (readlink(OWN_PROGRAM, program, sizeof program - 1) < 0)
        return false;
    return trm_mapping_find(&library, 0, is_replaced_library, program);
}

void trm_executor_exec_check(void)
{
    if (published_id < 0 || !has_replaced_library())
        return;
    published_id = -1;
    trm_warn("a library has been replaced, so new executors use the rank's copy of it" STAYS_A_FORK);
}

void trm_executor_exec(const trm_executor_args *args)
{
    if (published_id < 0)
        return;
    char numbers[32];
    snprintf(numbers, sizeof numbers, "%d %u %d", published_id, args->place.executor, (int)args->role);
    role = args->role;
    trm_board *board = &args->channels.channel[args->place.executor].board;
    __atomic_store_n(&board->began_ns, trm_clock_now_ns(), __ATOMIC_RELEASE); /* constructors may hang */
    begin_exec();
    if (setenv(EXECUTOR_VARIABLE, numbers, 1) == 0)
        execv(OWN_PROGRAM, arguments);
    trm_warn("cannot execute the program again: %s" STAYS_A_FORK, strerror(errno));
    end_exec();
}

/* ---- After it ------------------------------------------------------------------------ */

[[noreturn]] static void give_up(const char *why)
{
    trm_error("cannot start an executor: %s", why);
    _exit(EXIT_FAILURE);
}

static void read_segment(handover *head, trm_spec *spec, int id)
{
    size_t bytes;
    uint8_t *segment = trm_shared_segment_attach(&bytes, id);
    if (!segment)
        give_up("its rank is gone; if you have set " EXECUTOR_VARIABLE ", unset it");
    if (bytes < sizeof *head || memcmp(segment, &own_build, sizeof own_build) != 0)
        give_up("Trireme's library has changed since the launch began; run the same command to resume");
    memcpy(head, segment, sizeof *head);
    trm_reader in;
    trm_reader_init(&in, segment + sizeof *head, bytes - sizeof *head);
    trm_spec_copy_get(spec, &in);
    if (!trm_reader_done(&in))
        give_up("no memory for the job's options");
    munmap(segment, bytes);
}

void trm_executor_exec_resume(char **argv)
{
    static handover head;
    static trm_spec spec;
    char *numbers = getenv(EXECUTOR_VARIABLE);
    arguments = argv;
    if (!numbers)
        return;
    read_segment(&head, &spec, (int)strtol(numbers, &numbers, 10));
    trm_memory_limit_set_origin(head.memory_origin);
    trm_executor_args args = {.place = {.spec = &spec,
                                        .run_store = head.run_store,
                                        .executor = (unsigned)strtoul(numbers, &numbers, 10),
                                        .memory_bytes = head.memory_bytes},
                              .ops = trm_executor_job_ops(),
                              .order_fd = TRM_EXECUTOR_ORDER_FD,
                              .wake_fd = TRM_EXECUTOR_WAKE_FD,
                              .output_fd = STDERR_FILENO,
                              .parent = head.supervisor};
    args.role = role = (trm_executor_role)strtol(numbers, NULL, 10);
    if (args.place.executor >= head.executors ||
        !trm_channels_attach(&args.channels, head.executors, head.channels_id))
        give_up("it cannot share memory with its rank");
    args.generation = args.channels.channel[args.place.executor].board.generation;
    end_exec();
    trm_machine_restore_signals();
    trm_diag_configure(trm_spec_diag_level(&spec), -1);
    *trm_fs_posix_bound_state() = head.scratch_bound;
    trm_executor_settle(&args);
    trm_executor_serve(&args);
}
