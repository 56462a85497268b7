#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/options.h"

#include "cli/args/job_options/option_rows.h"
#include "cli/args/option_values.h"
#include "cli/args/options_implied.h"
#include "jobs/model/options/settings.h"
#include "jobs/model/spec_memory.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define ROWS_MAX 128u

static trm_status take_argument(void *target, const char *arg, trm_err *err)
{
    trm_options *self = target;
    trm_spec *spec = &self->spec;
    if ((spec->inputs_count & (spec->inputs_count - 1)) == 0) { /* double the capacity */
        size_t room = spec->inputs_count ? 2 * (size_t)spec->inputs_count : 1;
        char **inputs = realloc(spec->inputs, room * sizeof *inputs);
        if (!inputs)
            return trm_options_no_memory(err);
        spec->inputs = inputs;
    }
    if (spec->inputs_count == TRM_INPUTS_ARGS_MAX)
        return trm_err_set(err, TRM_EUSAGE, "more than %u inputs: name them in a file, @FILE",
                           TRM_INPUTS_ARGS_MAX);
    spec->inputs[spec->inputs_count] = strdup(arg);
    return spec->inputs[spec->inputs_count++] ? TRM_OK : trm_options_no_memory(err);
}

const trm_syntax *trm_options_syntax(void)
{
    static const trm_option_rows *const kinds[] = {&trm_launch_rows, &trm_result_rows, &trm_host_rows};
    static trm_option rows[ROWS_MAX];
    static trm_syntax syntax = {.options = rows, .take_operand = take_argument, .command = TRM_IN_RUN};
    if (syntax.count)
        return &syntax;
    for (size_t k = 0; k < sizeof kinds / sizeof kinds[0]; k++) {
        for (size_t i = 0; i < kinds[k]->count; i++) {
            assert(syntax.count < ROWS_MAX);
            rows[syntax.count] = kinds[k]->row[i];
            rows[syntax.count++].kind = kinds[k]->kind;
        }
    }
    return &syntax;
}

static trm_status note_setting(void *spec, const trm_option *option, const char *value, trm_err *err)
{
    if (option->kind != TRM_DECIDES_RESULT)
        return TRM_OK;
    return trm_settings_add(spec, option->name, value, option->is_frozen) ? TRM_OK
                                                                          : trm_options_no_memory(err);
}

trm_status trm_options_read(trm_options *self, int argc, char **argv, bool own_program, trm_err *err)
{
    *self = (trm_options){.relaunches = TRM_RELAUNCHES_DEFAULT,
                          .start_timeout_ms = TRM_START_TIMEOUT_MS_DEFAULT,
                          .spec = {.own_program = own_program,
                                   .line_bytes_max = TRM_LINE_BYTES_DEFAULT,
                                   .record_bytes_max = TRM_RECORD_BYTES_DEFAULT,
                                   .attempts_max = TRM_ATTEMPTS_DEFAULT,
                                   .replicas = 1,
                                   .compress_level = 1}};
    const trm_syntax *syntax = trm_options_syntax();
    trm_status status = trm_syntax_parse(syntax, self, argc, argv, err);
    if (status != TRM_OK || self->help)
        return status;
    status =
        trm_syntax_visit(syntax, (const char *const *)argv + 1, argc - 1, note_setting, &self->spec, err);
    return status == TRM_OK ? trm_options_fill_in(self, err) : status;
}

void trm_options_close(trm_options *self)
{
    const trm_syntax *syntax = trm_options_syntax();
    for (const trm_option *row = syntax->options; row < syntax->options + syntax->count; row++) {
        if (row->read != trm_option_text && row->read != trm_option_path)
            continue;
        char **text = trm_option_field(self, row);
        free(*text);
        *text = NULL;
    }
    for (unsigned i = 0; i < self->mpirun_options_count; i++)
        free(self->mpirun_options[i]);
    trm_spec_close(&self->spec);
    *self = (trm_options){0};
}
