#include "config.h"

#include "cli/describe/describe_command.h"

#include "cli/args/arguments.h"
#include "cli/args/options.h"
#include "cli/args/usage.h"
#include "cli/describe/describe_print.h"
#include "cli/describe/describe_text.h"
#include "cli/describe/describers.h"
#include "jobs/model/exit_code.h"
#include "jobs/plan/inputs.h"
#include "runtime/base/crc32c.h"
#include "runtime/base/diag.h"
#include "runtime/base/int_map.h"

#include <assert.h>

typedef struct command {
    trm_options options;
    bool wants_json;
    trm_plan plan;
    TRM_VEC(trm_description) groups; /* in the order of their first files */
    trm_int_map places; /* from a hash of a key, or the next free number, to 1 + the group's index */
} command;

static trm_status read_as_run(void *target, const trm_option *option, const char *value, trm_err *err)
{
    char word[32];
    snprintf(word, sizeof word, "--%s", option->name);
    const trm_option *row = trm_syntax_find(trm_options_syntax(), word);
    assert(row);
    return row->read(&((command *)target)->options, row, value, err);
}

static trm_status take_input(void *target, const char *operand, trm_err *err)
{
    if (!*operand || strcmp(operand, "-") == 0)
        return trm_err_set(err, TRM_EUSAGE, "'%s' names no file: save the input to one", operand);
    return trm_options_syntax()->take_operand(&((command *)target)->options, operand, err);
}

static trm_status read_options(command *self, int argc, char **argv, trm_err *err)
{
    static const trm_option options[] = {
        {.name = "json", .read = trm_option_flag, .at = offsetof(command, wants_json)},
        {.name = "header", .read = read_as_run},
        {.name = "encoding", .argument = "NAME", .read = read_as_run},
        {.name = "skip-lines", .argument = "N", .read = read_as_run},
        {.name = "separator", .argument = "C", .read = read_as_run},
        {.name = "file-format", .argument = "SUFFIX=MODULE", .read = read_as_run},
    };
    const trm_syntax syntax = {
        .options = options, .count = sizeof options / sizeof *options, .take_operand = take_input};
    self->options.spec.skip_lines = TRM_SKIP_GUESSED;
    trm_status status = trm_syntax_parse(&syntax, self, argc, argv, err);
    if (status == TRM_OK && !self->options.spec.inputs_count)
        return trm_err_set(err, TRM_EUSAGE, "missing input (a file, a directory or a pattern)");
    return status;
}

/* Zeroes *one if it becomes a group. Returns false if out of memory. */
static bool add_to_group(command *self, trm_description *one)
{
    uint64_t slot = (uint64_t)trm_crc32c(0, one->key.data, one->key.len) + 1;
    for (uint64_t place; (place = trm_int_map_get(&self->places, slot)); slot++) {
        trm_description *group = &self->groups.at[place - 1];
        if (group->key.len == one->key.len && memcmp(group->key.data, one->key.data, one->key.len) == 0)
            return trm_description_merge(group, one);
    }
    if (!TRM_PUSH(&self->groups, *one))
        return false;
    *one = (trm_description){0};
    return trm_int_map_put(&self->places, slot, self->groups.count);
}

static trm_status describe_all(command *self, trm_err *err)
{
    const trm_spec *spec = &self->options.spec;
    trm_describers children = {.plan = &self->plan, .spec = spec};
    trm_status status = trm_inputs_expand(spec, spec->inputs, spec->inputs_count, &self->plan, err);
    for (uint32_t i = 0; i < self->plan.files_count && status == TRM_OK; i++) {
        const trm_plan_file *file = &self->plan.files[i];
        trm_description one = {.bytes = file->bytes};
        TRM_PUSH(&one.paths, file->path);
        status = trm_describers_next(&children, &one.encoded, err);
        if (status == TRM_OK &&
            !(!one.paths.failed && trm_description_decode(&one) && add_to_group(self, &one)))
            status = trm_err_set(err, TRM_ENOMEM, "no memory to describe '%s'", file->path);
        trm_description_close(&one);
    }
    trm_describers_close(&children);
    return status;
}

static trm_status print_all(const command *self, trm_err *err)
{
    const trm_description *group = self->groups.at;
    size_t count = self->groups.count;
    trm_writer out = {0};
    if (self->wants_json) {
        trm_json json = {.out = &out};
        trm_json_object(&json, NULL);
        trm_json_list(&json, "groups");
        for (size_t i = 0; i < count; i++)
            trm_description_json(&group[i], &json);
        trm_json_close(&json);
        trm_json_close(&json);
        trm_json_line(&json);
    } else {
        for (size_t i = 0; i < count; i++)
            trm_description_print(&group[i], &out);
    }
    bool is_whole = trm_writer_ok(&out);
    if (is_whole && out.len)
        fwrite(out.data, 1, out.len, stdout);
    fflush(stdout); /* before the errors */
    trm_writer_close(&out);
    return is_whole ? TRM_OK : trm_err_set(err, TRM_ENOMEM, "no memory for the description");
}

/* Returns whether it has any. */
static bool report_errors(const trm_description *group)
{
    const trm_file_entry *first = trm_description_next(group, NULL, TRM_ENTRY_ERROR);
    for (const trm_file_entry *one = first; one; one = trm_description_next(group, one, TRM_ENTRY_ERROR))
        if (one == first || strcmp(one->value, first->value) != 0) /* a bad axis fails all its arrays */
            trm_error("%s", one->value);
    return first;
}

int trm_describe_command(int argc, char **argv)
{
    command self = {0};
    trm_err err = {0};
    trm_status status = read_options(&self, argc, argv, &err);
    if (status == TRM_OK)
        status = describe_all(&self, &err);
    if (status == TRM_OK)
        status = print_all(&self, &err);
    if (status != TRM_OK)
        trm_error("%s", err.text);
    if (status == TRM_EUSAGE)
        trm_help_hint("describe");
    TRM_FOR_EACH (group, &self.groups) {
        if (report_errors(group) && status == TRM_OK)
            status = TRM_EINPUT;
        trm_description_close(group);
    }
    TRM_VEC_CLOSE(&self.groups);
    trm_int_map_close(&self.places);
    trm_plan_close(&self.plan);
    trm_options_close(&self.options);
    return (int)trm_exit_code_of(status);
}
