# examples/formats/: a format that users compile themselves. docs/kernels/own-formats.md links to it.
nobase_dist_doc_DATA += examples/formats/bam.c
