#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/sbatch.h"

#include "jobs/model/exit_code.h"
#include "runtime/base/diag.h"
#include "cli/args/borrowed_options.h"
#include "cli/args/farm_options.h"
#include "cli/args/help.h"
#include "cli/args/kernels.h"
#include "jobs/protocol/launched.h"
#include "cli/args/options.h"
#include "cli/args/sbatch_options.h"
#include "cli/args/usage.h"
#include "cli/run/sbatch_serve.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define PARTITION_HINT "-p sets a parameter of the job: for Slurm's partition, write --partition %.60s"

/* ---- The command line ------------------------------------------------------------------------------- */

typedef struct batch {
    trm_sbatch_arguments given;
    trm_options run;
    bool has_scratch;
    trm_queue_path queue; /* that it serves; "": it runs a job or a farm */
    char program[PATH_MAX], directory[PATH_MAX];
} batch;

static trm_status read_run(batch *self, int argc, char **argv, trm_err *err)
{
    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++)
        self->has_scratch |= strcmp(argv[i], "--scratch") == 0 || strncmp(argv[i], "--scratch=", 10) == 0;
    trm_status status = trm_options_read(&self->run, argc, argv, false, err);
    if (status == TRM_OK && self->run.spec.stdin_path)
        return trm_err_set(err, TRM_EUSAGE, "a batch job has no standard input: save the data to a file");
    if (status == TRM_OK && trm_spec_is_passed_on(&self->run.spec)) /* the job would be requeued forever */
        return trm_err_set(err, TRM_EUSAGE, "a batch job cannot resume with -o -: give %s",
                           self->given.is_farm ? "-o DIR" : "-o FILE --single");
    return status;
}

static trm_status check_farm(const trm_farm_options *farm, trm_err *err)
{
    trm_queue_halt halt;
    unsigned jobs;
    if (!farm->has_output)
        return trm_err_set(err, TRM_EUSAGE, "a batch job cannot resume without an output: give -o DIR");
    for (unsigned i = 0; i < farm->sources; i++) {
        const char *file = farm->source[i].file;
        if (file && (strcmp(file, "-") == 0 || strncmp(file, "/dev/fd/", 8) == 0))
            return trm_err_set(
                err, TRM_EUSAGE,
                "a batch job has no standard input or pipes: give the values after %s, or a file "
                "of them after %s",
                farm->list_mark, farm->file_mark);
    }
    trm_status status = farm->jobs ? trm_farm_jobs_read(&jobs, farm->jobs, 1, err) : TRM_OK;
    return status == TRM_OK ? trm_farm_halt_read(&halt, farm->halt, 1, err) : status;
}

static bool is_own_option(const char *word)
{
    for (const trm_option *at = trm_sbatch_options; at < trm_sbatch_options + TRM_SBATCH_OPTIONS_COUNT; at++)
        if (word[1] == at->letter || (word[1] == '-' && strcspn(word + 2, "=") == strlen(at->name) &&
                                      strncmp(word + 2, at->name, strlen(at->name)) == 0))
            return true;
    return false;
}

/* Returns NAME of the first `-p NAME` without a value, which is how sbatch takes a partition; or NULL. */
static const char *find_partition(int argc, const char *const *argv)
{
    for (int i = 0; i < argc; i++) {
        if (strncmp(argv[i], "-p", 2) != 0)
            continue;
        const char *name = argv[i] + 2;
        if (!name[0] && i + 1 < argc)
            name = argv[i + 1];
        if (!strchr(name, '='))
            return name;
    }
    return NULL;
}

/* Slurm's letters mean something else after 'each'. */
static trm_status check_letters(const trm_farm_options *farm, trm_err *err)
{
    const char *partition = find_partition(farm->run_count, farm->run);
    if (partition)
        return trm_err_set(err, TRM_EUSAGE, PARTITION_HINT " before 'each'", partition);
    return TRM_OK;
}

static trm_status warn_of_nodes(const batch *self, const trm_farm_options *farm, trm_err *err)
{
    trm_warnings doubts = {0};
    if (farm->per_command != UINT32_MAX && farm->per_command > 1 && !self->given.values[TRM_SBATCH_NODES])
        trm_warnings_addf(
            &doubts,
            "after 'each', -N %u gives each command %u values, and the job gets one node: for "
            "the number of nodes, put -N or --nodes before 'each', also if it is 1 [option-meaning]",
            farm->per_command, farm->per_command);
    trm_status status = trm_warnings_judge(&doubts, &self->run.spec.warnings, err);
    if (status == TRM_OK)
        trm_warnings_show(&doubts, 0, &self->run.spec.warnings);
    return status;
}

/* Reads the options that the farm gives to its job. */
static trm_status read_farm(batch *self, trm_err *err)
{
    static const char *const head[] = {"run", "each", "--farm=0"};
    enum { HEAD = sizeof head / sizeof head[0] };
    trm_farm_options farm;
    trm_status status = trm_farm_options_read(&farm, self->given.argc, self->given.argv, err);
    self->run.help = farm.help;
    if (farm.unknown && is_own_option(farm.unknown))
        trm_err_set(err, status, "%.60s is an option of `trireme sbatch`: put it before 'each'",
                    farm.unknown);
    if (status == TRM_OK && !farm.help)
        status = check_letters(&farm, err);
    if (status == TRM_OK && !farm.help)
        status = check_farm(&farm, err);
    if (status == TRM_OK && !farm.help) {
        char **argv = calloc(HEAD + (size_t)farm.run_count + 1, sizeof *argv);
        for (int i = 0; argv && i < HEAD + farm.run_count; i++)
            argv[i] = (char *)(uintptr_t)(i < HEAD ? head[i] : farm.run[i - HEAD]);
        status = argv ? read_run(self, HEAD + farm.run_count, argv, err)
                      : trm_err_set(err, TRM_ENOMEM, "no memory for the arguments");
        free(argv);
    }
    if (status == TRM_OK && !farm.help)
        status = warn_of_nodes(self, &farm, err);
    /* The job may wait for hours before `each` could say this. */
    if (status == TRM_OK && !farm.help)
        status = trm_borrowed_options_check(TRM_IN_EACH, farm.run, farm.run_count, err);
    trm_farm_options_close(&farm);
    return status;
}

/* Whether `command` follows an option that sbatch has passed on. */
static bool is_late(const trm_sbatch_arguments *given, const char *command)
{
    for (int i = 2; i < given->argc; i++)
        if (strcmp(given->argv[i], command) == 0)
            return given->argv[1][0] == '-';
    return false;
}

static trm_status refuse_before(const trm_sbatch_arguments *given, const char *command, trm_err *err)
{
    const char *word = given->argv[1], *partition = find_partition(2, (const char *const *)given->argv + 1);
    if (partition)
        return trm_err_set(err, TRM_EUSAGE, PARTITION_HINT, partition);
    trm_syntax of_serve = trm_syntax_for(trm_queue_options_syntax(), TRM_IN_SERVE);
    if (!trm_syntax_find(&of_serve, word) && !trm_farm_option_is_known(word))
        return trm_err_set(err, TRM_EUSAGE,
                           "unknown option %.60s: give Slurm's other options to sbatch, as in `trireme "
                           "sbatch … | sbatch --qos=long`",
                           word);
    return trm_err_set(err, TRM_EUSAGE,
                       "only options of `trireme sbatch` may come before '%s': put '%s' after it", command,
                       word);
}

static trm_status read_serve(batch *self, trm_err *err)
{
    trm_serve_options serve;
    const char *partition = find_partition(self->given.argc, (const char *const *)self->given.argv);
    trm_status status = trm_sbatch_serve_read(&self->given, &serve, self->queue, err);
    self->run.ranks = serve.run.ranks;
    if (status == TRM_OK && !serve.given.idle && !serve.run.spec.quiet)
        trm_info(
            "without --idle TIME, the job keeps its hosts until its time limit even if the queue is empty");
    trm_serve_options_close(&serve);
    if (status == TRM_EUSAGE && partition)
        return trm_err_set(err, TRM_EUSAGE, PARTITION_HINT, partition);
    return status;
}

static trm_status read_command(batch *self, int argc, char **argv, trm_err *err)
{
    trm_status status = trm_sbatch_read(&self->given, argc, argv, err);
    if (status != TRM_OK || self->given.is_farm)
        return status == TRM_OK ? read_farm(self, err) : status;
    status = read_run(self, self->given.argc, self->given.argv, err);
    /* A job needs -o, which `trireme serve` lacks, so a kernel may have that name. */
    if (status != TRM_OK && self->given.argc > 1 && strcmp(self->given.argv[1], "serve") == 0)
        return read_serve(self, err);
    if (status != TRM_OK && is_late(&self->given, "serve"))
        return refuse_before(&self->given, "serve", err);
    if (status == TRM_OK ? !self->run.help && strcmp(self->run.spec.kernel_name, "each") == 0
                         : is_late(&self->given, "each"))
        return refuse_before(&self->given, "each", err);
    return status;
}

static trm_status find_places(batch *self, trm_err *err)
{
    ssize_t len = readlink("/proc/self/exe", self->program, sizeof self->program - 1);
    if (len <= 0 || !getcwd(self->directory, sizeof self->directory))
        return trm_err_errno(err, TRM_ELAUNCH, errno,
                             "cannot determine the path of this program or of the working directory");
    return TRM_OK;
}

/* ---- The script --------------------------------------------------------------------------------------- */

static void put_word(FILE *out, const char *word)
{
    if (word[0] && !word[strspn(word, TRM_SBATCH_PLAIN)]) {
        fputs(word, out);
        return;
    }
    putc('\'', out);
    for (; *word; word++)
        *word == '\'' ? fputs("'\\''", out) : putc(*word, out);
    putc('\'', out);
}

static void put_resources(const batch *self, FILE *out)
{
    const char *name = self->queue[0] ? "serve" : self->run.spec.kernel_name, *job = strrchr(name, '/');
    job = job ? job + 1 : name;
    size_t len = strspn(job, TRM_SBATCH_PLAIN);
    fprintf(out, "#SBATCH --job-name=%.*s\n", len ? (int)len : 7, len ? job : "trireme");
    if (!self->given.values[TRM_SBATCH_NODES])
        fputs("#SBATCH --nodes=1\n", out);
    for (unsigned i = 0; i < TRM_SBATCH_VALUES_COUNT; i++)
        if (self->given.values[i])
            fprintf(out, "#SBATCH --%s=%s\n", trm_sbatch_options[i].name, self->given.values[i]);
    if (self->run.spec.gpus && !self->given.values[TRM_SBATCH_GPUS])
        fprintf(out, "#SBATCH --gpus-per-node=%u\n", self->run.spec.gpus);
    if (self->run.ranks)
        fprintf(out, "#SBATCH --ntasks=%u\n", self->run.ranks);
    else
        fputs("#SBATCH --ntasks-per-node=1\n", out);
    if (!self->given.values[TRM_SBATCH_CPUS])
        fputs("#SBATCH --exclusive\n", out);
    if (!self->given.values[TRM_SBATCH_CPUS] && !self->given.values[TRM_SBATCH_MEMORY])
        fputs("#SBATCH --mem=0\n", out);
}

static void put_command(const batch *self, FILE *out)
{
    fputs("cd ", out);
    put_word(out, self->directory);
    fputs(" || exit\n", out);
    put_word(out, self->program);
    if (self->queue[0]) {
        fputs(" serve --queue ", out);
        put_word(out, self->queue);
    } else {
        fputs(self->given.is_farm ? " each" : " run", out);
    }
    if (!self->has_scratch)
        fputs(" --scratch \"${SLURM_TMPDIR:-${TMPDIR:-/tmp}}\"", out);
    for (int i = 1; i < self->given.argc; i++) {
        putc(' ', out);
        put_word(out, self->given.argv[i]);
    }
    fputs(" &\n", out);
}

static const char head[] = "#SBATCH --output=%x-%j.out\n"
                           "#SBATCH --open-mode=append\n"
                           "#SBATCH --requeue\n"
                           "#SBATCH --no-kill\n"
                           "\n"
                           "# The job stops before the time limit. Slurm then queues this script again, and "
                           "the same command resumes\n"
                           "# the job. scancel sends TERM: then the job stops for good.\n"
                           "cancelled=\n"
                           "trap 'cancelled=yes; kill -TERM $!' TERM\n"
                           "\n";

static const char tail[] =
    "for _ in 1 2 3; do # a signal ends the wait, not the job\n"
    "    wait $!\n"
    "    status=$?\n"
    "    [ $status -gt 128 ] || break\n"
    "done\n"
    "id=$SLURM_JOB_ID\n"
    "[ \"$id\" != \"${SLURM_ARRAY_JOB_ID:-}\" ] || id=${id}_$SLURM_ARRAY_TASK_ID # not the whole array\n"
    "[ $status -ne 4 ] || [ -n \"$cancelled\" ] || scontrol requeue \"$id\"\n"
    "exit $status\n";

/* The caller frees the result. Returns NULL if out of memory. */
static char *make_script(const batch *self, size_t *len)
{
    char *text = NULL;
    FILE *out = open_memstream(&text, len);
    if (!out)
        return NULL;
    fputs("#!/bin/sh\n", out);
    put_resources(self, out);
    fputs(head, out);
    put_command(self, out);
    fputs(tail, out);
    if (fclose(out) == 0)
        return text;
    free(text);
    return NULL;
}

/* ---- Printing and submitting ------------------------------------------------------------------------ */

/* Passes the script directly to sbatch, without a shell. Returns only on failure. */
static trm_status submit(const char *script, size_t len, trm_err *err)
{
    int fd = memfd_create("trireme-sbatch", MFD_CLOEXEC);
    if (fd < 0 || write(fd, script, len) != (ssize_t)len || lseek(fd, 0, SEEK_SET) ||
        dup2(fd, STDIN_FILENO) < 0)
        return trm_err_errno(err, TRM_ELAUNCH, errno, "cannot write the script");
    trm_launched_forget_job();
    execlp("sbatch", "sbatch", (char *)NULL);
    return trm_err_errno(err, TRM_ELAUNCH, errno, "cannot start sbatch");
}

static trm_status write_script(batch *self, trm_err *err)
{
    size_t len;
    trm_status status = find_places(self, err);
    if (status != TRM_OK)
        return status;
    char *script = make_script(self, &len);
    if (!script)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the script");
    if (self->given.submit)
        status = submit(script, len, err);
    else
        fwrite(script, 1, len, stdout);
    free(script);
    return status;
}

int trm_sbatch_command(int argc, char **argv)
{
    batch self = {.given.submit = false};
    trm_err err = {0};
    trm_status status = read_command(&self, argc, argv, &err);
    bool read = status == TRM_OK;
    int code = TRM_EXIT_DONE;
    if (read && self.run.help) {
        trm_help_print("sbatch", false);
    } else if (read && self.queue[0]) {
        status = write_script(&self, &err);
    } else if (read) {
        status = trm_kernel_find(&self.run.spec, &err);
        if (status == TRM_OK && !self.given.is_farm)
            code = trm_kernel_check(&self.run.spec);
        const char *partition = find_partition(self.given.argc, (const char *const *)self.given.argv);
        if (code == TRM_EXIT_USAGE && partition)
            trm_info(PARTITION_HINT, partition);
        if (status == TRM_OK && code == TRM_EXIT_DONE)
            status = write_script(&self, &err);
    }
    if (status != TRM_OK) {
        trm_error("%s", err.text);
        code = (int)trm_exit_code_of(status);
    }
    if (!read && code == TRM_EXIT_USAGE)
        trm_help_hint("sbatch");
    trm_options_close(&self.run);
    free(self.given.argv);
    return code;
}
