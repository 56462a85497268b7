# workers/input/: from the bytes of input files to records and batches.
libtrm_la_SOURCES += workers/input/byte_search.h
libtrm_la_SOURCES += workers/input/decoder.c workers/input/decoder.h
libtrm_la_SOURCES += workers/input/dialect.c workers/input/dialect.h
libtrm_la_SOURCES += workers/input/file_head.c workers/input/file_head.h
libtrm_la_SOURCES += workers/input/input_stream.c workers/input/input_stream.h
libtrm_la_SOURCES += workers/input/progress_record.h
libtrm_la_SOURCES += workers/input/reader.c workers/input/reader.h
libtrm_la_SOURCES += workers/input/reader_buffer.c
libtrm_la_SOURCES += workers/input/reader_forms.c
libtrm_la_SOURCES += workers/input/reader_self.h
libtrm_la_SOURCES += workers/input/repeated_header.c workers/input/repeated_header.h
libtrm_la_SOURCES += workers/input/scan.c workers/input/scan.h
libtrm_la_SOURCES += workers/input/table_cells.c workers/input/table_cells.h
libtrm_la_SOURCES += workers/input/text_stream.c workers/input/text_stream.h
