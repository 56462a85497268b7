/* The options that may differ between the launches of a job, but not between ranks. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/job_options/option_rows.h"

#include "cli/args/option_values.h"
#include "jobs/model/options/params.h"
#include "runtime/base/codec.h"

#include <stdio.h>
#include <stdlib.h>

#define HOUR_MS 3600000ull

/* "-" is standard output: see options_implied.c. */
static trm_status read_output(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    self->names_directory = *value && value[strlen(value) - 1] == '/';
    if (strcmp(value, "-") != 0)
        return trm_option_path(self, option, value, err);
    free(self->spec.output_dir);
    self->spec.output_dir = strdup(value);
    return self->spec.output_dir ? TRM_OK : trm_options_no_memory(err);
}

static trm_status read_skips(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    if (value)
        return trm_option_u32(self, option, value, err);
    self->spec.skips_max = TRM_SKIPS_DEFAULT;
    return TRM_OK;
}

static trm_status read_allow(void *target, const trm_option *option, const char *value, trm_err *err)
{
    return trm_warning_policy_allow((trm_warning_policy *)((char *)target + option->at), value, err);
}

static trm_status read_network(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    if (strcmp(value, "auto") == 0)
        self->network = TRM_NETWORK_AUTO;
    else if (strcmp(value, "fast") == 0)
        self->network = TRM_NETWORK_FAST;
    else if (strcmp(value, "tcp") == 0)
        self->network = TRM_NETWORK_TCP;
    else
        return trm_err_set(err, TRM_EUSAGE, "--network takes auto, fast or tcp, not '%s'", value);
    return TRM_OK;
}

static trm_status read_compress(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    trm_spec *spec = &self->spec;
    int64_t level = 1;
    if (strcmp(value, "auto") == 0)
        spec->compress = TRM_COMPRESS_AUTO;
    else if (strcmp(value, "none") == 0)
        spec->compress = TRM_COMPRESS_NONE;
    else if (strcmp(value, "zlib") == 0)
        spec->compress = TRM_COMPRESS_ZLIB;
    else if (strcmp(value, "zstd") == 0)
        spec->compress = TRM_COMPRESS_ZSTD;
    else if (strncmp(value, "zlib:", 5) == 0 && trm_parse_int(value + 5, &level) &&
             level >= TRM_CODEC_LEVEL_MIN && level <= TRM_CODEC_LEVEL_MAX)
        spec->compress = TRM_COMPRESS_ZLIB;
    else
        return trm_err_set(err, TRM_EUSAGE,
                           "--compress takes auto, none, zstd, zlib or zlib:%d … zlib:%d, not '%s'",
                           TRM_CODEC_LEVEL_MIN, TRM_CODEC_LEVEL_MAX, value);
    spec->compress_level = (int)level;
    return TRM_OK;
}

static trm_status read_mpirun_option(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    if (self->mpirun_options_count == TRM_MPIRUN_OPTIONS_MAX)
        return trm_err_set(err, TRM_EUSAGE, "--%s is given more than %u times", option->name,
                           TRM_MPIRUN_OPTIONS_MAX);
    char *copy = strdup(value);
    if (!copy)
        return trm_options_no_memory(err);
    self->mpirun_options[self->mpirun_options_count++] = copy;
    return TRM_OK;
}

static trm_status read_ranks(void *self, const trm_option *option, const char *value, trm_err *err)
{
    if (strcmp(value, "p") == 0) /* mpirun's spelling parses as -n p */
        return trm_err_set(err, TRM_EUSAGE, "unknown option -np: use -n N for the number of ranks");
    return trm_option_u32(self, option, value, err);
}

static trm_status read_help(void *self, const trm_option *option, const char *value, trm_err *err)
{
    *(bool *)trm_option_field(self, option) = true;
    return TRM_AGAIN;
}

static trm_status read_farm(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_spec *spec = &((trm_options *)target)->spec;
    spec->farm = true;
    spec->farm_commands = value ? strtoull(value, NULL, 10) : 0;
    return TRM_OK;
}

/* A word may be the name of a variable, or of a file. */
static trm_status read_unwatched(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_spec *spec = &((trm_options *)target)->spec;
    spec->unwatched.is_all |= !value;
    if (!value)
        return TRM_OK;
    if (!*value || strchr(value, '\n'))
        return trm_err_set(err, TRM_EUSAGE, "--unwatched= takes one path or the name of one variable");
    char *path = trm_options_absolute(value), *names = NULL;
    const char *earlier = spec->unwatched.names ? spec->unwatched.names : "";
    bool is_made = path && asprintf(&names, "%s%s\n%s\n", earlier, path, value) >= 0;
    free(path);
    if (!is_made)
        return trm_options_no_memory(err);
    free(spec->unwatched.names);
    spec->unwatched.names = names;
    return TRM_OK;
}

/* A list is read by the first rank, where the job's inputs are read too. */
static trm_status read_redo(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_spec *spec = &((trm_options *)target)->spec;
    char *names;
    if (strchr(value, '\n'))
        return trm_err_set(err, TRM_EUSAGE,
                           "--redo takes the first line of one record, or @LIST for several");
    if (asprintf(&names, "%s%s\n", spec->reuse.redo ? spec->reuse.redo : "", value) < 0)
        return trm_options_no_memory(err);
    free(spec->reuse.redo);
    spec->reuse.redo = names;
    return TRM_OK;
}

/* Two attempts at once would write the same restart files. */
static trm_status read_restartable(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    self->spec.is_restartable = self->spec.never_twice = true;
    return TRM_OK;
}

static const trm_option rows[] = {
    {'n', "ranks", "N", read_ranks, IN(ranks), 1, TRM_RANKS_MAX,
     "Number of ranks to start [one on this host]. With hosts, the default is their slots. In an allocation "
     "of whole hosts it is one per host, or one per 16 cores if the job shuffles.",
     OF_LAUNCHES, .group = TRM_GROUP_HOSTS, .is_common = true},
    {'o', "output", "DIR", read_output, SPEC(output_dir), 0, 0,
     "The output directory (required). - writes the result to standard output when the job is done. An "
     "existing directory must be empty, or hold a result or an unfinished run of the same job; see "
     "--overwrite.",
     .taken_by = TRM_IN_RUN, .remedy = {TRM_IN_TEST, "it prints the result, so leave out -o"},
     .group = TRM_GROUP_OUTPUT, .is_common = true},
    {'o', "output", "DIR", read_output, SPEC(output_dir), 0, 0, "Keep the results in DIR [print them].",
     .taken_by = TRM_IN_EACH, .group = TRM_GROUP_OUTPUT, .is_common = true},
    {0, "single", NULL, trm_option_flag, IN(single), 0, 0,
     "Write the result to one file, named by -o. It appears when it is complete.", .taken_by = TRM_IN_RUN,
     .ignored_by = TRM_IN_TEST, .remedy = {TRM_IN_EACH, "leave out -o, and redirect standard output"},
     .group = TRM_GROUP_OUTPUT},
    {0, "strict", NULL, trm_option_flag, SPEC(warnings.is_strict), 0, 0,
     "End with status 3, and publish nothing, if your kernel gives a warning. Finished work is kept.",
     OF_FULL_JOBS, .group = TRM_GROUP_MESSAGES},
    {0, "allow", "NAME", read_allow, SPEC(warnings), 0, 0,
     "Go on in spite of the doubt of this name. It can be repeated, and takes lists with commas. "
     "`trireme help warnings` lists the names.",
     .taken_by = TRM_IN_RUN | TRM_IN_EACH | TRM_IN_TEST, .group = TRM_GROUP_MESSAGES},
    {0, "overwrite", NULL, trm_option_flag, SPEC(overwrite), 0, 0,
     "Replace a job's output; other files in its directory are kept. The old result stays until the new one "
     "is complete. Trireme refuses a directory that no job created, and resumes an unfinished run of the "
     "same job.",
     OF_FULL_JOBS, .group = TRM_GROUP_OUTPUT, .is_common = true},
    {0, "line-max", "SIZE", trm_option_size, SPEC(line_bytes_max), 1, 1ull << 31,
     "Maximum line length [16M].", .taken_by = TRM_IN_RUN | TRM_IN_TEST, .group = TRM_GROUP_INPUT},
    {0, "record-max", "SIZE", trm_option_size, SPEC(record_bytes_max), 1, 1ull << 31,
     "Maximum size of a whole-file record or a value [64M].",
     .taken_by = TRM_IN_RUN | TRM_IN_EACH | TRM_IN_TEST, .group = TRM_GROUP_INPUT},
    {0, "gpu-shares", "N", trm_option_u32, SPEC(gpu_shares), 1, TRM_EXECUTORS_MAX,
     "Commands that may use one GPU at a time [1].", .taken_by = TRM_IN_EACH | TRM_IN_SERVE,
     .group = TRM_GROUP_RESOURCES},
    {0, "gpu-shares", "N", trm_option_u32, SPEC(gpu_shares), 1, TRM_EXECUTORS_MAX, NULL,
     .taken_by = TRM_IN_RUN},
    {0, "memory-overcommit", "on|off", trm_option_off, SPEC(no_overcommit), 0, 0,
     "Let a task reserve memory that it does not use [on]. With off, or with --skip-bad-records, malloc "
     "fails at the limit.",
     .taken_by = TRM_IN_RUN | TRM_IN_EACH, .group = TRM_GROUP_RESOURCES},
    {0, "max-attempts", "N", trm_option_u32, SPEC(attempts_max), 1, 100,
     "Maximum attempts per task [4]. If all of them fail, the job runs its other tasks and then fails.",
     OF_LAUNCHES, .group = TRM_GROUP_FAILURES},
    {0, "task-timeout", "TIME", trm_option_duration, SPEC(task_timeout_ms), 10, 8760 * HOUR_MS,
     "Time limit for one attempt of a task [no limit]. An attempt that takes longer fails.",
     .taken_by = TRM_IN_RUN, .ignored_by = TRM_IN_TEST, .remedy = {TRM_IN_EACH, "use --timeout"},
     .group = TRM_GROUP_FAILURES},
    {0, "io-timeout", "TIME", trm_option_duration, SPEC(io_timeout_ms), 1000, 8760 * HOUR_MS,
     "Time limit for one of Trireme's file system calls [330s]. If the job cannot continue without the call, "
     "it "
     "then stops with status 5. The rank gets no tasks while the call takes longer than TIME, or than 30s by "
     "default.",
     OF_LAUNCHES, .group = TRM_GROUP_FAILURES},
    {0, "skip-bad-records", "[=N]", read_skips, SPEC(skips_max), 1, TRM_SKIPS_MAX,
     "Skip up to N records that make the kernel fail [none; 100 without N]. Trireme counts them and saves "
     "them in skipped/ in the state directory.",
     .taken_by = TRM_IN_RUN, .ignored_by = TRM_IN_TEST,
     .remedy = {TRM_IN_EACH, "a failed command does not stop the others"}, .group = TRM_GROUP_FAILURES,
     .is_common = true},
    {0, "speculate", "on|off", trm_option_off, SPEC(never_twice), 0, 0,
     "Start a second attempt of a slow task on an idle executor [on]. The first attempt to finish counts.",
     .taken_by = TRM_IN_RUN, .ignored_by = TRM_IN_TEST, .group = TRM_GROUP_FAILURES},
    {0, "speculate", "on|off", trm_option_off, SPEC(never_twice), 0, 0,
     "Start a second attempt of a slow task that writes the output [off].", .taken_by = TRM_IN_EACH,
     .group = TRM_GROUP_FAILURES},
    {0, "compress", "auto|none|zstd|zlib[:LEVEL]", read_compress, 0, 0, 0,
     "Compress spills and shuffled data [auto]. auto measures whether compression saves time, and with which "
     "codec.",
     .taken_by = TRM_IN_RUN | TRM_IN_EACH | TRM_IN_TEST, .group = TRM_GROUP_RESOURCES},
    {0, "replicas", "N", trm_option_u32, SPEC(replicas), 1, TRM_REPLICAS_MAX,
     "Number of hosts that store each map output, 1 or 2 [1]. With 2, replicated maps do not run again when "
     "a host is lost.",
     OF_FULL_JOBS, .group = TRM_GROUP_FAILURES},
    {0, "restartable", NULL, read_restartable, 0, 0, 0,
     "Tasks or commands keep restart files of their own. They start even if the time limit will cut them "
     "off, which gives status 4. It implies --speculate off.",
     OF_LAUNCHES, .group = TRM_GROUP_FAILURES},
    {0, "checkpoints", "on|off", trm_option_off, SPEC(no_checkpoints), 0, 0,
     "Save intermediate data in the state directory [on]. A job does so whenever that is much cheaper than "
     "computing it again, and before a time limit. The next launch then needs no scratch from this one.",
     .taken_by = TRM_IN_RUN, .group = TRM_GROUP_FAILURES},
    {0, "adopt", NULL, trm_option_flag, SPEC(reuse.adopts), 0, 0,
     "Declare that the stored results still hold. Use it when the kernel, a library, a "
     "parameter or a file has changed. It computes nothing, and leaves the result alone.",
     .taken_by = TRM_IN_RUN, .group = TRM_GROUP_FAILURES, .is_common = true},
    {0, "redo", "RECORD", read_redo, 0, 0, 0,
     "Compute the case of this record again. @LIST names a file with one on each line; may be repeated. "
     "Name it as `trireme cases` does, or all cases of a job as job:NAME. With --adopt, the next run "
     "computes them.",
     .taken_by = TRM_IN_RUN, .group = TRM_GROUP_FAILURES, .is_common = true},
    {0, "dry-run", NULL, trm_option_flag, SPEC(reuse.is_dry_run), 0, 0,
     "Print the cases that the command would compute, and why. It changes nothing.", .taken_by = TRM_IN_RUN,
     .group = TRM_GROUP_FAILURES},
    {0, "finished", NULL, trm_option_flag, SPEC(reuse.is_partial), 0, 0,
     "Print the result of the cases that are done so far. It changes nothing, so it also works while the "
     "job runs.",
     .taken_by = TRM_IN_RUN, .group = TRM_GROUP_OUTPUT, .is_common = true},
    {0, "private-dir", NULL, trm_option_flag, SPEC(private_dir), 0, 0,
     "Start each case in a directory of its own. Use it for code that writes files with fixed names. It "
     "finds the "
     "files of this directory there, and what it leaves is kept in the output's _files.",
     .taken_by = TRM_IN_RUN | TRM_IN_TEST | TRM_IN_EACH, .group = TRM_GROUP_RESOURCES, .is_common = true},
    {0, "same-process", NULL, trm_option_flag, SPEC(same_process), 0, 0,
     "Run cases in their executor's process, where they share its globals, and store them only with --reuse.",
     .taken_by = TRM_IN_RUN | TRM_IN_TEST, .group = TRM_GROUP_RESOURCES},
    {0, "unwatched", "[=NAME]", read_unwatched, 0, 0, 0,
     "Do not watch which files and variables tasks use, as for a debugger. With a NAME, leave out only that "
     "file, directory or variable; may be repeated.",
     .taken_by = TRM_IN_RUN | TRM_IN_EACH, .group = TRM_GROUP_FAILURES},
    {0, "state", "DIR", trm_option_path, SPEC(state_dir), 0, 0,
     "Directory for the job's log, status and events [.trireme in the output].", OF_FULL_JOBS,
     .group = TRM_GROUP_FAILURES},
    {0, "election-timeout", "TIME", trm_option_duration, SPEC(election_timeout_ms), 50, HOUR_MS,
     "Elect a new leader if the current one is silent for this long [1s].", OF_LAUNCHES,
     .group = TRM_GROUP_FAILURES},
    {0, "voters", "N", trm_option_u32, SPEC(voters), 1, TRM_VOTERS_MAX,
     "Maximum number of ranks that vote on the job's log, up to 15 [5]. An even number is rounded down. "
     "A majority of them must stay alive. With 1, losing rank 0 requires a new launch.",
     OF_LAUNCHES, .group = TRM_GROUP_FAILURES},
    {0, "unsafe-recover", NULL, trm_option_flag, SPEC(unsafe_recover), 0, 0,
     "Resume even without a majority of the last launch's logs. Tasks recorded only in the missing logs run "
     "again.",
     OF_FULL_JOBS, .group = TRM_GROUP_FAILURES},
    {0, "host", "LIST", trm_option_text, IN(hosts), 0, 0, "Hosts, in mpirun's syntax: a:2,b:2.", OF_LAUNCHES,
     .group = TRM_GROUP_HOSTS},
    {0, "hostfile", "FILE", trm_option_path, IN(hostfile), 0, 0, "A host file, in mpirun's syntax.",
     OF_LAUNCHES, .group = TRM_GROUP_HOSTS},
    {0, "relaunch", "N", trm_option_u32, IN(relaunches), 0, TRM_RELAUNCHES_MAX,
     "How many times to relaunch mpirun if it is lost [2]. A relaunch omits unreachable hosts from --host, "
     "--hostfile and a Slurm allocation.",
     OF_LAUNCHES, .group = TRM_GROUP_FAILURES},
    {0, "start-timeout", "TIME", trm_option_duration, IN(start_timeout_ms), 100, 24 * HOUR_MS,
     "Time limit for starting the ranks, and again for initialising MPI [5m]. After that Trireme terminates "
     "mpirun and exits with status 5.",
     OF_LAUNCHES, .group = TRM_GROUP_HOSTS},
    {0, "time-left", "TIME", trm_option_duration, IN(time_left_ms), TRM_TIME_LEFT_MS_MIN, 8760 * HOUR_MS,
     "Time limit for Trireme as a whole, at least 30s [the batch job's remaining time]. Trireme starts no "
     "task that "
     "cannot finish in time, and stops with exit status 4. Run the same command to resume.",
     OF_LAUNCHES, .group = TRM_GROUP_HOSTS},
    {0, "network", "auto|fast|tcp", read_network, 0, 0, 0,
     "The network between hosts [auto]. auto uses a fast network where MPI is expected to survive the death "
     "of a rank on it. fast leaves the choice to MPI; a death may then cost a relaunch. tcp tolerates "
     "failures best, and overrides the site's settings.",
     OF_LAUNCHES, .group = TRM_GROUP_HOSTS},
    {0, "mpirun", "PROGRAM", trm_option_text, IN(mpirun), 0, 0,
     "The program that starts the ranks [the mpirun of the MPI that Trireme was built with; else the mpiexec "
     "of PALS, or srun].",
     OF_LAUNCHES, .group = TRM_GROUP_HOSTS},
    {0, "mpirun-option", "ARG", read_mpirun_option, 0, 0, 0, "One more argument for mpirun; may be repeated.",
     OF_LAUNCHES, .group = TRM_GROUP_HOSTS},
    {0, "metrics", "FILE", trm_option_path, IN(metrics), 0, 0,
     "Write Prometheus metrics to FILE. Trireme updates it every five seconds and at the end, on the host "
     "where the command runs. The textfile collector of node_exporter reads files whose names end in .prom.",
     OF_LAUNCHES, .group = TRM_GROUP_MESSAGES},
    {0, "report-bindings", NULL, trm_option_flag, SPEC(report_bindings), 0, 0,
     "Print which executor runs on which core.", OF_LAUNCHES, .group = TRM_GROUP_MESSAGES},
    {0, "farm", "[=COMMANDS]", read_farm, 0, 0, 0, NULL, OF_FULL_JOBS}, /* `each` and `serve` give these */
    {0, "work-on", "QUEUE", trm_option_path, SPEC(queue.dir), 0, 0, NULL, OF_FULL_JOBS},
    {0, "work-as", "N", trm_option_u64, SPEC(queue.allocation), 1, INT64_MAX, NULL, OF_FULL_JOBS},
    {0, "work-farm", "ID", trm_option_u64, SPEC(queue.farm), 1, INT64_MAX, NULL, OF_FULL_JOBS},
    {0, "work-idle", "MS", trm_option_u64, SPEC(queue.idle_ms), 0, INT64_MAX, NULL, OF_FULL_JOBS},
    {0, "work-collects", NULL, trm_option_flag, SPEC(queue.writes_output), 0, 0, NULL, OF_FULL_JOBS},
    {0, "reuse-as", "N", trm_option_u32, SPEC(reuse.launch), 1, UINT32_MAX, NULL,
     .taken_by = TRM_IN_RUN}, /* cli/run/reuse_member.h */
    {0, "reuse-default", NULL, trm_option_flag, SPEC(reuse.is_default), 0, 0, NULL, .taken_by = TRM_IN_RUN},
    {0, "reuse-helps", NULL, trm_option_flag, SPEC(reuse.helps), 0, 0, NULL, .taken_by = TRM_IN_RUN},
    {0, "reuse-token", "N", trm_option_u64, SPEC(reuse.token), 1, UINT64_MAX, NULL, .taken_by = TRM_IN_RUN},
    {0, "transient", NULL, trm_option_flag, SPEC(transient), 0, 0, NULL, OF_FULL_JOBS},
    {0, "whole-hosts", NULL, trm_option_flag, IN(whole_hosts), 0, 0, NULL, OF_FULL_JOBS},
    {'q', "quiet", NULL, trm_option_flag, SPEC(quiet), 0, 0, "Print errors only.",
     .taken_by = TRM_IN_RUN | TRM_IN_EACH | TRM_IN_TEST | TRM_IN_SERVE, .group = TRM_GROUP_MESSAGES},
    {'v', "verbose", NULL, trm_option_flag, SPEC(verbose), 0, 0, "Print more.", OF_LAUNCHES,
     .group = TRM_GROUP_MESSAGES},
    {'h', "help", NULL, read_help, IN(help), 0, 0,
     "Print this text. -h prints one line for each common option.",
     .taken_by = TRM_IN_RUN | TRM_IN_EACH | TRM_IN_TEST, .group = TRM_GROUP_MESSAGES},
};

const trm_option_rows trm_launch_rows = {TRM_DECIDES_LAUNCH, rows, sizeof rows / sizeof rows[0]};
