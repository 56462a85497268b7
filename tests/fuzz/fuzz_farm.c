/* The input's lines are the arguments of `trireme each`. Whatever they are, they
 * are refused or give commands whose words fill exactly the bytes that they claim. */
#include "cli/farm/farm_template.h"

#include <stdlib.h>
#include <string.h>

#define WORDS_MAX 16
#define COMMANDS_CHECKED 8u

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void check_commands(const trm_farm_values *values)
{
    trm_farm_template commands;
    trm_status status = trm_farm_template_init(&commands, values, NULL);
    for (uint64_t i = 0; i < values->commands && i < COMMANDS_CHECKED && status == TRM_OK; i++) {
        trm_queue_command command;
        status = trm_farm_template_expand(&commands, i, i % 2, &command, NULL);
        size_t words = 0;
        for (size_t at = 0; status == TRM_OK && at < command.words_bytes; at++)
            words += !command.words[at];
        if (status == TRM_OK && words != command.words_count)
            abort();
    }
    trm_farm_template_close(&commands);
}

static void check_arguments(int argc, char **argv)
{
    trm_farm_options options;
    bool usable = trm_farm_options_read(&options, argc, argv, NULL) == TRM_OK && !options.help;
    for (unsigned i = 0; usable && i < options.sources; i++)
        usable = !options.source[i].file;
    if (usable && (!options.colsep || !strpbrk(options.colsep, "{\\"))) { /* regcomp may take for ever */
        trm_farm_values values;
        if (trm_farm_values_read(&values, &options, NULL) == TRM_OK)
            check_commands(&values);
        trm_farm_values_close(&values);
    }
    trm_farm_options_close(&options);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    char name[] = "each", *argv[WORDS_MAX + 1] = {name}, *text = calloc(1, len + 1);
    int argc = 1;
    if (!text)
        return 0;
    if (len)
        memcpy(text, bytes, len);
    for (char *at = text; at && argc < WORDS_MAX;) {
        argv[argc++] = at;
        if ((at = strchr(at, '\n')))
            *at++ = 0;
    }
    check_arguments(argc, argv);
    free(text);
    return 0;
}
