/* Tells which variables of a farm's command cannot hold one of its values. */
#ifndef TRM_CLI_LISTS_FARM_VARIABLES_H
#define TRM_CLI_LISTS_FARM_VARIABLES_H

/* Whether `reference` begins with $NAME or ${NAME}, and `command` assigns at most plain text to NAME. If the
 * command `evaluates` text, as with `source`, NAME must also be exported. */
bool trm_farm_variable_is_fixed(const char *command, const char *reference, bool evaluates);

#endif
