#include "config.h" /* system extensions, before any header of the system */

#include "cli/queue/submit_doubts.h"

#include "jobs/model/warnings/warning_policy.h"
#include "jobs/queue/queue.h"
#include "runtime/base/diag.h"
#include "runtime/os/file_calls.h"

#include <fcntl.h>
#include <inttypes.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define SCRIPT_HEAD_BYTES 4096u
#define DEPENDENCIES_EXAMINED_MAX 8u

static bool is_option(const char *word, const char *name)
{
    size_t len = strcspn(word, "=");
    return len == strlen(name) && memcmp(word, name, len) == 0;
}

static const char *find_late_option(const trm_syntax *own, char **words, char **end)
{
    for (; words < end; words++) {
        const trm_option *option = trm_syntax_find(own, *words);
        if (option && !option->letter)
            return *words;
    }
    return NULL;
}

static bool is_batch_script(const char *path)
{
    char head[SCRIPT_HEAD_BYTES + 1] = "";
    TRM_FILE_CALL("read", path);
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool is_read = pread(fd, head, SCRIPT_HEAD_BYTES, 0) > 0;
    close(fd);
    return is_read && (strstr(head, "\n#SBATCH ") || strstr(head, "\n#PBS ") || strstr(head, "\n#BSUB "));
}

void trm_submit_warn_of_words(const trm_submit_list *list, char **argv)
{
    const trm_farm_options *options = &list->options;
    char **words = argv + options->first_word;
    const char *late = find_late_option(&options->others, words, words + options->words);
    for (const trm_list_source *source = options->source;
         source < options->source + options->sources && !late; source++)
        if (source->words)
            late = find_late_option(&options->others, source->words, source->words + source->words_count);
    if (late && strcmp(words[-1], "--") != 0)
        trm_warn_named(
            "%.60s may be meant for `submit` or for the command: put it first, or put -- before the command "
            "[option-meaning]",
            late);
    if (options->loses_quotes && !list->words.len)
        trm_warn_named(
            "with a list of values, the shell would read `%.200s` without your quotes: quote the whole "
            "command as one argument, or add --literal if there is no list [lost-quotes]",
            options->command);
    if (options->words && is_batch_script(words[0]))
        trm_warn_named(
            "the batch system's directives in '%.200s' have no effect here: use --cores, --memory, "
            "--gpus and a list of values [batch-directives]",
            words[0]);
}

void trm_submit_warn_of_input(const trm_submit_list *list)
{
    int bytes = 0;
    if (!isatty(STDIN_FILENO) && ioctl(STDIN_FILENO, FIONREAD, &bytes) == 0 && bytes > 0)
        trm_warn_named("standard input does not reach the command: write '%.100s <FILE' [note]",
                       (const char *)list->text.data);
}

/* Returns whether the dependency `item` has cancelled `id`. Without the note, each reader replays the log. */
static bool note_if_cancelled(const trm_queue_dir *dir, uint64_t id, uint64_t item)
{
    trm_queue queue;
    bool is = trm_queue_open(&queue, dir, NULL) == TRM_OK &&
              trm_queue_table_has_failed(&queue.table, trm_queue_table_dependency(&queue.table, item));
    if (is)
        trm_queue_note_end(&queue, id);
    trm_queue_close(&queue);
    return is;
}

void trm_submit_warn_of_dependencies(const trm_queue_dir *dir, uint64_t id, trm_reader after)
{
    uint64_t item;
    for (unsigned i = 0; i < DEPENDENCIES_EXAMINED_MAX && trm_queue_number_next(&item, &after); i++) {
        trm_queue_summary ended;
        if (item % 2 || !trm_queue_has_ended(dir, item / 2, &ended) || trm_queue_summary_is_success(&ended))
            continue;
        if (!note_if_cancelled(dir, id, item))
            continue;
        trm_warn("%" PRIu64 " did not succeed, so this is cancelled at once: `trireme repair` repeats both",
                 ended.id);
        return;
    }
}

const char *trm_submit_counterpart(const char *option)
{
    static const char *const pairs[][2] = {{"--mem", "--memory"},
                                           {"-c", "--cores"},
                                           {"--cpus-per-task", "--cores"},
                                           {"--gres", "--gpus"},
                                           {"-t", "--takes or --timeout"},
                                           {"--time", "--takes or --timeout"},
                                           {"--gpu-shares", "it with `trireme serve`"},
                                           {"--dependency", "--after"},
                                           {"--array", "a list after the command, as in ::: $(seq 10)"}};
    for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++)
        if (is_option(option, pairs[i][0]))
            return pairs[i][1];
    return NULL;
}
