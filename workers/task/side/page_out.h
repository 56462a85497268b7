/* Frees the memory of pages that must stay valid, by mapping a file with the same bytes at their address.
 * They can still be written to. After any failure they stay as they are. */
#ifndef TRM_WORKERS_TASK_SIDE_PAGE_OUT_H
#define TRM_WORKERS_TASK_SIDE_PAGE_OUT_H

#include <stddef.h>
#include <stdint.h>

/* The file has those bytes at `offset`, which begins a page. */
void trm_page_out_to_origin(void *pages, size_t len, const char *path, uint64_t offset);
/* Copies them to a file without a name, if `dir` is on a disk with plenty of room. */
void trm_page_out_to_scratch(void *pages, size_t len, const char *dir);

#endif
