/* The real file system, for callers that cannot leave a retry to another attempt. */
#ifndef TRM_RUNTIME_OS_FS_RETRYING_H
#define TRM_RUNTIME_OS_FS_RETRYING_H

#include "runtime/os/fs.h"

/* Repeats a call for about a second while it fails as a busy file server makes it fail. A failed sync of a
 * file is never repeated. Never freed; any thread. */
trm_fs *trm_fs_retrying(void);

#endif
