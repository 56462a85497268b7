/* `trireme cases`, and `trireme clean` for an output. Both return the exit status. */
#ifndef TRM_CLI_QUERY_CAMPAIGN_COMMANDS_H
#define TRM_CLI_QUERY_CAMPAIGN_COMMANDS_H

int trm_cases_command(int argc, char **argv);
int trm_clean_output(const char *dir);

#endif
