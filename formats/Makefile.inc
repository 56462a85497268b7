# formats/: modules that read and write file formats. They see only trireme*.h, and no rank loads them.
formatdir = $(pkglibdir)/formats
format_LTLIBRARIES =
format_ldflags = $(AM_LDFLAGS) -module -avoid-version
include formats/arrays/Makefile.inc
include formats/parquet/Makefile.inc
