# workers/checkpoint/: copies runs between a rank's store and the checkpoint.
libtrm_la_SOURCES += workers/checkpoint/saved_run.c workers/checkpoint/saved_run.h
libtrm_la_SOURCES += workers/checkpoint/transfer_queue.c workers/checkpoint/transfer_queue.h
