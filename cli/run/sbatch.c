#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/sbatch.h"

#include "jobs/model/exit_code.h"
#include "runtime/base/diag.h"
#include "cli/args/help.h"
#include "cli/args/kernels.h"
#include "jobs/protocol/launched.h"
#include "cli/args/options.h"
#include "cli/args/sbatch_options.h"
#include "cli/args/usage.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* ---- The command line ------------------------------------------------------------------------------- */

typedef struct batch {
    trm_sbatch_arguments given;
    trm_options run;
    char program[PATH_MAX], directory[PATH_MAX];
} batch;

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
    const char *job = strrchr(self->run.spec.kernel_name, '/');
    job = job ? job + 1 : self->run.spec.kernel_name;
    size_t len = strspn(job, TRM_SBATCH_PLAIN);
    fprintf(out, "#SBATCH --job-name=%.*s\n", len ? (int)len : 7, len ? job : "trireme");
    if (!self->given.values[TRM_SBATCH_NODES])
        fputs("#SBATCH --nodes=1\n", out);
    for (unsigned i = 0; i < TRM_SBATCH_VALUES_COUNT; i++)
        if (self->given.values[i])
            fprintf(out, "#SBATCH --%s=%s\n", trm_sbatch_options[i].name, self->given.values[i]);
    if (self->run.ranks)
        fprintf(out, "#SBATCH --ntasks=%u\n", self->run.ranks);
    else
        fputs("#SBATCH --ntasks-per-node=1\n", out);
    if (!self->given.values[TRM_SBATCH_CPUS])
        fputs("#SBATCH --exclusive\n", out);
    if (!self->given.values[TRM_SBATCH_CPUS] && !self->given.values[TRM_SBATCH_MEMORY])
        fputs("#SBATCH --mem=0\n", out);
}

static bool has_option(const batch *self, const char *name)
{
    size_t len = strlen(name);
    for (int i = 1; i < self->given.argc && strcmp(self->given.argv[i], "--") != 0; i++)
        if (strncmp(self->given.argv[i], name, len) == 0 &&
            (!self->given.argv[i][len] || self->given.argv[i][len] == '='))
            return true;
    return false;
}

static void put_command(const batch *self, FILE *out)
{
    fputs("cd ", out);
    put_word(out, self->directory);
    fputs(" || exit\n", out);
    put_word(out, self->program);
    fputs(" run", out);
    if (!has_option(self, "--scratch"))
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
    "[ $status -ne 4 ] || [ -n \"$cancelled\" ] || scontrol requeue \"$SLURM_JOB_ID\"\n"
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
    trm_err err = {""};
    trm_status status = trm_sbatch_read(&self.given, argc, argv, &err);
    if (status == TRM_OK)
        status = trm_options_read(&self.run, self.given.argc, self.given.argv, false, &err);
    bool read = status == TRM_OK;
    int code = TRM_EXIT_DONE;
    if (read && self.run.spec.stdin_path) {
        read = false;
        status = trm_err_set(&err, TRM_EUSAGE, "a batch job has no standard input: save the data to a file");
    }
    if (read && trm_spec_is_passed_on(&self.run.spec)) { /* the job would be requeued forever */
        read = false;
        status = trm_err_set(&err, TRM_EUSAGE, "a batch job cannot resume with -o -: give -o FILE --single");
    }
    if (read && self.run.help) {
        trm_help_print("sbatch", false);
    } else if (read) {
        status = trm_kernel_find(&self.run.spec, &err);
        if (status == TRM_OK)
            code = trm_kernel_check(&self.run.spec);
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
