/* Lets the processes of one launch find out whether they run the same command. */
#ifndef TRM_CLI_RUN_COMMAND_DIGEST_H
#define TRM_CLI_RUN_COMMAND_DIGEST_H

#include <stdint.h>

typedef enum trm_digest_scope {
    TRM_DIGEST_ALL, /* for a command that gives the first process's options to all ranks */
    TRM_DIGEST_JOB  /* leaves out a host's resources, such as --scratch and --memory */
} trm_digest_scope;

/* A checksum of this process's arguments. 0 without /proc. */
uint32_t trm_command_digest(trm_digest_scope scope);

#endif
