#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/options_implied.h"

#include "cli/args/option_values.h"
#include "cli/args/output_format.h"
#include "cli/args/reuse_options.h"
#include "cli/args/temporary_place.h"
#include "jobs/model/names.h"
#include "jobs/protocol/launched.h"
#include "launcher/rendezvous.h"
#include "runtime/base/clock.h"
#include "runtime/os/shared_files.h"

#include <assert.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* The job is the first argument, unless a command or the program itself is the job. */
static trm_status take_job(trm_spec *spec, trm_err *err)
{
    if (!spec->own_program && !spec->kernel_name) {
        if (!spec->inputs_count)
            return trm_err_set(err, TRM_EUSAGE, "missing job (`trireme jobs` lists the installed jobs)");
        spec->kernel_name = spec->inputs[0];
        memmove(spec->inputs, spec->inputs + 1, --spec->inputs_count * sizeof *spec->inputs);
    }
    for (unsigned i = 0; i < spec->inputs_count; i++)
        if (!spec->inputs[i][0])
            return trm_err_set(err, TRM_EUSAGE, "an input's name is empty");
    return TRM_OK;
}

/* Chooses the directory from which the launcher delivers the result (pipes.h). For `-o -` the launcher
 * generates a name and passes it to its ranks. */
static trm_status place_output(trm_options *self, trm_err *err)
{
    trm_spec *spec = &self->spec;
    const char *told = trm_launch_is_watched() ? getenv(TRM_OUTPUT_VARIABLE) : NULL;
    bool passed_on = strcmp(spec->output_dir, "-") == 0;
    if (!passed_on && !self->single)
        return TRM_OK;
    if (spec->state_dir)
        return trm_err_set(err, TRM_EUSAGE, "--state requires an output directory and cannot be used with %s",
                           passed_on ? "standard output" : "a single file");
    spec->result = spec->output_dir;
    if (!passed_on) {
        spec->output_dir = malloc(PATH_MAX);
        return spec->output_dir && trm_single_name(spec->result, spec->output_dir, PATH_MAX) == TRM_OK
                   ? TRM_OK
                   : trm_options_no_memory(err);
    }
    spec->output_dir = told ? strdup(told) : NULL;
    const char *place = told || access(".", W_OK) ? spec->scratch_dir : ".";
    if (!told && spec->has_commands && place != spec->scratch_dir)
        place = trm_temporary_place(self, place);
    char *here = told ? NULL : trm_options_absolute(place);
    if (here && asprintf(&spec->output_dir, "%s/.trireme-%016" PRIx64 "/out", here, trm_clock_entropy()) < 0)
        spec->output_dir = NULL;
    free(here);
    return spec->output_dir ? TRM_OK : trm_options_no_memory(err);
}

/* Returns the name in "NAME", "INPUT=NAME", "@NAME" or "INPUT=@NAME" if it stands for a descriptor of this
 * process, which no rank has: "-", /dev/stdin, or what a shell passes for <(command). Otherwise NULL. */
static const char *find_pipe(const char *input, int *fd)
{
    const char *name = strchr(input, '=');
    uint64_t number = STDIN_FILENO;
    name = name ? name + 1 : input;
    name += *name == '@';
    const char *digits = strncmp(name, "/dev/fd/", 8) == 0          ? name + 8
                         : strncmp(name, "/proc/self/fd/", 14) == 0 ? name + 14
                                                                    : NULL;
    bool found = digits ? trm_read_u64(digits, strlen(digits), &number) && number <= INT32_MAX
                        : strcmp(name, "-") == 0 || strcmp(name, "/dev/stdin") == 0;
    *fd = (int)number;
    return found ? name : NULL;
}

static trm_status place_stdin(trm_spec *spec, trm_err *err)
{
    const char *output = spec->result && !trm_spec_is_passed_on(spec) ? spec->result : spec->output_dir;
    assert(output);
    const char *name = strrchr(output, '/') + 1;
    for (unsigned i = 0, count = 0; i < spec->inputs_count; i++) {
        char *kept = NULL, path[PATH_MAX];
        unsigned number = 0;
        int fd;
        const char *at = find_pipe(spec->inputs[i], &fd);
        if (!at)
            continue;
        while (number < count && spec->pipes[number] != fd)
            number++;
        if (number == TRM_PIPES_MAX)
            return trm_err_set(err, TRM_EUSAGE, "more than %u inputs are pipes: save some to files",
                               TRM_PIPES_MAX);
        spec->pipes[number] = fd;
        count += number == count;
        spec->more_pipes = count - 1;
        if (!spec->stdin_path &&
            asprintf(&spec->stdin_path, "%.*s.%s.stdin", (int)(name - output), output, name) < 0) {
            spec->stdin_path = NULL;
            return trm_options_no_memory(err);
        }
        if (!trm_spec_pipe_path(spec, number, path, sizeof path))
            return trm_err_set(err, TRM_EUSAGE, "the output's path is too long");
        if (asprintf(&kept, "%.*s%s", (int)(at - spec->inputs[i]), spec->inputs[i], path) < 0)
            return trm_options_no_memory(err);
        free(spec->inputs[i]);
        spec->inputs[i] = kept;
    }
    return TRM_OK;
}

/* Under the user's own mpirun, a stored job may have a directory of that name, and keeps it. */
static bool can_deliver_file(const trm_options *self)
{
    struct stat about;
    if (trm_launch_token() || trm_launched_as(self->ranks) == TRM_LAUNCHED_ALONE)
        return true;
    if (self->spec.output_dir && trm_shared_stat(self->spec.output_dir, true, &about) == 0 &&
        S_ISDIR(about.st_mode))
        return false;
    return trm_rendezvous_is_possible();
}

/* An array file cannot have parts. If it cannot be delivered as a single file, as with --state, it is the one
 * part of a directory. */
static trm_status take_array_format(trm_options *self, trm_err *err)
{
    trm_spec *spec = &self->spec;
    if (spec->partitions > 1)
        return trm_err_set(err, TRM_EUSAGE, "--format %s writes one file: leave out --partitions",
                           spec->array_format);
    spec->partitions = 1;
    self->single |= !spec->state_dir && can_deliver_file(self);
    return trm_options_add_param(spec, "format", strlen("format"), spec->array_format, err);
}

trm_status trm_options_check_environment(trm_err *err)
{
    const char *defaults = getenv("TRIREME_DEFAULTS");
    if (!defaults || !*defaults)
        return TRM_OK;
    return trm_err_set(err, TRM_EUSAGE,
                       "TRIREME_DEFAULTS no longer selects old defaults: unset it, and give the options that "
                       "NEWS lists in its place");
}

trm_status trm_options_fill_in(trm_options *self, trm_err *err)
{
    trm_spec *spec = &self->spec;
    trm_status status = take_job(spec, err);
    if (status == TRM_OK)
        status = trm_options_check_environment(err);
    if (status == TRM_OK)
        status = trm_output_format_choose(self, err);
    if (status == TRM_OK && spec->array_format)
        status = take_array_format(self, err);
    if (status == TRM_OK)
        status = trm_reuse_options_apply(self, err);
    if (status != TRM_OK)
        return status;
    if (!spec->output_dir)
        return trm_err_set(err, TRM_EUSAGE, "missing output directory (-o DIR)");
    if (strcmp(spec->output_dir, "/") == 0)
        return trm_err_set(err, TRM_EUSAGE, "the root directory cannot be the output");
    if (spec->executors && spec->executor_cores)
        return trm_err_set(err, TRM_EUSAGE,
                           "--cores and --executors cannot be combined: each determines the other");
    if (spec->gpu_shares && !spec->farm)
        return trm_err_set(err, TRM_EUSAGE,
                           "--gpu-shares applies only to `trireme each` and `trireme serve`");
    if (spec->farm && !trm_spec_serves(spec)) {
        spec->command_bytes = spec->memory_bytes;
        spec->memory_bytes = 0;
    }
    if (spec->quiet && spec->verbose)
        return trm_err_set(err, TRM_EUSAGE, "--quiet and --verbose cannot be combined");
    if (!spec->scratch_dir) {
        const char *tmp = getenv("TMPDIR");
        spec->scratch_dir = trm_options_absolute(tmp && tmp[0] ? tmp : "/tmp");
    }
    if (!spec->scratch_dir)
        return trm_options_no_memory(err);
    status = place_output(self, err);
    if (status == TRM_OK)
        status = place_stdin(spec, err);
    if (status != TRM_OK)
        return status;
    if (!spec->state_dir && asprintf(&spec->state_dir, "%s/%s", spec->output_dir, TRM_STATE_DIR_NAME) < 0)
        spec->state_dir = NULL;
    return spec->state_dir ? TRM_OK : trm_options_no_memory(err);
}
