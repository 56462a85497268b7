/* TRIREME_PARENT, with which a program that starts `trireme` leaves nothing behind if it is killed. */
#ifndef TRM_CLI_PARENT_H
#define TRM_CLI_PARENT_H

/* If the variable is set, removes it and asks for SIGTERM at the end of the thread that started this process.
 * Returns false if the process that it names has ended already. */
bool trm_tie_to_parent(void);

#endif
