/* The attribute cell_methods of a result (CF conventions, sections 7.3 and 7.4). "area: mean time: maximum"
 * lists methods in the order of their use. */
#ifndef TRM_COLLAPSE_CELL_METHODS_H
#define TRM_COLLAPSE_CELL_METHODS_H

#include "reduction.h"

/* Returns "years" or "days" if the periods of -p by recur in them as those of a climatology do; else NULL. */
const char *cell_methods_cycle(void);

/* Returns the text, which may be empty, valid until the next call. `earlier` is that of the input, or NULL.
 * `keeps_climatology`: the result has the input's climatological bounds. */
const char *cell_methods_of(operation op, const char *earlier, bool keeps_climatology);

/* Whether CF has a name for each axis that the result lacks. */
bool cell_methods_conform(void);

#endif
