/* Recognises spellings of one unit, such as "m/s" and "meters s-1". It converts and cancels nothing, so
 * "kg/kg" is not "mol/mol". */
#ifndef TRM_WORKERS_INPUT_UNIT_SPELLINGS_H
#define TRM_WORKERS_INPUT_UNIT_SPELLINGS_H

/* Accepts any text, and NULL for "". Text that is no product of powers equals only itself. */
bool trm_is_same_unit(const char *one, const char *other);

#endif
