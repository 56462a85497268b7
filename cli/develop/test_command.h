/* `trireme test KERNEL INPUT…`: runs a job in this process and prints its result. */
#ifndef TRM_CLI_DEVELOP_TEST_COMMAND_H
#define TRM_CLI_DEVELOP_TEST_COMMAND_H

/* Prints any error and returns an exit code. `argv[-1]` must be the program name, as passed to
 * trm_command_main. */
int trm_test_command(int argc, char **argv);

#endif
