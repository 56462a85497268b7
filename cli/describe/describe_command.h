/* `trireme describe`: shows how input files are read. */
#ifndef TRM_CLI_DESCRIBE_DESCRIBE_COMMAND_H
#define TRM_CLI_DESCRIBE_DESCRIBE_COMMAND_H

/* argv[0] is the command's name. Returns a trm_exit_code. */
int trm_describe_command(int argc, char **argv);

#endif
