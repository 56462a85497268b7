/* Loads a module of trireme_writer.h into the launcher, for good. */
#ifndef TRM_LAUNCHER_TYPED_WRITER_SYMBOL_H
#define TRM_LAUNCHER_TYPED_WRITER_SYMBOL_H

#include "jobs/output/writer_files.h"
#include "jobs/trireme_writer.h"

/* Returns the module's struct of that name, or NULL with a message. */
const void *trm_writer_symbol(trm_writer_module module, const char *name, trm_err *err);

#endif
