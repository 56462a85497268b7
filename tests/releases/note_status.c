/* Preloaded by on_release.sh. Appends "STATUS WORDS" to the file $TRM_TEST_COMMANDS when Trireme's command or
 * a standalone program ends, and "- WORDS" when it begins. A wrapper would be another process, and cases send
 * signals. */
#include "config.h" /* system extensions, before any header of the system */

#include <dlfcn.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static char path[PATH_MAX], words[1024];
static pid_t command;

static void note(const char *status)
{
    FILE *file = fopen(path, "ae");
    if (!file)
        return;
    fprintf(file, "%s%s\n", status, words);
    fclose(file);
}

static void note_end(int status, void *unused)
{
    char text[16];
    snprintf(text, sizeof text, "%d", status);
    if (getpid() == command)
        note(text);
}

__attribute__((constructor)) static void note_start(int argc, char **argv)
{
    const char *named = getenv("TRM_TEST_COMMANDS");
    if (!named || !dlsym(RTLD_DEFAULT, "trm_emit"))
        return;
    snprintf(path, sizeof path, "%s", named);
    unsetenv("TRM_TEST_COMMANDS"); /* its ranks and tasks are no commands of the case */
    for (int i = 1; i < argc; i++)
        snprintf(words + strlen(words), sizeof words - strlen(words), " %s", argv[i]);
    for (char *at = words; (at = strchr(at, '\n'));)
        *at = ' ';
    command = getpid();
    note("-");
    on_exit(note_end, NULL);
}
