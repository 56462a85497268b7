/* Reads the texts of -d and --colsep, which GNU parallel gives to Perl. */
#ifndef TRM_CLI_FARM_FARM_SEPARATORS_H
#define TRM_CLI_FARM_FARM_SEPARATORS_H

#include "runtime/base/status.h"

#include <regex.h>

#define TRM_FARM_SEPARATOR_BYTES 256u

/* Replaces \t, \n, \r, \0 and three octal digits, keeps other backslashes, and returns the length. */
size_t trm_farm_delimiter_read(char out[TRM_FARM_SEPARATOR_BYTES], const char *text);

/* Compiles an extended regular expression that may also have those escapes, and \s, \d and \w. After success
 * the caller frees `out` with regfree. Errors: TRM_EUSAGE. */
trm_status trm_farm_colsep_compile(regex_t *out, const char *text, trm_err *err);

#endif
