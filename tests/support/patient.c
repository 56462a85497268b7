/* Becomes the command REAL_COMMAND, and gives a launch of several ranks the option in $TRM_TEST_PATIENCE.
 * The test's own options come later, and so win. tests/cluster/lib.sh compiles it. A shell in its place would
 * change the environment, which tests look at. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#ifndef REAL_COMMAND
#define REAL_COMMAND ""
#endif

static int has_several_ranks(char **word)
{
    for (; word[0] && word[1]; word++)
        if (!strcmp(*word, "-n") || !strcmp(*word, "--ranks"))
            return strcmp(word[1], "1") != 0;
        else if (!strcmp(*word, "--host") || !strcmp(*word, "--hostfile"))
            return 1;
    return getenv("OMPI_COMM_WORLD_SIZE") || getenv("PMI_SIZE");
}

int main(int argc, char **argv)
{
    char *option = getenv("TRM_TEST_PATIENCE"), *words[argc + 2];
    int launches =
        argc > 1 && (!strcmp(argv[1], "run") || !strcmp(argv[1], "each") || !strcmp(argv[1], "serve"));
    int count = 0;
    argv[0] = REAL_COMMAND;
    for (int i = 0; i <= argc; i++) {
        words[count++] = argv[i];
        if (i == 1 && launches && option && *option && has_several_ranks(argv))
            words[count++] = option;
    }
    execv(words[0], words);
    perror(words[0]);
    return 127;
}
