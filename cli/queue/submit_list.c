#include "config.h" /* system extensions, before any header of the system */

#include "cli/queue/submit_list.h"

#include <stdio.h>
#include <unistd.h>

#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=/.,:@%"

static bool has_mark(const char *command, const char *mark)
{
    for (const char *at = command; mark[0] && (at = strstr(at, mark)); at++)
        if (at == command || at[-1] != '$')
            return true;
    return false;
}

/* Standard input may belong to a loop around `trireme submit`, so it is read only if something asks for
 * values. */
static bool asks_for_values(const trm_farm_options *options)
{
    static const char *const numbered[] = {"{1}", "{1.}", "{1/}", "{1//}", "{1/.}"};
    bool asks = options->names_list || !options->words || trm_farm_options_have_columns(options) ||
                options->null || options->delimiter || options->skip_empty || options->last_value;
    for (unsigned i = 0; i < TRM_MARK_KINDS; i++)
        asks |= has_mark(options->command, options->mark[i]);
    for (size_t i = 0; i < sizeof numbered / sizeof numbered[0]; i++)
        asks |= has_mark(options->command, numbered[i]);
    return asks;
}

static void put_quoted(trm_writer *out, const char *word)
{
    bool is_plain = word[0] && !word[strspn(word, PLAIN)];
    trm_put_bytes(out, "'", !is_plain);
    for (const char *at = word; *at; at++)
        trm_put_bytes(out, *at == '\'' ? "'\\''" : at, *at == '\'' ? 4 : 1);
    trm_put_bytes(out, "'", !is_plain);
}

static trm_status take_words(trm_submit_list *self, char **words, trm_err *err)
{
    if (self->options.shell)
        return trm_err_set(err, TRM_EUSAGE, "--shell needs the command quoted as one argument");
    for (int i = 0; i < self->options.words; i++) {
        trm_put_bytes(&self->words, words[i], strlen(words[i]) + 1);
        put_quoted(&self->text, words[i]);
        trm_put_u8(&self->text, i + 1 < self->options.words ? ' ' : 0);
    }
    self->values.commands = 1;
    return trm_writer_ok(&self->words) && trm_writer_ok(&self->text) ? TRM_OK : trm_queue_no_memory(err);
}

static trm_status no_values(const trm_farm_options *options, trm_err *err)
{
    if (!options->words)
        return trm_err_set(err, TRM_EUSAGE,
                           "there is no command: give one, or a list of them on standard input");
    return trm_err_set(err, TRM_EUSAGE, "there are no values, so nothing is submitted%s",
                       options->names_list ? ""
                                           : ": give them after ::: or on standard input, or add --literal "
                                             "if the braces are the program's own");
}

static trm_status take_list(trm_submit_list *self, bool is_one_line, trm_err *err)
{
    if (!self->options.names_list && isatty(STDIN_FILENO))
        return no_values(&self->options, err);
    trm_status status = trm_farm_values_read(&self->values, &self->options, err);
    if (status == TRM_OK && !self->values.commands)
        return no_values(&self->options, err);
    if (is_one_line) /* its line breaks are the shell's */
        self->values.doubts.keeps_argument = false;
    if (status == TRM_OK)
        status = trm_farm_template_init(&self->template, &self->values, err);
    if (status == TRM_OK)
        trm_farm_template_warn(&self->template);
    return status;
}

trm_status trm_submit_list_read(trm_submit_list *self, int argc, char **argv, bool is_literal,
                                bool needs_values, trm_err *err)
{
    trm_farm_options *options = &self->options;
    char **words = argv + options->first_word;
    bool has_list = !is_literal && (needs_values || asks_for_values(options));
    if (is_literal && (!options->words || needs_values || options->colsep || options->csv || options->header))
        return trm_err_set(err, TRM_EUSAGE, "--literal takes one command, and no values");
    if (is_literal && options->names_list)
        options->words = argc - options->first_word;
    if (!has_list && options->words > 1)
        return take_words(self, words, err);
    const char *text = options->words ? options->command : "(a list of commands)";
    trm_put_bytes(&self->text, text, strlen(text) + 1);
    if (!has_list) { /* a list of one command */
        options->command[0] = 0;
        options->source[0] = (trm_list_source){.words = words, .words_count = 1};
        options->sources = options->names_list = 1;
    }
    return trm_writer_ok(&self->text) ? take_list(self, !has_list, err) : trm_queue_no_memory(err);
}

trm_status trm_submit_list_get(trm_submit_list *self, uint32_t number, trm_queue_command *out, trm_err *err)
{
    const char *text = (const char *)self->text.data;
    if (!self->words.len)
        return trm_farm_template_expand(&self->template, number, false, out, err);
    *out = (trm_queue_command){.text = text,
                               .values = text,
                               .tag = "",
                               .results = "",
                               .words = (const char *)self->words.data,
                               .words_count = (size_t)self->options.words,
                               .words_bytes = self->words.len};
    return TRM_OK;
}

trm_status trm_submit_list_print(trm_submit_list *self, trm_err *err)
{
    if (!self->words.len)
        return trm_farm_template_print(&self->template, err);
    puts((const char *)self->text.data);
    return TRM_OK;
}

void trm_submit_list_close(trm_submit_list *self)
{
    trm_farm_template_close(&self->template);
    trm_farm_values_close(&self->values);
    trm_farm_options_close(&self->options);
    trm_writer_close(&self->text);
    trm_writer_close(&self->words);
}
