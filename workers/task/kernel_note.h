/* Reads from a kernel's file which trireme.h it was compiled with, without loading it.
 *
 * The macros of trireme.h add an ELF note to the kernel: owner "Trireme", type 1, and two 32-bit numbers,
 * TRM_ABI and TRM_VERSION. The oldest headers add none. */
#ifndef TRM_WORKERS_KERNEL_NOTE_H
#define TRM_WORKERS_KERNEL_NOTE_H

#include "runtime/base/status.h"

#include <stddef.h>
#include <stdint.h>

#define TRM_PORTING_ADVICE "NEWS has a table for porting a kernel with TRM_EXPORT_JOB"

typedef struct trm_kernel_note {
    uint32_t abi, version; /* the highest of all notes; 0: there is none */
} trm_kernel_note;

/* Raises `self` to the notes in the 64-bit ELF file `fd`. Ignores damage, which the loader reports. */
void trm_kernel_note_read(trm_kernel_note *self, int fd);
/* The same for the contents of one note segment. */
void trm_kernel_note_scan(trm_kernel_note *self, const uint8_t *notes, size_t len);

/* Returns TRM_EJOB with a message if the kernel is for a newer interface. A newer release of this interface
 * is accepted, since the kernel may use nothing new. */
trm_status trm_kernel_note_check(const trm_kernel_note *self, trm_err *err);
/* If the kernel is from a newer release, puts that before the reason in `err` for which it was refused. */
void trm_kernel_note_explain(const trm_kernel_note *self, trm_err *err);
/* Returns TRM_EJOB with a message if the loader's `error` is about a function or symbol version that a newer
 * release has added, or that only a header without notes had; otherwise TRM_OK. */
trm_status trm_kernel_note_check_missing(const trm_kernel_note *self, const char *error, trm_err *err);

#endif
