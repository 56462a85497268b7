/* The parts of a job that writes an array file. Tasks write them, and the launcher makes the file of them.
 *
 *     part       section …
 *     section    trm_cell_section · head · data
 *     CELLS      head: trm_cell_segment …, by array and block     data: those segments
 *     LAYOUT     head: trm_array_layout_encode                    no data; it ends the part
 *     segment    run …, all in one block
 *     run        trm_cell_run · its cells, in the array's type
 *
 * The first part's layout is the file's. The others lack coordinates and the like, and count only for the
 * sizes of axes. All numbers are little-endian. */
#ifndef TRM_JOBS_OUTPUT_CELL_PARTS_H
#define TRM_JOBS_OUTPUT_CELL_PARTS_H

#include <stdint.h>

#define TRM_SECTION_CELLS 0x31435254u  /* "TRC1" */
#define TRM_SECTION_LAYOUT 0x314c5254u /* "TRL1" */
#define TRM_SEGMENT_BYTES_MAX (1u << 20)

typedef struct trm_cell_section {
    uint32_t kind, head_crc;
    uint32_t head_bytes, data_bytes;
} trm_cell_section;

typedef struct trm_cell_segment {
    uint64_t block;
    uint32_t array, crc;
    uint32_t offset, bytes; /* in the section's data */
} trm_cell_segment;

typedef struct trm_cell_run {
    uint32_t first, count; /* in row-major order of the block's full shape */
} trm_cell_run;

static_assert(sizeof(trm_cell_section) == 16 && sizeof(trm_cell_segment) == 24 && sizeof(trm_cell_run) == 8,
              "they are stored");

#endif
