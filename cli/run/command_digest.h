/* Lets the processes of one launch find out whether they run the same command. */
#ifndef TRM_CLI_RUN_COMMAND_DIGEST_H
#define TRM_CLI_RUN_COMMAND_DIGEST_H

#include <stdint.h>

/* A checksum of this process's arguments, without --scratch, which may differ by host. 0 without /proc. */
uint32_t trm_command_digest(void);

#endif
