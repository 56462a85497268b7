/* See under_mpirun.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/under_mpirun.h"

#include "jobs/model/exit_code.h"
#include "launcher/keeper.h"
#include "launcher/pipes.h"
#include "launcher/rendezvous.h"
#include "rank/rank_exec.h"
#include "runtime/base/bytes.h"
#include "runtime/base/diag.h"
#include "runtime/mpi/mpi_version.h"
#include "runtime/mpi/process_manager.h"
#include "runtime/mpi/transport.h"
#include "runtime/os/child.h"
#include "runtime/os/descriptors.h"
#include "runtime/os/file_calls.h"
#include "runtime/host/machine.h"
#include "runtime/host/variables.h"
#include "runtime/os/watchdog.h"

#include <assert.h>
#include <libgen.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define SILENT_MS 5000
#define RECEIPT_MS 1500 /* for the first process to see a receipt and remove the message */
#define DISCARD_MS 30000u
#define DIGEST_BYTES 4u

/* The message is the command's digest, and for a launch these words, each with its NUL. The arguments are
 * all of a farm's, and otherwise those to add to a keeper's own. */
enum { WORD_OUTPUT, WORD_STATE, WORD_ARGUMENTS };

static struct {
    trm_rendezvous rendezvous;
    char shared[PATH_MAX], scratch[PATH_MAX];
    uint32_t digest;
    trm_digest_scope scope;
    bool has_divided;
    bool adds_arguments;
    bool others_wait; /* for the message */
    bool has_used_mpi;
    bool is_lost;
} process;

/* ---- Refusals ---- */

bool trm_under_mpirun_speaks(void)
{
    if (trm_launched_as(0) == TRM_LAUNCHED_ALONE || trm_launched_number() == 0)
        return true;
    poll(NULL, 0, SILENT_MS);
    return false;
}

/* Refuses unconnected copies started by srun: each would start the job. Ranks are also unconnected if Open
 * MPI does not support srun's plugin. */
trm_status trm_under_mpirun_check(trm_launched launched, trm_err *err)
{
    if (launched == TRM_LAUNCHED_ALONE || !trm_launched_by_srun())
        return TRM_OK;
    trm_mpi_version mpi;
    trm_mpi_version_of_library(&mpi);
    bool needs_pmi = mpi.family == TRM_MPI_OPEN && getenv("PMI_RANK") && !getenv("PMIX_RANK");
    if (launched == TRM_LAUNCHED_RANK && !(needs_pmi && trm_transport_mpi_lacks_pmi()))
        return TRM_OK;
    if (trm_launch_token())
        return trm_err_set(err, TRM_ELAUNCH,
                           "srun has started %u processes that are not connected by MPI: %s needs "
                           "--mpirun-option=--mpi=%s; check SLURM_MPI_TYPE and `srun --mpi=list`",
                           trm_launched_count(), mpi.name, trm_mpi_srun_plugin(&mpi));
    return trm_err_set(err, TRM_ELAUNCH,
                       "srun has started %u copies of this command instead of one MPI job: add --mpi=%s (for "
                       "%s), or run the command once, without srun",
                       trm_launched_count(), trm_mpi_srun_plugin(&mpi), mpi.name);
}

static int fail(trm_status status, const trm_err *err)
{
    trm_error("%s", err->text);
    return (int)trm_exit_code_of(status);
}

/* ---- This process's rank ---- */

static void start_watchdog(const trm_spec *spec)
{
    static trm_file_calls calls;
    if (!trm_file_calls_recorded())
        trm_file_calls_record(&calls);
    trm_watchdog_start(trm_spec_io_timeout_ms(spec), TRM_EXIT_LAUNCH, TRM_EXIT_INTERRUPTED, STDERR_FILENO,
                       TRM_IO_TIMEOUT_HINT);
}

static void execute(const void *arguments)
{
    if (process.has_divided) /* standard output may carry the result */
        dup2(STDERR_FILENO, STDOUT_FILENO);
    if (process.has_used_mpi) {
        trm_machine_forget(trm_variable_is_of_rank);
        setenv(TRM_LOCAL_VARIABLE, "1", 1);
    }
    trm_rank_execute(arguments, process.adds_arguments);
}

static trm_kept keep(const trm_options *options, char *const *arguments)
{
    trm_diag_configure(trm_spec_diag_level(&options->spec), -1);
    trm_kept kept = trm_keeper_run(options, execute, arguments);
    process.is_lost |= kept.is_lost;
    process.has_used_mpi = true;
    return kept;
}

/* ---- The other processes ---- */

static int obey(const trm_options *given, char *message, size_t len)
{
    size_t count = 0;
    char **words = calloc(len + 1, sizeof *words);
    for (size_t at = 0; words && at < len; at += strlen(message + at) + 1)
        words[count++] = message + at;
    if (count < WORD_ARGUMENTS || setenv(TRM_OUTPUT_VARIABLE, words[WORD_OUTPUT], 1)) {
        trm_error("cannot take the arguments of the first process");
        process.is_lost = true;
        free(words);
        return TRM_EXIT_LAUNCH;
    }
    trm_options options = *given;
    options.spec.output_dir = words[WORD_OUTPUT];
    options.spec.state_dir = words[WORD_STATE];
    process.adds_arguments = process.scope == TRM_DIGEST_JOB;
    trm_kept kept = keep(&options, words + WORD_ARGUMENTS);
    free(words);
    if (kept.is_lost)
        return kept.code;
    return TRM_EXIT_DONE;
}

/* srun copies its input to every process, and stalls unless all of them read it. */
static int discard_input(int fd, const void *context)
{
    char bytes[BUFSIZ];
    trm_descriptors_keep_only((const int[]){STDIN_FILENO, fd}, 2);
    while (read(STDIN_FILENO, bytes, sizeof bytes) > 0)
        continue;
    return EXIT_SUCCESS;
}

static bool reads_input(const trm_spec *spec)
{
    for (unsigned i = 0; spec->stdin_path && i <= spec->more_pipes; i++)
        if (spec->pipes[i] == STDIN_FILENO)
            return true;
    return false;
}

/* Slurm resets its connection to a host that leaves input unread. srun then kills the first process, which
 * may be writing the result. So the reader must catch up with an input that `has_ended` for the first. */
static void end_discarding(trm_child *reader, bool has_ended)
{
    trm_child_end(reader, has_ended ? DISCARD_MS : 0);
}

static trm_status check_command(const uint8_t *message, size_t len, trm_err *err)
{
    if (len >= DIGEST_BYTES && trm_load_u32(message) == process.digest)
        return TRM_OK;
    poll(NULL, 0, RECEIPT_MS);
    return trm_err_set(
        err, TRM_ELAUNCH,
        "process %u has other arguments than the first: they form one job, so give all the same command",
        process.rendezvous.number);
}

static void warn_of_unread_input(void)
{
    int bytes = 0;
    if (!trm_launched_by_srun() && ioctl(STDIN_FILENO, FIONREAD, &bytes) == 0 && bytes > 0)
        trm_warn("the standard input of process %u is ignored: give all input to the first",
                 process.rendezvous.number);
}

static int follow(const trm_options *options)
{
    uint8_t *message = NULL;
    size_t len = 0;
    trm_err err = {0};
    int code = TRM_EXIT_DONE;
    trm_child reader;
    bool discards = trm_launched_by_srun() && trm_child_start(&reader, discard_input, NULL);
    start_watchdog(&options->spec);
    trm_status status = trm_rendezvous_receive(&process.rendezvous, &message, &len, &err);
    if (status == TRM_OK)
        status = check_command(message, len, &err);
    process.is_lost = status != TRM_OK;
    if (status != TRM_OK)
        code = fail(status, &err);
    else if (len > DIGEST_BYTES)
        code = obey(options, (char *)message + DIGEST_BYTES, len - DIGEST_BYTES);
    warn_of_unread_input();
    if (discards)
        end_discarding(&reader, len > DIGEST_BYTES && reads_input(&options->spec));
    trm_watchdog_stop();
    free(message);
    return code;
}

/* ---- Dividing ---- */

bool trm_under_mpirun_divide(const trm_options *options, const char *shared, trm_digest_scope same, int *code)
{
    trm_err err = {0};
    trm_launched launched = trm_launched_as(options->ranks);
    if (launched == TRM_LAUNCHED_ALONE || process.has_divided)
        return false;
    trm_status status = trm_under_mpirun_check(launched, &err);
    if (status == TRM_OK && !trm_rendezvous_is_possible())
        status = trm_err_set(&err, TRM_ELAUNCH,
                             "this launcher does not identify its processes, so each would run the command: "
                             "leave out mpirun or srun");
    if (status != TRM_OK) {
        if (trm_under_mpirun_speaks())
            trm_error("%s", err.text);
        *code = TRM_EXIT_LAUNCH;
        return true;
    }
    if (shared)
        snprintf(process.shared, sizeof process.shared, "%s", shared);
    snprintf(process.scratch, sizeof process.scratch, "%s", options->spec.scratch_dir);
    process.rendezvous = (trm_rendezvous){.places = {dirname(process.shared), ".", process.scratch},
                                          .id = trm_manager_launch_id(),
                                          .number = trm_launched_number(),
                                          .count = trm_launched_count(),
                                          .timeout_ms = options->start_timeout_ms};
    process.digest = trm_command_digest(same);
    process.scope = same;
    process.has_divided = true;
    process.others_wait = process.rendezvous.number == 0;
    if (process.others_wait) {
        trm_rendezvous_begin(&process.rendezvous);
        return false;
    }
    *code = follow(options);
    return true;
}

/* ---- The first process ---- */

static trm_status send_message(const void *bytes, size_t len, trm_err *err)
{
    assert(process.others_wait);
    process.others_wait = false;
    trm_status status = trm_rendezvous_send(&process.rendezvous, bytes, len, err);
    process.is_lost |= status != TRM_OK;
    return status;
}

static void put_added(trm_writer *message, char *const *arguments)
{
    char *const *first = NULL, *const *end = arguments;
    for (; *end && strcmp(*end, "--") != 0; end++)
        if (strncmp(*end, TRM_FIRST_ADDED_WORD, strlen(TRM_FIRST_ADDED_WORD)) == 0)
            first = end;
    for (; first && first < end; first++)
        trm_put_bytes(message, *first, strlen(*first) + 1);
}

static trm_status send_launch(const trm_spec *spec, char *const *arguments, trm_err *err)
{
    trm_writer message = {0};
    trm_status status;
    trm_put_u32(&message, process.digest);
    trm_put_bytes(&message, spec->output_dir, strlen(spec->output_dir) + 1);
    trm_put_bytes(&message, spec->state_dir, strlen(spec->state_dir) + 1);
    if (process.scope == TRM_DIGEST_JOB)
        put_added(&message, arguments);
    for (; process.scope == TRM_DIGEST_ALL && *arguments; arguments++)
        trm_put_bytes(&message, *arguments, strlen(*arguments) + 1);
    /* The job would create it anyway, and the working directory may not be shared. */
    trm_fs_make_dirs(trm_fs_posix(), process.rendezvous.places[0], TRM_FS_SHARED, err);
    if (trm_writer_ok(&message))
        status = send_message(message.data, message.len, err);
    else
        status = trm_err_set(err, TRM_ENOMEM, "no memory for the arguments of the ranks");
    trm_writer_close(&message);
    return status;
}

int trm_under_mpirun_launch(const trm_options *options, int argc, char **argv)
{
    const trm_spec *spec = &options->spec;
    trm_err err = {0};
    trm_pipes pipes;
    trm_kept kept = {.code = TRM_EXIT_LAUNCH};
    char *const *arguments = argv + argc;
    assert(!*arguments);
    assert(process.has_divided || (!spec->result && !spec->stdin_path));
    if (process.has_divided && spec->farm) /* `each` or `serve` has composed them */
        arguments = argv;
    else if (spec->reuse.launch) /* likewise reuse_member.h */
        arguments = argv + spec->own_program;
    start_watchdog(spec);
    trm_status status = trm_pipes_open(&pipes, spec, &err);
    if (status == TRM_OK && process.others_wait)
        status = send_launch(spec, arguments, &err);
    if (status == TRM_OK)
        kept = keep(options, arguments);
    if (kept.code == TRM_EXIT_DONE)
        status = trm_pipes_deliver(&pipes, &err);
    if (status != TRM_OK)
        kept.code = fail(status, &err);
    if ((spec->farm || spec->reuse.helps) && kept.stop_signal)
        raise(kept.stop_signal);
    pipes.hurries = kept.code == TRM_EXIT_LAUNCH;
    trm_pipes_close(&pipes);
    trm_watchdog_stop();
    return kept.code;
}

static void release_others(void)
{
    trm_err err = {0};
    uint8_t digest[DIGEST_BYTES];
    trm_store_u32(digest, process.digest);
    if (send_message(digest, sizeof digest, &err) != TRM_OK)
        trm_warn("%s", err.text);
}

int trm_under_mpirun_end(int code)
{
    if (process.others_wait)
        release_others();
    if (process.is_lost && code != TRM_EXIT_DONE) {
        fflush(NULL);
        trm_manager_abort(code);
    } else if (!process.has_used_mpi && !trm_launch_is_watched()) {
        trm_manager_leave_unstarted();
    }
    memset(&process, 0, sizeof process);
    return code;
}
