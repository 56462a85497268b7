#include "config.h" /* system extensions, before any header of the system */

#include "cli/query/command_rows.h"

#include "cli/query/command_choice.h"
#include "inspect/commands/attempt_text.h"
#include "runtime/base/diag.h"
#include "runtime/base/human.h"

#define ROW "%-10s %-9s %7s %11s %11s %8s  %-12s  "
#define CELL_BYTES 32u

static void print_cells(const char *label, const char *state, const trm_queue_result *attempt)
{
    char number[CELL_BYTES] = "-", time[CELL_BYTES] = "-", cpu[CELL_BYTES] = "-", peak[CELL_BYTES] = "-";
    char host[sizeof attempt->host] = "-";
    if (trm_attempt_number(attempt))
        snprintf(number, sizeof number, "%u", trm_attempt_number(attempt));
    if (attempt->took_us)
        trm_human_ms(attempt->took_us / 1000, time);
    if (attempt->cpu_ms)
        trm_human_ms(attempt->cpu_ms, cpu);
    if (attempt->peak_kib)
        trm_human_bytes((double)attempt->peak_kib * 1024, peak);
    if (attempt->host[0])
        memcpy(host, attempt->host, sizeof host);
    trm_diag_mask_controls(host, strlen(host));
    printf(ROW, label, state, number, time, cpu, peak, host);
}

/* The result or the running attempt is in the command's row, and the others follow, newest first. */
static void print_rows(const trm_command_choice *choice, const trm_command_state *state)
{
    char label[TRM_COMMAND_LABEL_BYTES], text[TRM_ATTEMPT_TEXT_BYTES];
    size_t left = state->attempts;
    const trm_queue_result *current = NULL;
    if (left && state->attempt[left - 1].cause <= TRM_CAUSE_RUNNING)
        current = &state->attempt[--left];
    trm_command_choice_label(choice, label, state->command.number);
    if (current)
        print_cells(label, state->name, current);
    else
        printf(ROW, label, state->name, "-", "-", "-", "-", "-");
    trm_queue_print_on_one_line(state->command.text, stdout);
    if (current && !trm_queue_succeeded(current))
        printf("   (%s)", trm_attempt_describe(current, text));
    putchar('\n');
    for (; left; left--) {
        print_cells("", "", &state->attempt[left - 1]);
        printf("(%s)\n", trm_attempt_describe(&state->attempt[left - 1], text));
    }
}

static void put_attempt(trm_json *json, const trm_queue_result *attempt)
{
    trm_json_object(json, NULL);
    trm_json_u64(json, "attempt", trm_attempt_number(attempt));
    trm_json_string(json, "outcome", trm_attempt_outcome(attempt));
    if (attempt->cause == TRM_CAUSE_NONE || attempt->cause == TRM_CAUSE_FAILED) {
        trm_json_u64(json, "status", attempt->status);
        trm_json_u64(json, "signal", attempt->signal);
        trm_json_bool(json, "timed_out", attempt->has_timed_out);
    }
    trm_json_string(json, "host", attempt->host);
    trm_json_u64(json, "began_ms", attempt->began_ms);
    trm_json_u64(json, "took_us", attempt->took_us);
    trm_json_u64(json, "cpu_ms", attempt->cpu_ms);
    trm_json_u64(json, "peak_kib", attempt->peak_kib);
    trm_json_close(json);
}

static trm_status print_json(uint64_t id, const trm_command_state *state, trm_writer *line, trm_err *err)
{
    trm_json json = {.out = line};
    trm_writer_reset(line);
    trm_json_object(&json, NULL);
    trm_json_u64(&json, "id", id);
    trm_json_u64(&json, "number", state->command.number + 1);
    trm_json_string(&json, "state", state->name);
    trm_json_string(&json, "command", state->command.text);
    trm_json_list(&json, "attempts");
    for (size_t i = 0; i < state->attempts; i++)
        put_attempt(&json, &state->attempt[i]);
    trm_json_close(&json);
    trm_json_close(&json);
    trm_json_line(&json);
    if (!trm_writer_ok(line))
        return trm_queue_no_memory(err);
    fwrite(line->data, 1, line->len, stdout);
    return TRM_OK;
}

static trm_status print_range(trm_command_choice *choice, uint32_t first, uint32_t count, bool json,
                              trm_err *err)
{
    trm_writer line = {0};
    trm_status status = trm_command_states_select(&choice->states, first, count, err);
    for (uint32_t number = first; number < first + count && status == TRM_OK; number++) {
        trm_command_state state;
        status = trm_command_states_get(&choice->states, &state, number, err);
        if (status == TRM_OK && json)
            status = print_json(choice->states.is.id, &state, &line, err);
        else if (status == TRM_OK)
            print_rows(choice, &state);
    }
    trm_writer_close(&line);
    return status;
}

int trm_command_rows_show(const char *dir, const char *chosen, bool json)
{
    trm_command_choice choice = {0};
    trm_err err = {0};
    trm_status status = trm_command_choice_open(&choice, dir, chosen, &err);
    if (status == TRM_OK && !json)
        printf(ROW "COMMAND\n", "ID", "STATE", "ATTEMPT", "TIME", "CPU", "PEAK", "HOST");
    for (uint32_t done = 0; done < choice.count && status == TRM_OK; done += TRM_COMMAND_STATES_MAX) {
        uint32_t count = choice.count - done;
        if (count > TRM_COMMAND_STATES_MAX)
            count = TRM_COMMAND_STATES_MAX;
        status = print_range(&choice, choice.first + done, count, json, &err);
    }
    return trm_command_choice_close(&choice, status, &err);
}
