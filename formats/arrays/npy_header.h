/* The header of a .npy file, a Python literal: {'descr': '<f4', 'fortran_order': False, 'shape': (3, 4), } */
#ifndef TRM_FORMATS_NPY_HEADER_H
#define TRM_FORMATS_NPY_HEADER_H

#include "array_file.h"

/* The item itself, or a member of a structured one. */
typedef struct npy_member {
    struct npy_member *next;
    const char *name, *unreadable;
    const char *units; /* of a duration */
    cell_type type;
    uint64_t offset, bytes; /* within the item */
    box shape;              /* of a member that is an array itself */
} npy_member;

typedef struct npy_header {
    box shape;
    bool fortran_order;
    uint64_t item_bytes;
    npy_member *members;
} npy_header;

/* Parses text that ends with a zero byte, in UTF-8 or else Latin-1. The members belong to `owner`. */
const char *npy_header_parse(array_file *owner, npy_header *out, const char *text, bool is_utf8);

#endif
