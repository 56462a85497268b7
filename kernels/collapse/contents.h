/* What an array file holds: its axes, arrays and attributes. */
#ifndef TRM_COLLAPSE_CONTENTS_H
#define TRM_COLLAPSE_CONTENTS_H

#include <trireme_writer.h>

/* For reduce, after the notes. Sets `all` and `held`, which are valid until the task ends. Tiles bring the
 * other cells in the order of the file. Refuses names that clash. */
void contents_describe(trm_array_stream *out, trm_task *task);

#endif
