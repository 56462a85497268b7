/* `trireme new [--language L] NAME`: a directory with a kernel, a Makefile and a test. */
#ifndef TRM_CLI_DEVELOP_NEW_H
#define TRM_CLI_DEVELOP_NEW_H

/* Prints any error and returns an exit code. Never changes existing files. */
int trm_new_command(int argc, char **argv);

#endif
