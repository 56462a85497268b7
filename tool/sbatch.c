#include "config.h" /* system extensions, before any header of the system */

#include "tool/sbatch.h"

#include "jobs/exit_code.h"
#include "runtime/diag.h"
#include "tool/help.h"
#include "tool/kernels.h"
#include "tool/launched.h"
#include "tool/options.h"
#include "tool/sbatch_options.h"
#include "tool/usage.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* ---- The command line ------------------------------------------------------------------------------- */

/* Characters allowed in values: sbatch parses #SBATCH lines by its own rules. */
#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.,:+-/%@="

typedef struct batch {
    const char *values[TRM_SBATCH_VALUES_COUNT]; /* borrowed; NULL: not given */
    bool submit;
    int argc; /* the command line of `trireme run` */
    char **argv;
    trm_options run;
    char program[PATH_MAX], directory[PATH_MAX];
} batch;

/* Returns the index of option `arg`, or TRM_SBATCH_OPTIONS_COUNT. Sets *value to its attached value, or NULL.
 */
static unsigned find_option(const char *arg, const char **value)
{
    for (unsigned i = 0; i < TRM_SBATCH_OPTIONS_COUNT; i++) {
        size_t len = strlen(trm_sbatch_options[i].name);
        if (strncmp(arg, "--", 2) == 0 && strncmp(arg + 2, trm_sbatch_options[i].name, len) == 0 &&
            (!arg[2 + len] || arg[2 + len] == '=')) {
            *value = arg[2 + len] ? arg + 3 + len : NULL;
            return i;
        }
        if (trm_sbatch_options[i].letter && arg[0] == '-' && arg[1] == trm_sbatch_options[i].letter) {
            *value = arg[2] ? arg + 2 : NULL;
            return i;
        }
    }
    return TRM_SBATCH_OPTIONS_COUNT;
}

static trm_status take_value(batch *self, unsigned option, const char *value, trm_err *err)
{
    if (option == TRM_SBATCH_SUBMIT) {
        self->submit = true;
        return value ? trm_err_set(err, TRM_EUSAGE, "--submit takes no value") : TRM_OK;
    }
    if (!value || !value[0] || value[strspn(value, PLAIN)])
        return trm_err_set(err, TRM_EUSAGE, "--%s takes %s, not '%s'", trm_sbatch_options[option].name,
                           trm_sbatch_options[option].argument, value ? value : "");
    self->values[option] = value;
    return TRM_OK;
}

/* Extracts this command's own options from any position; arguments after "--" are inputs. */
static trm_status read_arguments(batch *self, int argc, char **argv, trm_err *err)
{
    trm_status status = TRM_OK;
    bool ended = false;
    self->argv = calloc((size_t)argc + 1, sizeof *self->argv);
    if (!self->argv)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the arguments");
    for (int i = 0; i < argc && status == TRM_OK; i++) {
        const char *value = NULL;
        ended = ended || strcmp(argv[i], "--") == 0;
        unsigned option = i == 0 || ended ? TRM_SBATCH_OPTIONS_COUNT : find_option(argv[i], &value);
        if (option == TRM_SBATCH_OPTIONS_COUNT)
            self->argv[self->argc++] = argv[i];
        else
            status = take_value(self, option, value || option == TRM_SBATCH_SUBMIT ? value : argv[++i], err);
    }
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
    if (word[0] && !word[strspn(word, PLAIN)]) {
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
    size_t len = strspn(job, PLAIN);
    fprintf(out, "#SBATCH --job-name=%.*s\n", len ? (int)len : 7, len ? job : "trireme");
    if (!self->values[TRM_SBATCH_NODES])
        fputs("#SBATCH --nodes=1\n", out);
    for (unsigned i = 0; i < TRM_SBATCH_VALUES_COUNT; i++)
        if (self->values[i])
            fprintf(out, "#SBATCH --%s=%s\n", trm_sbatch_options[i].name, self->values[i]);
    if (self->run.ranks)
        fprintf(out, "#SBATCH --ntasks=%u\n", self->run.ranks);
    else
        fputs("#SBATCH --ntasks-per-node=1\n", out);
    if (!self->values[TRM_SBATCH_CPUS])
        fputs("#SBATCH --exclusive\n", out);
    if (!self->values[TRM_SBATCH_CPUS] && !self->values[TRM_SBATCH_MEMORY])
        fputs("#SBATCH --mem=0\n", out);
}

static bool has_option(const batch *self, const char *name)
{
    size_t len = strlen(name);
    for (int i = 1; i < self->argc && strcmp(self->argv[i], "--") != 0; i++)
        if (strncmp(self->argv[i], name, len) == 0 && (!self->argv[i][len] || self->argv[i][len] == '='))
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
    for (int i = 1; i < self->argc; i++) {
        putc(' ', out);
        put_word(out, self->argv[i]);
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
    if (self->submit)
        status = submit(script, len, err);
    else
        fwrite(script, 1, len, stdout);
    free(script);
    return status;
}

int trm_sbatch_command(int argc, char **argv)
{
    batch self = {.submit = false};
    trm_err err = {""};
    trm_status status = read_arguments(&self, argc, argv, &err);
    if (status == TRM_OK)
        status = trm_options_read(&self.run, self.argc, self.argv, false, &err);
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
    free(self.argv);
    return code;
}
