/* `trireme gen`: generates input for experiments and benchmarks. */
#ifndef TRM_CLI_DEVELOP_GEN_H
#define TRM_CLI_DEVELOP_GEN_H

/* Runs the command: argv[0] is "gen", followed by the kind and its options. Prints errors to standard error.
 * Returns a trm_exit_code. The file is created atomically. */
int trm_gen_command(int argc, char **argv);

#endif
