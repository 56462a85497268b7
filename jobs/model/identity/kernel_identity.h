/* How a kernel and its parameters are recognised by a later build of Trireme.
 *
 * A user's kernel is known by its file's checksum. A bundled kernel is rebuilt with Trireme, so it is known
 * by its name and a *revision* of its behaviour. Raise the revision (kernel_identity.c) when a kernel's
 * results are corrected, or when tasks of the old and the new code cannot be mixed: other pairs, totals,
 * stages or order of the parameters that a driver sets. An unfinished job of an earlier revision is then
 * redone.
 *
 * A new parameter of a bundled kernel needs no new revision if its default keeps the old behaviour: it counts
 * only when it has another value. A number may also become a string that accepts more.
 *
 * A bundled kernel may set a parameter `maps` to a hash of all that its maps' output depends on. While no
 * reduce is done, its other parameters may then change. */
#ifndef TRM_JOBS_MODEL_IDENTITY_KERNEL_IDENTITY_H
#define TRM_JOBS_MODEL_IDENTITY_KERNEL_IDENTITY_H

#include "jobs/model/metadata.h"
#include "jobs/model/options/params.h"

/* The build defines this symbol in bundled kernels. It is not in their sources, which users copy and change.
 */
#define TRM_BUNDLED_SYMBOL "trm_bundled_kernel"

/* Sets the hashes of the parameters in `metadata`, and kernel_crc if the kernel is `bundled`. `defaults`: the
 * parameters' values before the command line was applied. */
void trm_kernel_identify(trm_metadata *metadata, const trm_params *defaults, bool bundled,
                         const trm_spec *spec);

/* Returns the revision, from 1, that a kernel_crc stands for; 0 if it is the checksum of a file. */
unsigned trm_kernel_revision(uint32_t kernel_crc);

#endif
