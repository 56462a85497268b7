# formats/: modules that read file formats. They see only the installed headers, and only executors load them.
formatdir = $(pkglibdir)/formats
format_LTLIBRARIES =
format_ldflags = $(AM_LDFLAGS) -module -avoid-version
include formats/arrays/Makefile.inc
include formats/parquet/Makefile.inc
