/* Numbers that launchers and batch systems put in the environment. */
#ifndef TRM_RUNTIME_HOST_VARIABLE_NUMBER_H
#define TRM_RUNTIME_HOST_VARIABLE_NUMBER_H

/* Reads a decimal integer; false if the variable is unset or malformed. */
bool trm_variable_number(const char *name, unsigned long *out);

#endif
