# runtime/: what every rank stands on and that knows nothing of jobs.

libtrm_la_SOURCES += runtime/base/array.h
libtrm_la_SOURCES += runtime/base/bytes.c runtime/base/bytes.h
libtrm_la_SOURCES += runtime/base/clock.c runtime/base/clock.h
libtrm_la_SOURCES += runtime/base/codec.c runtime/base/codec.h
libtrm_la_SOURCES += runtime/base/crc32c.c runtime/base/crc32c.h
libtrm_la_SOURCES += runtime/base/decimal.c runtime/base/decimal.h
libtrm_la_SOURCES += runtime/base/diag.c runtime/base/diag.h
libtrm_la_SOURCES += runtime/base/human.c runtime/base/human.h
libtrm_la_SOURCES += runtime/base/int_heap.c runtime/base/int_heap.h
libtrm_la_SOURCES += runtime/base/int_map.c runtime/base/int_map.h
libtrm_la_SOURCES += runtime/base/json.c runtime/base/json.h
libtrm_la_SOURCES += runtime/base/json_reader.c runtime/base/json_reader.h
libtrm_la_SOURCES += runtime/base/random.h
libtrm_la_SOURCES += runtime/base/signals.c runtime/base/signals.h
libtrm_la_SOURCES += runtime/base/status.c runtime/base/status.h

libtrm_la_SOURCES += runtime/consensus/paxos.c runtime/consensus/paxos.h
libtrm_la_SOURCES += runtime/consensus/paxos_store.c runtime/consensus/paxos_store.h
libtrm_la_SOURCES += runtime/consensus/raft.c runtime/consensus/raft.h
libtrm_la_SOURCES += runtime/consensus/raft_config.c
libtrm_la_SOURCES += runtime/consensus/raft_election.c
libtrm_la_SOURCES += runtime/consensus/raft_internal.h
libtrm_la_SOURCES += runtime/consensus/raft_log.c runtime/consensus/raft_log.h
libtrm_la_SOURCES += runtime/consensus/raft_message.c
libtrm_la_SOURCES += runtime/consensus/raft_progress.c
libtrm_la_SOURCES += runtime/consensus/raft_replicate.c
libtrm_la_SOURCES += runtime/consensus/raft_snapshot.c
libtrm_la_SOURCES += runtime/consensus/raft_transfer.c

libtrm_la_SOURCES += runtime/mpi/call_watchdog.c runtime/mpi/call_watchdog.h
libtrm_la_SOURCES += runtime/mpi/mpi_version.c runtime/mpi/mpi_version.h
libtrm_la_SOURCES += runtime/mpi/network_choice.c runtime/mpi/network_choice.h
libtrm_la_SOURCES += runtime/mpi/pmix_deaths.c runtime/mpi/pmix_deaths.h
libtrm_la_SOURCES += runtime/mpi/transport.h
libtrm_la_SOURCES += runtime/mpi/transport_local.c
libtrm_la_SOURCES += runtime/mpi/transport_mpi.c

libtrm_la_SOURCES += runtime/os/allocation.c runtime/os/allocation.h
libtrm_la_SOURCES += runtime/os/ask.c runtime/os/ask.h
libtrm_la_SOURCES += runtime/os/background.c runtime/os/background.h
libtrm_la_SOURCES += runtime/os/child.c runtime/os/child.h
libtrm_la_SOURCES += runtime/os/claim.c runtime/os/claim.h
libtrm_la_SOURCES += runtime/os/descriptors.c runtime/os/descriptors.h
libtrm_la_SOURCES += runtime/os/environment.c runtime/os/environment.h
libtrm_la_SOURCES += runtime/os/file_calls.c runtime/os/file_calls.h
libtrm_la_SOURCES += runtime/os/fs.c runtime/os/fs.h
libtrm_la_SOURCES += runtime/os/fs_posix.c
libtrm_la_SOURCES += runtime/os/fs_retrying.c runtime/os/fs_retrying.h
libtrm_la_SOURCES += runtime/os/gpu_list.c runtime/os/gpu_list.h
libtrm_la_SOURCES += runtime/os/gpu_search.c runtime/os/gpu_search.h
libtrm_la_SOURCES += runtime/os/gpu_sharers.c runtime/os/gpu_sharers.h
libtrm_la_SOURCES += runtime/os/gpus.c runtime/os/gpus.h
libtrm_la_SOURCES += runtime/os/instances.c runtime/os/instances.h
libtrm_la_SOURCES += runtime/os/machine.c runtime/os/machine.h
libtrm_la_SOURCES += runtime/os/own_files.c runtime/os/own_files.h
libtrm_la_SOURCES += runtime/os/parallel.c runtime/os/parallel.h
libtrm_la_SOURCES += runtime/os/rdma.c runtime/os/rdma.h
libtrm_la_SOURCES += runtime/os/terminal.c runtime/os/terminal.h
libtrm_la_SOURCES += runtime/os/topology.c runtime/os/topology.h
libtrm_la_SOURCES += runtime/os/variables.c runtime/os/variables.h
libtrm_la_SOURCES += runtime/os/watchdog.c runtime/os/watchdog.h

libtrm_la_SOURCES += runtime/replog/replog.h
libtrm_la_SOURCES += runtime/replog/replog_queue.c runtime/replog/replog_queue.h
libtrm_la_SOURCES += runtime/replog/replog_raft.c runtime/replog/replog_raft.h

libtrm_la_SOURCES += runtime/wal/wal.c runtime/wal/wal.h
libtrm_la_SOURCES += runtime/wal/wal_batch.c
libtrm_la_SOURCES += runtime/wal/wal_dump.c
libtrm_la_SOURCES += runtime/wal/wal_format.c runtime/wal/wal_format.h
libtrm_la_SOURCES += runtime/wal/wal_internal.h
libtrm_la_SOURCES += runtime/wal/wal_open.c
libtrm_la_SOURCES += runtime/wal/wal_scan.c
libtrm_la_SOURCES += runtime/wal/wal_snapshot.c
libtrm_la_SOURCES += runtime/wal/wal_state.c runtime/wal/wal_state.h
libtrm_la_SOURCES += runtime/wal/wal_writer.c runtime/wal/wal_writer.h
